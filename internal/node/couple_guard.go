package node

import (
	"context"
	"net/netip"
	"reflect"
	"slices"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// coupleGuard: members, voters, keys, VIPs and placements -> the guard. It hears of a placement as soon as it is applied here, and
// claims it if it is in this node's name. Before that this node gets ready to hand on what is not its own.
func (n *Node) coupleGuard(ctx context.Context) {
	var told *state.View
	var toldVoters cluster.VoterSet
	var secrets vrrpSecrets
	for {
		view, viewed := n.machine.Views().Watch()
		voters, voted := n.cluster.Voters().Watch()
		seen, saw := n.guard.State().Watch()
		n.drain.SetForwarding(view, seen)
		if view.Founded() && len(voters.Names) > 0 && (view != told || !reflect.DeepEqual(voters, toldVoters)) {
			told, toldVoters = view, voters
			if err := secrets.update(view, n.fill); err != nil {
				n.log.Error("passwords and keys of VRRP groups could not be read; the former ones stay", "why", err)
			}
			s := setup(n.conf, view, voters)
			secrets.addTo(s.VIPs)
			if err := n.guard.Update(s); err != nil {
				n.log.Error("guard refused the placements", "why", err)
			}
		}
		n.briefed.Update(func(b briefing) briefing { b.index = view.Index; return b })
		select {
		case <-viewed:
		case <-voted:
		case <-saw:
		case <-ctx.Done():
			return
		}
	}
}

// heartbeats is where the guard of the node at addr listens: UDP, one above the node's port.
func heartbeats(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr(), addr.Port()+1)
}

// furtherLinks is where the guard of a node listens beside that: on the same port.
func furtherLinks(addrs []netip.Addr, port uint16) []netip.AddrPort {
	var also []netip.AddrPort
	for _, a := range addrs[:min(len(addrs), vip.MaxLinks-1)] {
		also = append(also, heartbeats(netip.AddrPortFrom(a, port)))
	}
	return also
}

// setup is what the guard of the node self is told of a view.
func setup(self *config.Node, v *state.View, voters cluster.VoterSet) vip.Setup {
	s := vip.Setup{
		Self: self.Name, ClusterID: v.Cluster.ID, Keys: v.Keys.Heartbeat[:min(len(v.Keys.Heartbeat), vip.MaxKeys)],
		Listen:    heartbeats(netip.AddrPortFrom(self.Advertise, self.Port)),
		SelfVoter: voters.Has(self.Name), Witness: self.Role == config.Witness,
		VotersIndex: voters.Index, Applied: v.Index,
		Also: furtherLinks(self.Heartbeat, self.Port),
		Pair: pairOf(self, v), Generation: v.Cluster.Generation,
	}
	for _, f := range v.Former[max(0, len(v.Former)-vip.MaxFormer):] {
		s.Former = append(s.Former, vip.Former{
			Name: f.Name, Addr: heartbeats(f.Advertise), Also: furtherLinks(f.Heartbeat, f.Advertise.Port()), Keys: f.Keys[:min(len(f.Keys), vip.MaxKeys)],
		})
	}
	for _, m := range v.Nodes {
		if m.Name == self.Name {
			continue
		}
		s.Peers = append(s.Peers, vip.Peer{
			Name: m.Name, Addr: heartbeats(m.Advertise), Voter: voters.Has(m.Name), Witness: m.Role == state.Witness,
			Also: furtherLinks(m.Heartbeat, m.Advertise.Port()),
		})
	}
	if v.Config == nil {
		return s
	}
	for _, c := range v.Config.VIPs {
		iface := c.Interface
		if iface == "" {
			iface = self.Interface
		}
		told := vip.VIP{Name: c.Name, Addresses: c.Addresses, Interface: iface, RouterID: uint8(c.RouterID)}
		if r := c.VRRP; r != nil {
			told.VRRP = &vip.VRRP{ID: r.RouterID, Version: r.Version, Priority: r.Priority, Interval: r.Interval, Preempt: r.Preempt}
		}
		s.VIPs = append(s.VIPs, told)
		if p, ok := v.Placements[c.Name]; ok {
			s.Placements = append(s.Placements, vip.Placement{
				VIP: p.VIP, Node: p.Node, Epoch: vip.Epoch(p.Epoch), Drain: p.Drain, First: p.First && c.VRRP == nil, // in a group somebody may well have the address, by right
			})
		}
	}
	return s
}

// confirmed reports whether every guard that holds or claims an address knows the set of voters of that log index: only then may
// the set change again. A node without a guard cannot know, unless there is nothing to hold.
func (n *Node) confirmed(index uint64) bool {
	s := n.guard.State().Get()
	if !s.Connected {
		return len(n.machine.Views().Get().Placements) == 0
	}
	return s.Confirmed >= index || len(s.Peers) == 0
}

// grants reports whether the guard of another node would grant addresses now, as far as ours has heard.
func (n *Node) grants(name string) bool {
	s := n.guard.State().Get()
	p, known := s.Peers[name]
	return !s.Connected || known && p.Alive && !p.Silent
}

// heard reports whether the agent of another node runs, as far as our guard has heard.
func (n *Node) heard(name string) bool {
	s := n.guard.State().Get()
	p, known := s.Peers[name]
	return !s.Connected || known && p.Alive && p.AgentAlive
}

// explain says why this node holds the VIP or does not.
func (n *Node) explain(name string) []string {
	s := n.guard.State().Get()
	if !s.Connected {
		return []string{"the guard does not run: " + s.Problem}
	}
	if lines := s.Explain[name]; len(lines) > 0 {
		if why := n.reach.Get()[name].Lost; why != "" {
			lines = append(slices.Clone(lines), "fewer clients can reach it here than before: "+why)
		}
		return lines
	}
	return []string{"the guard does not know this vip yet"}
}
