package lease

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// What vip/DESIGN.md promises of a cluster that serves without a majority.
const (
	promiseCollision = 100 * ms // Two holders that share a segment are one within this time.
	promiseService   = 3000 * ms

	promiseAnnouncement = 30_000 * ms
)

// siteFaults is what a schedule may do. The last fields are weights.
type siteFaults struct {
	Nodes, Steps  int
	Loss          float64
	Responder     responder
	NoRoute       bool
	FailoverAfter time.Duration

	Power, Cable, Split, Firewall, OneWay, Gateway, Restart, Stop, Agent, Move, Disk, Link int
}

func drawSiteFaults(seed uint64) siteFaults {
	r := rand.New(rand.NewPCG(seed, 17))
	return siteFaults{
		Nodes: 2 + r.IntN(4), Steps: 20, Loss: []float64{0, 0, 0.05}[r.IntN(3)],
		Power: 1 + r.IntN(5), Cable: r.IntN(3), Split: r.IntN(3), Firewall: r.IntN(4), OneWay: r.IntN(2),
		Gateway: r.IntN(2), Restart: r.IntN(2), Stop: r.IntN(3), Agent: r.IntN(2), Move: r.IntN(3), Disk: r.IntN(2),
		Responder: responder(r.IntN(3)), NoRoute: r.IntN(4) == 0,
		Link: r.IntN(3), FailoverAfter: []time.Duration{0, 0, 0, 2 * time.Second}[r.IntN(4)],
	}
}

func (f *siteFaults) kinds() map[string]func() {
	kinds := map[string]func(){"loss": func() { f.Loss = 0 }}
	for i, weight := range []*int{&f.Power, &f.Cable, &f.Split, &f.Firewall, &f.OneWay, &f.Gateway, &f.Restart, &f.Stop, &f.Agent, &f.Move, &f.Disk, &f.Link} {
		kinds[fmt.Sprint(i)] = func() { *weight = 0 }
	}
	return kinds
}

func playSite(t *testing.T, seed uint64, f siteFaults, trace bool) (broken string, seen counts, virtual time.Duration) {
	w := newSite(t, seed, f.Nodes, func(s *simSite) {
		s.responder, s.noRoute, s.failoverAfter = f.Responder, f.NoRoute, f.FailoverAfter
	})
	w.schedule, w.seen, w.trace, w.loss = &faults{}, counts{}, trace, f.Loss
	defer func() {
		seen, virtual = w.seen, time.Duration(w.now-worldStart)
		broken = failure(recover())
	}()
	collision, service, gate := promiseCollision, promiseService, 160*ms
	if f.FailoverAfter > 0 { // A promise takes a second then.
		service, gate = service+int64(f.FailoverAfter)+1000*ms, 640*ms
	}
	for range f.Steps {
		w.siteMischief(&f)
		w.watch(w.rng.Int64N(700 * ms))
		if w.rng.IntN(3) == 0 {
			w.watch(service)
			w.demandService(&f)
		}
		// The gate of a stopped guard stays open for its time, which is longer in a slow profile.
		if w.site.longest > collision+int64(min(f.Stop+f.Restart, 1))*gate {
			w.violate("two hosts on one segment have answered for %d ms", w.site.longest/ms)
		}
	}
	w.seen["longest collision"] = int(w.site.longest / ms)
	return "", nil, 0
}

// demandService fails if the clients' side has a running host, and they do not reach a holder. In a
// cluster of three or more, that side also needs the gateway or a second member.
func (w *world) demandService(f *siteFaults) {
	s, able := w.site, 0
	for _, n := range w.nodes {
		if s.side[n.i] == 0 && n.running() && n.healthy() {
			able++
		}
	}
	cutOff := f.Nodes > 2 && able == 1 && (s.noGateway || s.noRoute)
	if able == 0 || cutOff {
		return
	}
	w.seen.count("service demanded")
	for v := range simVIPs {
		answers := func(host int) bool { return slices.Contains(w.answering(0, v), host) }
		for u := &s.unnoticed[v]; w.now < u.until && answers(u.host) && !answers(s.follows[v]); {
			w.run(10 * ms)
		}
		w.within(500*ms, "the clients reach a holder", func() bool { return answers(s.follows[v]) })
	}
}

