package spread

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// awaitReports is how long a new process waits for its peers, before it replaces the table that
// the former process has left in the kernel, and before it joins.
const awaitReports = 2 * time.Second

// resetFor is how long after the death of a member the director resets its connections. It is the
// longest pause between two retransmissions of Linux.
const resetFor = 2 * time.Minute

// sharedVIP is the state of one VIP that is spread, or was and still has connections.
type sharedVIP struct {
	member
	config   *config.VIP
	services services
	link     director.Link
	problem  error // It is why the VIP has no link.
	paths    map[string]*pathTest
	facts    facts
	table    director.VIP
	since    time.Time
	changed  time.Time // The nodes for new flows last changed then.
	doubted  time.Time // A member was last silent then.
	counters director.Counters
	fault    handshakeFault
}

// step makes one decision for all VIPs, and carries it out. It returns when the next one is due,
// or zero if only a change of the inputs calls for one.
func (s *Spreader) step(now time.Time, view *state.View, guard vip.State, all reports) (again time.Time) {
	if s.started.IsZero() {
		if !guard.Connected {
			return time.Time{}
		}
		s.started = now
	}
	if view.Config == nil {
		s.idle()
		return time.Time{}
	}
	peers, live, again := s.livePeers(now, view, guard, all)
	s.chooseVIPs(now, view, live)
	if len(s.vips) == 0 && !s.leftover {
		s.idle()
		return time.Time{}
	}
	setIfChanged(&s.exchange.peers, peers)
	unheard := func(name string) bool { _, ok := all[name]; return !ok && s.liveness[name].lost.IsZero() }
	if s.leftover && now.Sub(s.started) < awaitReports && slices.ContainsFunc(peers, unheard) {
		return s.started.Add(awaitReports)
	}
	s.leftover = false

	onBeat := !now.Before(s.nextBeat)
	s.prepareKernel(now, view, guard)
	if onBeat && s.director != nil {
		s.judgeHandshakes(now, live)
	}
	objections := s.Objections()
	for _, v := range s.vips {
		if v.problem == nil {
			s.decide(now, v, view, guard, live, objections(v.config.Name))
		}
	}
	s.applyKernel(view, peers)
	if probed := slices.Sorted(maps.Keys(live)); onBeat || !slices.Equal(probed, s.own.Probed) {
		s.own.Beat, s.own.Probed = s.own.Beat+1, probed
		s.nextBeat = now.Add(s.probe(view, live))
	}
	s.publish(view)
	return earliest(again, s.nextBeat)
}

func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// livePeers returns the names of the other balancers, and the reports of those that are not dead.
func (s *Spreader) livePeers(now time.Time, view *state.View, guard vip.State, all reports) (names []string, live map[string]report, again time.Time) {
	live = map[string]report{}
	for _, n := range view.Nodes {
		if n.Name == s.Node.Name || n.Role != state.Balancer {
			continue
		}
		if s.liveness[n.Name] == nil {
			s.liveness[n.Name] = &liveness{}
		}
		l, r := s.liveness[n.Name], all[n.Name]
		names, again = append(names, n.Name), earliest(again, l.step(now, guard, n.Name, r.at, view.Config.FailoverAfter+view.Config.Grace()))
		if r.at.After(l.dead) {
			live[n.Name] = r.report
		}
	}
	return names, live, again
}

