package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func TestAnUpgradeAnnouncesWhichSessionsItEnds(t *testing.T) {
	formers := []document.FormerAgent{{PID: 7, Connections: new(int64(12))}, {PID: 8}, {PID: 9}}
	for _, c := range []struct {
		name    string
		formers int
		drain   time.Duration
		request document.UpgradeRequest
		want    []string
	}{
		{"by default", 2, 0, document.UpgradeRequest{KeepSessions: true}, nil},
		{"a deadline", 0, time.Minute, document.UpgradeRequest{DrainSeconds: 60}, []string{"2 TCP sessions. Each is closed after 1m0s"}},
		{"a fourth agent", 3, 0, document.UpgradeRequest{KeepSessions: true}, []string{"(process 7) will close its 12 connections"}},
	} {
		r := &document.NodeReport{
			Name: "lb1", FormerAgents: formers[:c.formers], Frontends: []document.FrontendReport{{Mode: "tcp", Active: 2}},
		}
		notes := new(noteTaker)
		ends := (&Cluster{Operator: notes}).warnOfSessions(r, c.drain)
		if got := upgradeRequest(c.drain); got != c.request || ends != (len(c.want) > 0) || len(notes.notes) != len(c.want) {
			t.Errorf("%s: %+v, ends %v, notes %q", c.name, got, ends, notes.notes)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(notes.notes[i], want) {
				t.Errorf("%s: %q lacks %q", c.name, notes.notes[i], want)
			}
		}
	}
}
