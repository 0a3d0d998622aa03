package dataplane

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/syns"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
)

// The engine sees only the handshakes that complete. A sample of the SYNs shows those that begin. A
// SYN counts as not accepted if the engine then accepts no connection at all of that client at that
// port. So the spare connections of a browser, which the kernel defers, do not count.

const (
	synsEvery = time.Second
	// acceptRounds is how many rounds a client has to get a connection. It repeats a SYN after 1 s.
	acceptRounds = 3
)

// sampledSYN is what is known of one handshake.
type sampledSYN struct {
	round    uint32
	weight   uint64
	repeated bool
}

// unaccepted finds the SYNs that lead to no connection of the engine.
type unaccepted struct {
	accepts *outcome.Accepts

	// Owned by watchSYNs.
	waiting map[syns.SYN]sampledSYN

	cells watch.Value[[]timedCell]
}

type timedCell struct {
	outcome.Cell
	at time.Time
}

// step takes the SYNs of one round, each of which stands for weight. It calls count for the earlier
// ones whose time is over.
func (u *unaccepted) step(sampled []syns.SYN, weight uint64, count func(syns.SYN, sampledSYN, outcome.Cause)) {
	if u.waiting == nil {
		u.waiting = map[syns.SYN]sampledSYN{}
	}
	round := u.accepts.EndRound()
	for _, syn := range sampled {
		s := cmp.Or(u.waiting[syn], sampledSYN{round: round, weight: weight})
		s.repeated = s.round != round // It is seen twice in one round if it passes a bond or a VLAN.
		u.waiting[syn] = s
	}
	for syn, s := range u.waiting {
		// Both results wait equally long, so that successes end when failures begin.
		if round-s.round < acceptRounds {
			continue
		}
		cause := outcome.NotAccepted
		// The sampler may have held the SYN back for a round or two.
		if u.accepts.Since(max(s.round, 3)-2, syn.From.Addr(), syn.To.Port()) {
			cause = outcome.Connected
		}
		count(syn, s, cause)
		delete(u.waiting, syn)
	}
}

// take returns the attempts that were found since its last call. A round ends at the same moment as
// a step of the judge. It is left to the next step, or some steps would get two and others none.
func (u *unaccepted) take() (cells []outcome.Cell) {
	u.cells.Update(func(found []timedCell) []timedCell {
		for len(found) > 0 && time.Since(found[0].at) >= synsEvery/2 {
			cells, found = append(cells, found[0].Cell), found[1:]
		}
		return found
	})
	return cells
}

// proxiedPorts returns the frontends whose TCP connections the engine accepts, by listener.
func proxiedPorts(p *plan.Plan) map[netip.AddrPort]*plan.Frontend {
	if p == nil {
		return nil
	}
	ports := map[netip.AddrPort]*plan.Frontend{}
	for i, f := range p.Frontends {
		for _, l := range f.Listeners {
			if l.Mode != config.UDP && p.Config.Frontends[i].Forwarding == config.ForwardProxy {
				ports[l.Addr] = f
			}
		}
	}
	return ports
}

// frontendAt returns the frontend that listens at an address, or at all of its family.
func frontendAt(ports map[netip.AddrPort]*plan.Frontend, at netip.AddrPort) *plan.Frontend {
	if f := ports[at]; f != nil {
		return f
	}
	if at.Addr().Is4() {
		return ports[netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port())]
	}
	return ports[netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())]
}

// rangesOf returns the TCP listeners that have a range of ports.
func rangesOf(p *plan.Plan) (all []config.Listener) {
	for _, f := range p.Frontends {
		for _, l := range f.Listeners {
			if l.Last != 0 && l.Mode == config.TCP {
				all = append(all, l)
			}
		}
	}
	return all
}

// firstPort replaces a port of a range by the first one, under which all its clients are counted.
func firstPort(ranges []config.Listener, to netip.AddrPort) netip.AddrPort {
	for _, l := range ranges {
		if at := l.Addr.Addr(); l.HasPort(to.Port()) && (at == to.Addr() || at.IsUnspecified() && at.Is4() == to.Addr().Is4()) {
			return netip.AddrPortFrom(to.Addr(), l.Addr.Port())
		}
	}
	return to
}

// watchSYNs counts the clients whose SYNs lead to no connection, until ctx ends.
func (p *Plane) watchSYNs(ctx context.Context) {
	if _, err := p.Plans().Wait(ctx, func(current *plan.Plan) bool { return len(proxiedPorts(current)) > 0 }); err != nil {
		return
	}
	sampler, err := syns.Open()
	if err != nil {
		p.log.Warn("cannot monitor failed TCP handshakes", "why", err)
		return
	}
	defer sampler.Close()
	var planned *plan.Plan
	var ranges []config.Listener
	var ports map[netip.AddrPort]*plan.Frontend
	var poll watch.Timer
	for watch.Next(ctx, poll.Again(synsEvery)) {
		if current := p.Plans().Get(); current != planned {
			planned, ports, ranges = current, proxiedPorts(current), rangesOf(current)
		}
		var sampled []syns.SYN
		members, weight := p.members.Get(), sampler.Weight()
		for _, syn := range sampler.Read() {
			syn.To = firstPort(ranges, syn.To)
			if frontendAt(ports, syn.To) != nil && !slices.Contains(members, syn.From.Addr()) { // Nodes send probes.
				sampled = append(sampled, syn)
			}
		}
		own := sync.OnceValue(p.opts.Addresses)
		p.unaccepted.step(sampled, weight, func(syn syns.SYN, s sampledSYN, cause outcome.Cause) {
			to, f := syn.To, frontendAt(ports, syn.To)
			if f == nil {
				return
			}
			if cause == outcome.NotAccepted && (!slices.Contains(own(), to.Addr()) || !s.repeated && isSpread(planned.Config, to.Addr())) {
				return // It was meant for another host.
			}
			a := outcome.Attempt{Client: syn.From.Addr(), Weight: s.weight}
			cell := outcome.One(outcome.Place{Frontend: f.Name, Site: f.Name, Listener: to.String()}, cause, a)
			p.unaccepted.cells.Update(func(found []timedCell) []timedCell { return append(found, timedCell{cell, time.Now()}) })
		})
	}
}

// isSpread reports whether another node may accept a SYN that arrives here for an address.
func isSpread(c *config.Config, addr netip.Addr) bool {
	return slices.ContainsFunc(c.VIPs, func(v *config.VIP) bool {
		return v.Spread && slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool { return p.Addr() == addr })
	})
}
