package failover

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/testkit/sickhosts"
	"github.com/skeinlb/skein/node/internal/serverreach"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// This file plays a cluster in virtual time. The reports, their encoding, the ranking and the
// handover are real. The probes, the guards and the log are models.

const (
	modelTick = 250 * time.Millisecond
	modelVIP  = "public"
)

var modelAddresses = []netip.Addr{
	netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("192.0.2.3"),
}

type modelCluster struct {
	now    time.Time
	world  sickhosts.World
	view   *state.View
	hosts  []*modelHost
	holder int
	moves  int
	idle   bool // No new client connects.
}

type modelHost struct {
	observer
	name     string
	old      bool // It reports only what 0.10.0 does.
	judge    serverreach.Judge
	checks   []modelCheck
	verdicts map[healthcheck.Key]healthcheck.Verdict
	routes   bool
	served   bool
	port     lagging // The probes of the peers fail.

	summary Summary
	hello   string
	seen    observation
}

// lagging is a finding that needs three seconds of probes.
type lagging struct {
	since time.Time
	found bool
}

func (l *lagging) update(now time.Time, is bool) (changed bool) {
	was := l.found
	if !is {
		l.since = now
	}
	l.found = now.Sub(l.since) > 3*time.Second
	return l.found != was
}

func newModelCluster(c *config.Config, s sickhosts.Situation, r *rand.Rand) *modelCluster {
	m := &modelCluster{
		now:   time.Unix(1e9, 0),
		world: sickhosts.World{Servers: s.Placement.Servers(s.Hosts), Faults: make([][]sickhosts.Fault, s.Hosts)},
		view:  &state.View{Config: c, Scope: state.Scope{VIPs: s.VIPs()}, Revision: state.ConfigRevision{Number: 1}},
		idle:  s.Idle,
	}
	for i := range s.Hosts {
		h := &modelHost{name: fmt.Sprint("lb", i), old: s.OldPeer.Includes(i, 0), verdicts: map[healthcheck.Key]healthcheck.Verdict{}}
		h.judge.HasRoute = func(netip.Addr) bool { return h.routes }
		for _, server := range m.world.Servers {
			b := c.Backends[server.Site]
			key := healthcheck.Key{Backend: b.Name, Server: b.Servers[server.Index].Name}
			phase := time.Duration(r.Int64N(int64(b.Check.Interval)))
			h.checks = append(h.checks, modelCheck{Check: b.Check, server: server, key: key, next: m.now.Add(phase)})
			h.verdicts[key] = healthcheck.Verdict{Up: true, Checks: 1}
		}
		m.hosts = append(m.hosts, h)
		m.view.Nodes = append(m.view.Nodes, state.Node{Name: h.name, Role: state.Balancer})
	}
	m.place(0)
	m.step()
	m.now = m.now.Add(time.Hour) // The cluster has been healthy for long.
	for _, h := range m.hosts {
		for i := range h.checks {
			h.checks[i].next = h.checks[i].next.Add(time.Hour)
		}
	}
	m.step()
	return m
}

func (m *modelCluster) place(holder int) {
	p := state.Placement{Node: m.hosts[holder].name, Epoch: state.Epoch{Index: 1}}
	for _, h := range m.hosts {
		p.Successors = append(p.Successors, h.name)
		h.seen.due = m.now
	}
	m.holder, m.view.Placements = holder, map[string]state.Placement{}
	for _, p.VIP = range m.view.Scope.VIPs {
		m.view.Placements[p.VIP] = p
	}
}

func (m *modelCluster) run(d time.Duration) {
	for range d / modelTick {
		m.step()
	}
}

func (m *modelCluster) step() {
	m.now = m.now.Add(modelTick)
	changed := false
	for i, h := range m.hosts {
		if m.probe(i) || h.hello == "" {
			changed = m.report(h) || changed
		}
	}
	for i, h := range m.hosts {
		if changed || !h.seen.due.IsZero() && !m.now.Before(h.seen.due) {
			m.observe(i)
			changed = true
		}
	}
	if !changed {
		return
	}
	if to := m.nextHolder(); to != "" {
		m.moves++
		m.place(slices.IndexFunc(m.hosts, func(h *modelHost) bool { return h.name == to }))
	}
}