// chooseVIPs keeps a VIP while it is spread, or while a node other than its holder has flows of it.
func (s *Spreader) chooseVIPs(now time.Time, view *state.View, live map[string]report) {
	maps.DeleteFunc(s.vips, func(name string, _ *sharedVIP) bool { return view.Config.VIP(name) == nil })
	for _, c := range view.Config.VIPs {
		holder, v := view.Placements[c.Name].Node, s.vips[c.Name]
		inTable := false
		needed := c.Spread || v != nil && v.joined && holder != s.Node.Name
		for name, r := range live {
			needed = needed || r.VIPs[c.Name].Member && name != holder
			inTable = inTable || slices.Contains(r.VIPs[c.Name].Table, s.Node.Name)
		}
		// After an upgrade this node still has the connections of its predecessor.
		resumed := s.leftover && inTable && s.director != nil && s.director.Inherited()
		if !needed && !resumed {
			delete(s.vips, c.Name)
			continue
		}
		if v == nil {
			v = &sharedVIP{paths: map[string]*pathTest{}, since: now, changed: now}
			s.vips[c.Name] = v
		}
		if resumed {
			v.joined = true
		}
		if v.config != c {
			v.config, s.kernel.checked = c, time.Time{}
			v.services.update(now, view.Config, c)
		}
	}
}

// decide advances this node's membership in a VIP, and makes the VIP's table.
func (s *Spreader) decide(now time.Time, v *sharedVIP, view *state.View, guard vip.State, live map[string]report, objection string) {
	name, self := v.config.Name, s.Node.Name
	former := v.table.Nodes
	v.table = director.VIP{Name: name, Addresses: v.services.addresses, Services: v.services.list(now), UDPIdle: v.services.udpIdle, Link: v.link}
	if s.closing.Get() {
		v.table.UDPIdle = 0
	}
	v.counters = s.director.Counters(name)
	connections, counted := s.Connections.Get()[name]
	v.facts = facts{
		self: self, holder: holderOf(name, self, view, guard), routed: v.config.BGP, objection: objection, drain: state.OpenDrain,
		busy:  !counted || connections != 0 || v.counters.DatagramAge < v.services.udpIdle,
		peers: s.peersOf(now, v, guard, live),
	}
	for i, p := range v.facts.peers {
		if !v.paths[p.name].admit(now, p, &v.facts) {
			v.facts.peers[i].Member, v.facts.peers[i].Accepting = false, false
		}
	}
	for other, l := range s.liveness {
		_, reports := live[other].VIPs[name]
		if guard.Peers[other].Alive && l.lost.IsZero() && !reports {
			// A peer of an older version, or without eBPF, never reports.
			v.facts.awaiting = v.facts.awaiting || now.Sub(v.since) < awaitReports
		}
	}
	if v.facts.objection == "" && v.fault.withholds(now) {
		v.facts.objection = "it " + v.fault.String()
	}
	if !v.config.Spread {
		v.facts.objection, v.facts.drain = "spread is off", state.DefaultDrain
	}
	if d, drained := view.Drained[self]; drained {
		v.facts.drain = d.Drain
	} else if s.Stopping.Get() {
		v.facts.drain = state.MaxDrain // The agent's own drain time applies.
	}
	was := v.member
	if v.step(now, &v.facts); was.joined != v.joined || was.accepting != v.accepting {
		s.Log.Info("active-active state changed", "vip", name, "state", v.state(), "was", was.state(), "why", v.why)
	}

	members, accepting := v.member.table(&v.facts)
	strays := v.counters.StrayAge < v.services.udpIdle
	for _, member := range append([]string{self}, members...) {
		r, node := live[member], s.nodeOf(view, live, member, name)
		if member == self {
			r, node.MAC, node.QUICMark = s.own, v.link.MAC, s.QUICMark
		}
		if slices.Contains(accepting, member) {
			node.Weight = r.Weight
		}
		v.table.Nodes, strays = append(v.table.Nodes, node), strays || r.VIPs[name].Strays
	}
	if !slices.Equal(former, v.table.Nodes) {
		v.changed = now
	}
	v.table.Local, v.table.Holder, v.table.Hold = v.joined, v.facts.holder == self, v.facts.inDoubt()
	if slices.ContainsFunc(v.facts.peers, func(p peer) bool { return p.Member && p.silent }) {
		v.doubted = now
	}
	v.table.Reset = now.Sub(v.doubted) < resetFor
	v.table.Strays = strays || now.Sub(v.changed) < v.services.udpIdle
}

