package lease

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// simSegment is what hosts have beside heartbeats: frames between them, and a judge.
type simSegment interface {
	connects(from, to int) bool
	judgeAnswers(node int) bool
}

var simGateway = netip.MustParseAddr("198.18.0.254")

// simSite is the segment of a cluster that serves without a majority.
type simSite struct {
	side      []int // Hosts on the same side exchange frames. Even sides have a gateway.
	blocked   []bool
	deaf      []int  // These hosts receive no frames.
	linkDown  []bool // The interface of the VIPs is down. Heartbeats use another one.
	noRoute   bool   // The hosts have no default route.
	noGateway bool   // The gateway is off.
	dropsBids bool
	routed    bool
	witness   bool // The last host is one.
	settings  []model.WithoutMajority

	failoverAfter time.Duration
	pair          *model.Pair

	// responder answers probes on side 0 in the place of a host.
	responder responder
	follows   [simVIPs]int // Clients and switches on side 0 have heard this host's announcement last.
	diverted  int          // It counts the changes of follows.
	isolated  []bool       // The agent has reported that its host hears nobody.

	unnoticed [simVIPs]unnoticedReturn

	arp      [][]int64 // These are the times of each host's ARP frames for v0 and for the gateway.
	releases []int
	twoFrom  [simVIPs]int64 // Since then two hosts on one side have answered.
	longest  int64          // It is the longest such time.
}

// unnoticedReturn is a holder that has come to the clients' side, and has had no sign of that. Any
// announcement there ends it.
type unnoticedReturn struct {
	host  int
	until int64 // Its next regular announcement is due by then.
}

type responder uint8

const (
	noResponder   responder = iota
	cachingSwitch           // It answers with the MAC that has announced the address last.
	proxyARP                // It answers with its own MAC.
)

// busiestSecond returns the most ARP frames that a host has sent within one second.
func (s *simSite) busiestSecond() (most int) {
	for _, times := range s.arp {
		for k, at := range times {
			first, _ := slices.BinarySearch(times, at-1000*ms)
			most = max(most, k+1-first)
		}
	}
	return most
}

func (s *simSite) connects(from, to int) bool {
	up := !s.linkDown[from] && !s.linkDown[to]
	return up && s.side[from] == s.side[to] && !s.routed && !slices.Contains(s.deaf, to)
}

func (s *simSite) judgeAnswers(node int) bool {
	return s.side[node]%2 == 0 && !s.noGateway && !s.linkDown[node]
}

// setLink sets the interface of the VIPs up or down.
func (n *simNode) setLink(up bool) {
	n.w.site.linkDown[n.i] = !up
	n.m.Together(n.now(), func() { // The guard reports them in one step too.
		for v := range simVIPs {
			n.m.Link(n.now(), v, up, "")
		}
	})
	n.act()
}

// newSite returns hosts of which n0 holds both VIPs. The others succeed it in their order.
func newSite(t *testing.T, seed uint64, nodes int, prepare func(*simSite)) *world {
	w := newSuccessionWorld(t, seed, nodes)
	w.bootSite(prepare)
	w.run(2000 * ms)
	w.placeOnFirst()
	w.run(500*ms + w.rng.Int64N(1000*ms))
	return w
}

// bootSite puts the hosts on one segment, and starts their guards.
func (w *world) bootSite(prepare func(*simSite)) {
	nodes := len(w.nodes)
	w.steady, w.trace = true, *simSeed != 0
	w.site = &simSite{
		side: make([]int, nodes), blocked: make([]bool, nodes), arp: make([][]int64, nodes), isolated: make([]bool, nodes),
		linkDown: make([]bool, nodes), releases: make([]int, nodes), settings: slices.Repeat([]model.WithoutMajority{{Serve: true}}, nodes),
	}
	if prepare != nil {
		prepare(w.site)
	}
	for _, n := range w.nodes {
		n.boot()
	}
}

func (s *simSite) isWitness(node int) bool { return s.witness && node == len(s.side)-1 }

// placeOnFirst places the VIPs on n0, with all balancers as successors.
func (w *world) placeOnFirst() {
	var order []int
	for _, n := range w.nodes {
		order = append(order, (n.i+1)%len(w.nodes))
	}
	order = slices.DeleteFunc(order, w.site.isWitness)
	for v := range simVIPs {
		w.log.place(v, 0, 0)
		w.log.order(v, order...)
	}
}

// complete adds the site's settings to the setup of n.
func (s *simSite) complete(n *simNode, setup *model.Setup) {
	setup.Peers = setup.Peers[:len(s.side)-1]
	if len(s.side) == 2 { // The log has one voter.
		setup.SelfVoter, setup.Peers[0].Voter = n.i == 0, n.i == 1
	}
	setup.Witness = s.isWitness(n.i)
	setup.Peers[len(setup.Peers)-1].Witness = s.witness && !setup.Witness
	for v := range setup.VIPs {
		setup.VIPs[v].Routed = s.routed
	}
	setup.WithoutMajority, setup.FailoverAfter, setup.Pair = s.settings[n.i], s.failoverAfter, s.pair
	if s.isolated[n.i] {
		setup.Host.Isolated = []string{"eth0"}
	}
	if !s.noRoute {
		setup.WithoutMajority.Gateways = []model.Gateway{{Addr: simGateway}}
	}
}