// probe runs the checks and probes of a host, and reports whether one has a new result.
func (m *modelCluster) probe(i int) (changed bool) {
	h, w := m.hosts[i], m.world
	for k := range h.checks {
		c := &h.checks[k]
		if was := h.verdicts[c.key]; !m.now.Before(c.next) {
			h.verdicts[c.key] = c.advance(m.now, was, w.Ask(i, c.server))
			changed = changed || h.verdicts[c.key] != was
		}
	}
	witnesses, passes := 0, false
	for peer, p := range m.hosts {
		if peer != i && w.Accepts(peer) && !h.seen.mayBeSick(p.name) {
			witnesses++
			passes = passes || w.Connects(peer) && w.Accepts(i) && !w.Has(i, sickhosts.PortClosed)
		}
	}
	// Only a peer that can be asked sends probes.
	changed = h.port.update(m.now, witnesses > 0 && !passes && w.Connects(i)) || changed
	routes := !w.Has(i, sickhosts.LeaseLost)
	changed, h.routes = changed || routes != h.routes, routes

	accepts := !m.idle && i == m.holder && w.Accepts(i) && !w.Has(i, sickhosts.PortClosed)
	served := accepts && !slices.Contains(w.Grades(i), sickhosts.Unserved)
	changed, h.served = changed || served != h.served, served
	return changed
}

// report renews the summary of a host, and reports whether its hello has changed.
func (m *modelCluster) report(h *modelHost) bool {
	var facts fact.Set
	if h.port.found {
		facts.NoteFor(fact.PortClosed, 1, m.view.Scope.VIPs)
	}
	s := Summary{Runs: 1, Rank: &RankReport{Served: h.port.found && h.served}}
	s.Rank.setFound(reportFacts(facts, m.view.Scope.VIPs))
	verdicts := healthcheck.VerdictsOf(h.verdicts)
	s.Unserved, s.UnservedKnown = new(serverreach.Outages).Unserved(m.view.Config, verdicts)
	s.servers = h.judge.Reach(m.view.Config, modelAddresses[:len(m.hosts)], verdicts)
	if h.old {
		s.servers.Partial = nil
	}
	was := h.hello
	h.summary, h.hello = s, encodeHealth(h.name, s, m.view, vip.State{})
	return h.hello != was
}

func (m *modelCluster) observe(i int) {
	h := m.hosts[i]
	guard := vip.State{Connected: true, Fit: true, Peers: map[string]vip.PeerState{}}
	if i == m.holder {
		guard.Held = map[string]vip.Holding{}
		for _, name := range m.view.Scope.VIPs {
			guard.Held[name] = vip.Holding{}
		}
	}
	for k, peer := range m.hosts {
		p := vip.PeerState{Alive: true, AgentAlive: true, Fit: true, Health: peer.hello}
		if k == m.holder {
			p.Held = m.view.Scope.VIPs
		}
		guard.Peers[peer.name] = p
	}
	delete(guard.Peers, h.name)
	summaries := map[string]Summary{h.name: h.summary}
	addHellos(summaries, m.view, guard)
	for name, s := range maps.Clone(summaries) {
		if h.old {
			s.servers.Partial = nil
			summaries[name] = s
		}
	}
	h.seen = h.observe(m.now, h.name, m.view, guard, summaries)
}

// nextHolder returns the node to which the leader moves the VIP, or which takes it when the holder
// gives way. Only a majority of hosts that can connect has a leader.
func (m *modelCluster) nextHolder() string {
	var connected []*modelHost
	for i, h := range m.hosts {
		if m.world.ReachesAgents(i) {
			connected = append(connected, h)
		}
	}
	if len(connected) > len(m.hosts)/2 {
		if decisions, _ := connected[0].seen.Placements(); len(decisions) > 0 {
			return decisions[0].Node
		}
	}
	holder := m.hosts[m.holder]
	if holder.seen.handedOver[modelVIP] == "" {
		return ""
	}
	order := holder.seen.Standings.Order(holder.seen.Unit(modelVIP), fitness.Load{})
	return slices.DeleteFunc(order, func(name string) bool { return name == holder.name })[0]
}

// modelCheck follows the rhythm and the counters of package healthcheck.
type modelCheck struct {
	*config.Check
	server sickhosts.Server
	key    healthcheck.Key

	next    time.Time // when a probe begins, or times out
	waiting bool
	against int // The results in a row that contradict the verdict.
}

func (c *modelCheck) advance(now time.Time, v healthcheck.Verdict, r sickhosts.Result) healthcheck.Verdict {
	began := now
	if c.waiting {
		r, began, c.waiting = sickhosts.Silent, now.Add(-c.ConnectTimeout), false
	} else if r == sickhosts.Silent {
		c.waiting, c.next = true, now.Add(c.ConnectTimeout)
		return v
	}
	v.Failing, v.Rejected, v.Answered = r != sickhosts.Passes, r == sickhosts.Fails || r == sickhosts.Refused, r == sickhosts.Fails
	c.against++
	switch {
	case r == sickhosts.NoSocket, v.Up == (r == sickhosts.Passes):
		c.against = 0
	case v.Up && c.against >= c.Fall, !v.Up && c.against >= c.Rise:
		v.Up, v.Since, c.against = !v.Up, now, 0
	}
	c.next = began.Add(c.Interval)
	if c.against > 0 {
		c.next = began.Add(c.Interval / 4)
	}
	return v
}
