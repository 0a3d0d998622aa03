package bgp

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/node/bgp/speaker"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

// rack has nodes with a session each, in the order of their turns. A session comes up after a
// second if it has the router's password. Gossip takes one tick.
type rack struct {
	now              time.Time
	password, wanted string // of the router, and of the configuration
	mismatch         string // what the router's OPEN reveals about a wrong one
	nodes            []rackNode
	restarts         []string // "node:password", in their order
	mostDown         int
}

type rackNode struct {
	rollout
	password string
	status   speaker.PeerStatus
}

func newRack() *rack {
	r := &rack{now: time.Unix(1, 0), password: "old", wanted: "old", nodes: make([]rackNode, 3)}
	r.run(5 * time.Second)
	r.restarts, r.mostDown = nil, 0
	return r
}

func (r *rack) run(d time.Duration) {
	session := speaker.Session{Address: netip.MustParseAddrPort("198.18.0.254:179"), Password: r.wanted}
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(100 * time.Millisecond) {
		gossip, down := slices.Clone(r.nodes), 0
		for i := range r.nodes {
			n := &r.nodes[i]
			f := rolloutFacts{settings: uint32(r.wanted[0]), wanted: []speaker.Peer{{Session: session}}, sessions: []speaker.PeerStatus{n.status}}
			for j, o := range gossip {
				if j != i {
					f.others = append(f.others, neighbour{vipstate.BGPReport{Settings: o.settings, Phase: o.phase}, fmt.Sprint("lb", j+1), j < i})
				}
			}
			if p := n.step(r.now, f)[0].Session.Password; p != n.password {
				n.password, n.status = p, speaker.PeerStatus{Name: "tor", Address: session.Address, Since: r.now}
				r.restarts = append(r.restarts, fmt.Sprintf("lb%d:%s", i+1, p))
			}
			switch {
			case n.password != r.password:
				n.status.Established, n.status.Error, n.status.Mismatch = false, "closed", r.mismatch
			case !n.status.Established && r.now.Sub(n.status.Since) >= time.Second:
				n.status.Established, n.status.Since = true, r.now
			}
			if !n.status.Established {
				down++
			}
		}
		r.mostDown = max(r.mostDown, down)
	}
}

func (r *rack) expect(t *testing.T, restarts string) {
	t.Helper()
	if got := strings.Join(r.restarts, " "); got != restarts {
		t.Errorf("got the restarts %q, want %q", got, restarts)
	}
	for i, n := range r.nodes {
		if !n.status.Established {
			t.Errorf("lb%d has no session", i+1)
		}
	}
}

func TestWrongSettingsStopAtTheFirstNodeUntilTheRouterFollows(t *testing.T) {
	r := newRack()
	r.wanted = "new"
	r.run(time.Hour)
	r.expect(t, "lb1:new lb1:old")
	if got := r.nodes[2].problem(); r.mostDown != 1 || got != "the new BGP settings have failed on lb1" {
		t.Errorf("%d sessions were down at once, and lb3 reports %q", r.mostDown, got)
	}
	r.password = "new"
	r.run(20 * time.Second)
	r.expect(t, "lb1:new lb1:old lb1:new lb2:new lb3:new")
	for i, n := range r.nodes {
		if n.pending() || n.problem() != "" {
			t.Errorf("lb%d is not done: %q", i+1, n.problem())
		}
	}
}

func TestRefusedOpenEndsTheTrialAtOnceAndIsItsReason(t *testing.T) {
	r := newRack()
	r.wanted, r.mismatch = "new", "bad peer as"
	r.run(time.Second)
	if got := r.nodes[0].problem(); !strings.HasSuffix(got, `peer "tor": closed; previous error: bad peer as`) {
		t.Errorf("lb1 reports %q", got)
	}
	r.wanted = "old" // A rollback restarts nothing.
	r.run(time.Minute)
	r.expect(t, "lb1:new lb1:old")
	if got := r.nodes[0].problem() + r.nodes[1].problem(); got != "" {
		t.Errorf("after the rollback: %q", got)
	}
}

func TestNodesWithoutASessionTakeNewSettingsAtOnce(t *testing.T) {
	r := newRack()
	r.password = "new"
	r.run(time.Second)
	r.wanted = "new"
	r.run(time.Millisecond)
	if len(r.restarts) != 3 {
		t.Errorf("got the restarts %v in the first step, want all", r.restarts)
	}
	r.run(2 * time.Second)
	r.expect(t, "lb1:new lb2:new lb3:new")
}
