package verify

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/internal/keepalived"
	"github.com/skeinlb/skein/importer/standin"
)

func TestOnlyTheListedDefaultMayReplaceAnUnsetTimeout(t *testing.T) {
	for _, c := range []struct {
		word         string
		theirs, ours time.Duration
		unset, alike bool
	}{
		{"server", 0, time.Minute, true, false},
		{"server", 0, draft.MostTime, true, true},
		{"connect", time.Minute, draft.UnsetTimeouts["connect"], true, true},
		{"connect", time.Minute, draft.UnsetTimeouts["connect"], false, false},
		{"connect", time.Minute, time.Second, true, false},
	} {
		theirs := []standin.Timeout{{Server: "a", Word: c.word, Value: c.theirs, Unset: c.unset}}
		ours := []importer.Timeouts{{Servers: []string{"a"}, Times: draft.Times{c.word: c.ours}}}
		if found := testJudge().compareTimeouts(theirs, ours); (found == nil) != c.alike {
			t.Errorf("%+v: got %v", c, found)
		}
	}
}

func TestAProgramNeedsItsArgumentsAccountAndTransition(t *testing.T) {
	s := keepalived.Script{Word: "notify_stop", Command: "curl a&b", Account: keepalived.Account{User: "ann", Group: "staff"}}
	theirs := runsOf(s, []string{"a&b"})[0]
	for name, c := range map[string]struct {
		ours    importer.Run
		differs bool
	}{
		"the same":           {importer.Run{When: "stop", Command: []string{"/usr/bin/env", "curl", "a&b"}, User: "ann", Group: "staff"}, false},
		"by a shell":         {importer.Run{When: "stop", Command: []string{"/bin/sh", "-c", "curl a&b"}, User: "ann", Group: "staff"}, true},
		"without the group":  {importer.Run{When: "stop", Command: []string{"curl", "a&b"}, User: "ann"}, true},
		"another transition": {importer.Run{When: "standby", Command: []string{"curl", "a&b"}, User: "ann", Group: "staff"}, true},
	} {
		if found, differs := testJudge().compareRun(s, theirs, []importer.Run{c.ours}, nil); differs != c.differs {
			t.Errorf("%s: got %v and %+v", name, differs, found)
		}
	}
}
