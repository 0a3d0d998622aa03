package node

import (
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Two balancers are restarted one after the other, and the first is not fit yet when the second stops. That one gave up at once: it kept the
// address for its whole time to drain, and accepted nothing.
func TestANodeThatStopsWaitsForOneThatIsAboutToBeFit(t *testing.T) {
	n, g, stop := holding(t)
	defer stop()
	lb2 := state.Node{Name: "lb2", Role: state.Balancer, Fingerprint: "lb2", Advertise: netip.AddrPortFrom(n.conf.Advertise, uint16(freePort(t)))}
	if err := n.Propose(t.Context(), state.PutNode{Node: lb2, Level: state.Level}); err != nil {
		t.Fatal(err)
	}
	if n.failover.GiveAway(t.Context(), 100*time.Millisecond) {
		t.Error("the address is given to a node that never comes")
	}
	fit := time.AfterFunc(50*time.Millisecond, func() {
		g.state.Set(vip.State{Connected: true, Fit: true, Peers: map[string]vip.PeerState{"lb2": {Alive: true, AgentAlive: true, Fit: true}}})
	})
	defer fit.Stop()
	if moved, at := n.failover.GiveAway(t.Context(), time.Minute), n.machine.Views().Get().Placements["public"].Node; !moved || at != "lb2" {
		t.Errorf("given away: %v, placed on %s; want it on lb2", moved, at)
	}
}
