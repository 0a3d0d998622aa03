package agent

import (
	"log/slog"
	"path/filepath"
	"testing"
)

// The agent publishes what its guard does not know until that knows all, and passes over what it does not know itself.
func TestAnAgentHearsAnotherVersionsGuard(t *testing.T) {
	a := &Agent{}
	for _, c := range []struct{ said, problem, unknown, err string }{
		{`{"taken":true,"unknown":"Colour"}`, "", "Colour", ""},
		{`{"state":{"Fit":true,"Mood":"good","Held":null}}`, "", "Colour", ""},
		{`{"news":"none"}`, "", "Colour", ""},
		{`{"problem":"no","unknown":"Colour"}`, "no", "Colour", ""},
		{`{"taken":true}`, "", "", ""},
		{`{"unknown":"pause"}`, "", "pause", ""},
		{`{"state":[]}`, "", "pause", "read from guard"},
	} {
		err := a.hear([]byte(c.said))
		if s := a.state.Get(); s.Problem != c.problem || s.Unknown != c.unknown || (err == nil) != (c.err == "") {
			t.Errorf("%s: %q, %q, %v; want %q, %q, %q", c.said, s.Problem, s.Unknown, err, c.problem, c.unknown, c.err)
		}
	}
	if s := a.state.Get(); !s.Connected || !s.Fit {
		t.Errorf("%+v", s)
	}
}

// A disk that has become read-only must not keep a new guard from starting: without one the node neither holds nor grants.
func TestAGuardStartsWithoutItsLog(t *testing.T) {
	a := &Agent{opts: Options{Dir: filepath.Join(t.TempDir(), "missing"), Binary: "true", Log: slog.New(slog.DiscardHandler)}}
	exited := make(chan error, 1)
	if err := a.spawn(exited); err != nil {
		t.Fatal(err)
	}
	if err := <-exited; err.Error() != "exit status 0" {
		t.Errorf("the program ended with %v", err)
	}
}
