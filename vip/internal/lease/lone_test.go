package lease

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/vip/internal/model"
)

func (w *world) off(nodes ...int) {
	for _, i := range nodes {
		w.nodes[i].down = true
	}
}

func (w *world) allOn() {
	for _, n := range w.nodes {
		w.powerOn(n)
	}
}

// Hosts lose their power, and a survivor serves. When they return, nothing moves, the survivor has
// released nothing, and it has a majority's grants again.
func TestSurvivorServes(t *testing.T) {
	for name, c := range map[string]struct {
		nodes    int
		dead     []int
		survivor int
		outage   int64
	}{
		"standby of two":       {2, []int{1}, 0, 0},
		"holder of two":        {2, []int{0}, 1, 140 * ms},
		"standbys of three":    {3, []int{1, 2}, 0, 600 * ms},
		"holder and a standby": {3, []int{0, 2}, 1, 900 * ms},
		"one site of two":      {4, []int{0, 2}, 1, 900 * ms},
		"four of five":         {5, []int{0, 1, 2, 3}, 4, 900 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(5) {
				w := newSite(t, seed, c.nodes, nil)
				w.off(c.dead...)
				if got := w.watch(3000 * ms); got > c.outage {
					t.Errorf("outage of %d ms, want at most %d", got/ms, c.outage/ms)
				}
				w.heldBy(c.survivor)
				m := w.nodes[c.survivor].m
				if m.vips[0].known != w.placements[0].Epoch || !m.peers[0].confirmed {
					t.Errorf("epoch %v, want %v; death confirmed: %v", m.vips[0].known, w.placements[0].Epoch, m.peers[0].confirmed)
				}
				w.allOn()
				outage := w.watch(3000 * ms)
				w.heldBy(c.survivor)
				if outage > 0 || w.site.longest > 0 || w.site.releases[c.survivor] > 0 || m.vips[0].Alone() {
					t.Errorf("after the return: outage %d ms, %+v, alone %v", outage/ms, w.site, m.vips[0].Alone())
				}
			}
		})
	}
}

// After a power cut, the first host to boot serves, unless something forbids it.
func TestHostThatBootsAlone(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, boots int
		change       func(*simSite)
		serves       bool
	}{
		"of two":                        {2, 1, func(*simSite) {}, true},
		"of three":                      {3, 1, func(*simSite) {}, true},
		"with the strict choice":        {3, 0, func(s *simSite) { s.settings[0].Serve = false }, false},
		"of two, with a silent gateway": {2, 0, func(s *simSite) { s.noGateway = true }, true},
		"of two, without a route":       {2, 1, func(s *simSite) { s.noRoute = true }, true},
		"of three, without a route":     {3, 0, func(s *simSite) { s.noRoute = true }, false},
		"with a silent tie-break": {2, 0, func(s *simSite) {
			s.noGateway, s.settings[0].Tiebreak = true, []netip.Addr{simGateway}
		}, false},
		"drained":  {3, 1, func(s *simSite) { s.settings[1].Drained = true }, false},
		"removed":  {3, 0, func(s *simSite) { s.settings[0].Removed = true }, false},
		"with BGP": {3, 1, func(s *simSite) { s.routed, s.noGateway = true, true }, true},
		"at a provider": {3, 1, func(s *simSite) {
			s.routed, s.settings[1].Provided = true, []string{"v0", "v1"}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSite(t, 1, c.nodes, nil)
			w.off([]int{0, 1, 2}[:c.nodes]...)
			c.change(w.site)
			w.powerOn(w.nodes[c.boots])
			w.watch(1300 * ms)
			if c.serves {
				w.heldBy(c.boots)
			} else if got := w.watch(5000 * ms); got < 5000*ms {
				t.Error("it has taken an address")
			}
		})
	}
}

// A firewall drops all heartbeats, and the segment works. The holder stays, with its connections.
// The hosts send few ARP requests, and the holder bears a restart of the gateway.
func TestBlockedHeartbeatsMoveNothing(t *testing.T) {
	for nodes := 2; nodes <= 4; nodes++ {
		w := newSite(t, 2, nodes, nil)
		w.site.blocked = slices.Repeat([]bool{true}, nodes)
		w.rewire()
		w.watch(2000 * ms)
		clear(w.site.arp)
		w.site.noGateway = true
		outage := w.watch(10_000 * ms)
		w.heldBy(0)
		if s := w.site; outage > 0 || s.longest > 0 || s.releases[0] > 0 || len(slices.Concat(s.arp...)) > 11*nodes+4 {
			t.Errorf("%d nodes: outage %d ms, %+v", nodes, outage/ms, s)
		}
	}
}

// Only the holder's heartbeats are blocked. The majority takes over, and no two hosts answer.
func TestOrdinaryFailoverHasNoOverlap(t *testing.T) {
	w := newSite(t, 3, 3, nil)
	w.site.blocked[0] = true
	w.rewire()
	w.watch(5000 * ms)
	w.heldBy(1)
	if w.site.longest > 0 || w.nodes[0].m.vips[0].held {
		t.Errorf("%+v; the former holder still has the address: %v", w.site, w.nodes[0].m.vips[0].held)
	}
}

