package node

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
)

func TestANodeThatRunsTheConfigurationIsAwaitedUntilItsGuardIsFit(t *testing.T) {
	var f fresh
	view, start := &state.View{Revision: state.ConfigRevision{Number: 1}}, time.Unix(100, 0)
	for _, after := range []time.Duration{0, freshFor} {
		health := map[string]state.NodeHealth{"lb1": {Alive: true, Runs: 1}}
		f.expect(start.Add(after), view, health)
		if got, want := health["lb1"].Coming, after < freshFor; got != want {
			t.Errorf("after %v: awaited is %v, want %v", after, got, want)
		}
	}
}
