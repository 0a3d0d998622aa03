package guard

import (
	"errors"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/model"
)

// configure takes a Setup over from the one before. What goes wrong leaves that one in force.
func (g *guard) configure(s *model.Setup) error {
	if err := s.Check(); err != nil {
		return err
	}
	if err := g.bind(s); err != nil {
		return err
	}
	s, changes := g.prepare(s)
	g.releaseUnusable(changes)
	// Most setups only bring placements. A failover waits for them, so they ask the kernel nothing.
	first := g.setup == nil
	same := !first && s.Witness == g.setup.Witness && slices.EqualFunc(g.vips, s.VIPs, (*vip).Is)
	if !same {
		if err := g.dropGone(s); err != nil {
			return err
		}
	}
	if !same || !slices.EqualFunc(s.Peers, g.setup.Peers, func(a, b model.Peer) bool { return a.Name == b.Name }) {
		g.told = lease.Report{} // it speaks of others now
	}
	virtual := !same && slices.ContainsFunc(g.vips, func(v *vip) bool { return v.RouterID != 0 })
	if first || s.ClusterID != g.setup.ClusterID || !slices.EqualFunc(s.Keys, g.setup.Keys, slices.Equal) {
		g.codec = lease.NewCodec(s.ClusterID, s.Keys)
	}
	g.setup = s
	g.findPeers(s)
	now := g.now()
	resolved := g.resolvePair(s)
	g.openJudges(resolved)
	g.m.Configure(now, resolved)
	former := g.renewVIPs()
	if first && !g.resumed {
		g.sweep()
		g.sweepVirtual()
	}
	if !same {
		addrs, _ := g.gateNeeds()
		g.listenFor(addrs)
		for _, c := range changes {
			g.applyChange(c, addrs)
		}
		g.findDevices()
	} else {
		g.followRouters()
	}
	g.setRouters(former, s)
	if virtual {
		g.sweepVirtual()
	}
	g.m.Tick(g.now())
	g.act()
	return nil
}

// dropGone takes off the link what s does not want in this form any more, before it is forgotten.
func (g *guard) dropGone(s *model.Setup) error {
	g.act() // what is decided names the VIPs by their present places
	for _, v := range g.vips {
		if v.OnLink() && v.gone(s) {
			for _, p := range v.Addresses {
				if err := g.links.Take(v.dev, p.Addr()); err != nil {
					return err
				}
			}
			g.log.Info("vip released", "vip", v.Name, "why", "its configuration has changed")
		}
		if v.Parked() && v.gone(s) {
			for _, p := range v.Addresses {
				g.logParking(v, false, g.park(p.Addr(), false))
			}
		}
	}
	return nil
}

// findPeers makes the peers' addresses, each once, as they are used for every heartbeat.
func (g *guard) findPeers(s *model.Setup) {
	g.peers = g.peers[:0]
	for _, p := range s.Peers {
		to := []unix.Sockaddr{sockaddr(p.Addr)}
		for _, a := range p.Also[:min(len(p.Also), len(s.Also))] {
			to = append(to, sockaddr(a))
		}
		g.peers = append(g.peers, to)
	}
}

// listenFor makes the sockets hear claims of these addresses.
func (g *guard) listenFor(addrs []netip.Addr) {
	var four, six []netip.Addr
	for _, a := range addrs {
		if a.Is4() {
			four = append(four, a)
		} else {
			six = append(six, a)
		}
	}
	g.sixEvery = renewSix(len(six))
	if err := errors.Join(g.arp.Only(four), g.nd.Only(six)); err != nil {
		g.log.Error("address conflict detection is unavailable", "err", err)
	}
}

// sweep removes what a former guard may have left.
func (g *guard) sweep() {
	addrs := map[netip.Addr]bool{}
	for _, v := range g.vips {
		for _, p := range v.Addresses {
			addrs[p.Addr()] = true
		}
	}
	swept, err := g.links.Sweep(addrs)
	for _, s := range swept {
		g.log.Info("address left by a previous guard removed", "addr", s)
	}
	if err != nil {
		g.log.Error("cannot remove stale addresses", "err", err)
	}
}

// sweepVirtual removes the macvlans that no VIP has any more.
func (g *guard) sweepVirtual() {
	keep := map[int]bool{}
	for _, v := range g.vips {
		if v.dev != nil {
			keep[v.dev.To.Ifindex] = true
		}
	}
	if err := g.links.SweepVirtual(keep); err != nil {
		g.log.Error("virtual MAC could not be removed", "err", err)
	}
}