// The segment splits, and each half has a gateway and a holder. After the repair the lone holder
// gives way, whether heartbeats pass or not. Without bids that waits for an announcement.
func TestLoneHolderGivesWayToMajority(t *testing.T) {
	for _, c := range []struct {
		blocked, dropsBids bool
		most               int64
	}{{false, false, 50 * ms}, {true, false, 50 * ms}, {true, true, announceEvery}} {
		w := newSite(t, 4, 3, nil)
		w.site.side[1] = 2
		w.rewire()
		w.watch(2000 * ms)
		if !w.nodes[1].answers(0) {
			t.Fatal("the smaller half has no holder")
		}
		w.site.side[1], w.site.blocked[1], w.site.dropsBids = 0, c.blocked, c.dropsBids
		w.rewire()
		w.watch(c.most + 2000*ms)
		w.heldBy(0)
		if w.site.longest > c.most || w.site.releases[0] > 0 {
			t.Errorf("%+v: %+v", c, w.site)
		}
	}
}

// A holder that loses its peers and the gateway together is cut off, and releases the address. If
// the gateway was off before, it goes on. Two hosts do so only with a written tie-break.
func TestHolderWithoutPeersAndGateway(t *testing.T) {
	for nodes := 2; nodes <= 3; nodes++ {
		prepare := func(s *simSite) {
			if nodes == 2 {
				s.settings[0].Tiebreak = []netip.Addr{simGateway}
			}
		}
		w := newSite(t, 5, nodes, prepare)
		w.site.side[0] = 1
		w.rewire()
		w.watch(2000 * ms)
		if w.heldBy(1); w.nodes[0].m.vips[0].held {
			t.Errorf("%d nodes: the holder that is cut off keeps the address", nodes)
		}

		w = newSite(t, 5, nodes, prepare)
		w.site.noGateway = true
		w.watch(3000 * ms)
		w.off([]int{1, 2}[:nodes-1]...)
		w.watch(3000 * ms)
		w.heldBy(0)
	}
}

// The guard of a lone holder is stopped for a while. It keeps its connections if nobody has taken over.
func TestLoneHolderBearsPauses(t *testing.T) {
	for nodes := 2; nodes <= 3; nodes++ {
		w := newSite(t, 6, nodes, nil)
		w.off([]int{1, 2}[:nodes-1]...)
		w.watch(2000 * ms)
		w.nodes[0].stop(700 * ms)
		if outage := w.watch(3000 * ms); outage > 700*ms+longWindow || w.site.releases[0] > 0 {
			t.Errorf("%d nodes: outage %d ms, %d releases", nodes, outage/ms, w.site.releases[0])
		}
	}
}

// Of five hosts, one with an old configuration boots first. It passes the address on to the next,
// which has a newer one, and goes on serving its connections.
func TestNewerConfigurationTakesOver(t *testing.T) {
	w := newSite(t, 7, 5, func(s *simSite) { s.settings[3].Revision = 2 })
	w.off(0, 1, 2, 3, 4)
	w.powerOn(w.nodes[0])
	w.watch(2000 * ms)
	w.powerOn(w.nodes[3])
	outage := w.watch(5000 * ms)
	w.heldBy(3)
	if outage > longWindow+30*ms || w.site.longest > 0 || !w.nodes[0].m.vips[0].Parked() {
		t.Errorf("outage %d ms, %+v, parked %v", outage/ms, w.site, w.nodes[0].m.vips[0].Parked())
	}
}

// A tie-break that answers two pings a second cannot carry a lone holder. That is reported in time.
func TestTieBreakIsTestedAtItsRate(t *testing.T) {
	for _, limited := range []bool{false, true} {
		w := pairPlaced(t, 1, false)
		for range (trialEvery + 2*trialFor) / (500 * ms) {
			w.pair.reach[0] = true
			w.run(60 * ms)
			w.pair.reach[0] = !limited || w.nodes[0].m.lone.judges.trialAt > w.now
			w.run(440 * ms)
		}
		if s := w.nodes[0].m.Status(w.now).Pair; s.Limited != limited || s.Reaches == limited {
			t.Errorf("limited %v: got %+v", limited, s)
		}
	}
}

// A node whose voters are two changes old gets no grant.
func TestOldVotersGetNoGrant(t *testing.T) {
	w := newSite(t, 9, 3, func(s *simSite) { clear(s.settings) })
	for index, want := range [][]int{{0}, nil} {
		for _, n := range w.nodes[1:] {
			n.votersIndex, n.fit = uint64(index+1), false
			n.m.Local(n.now(), true, false, "")
			n.tell()
			n.act()
		}
		w.watch(500 * ms)
		w.heldBy(want...)
	}
}

func FuzzBid(f *testing.F) {
	setup := model.Setup{Self: "n0", Keys: [][]byte{noticeKey}, VIPs: []model.VIP{{Name: "v0"}}}
	f.Add(append([]byte{bidFormat, 0, 1}, make([]byte, bidHead+bidEntry-3)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		m := New(worldStart, 1, true)
		m.Configure(worldStart, &setup)
		if m.HearBid(worldStart, b); m.vips[0].tenure.rival != (rival{}) {
			t.Fatal("a bid without a tag counts")
		}
		if c := m.former.own; len(b) > 1 {
			b = slices.Clone(b)
			b[1] = c.keys[0].id
			b = append(b, c.tag(c.keys[0], b)...)
			m.SetSegment(worldStart, 0, 1, "eth0")
			m.HearBid(worldStart, b)
			m.HearHello(worldStart, 1, b)
		}
	})
}