// holderOf returns the node that has a VIP, or is about to. A node can take it without the log.
func holderOf(name, self string, view *state.View, guard vip.State) string {
	if node := vipstate.LoneHolder(guard, self, name); node != "" {
		return node
	}
	if newest := guard.Newest[name]; newest.Epoch.Compare(vip.Epoch(view.Placements[name].Epoch)) > 0 {
		return newest.Node
	}
	if _, held := guard.Held[name]; held {
		return self
	}
	return view.Placements[name].Node
}

// peersOf returns the peers that report a VIP, and advances the tests of their paths.
func (s *Spreader) peersOf(now time.Time, v *sharedVIP, guard vip.State, live map[string]report) (peers []peer) {
	maps.DeleteFunc(v.paths, func(name string, _ *pathTest) bool { _, ok := live[name].VIPs[v.config.Name]; return !ok })
	for _, name := range slices.Sorted(maps.Keys(live)) {
		r := live[name]
		reported, ok := r.VIPs[v.config.Name]
		if !ok {
			continue
		}
		test, counts := v.paths[name], s.director.Probes(v.table, name)
		if test == nil {
			// Old counts show a working path only to the successor of the process that saw them.
			test = &pathTest{round: r.Round, counts: counts}
			if v.joined && slices.Contains(reported.Table, s.Node.Name) {
				test.counts = nil
			}
			if !s.liveness[name].dead.IsZero() {
				test.returned = now
			}
			v.paths[name] = test
		}
		if slices.Contains(r.Probed, s.Node.Name) {
			test.step(r.Round, counts)
		}
		p := guard.Peers[name]
		peers = append(peers, peer{
			vipReport: reported, name: name, path: test.result, silent: s.liveness[name].silent,
			fit: !s.liveness[name].stale && (p.Age < 0 || p.Fit && !p.ConfirmedDead),
		})
	}
	return peers
}

// nodeOf returns how a node is reached for a VIP.
func (s *Spreader) nodeOf(view *state.View, live map[string]report, name, vip string) director.Node {
	n, _ := view.Node(name)
	return director.Node{Name: name, MAC: live[name].VIPs[vip].MAC, Tunnel: n.Advertise.Addr(), QUICMark: live[name].QUICMark}
}

// publish passes the results to the peers and to the other subsystems. The kernel has them already.
func (s *Spreader) publish(view *state.View) {
	s.own.VIPs = map[string]vipReport{}
	shares := map[string]vipstate.Share{}
	var accepting, dead []string
	for _, name := range s.exchange.peers.Get() {
		if s.liveness[name].buried {
			dead = append(dead, name)
		}
	}
	for name, v := range s.vips {
		if s.problemOf(v) != nil {
			continue
		}
		r := v.report(&v.facts)
		r.MAC, r.Strays = v.link.MAC, v.counters.StrayAge < v.services.udpIdle
		s.own.VIPs[name] = r
		share := vipstate.Share{Serves: v.joined, Leaving: v.leaving, Deadline: v.deadline, Dead: dead}
		if shares[name] = share; v.accepting {
			accepting = append(accepting, name)
		}
	}
	slices.Sort(accepting)
	s.exchange.send(s.own)
	setIfChanged(s.Shares, shares)
	setIfChanged(s.Accepting, accepting)
	s.status.Set(s.describe(view))
}

func setIfChanged[T any](w *watch.Value[T], value T) {
	if !reflect.DeepEqual(w.Get(), value) {
		w.Set(value)
	}
}

// idle takes everything off the host when no VIP is spread any more.
func (s *Spreader) idle() {
	if s.director == nil && s.openError == nil {
		return
	}
	if s.director != nil {
		s.director.Close()
	}
	s.director, s.openError, s.kernel = nil, nil, kernelState{}
	s.meter, s.own.Handshakes = handshakeMeter{}, nil
	s.remove()
	s.publish(nil)
	s.exchange.peers.Set(nil)
}
