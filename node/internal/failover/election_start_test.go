package failover

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/vip"
)

// Two of three nodes return. The third one leads, and has no lease until their guards grant it.
func TestAStartingNodeDoesNotDeposeALeaderThatWaitsForItsGrant(t *testing.T) {
	waiting := vip.PeerState{Alive: true, AgentAlive: true, Resigned: true, ConfirmedDead: true}
	dead := vip.PeerState{AgentAlive: true, ConfirmedDead: true}
	var start guardStart
	for _, c := range []struct {
		at           time.Duration
		silent, gone bool
	}{{0, true, false}, {time.Second, false, false}, {time.Second + firstGrants, false, true}} {
		start.note(time.Unix(100, 0).Add(c.at), c.silent)
		if start.gone(waiting) != c.gone || !start.gone(dead) {
			t.Errorf("after %v: gone is %v for a waiting leader, %v for a dead one", c.at, start.gone(waiting), start.gone(dead))
		}
	}
}