// rewire makes the heartbeats follow the sides and the firewalls.
func (w *world) rewire() {
	s := w.site
	w.logf("sides %v, blocked %v", s.side, s.blocked)
	for a := range s.side {
		for b := range s.side {
			w.cut[[2]int{a, b}] = s.side[a] != s.side[b] || s.blocked[a] || s.blocked[b]
		}
	}
	for _, n := range w.nodes { // Odd sides are empty. An agent needs a second to be sure of that.
		empty, delay := s.side[n.i]%2 == 1, ms
		if empty {
			delay = 1200 * ms
		}
		w.at(delay, func() {
			if empty == (s.side[n.i]%2 == 1) && empty != s.isolated[n.i] {
				s.isolated[n.i] = empty
				n.input(0, func(*Machine) { n.tell() })
			}
		})
	}
}

// answering returns the hosts of a side that answer for VIP v.
func (w *world) answering(side, v int) (hosts []int) {
	for _, n := range w.nodes {
		if w.site.side[n.i] == side && n.answers(v) {
			hosts = append(hosts, n.i)
		}
	}
	return hosts
}

// watch runs for a time, and returns the longest time in which nobody on side 0 answered for a VIP.
func (w *world) watch(d int64) (outage int64) {
	s := w.site
	served := slices.Repeat([]int64{w.now}, simVIPs)
	for end := w.now + d; w.now < end; {
		w.run(ms)
		for v := range simVIPs {
			hosts := w.answering(0, v)
			if len(hosts) > 0 {
				served[v] = w.now
			}
			outage = max(outage, w.now-served[v])
			if len(hosts) < 2 {
				s.twoFrom[v] = 0 // Time may pass unwatched before the next collision.
				continue
			}
			if s.twoFrom[v] == 0 {
				s.twoFrom[v] = w.now - ms
			}
			s.longest = max(s.longest, w.now-s.twoFrom[v])
		}
	}
	return outage
}

// heldBy fails unless exactly these hosts of side 0 answer for each VIP.
func (w *world) heldBy(want ...int) {
	w.t.Helper()
	w.within(0, fmt.Sprintf("%v answer, want %v", w.answering(0, 0), want), func() bool {
		return slices.Equal(w.answering(0, 0), want) && slices.Equal(w.answering(0, 1), want)
	})
}

// input passes something to the guard after a delay. A stopped guard gets it when it continues.
func (n *simNode) input(delay int64, f func(m *Machine)) {
	m := n.m
	n.w.at(delay, func() {
		switch {
		case n.m != m || n.down:
		case !n.running():
			n.frames = append(n.frames, f)
		default:
			f(m)
			m.Tick(n.now())
			n.act()
		}
	})
}

func (n *simNode) hearClaim(v int, mac [6]byte, announced bool) {
	n.input(ms/5, func(m *Machine) {
		m.Foreign(n.now(), v, model.Claim{Addr: m.vips[v].Addresses[0].Addr(), MAC: mac, Announced: announced})
	})
}

// overhear is what switches and clients do with the ARP frames of n.
func (s *simSite) overhear(n *simNode, a Action) {
	if a.VIP == 0 && slices.Contains([]actionKind{ActPing, ActProbe, ActAnnounce, ActReply}, a.Kind) {
		s.arp[n.i] = append(s.arp[n.i], n.w.now)
	}
	if s.side[n.i] != 0 {
		return
	}
	if a.Kind == ActAnnounce {
		s.unnoticed[a.VIP] = unnoticedReturn{}
	}
	if a.Kind == ActAnnounce && s.follows[a.VIP] != n.i {
		n.w.logf("the clients of v%d follow n%d", a.VIP, n.i)
		s.follows[a.VIP] = n.i
		s.diverted++
	}
	switch {
	case a.Kind != ActProbe && a.Kind != ActAnnounce:
	case s.responder == proxyARP:
		n.hearClaim(a.VIP, simMAC(200), false)
	case s.responder == cachingSwitch && s.follows[a.VIP] != n.i:
		n.hearClaim(a.VIP, simMAC(s.follows[a.VIP]), false)
	}
}

// edge carries out the actions that go to the segment.
func (n *simNode) edge(a Action) {
	w := n.w
	var net simSegment
	switch {
	case w.pair != nil:
		net = w.pair
	case w.site != nil:
		net = w.site
		w.site.overhear(n, a)
	default:
		return
	}
	claims := func(by, to *simNode) {
		if net.connects(by.i, to.i) {
			to.hearClaim(a.VIP, simMAC(by.i), a.Kind == ActAnnounce)
		}
	}
	if sent := n.now(); a.Kind == ActPing && net.judgeAnswers(n.i) {
		delay := ms/5 + w.rng.Int64N(ms)
		if w.pair != nil && w.pair.late && w.rng.IntN(8) == 0 {
			delay += w.rng.Int64N(300 * ms)
		}
		n.input(delay, func(m *Machine) { m.Reached(n.now(), simGateway, sent) })
	}
	for _, o := range w.nodes {
		broadcast := net.connects(n.i, o.i) && (w.site == nil || !w.site.dropsBids)
		switch {
		case o == n:
		case a.Kind == ActHello && broadcast:
			n.m.Hellos(nil, func(index int, b []byte) {
				o.input(ms/5, func(m *Machine) { m.HearHello(o.now(), index, b) })
			})
		case a.Kind == ActProbe && net.connects(n.i, o.i) && o.answers(a.VIP):
			claims(o, n)
		case a.Kind == ActAnnounce:
			claims(n, o)
		case a.Kind == ActBid:
			if !broadcast && w.cut[[2]int{n.i, o.i}] {
				continue
			}
			n.m.Bids(n.now(), nil, func(int) bool { return true }, func(b []byte) {
				o.input(ms/5, func(m *Machine) { m.HearBid(o.now(), b) })
			})
		}
	}
}