// moveHosts changes the sides. A holder that comes from another side with a gateway, and meets no
// running host, sees no change. Its next regular announcement then calls the clients.
func (w *world) moveHosts(change func()) {
	s, before := w.site, slices.Clone(w.site.side)
	change()
	meets := slices.ContainsFunc(w.nodes, func(n *simNode) bool {
		return before[n.i] == 0 && s.side[n.i] == 0 && n.running() && !s.linkDown[n.i]
	})
	for _, n := range w.nodes {
		arrives := before[n.i] == 2 && s.side[n.i] == 0
		for v := range simVIPs {
			if arrives && !meets && n.answers(v) {
				s.unnoticed[v] = unnoticedReturn{n.i, w.now + promiseAnnouncement}
			}
		}
	}
	w.rewire()
}

// siteMischief causes or repairs one fault.
func (w *world) siteMischief(f *siteFaults) {
	s, n := w.site, w.nodes[w.rng.IntN(f.Nodes)]
	running := func(what string, do func()) func() {
		return func() {
			if n.running() {
				w.logf("n%d: %s", n.i, what)
				do()
			}
		}
	}
	w.oneOf([]act{
		{"power", f.Power, func() {
			if n.down {
				w.powerOn(n)
				return
			}
			w.logf("n%d loses its power", n.i)
			n.down = true
		}},
		{"cable", f.Cable, func() { s.side[n.i] = 2*n.i + 1; w.rewire() }},
		{"split", f.Split, func() { w.moveHosts(func() { s.side[n.i] = 2 * w.rng.IntN(2) }) }},
		{"firewall", f.Firewall, func() { s.blocked[n.i] = !s.blocked[n.i]; w.rewire() }},
		{"one way", f.OneWay, running("one way", func() { w.cut[[2]int{n.i, w.rng.IntN(f.Nodes)}] = true })},
		{"gateway", f.Gateway, func() { s.noGateway = !s.noGateway; w.logf("no gateway: %v", s.noGateway) }},
		{"guard restarted", f.Restart, running("restart", n.boot)},
		{"guard stopped", f.Stop, running("stop", func() { n.stop(w.rng.Int64N(900 * ms)) })},
		{"agent", f.Agent, running("agent", func() {
			n.alive = !n.alive
			n.m.Local(n.now(), n.alive, n.alive, "")
			n.act()
		})},
		{"move", f.Move, running("leads", func() {
			if n.alive && n.m.lone.apartFrom == 0 {
				w.log.record(n)
				w.log.place(w.rng.IntN(simVIPs), n.i, time.Second)
			}
		})},
		{"disk", f.Disk, func() { w.log.hangs[n.i] = !w.log.hangs[n.i] }},
		{"interface", f.Link, running("interface", func() { n.setLink(s.linkDown[n.i]) })},
		{"repair", 2, func() {
			s.noGateway = false
			if w.rng.IntN(2) == 0 {
				clear(s.blocked)
			}
			w.moveHosts(func() { clear(s.side) })
		}},
	})
}

// Two to five hosts serve without a majority. While the faults last, two never hold by grants, a
// collision on one segment ends in time, and the clients are served if that is promised.
func TestLoneSchedules(t *testing.T) {
	steps := func(f *siteFaults) *int { return &f.Steps }
	t.Logf("%v", seeded("TestLoneSchedules", drawSiteFaults, (*siteFaults).kinds, steps, playSite).run(t))
}

// A split heals after the clients' holder has died. Only a host without an agent is left on their
// side.
func TestALoneHolderAnnouncesWhenItHearsAMemberAgain(t *testing.T) {
	f := drawSiteFaults(664)
	f.Link, f.FailoverAfter = 0, 0
	if broken, _, _ := playSite(t, 664, f, false); broken != "" {
		t.Error(broken)
	}
}

// A holder with a long lease hears nobody for a moment, and then learns of a newer placement.
func TestASuspendedHolderKeepsItsGrantsUntilItsGateCloses(t *testing.T) {
	f := drawSiteFaults(4138)
	f.Link, f.FailoverAfter = 0, 0
	if broken, _, _ := playSite(t, 4138, f, false); broken != "" {
		t.Error(broken)
	}
}
