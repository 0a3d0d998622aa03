package failover

import (
	"context"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// updateGuard sends members, voters, keys, VIPs and placements to the guard, as soon as they are
// applied here. The guard claims the placements on this node.
func (f *Controller) updateGuard(ctx context.Context) {
	var sent, sentLogged *state.View
	var sentVoters cluster.VoterSet
	var sentUnrouted []string
	var sentWithheld []netip.Addr
	var sentHandedOver map[string]string
	var sentHealth, sentClaim string
	var sentAround *surroundings
	var secrets vrrpSecrets
	fill := func(v *state.View) (*config.Config, error) { return v.Fill(v.Config, f.Cluster.SealKey().Open) }
	for {
		logged, viewChanged := f.Views.Watch()
		view, undone := f.Undone(logged)
		if logged == sentLogged && view.Config == sent.Config {
			view = sent // Each call of Undone makes another copy.
		}
		voters, votersChanged := f.Cluster.Voters().Watch()
		guard, guardChanged := f.Guard.State().Watch()
		routers, routersChanged := f.Routers.Watch()
		yielded, yieldedChanged := f.yielded.Watch()
		handedOver, handoverChanged := f.handedOver.Watch()
		health, healthChanged := f.health.Watch()
		claim, claimChanged := f.claiming.Watch()
		withheld, withheldChanged := f.withheld.Watch()
		around, aroundChanged := f.around.Watch()
		unrouted := unroutedVIPs(f.Node.Name, view, guard, routers, yielded)
		f.BeforeSetup(f.withSteps(view, guard), guard)
		changed := view != sent || !slices.Equal(unrouted, sentUnrouted) || !reflect.DeepEqual(voters, sentVoters)
		changed = changed || around != sentAround || !maps.Equal(handedOver, sentHandedOver)
		changed = changed || health != sentHealth || claim != sentClaim
		changed = changed || !slices.Equal(withheld, sentWithheld)
		if view.Founded() && len(voters.Names) > 0 && changed {
			sent, sentVoters, sentUnrouted = view, voters, unrouted
			sentLogged, sentAround = logged, around
			if err := secrets.update(view, fill); err != nil {
				f.Log.Error("cannot read VRRP passwords and keys; keeping the previous ones", "why", err)
			}
			s := setup(f.Node, view, voters)
			s.KnownSenders = len(f.Node.Members) > 0
			secrets.addTo(s.VIPs)
			addWithoutMajority(&s, view, around)
			markUnrouted(s.VIPs, unrouted)
			markHandedOver(s.VIPs, handedOver)
			s.Host.Health = health
			s.Claim, sentClaim = claim, claim
			s.Withheld, sentWithheld = withheld, withheld
			sentHandedOver, sentHealth = handedOver, health
			if f.CanForward {
				addGrace(s.VIPs, view)
			}
			addSuccessors(s.Placements, view)
			if err := f.Guard.Update(s); err != nil {
				f.Log.Error("guard rejected the VIP assignments", "why", err)
			}
		}
		if view == sent || !view.Founded() { // Otherwise the voters are not known yet.
			f.briefed.Update(func(b briefing) briefing { b.index = view.Index; return b })
		}
		if !watch.Next(ctx, nil, viewChanged, votersChanged, guardChanged, routersChanged, yieldedChanged, handoverChanged, healthChanged, aroundChanged, claimChanged, withheldChanged, undone) {
			return
		}
	}
}

// heartbeats returns where the guard of the node at addr listens: UDP, one above the node's port.
func heartbeats(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr(), addr.Port()+1)
}

// extraLinks returns where a guard listens on further heartbeat links.
func extraLinks(addrs []netip.Addr, port uint16) []netip.AddrPort {
	var also []netip.AddrPort
	for _, a := range addrs[:min(len(addrs), vip.MaxLinks-1)] {
		also = append(also, heartbeats(netip.AddrPortFrom(a, port)))
	}
	return also
}

// setup converts a view for the guard of the node self.
func setup(self *config.Node, v *state.View, voters cluster.VoterSet) vip.Setup {
	s := vip.Setup{
		Self: self.Name, ClusterID: v.Cluster.ID, Keys: v.Keys.Heartbeat[:min(len(v.Keys.Heartbeat), vip.MaxKeys)],
		Listen:    heartbeats(netip.AddrPortFrom(self.Advertise, self.Port)),
		SelfVoter: voters.Has(self.Name), Witness: self.Role == config.Witness,
		VotersIndex: voters.Index, Applied: v.Index,
		Also: extraLinks(self.Heartbeat, self.Port),
		Pair: pairOf(self, v), Generation: v.Cluster.Generation,
	}
	for _, f := range v.Former[max(0, len(v.Former)-vip.MaxFormer):] {
		s.Former = append(s.Former, vip.Former{
			Name: f.Name, Addr: heartbeats(f.Advertise), Also: extraLinks(f.Heartbeat, f.Advertise.Port()), Keys: f.Keys[:min(len(f.Keys), vip.MaxKeys)],
		})
	}
	for _, m := range v.Nodes {
		if m.Name == self.Name {
			continue
		}
		s.Peers = append(s.Peers, vip.Peer{
			Name: m.Name, Addr: heartbeats(m.Advertise), Voter: voters.Has(m.Name), Witness: m.Role == state.Witness,
			Also: extraLinks(m.Heartbeat, m.Advertise.Port()),
		})
	}
	if v.Config == nil {
		return s
	}
	s.FailoverAfter = v.Config.FailoverAfter
	for _, c := range v.Config.VIPs {
		iface := c.Interface
		if iface == "" {
			iface = self.Interface
		}
		one := vip.VIP{Name: c.Name, Addresses: c.Addresses, Interface: iface, RouterID: uint8(c.RouterID)}
		if c.Routed() {
			one.Routed, one.Interface = true, "lo"
		}
		if r := c.VRRP; r != nil {
			one.VRRP = &vip.VRRP{ID: r.RouterID, Version: r.Version, Priority: r.Priority, Interval: r.Interval, Preempt: r.Preempt}
			if r.Unicast != nil {
				copy(one.VRRP.Peers[:], r.Unicast.Peers)
			}
		}
		s.VIPs = append(s.VIPs, one)
		if p, ok := v.Placements[c.Name]; ok {
			if p.Drain > 0 && c.Provider != nil {
				p.Drain += document.ProviderWait // The drain begins when the provider has followed.
			}
			// In a VRRP group another router may rightly have a new address.
			s.Placements = append(s.Placements, vip.Placement{
				VIP: p.VIP, Node: p.Node, Epoch: vip.Epoch(p.Epoch), Drain: p.Drain, First: p.First && c.VRRP == nil && !c.Routed(),
			})
		}
	}
	return s
}

// addGrace sets how long the connections of each VIP wait for a silent holder.
func addGrace(vips []vip.VIP, v *state.View) {
	for i := range vips {
		vips[i].Grace = v.Config.GraceOf(v.Config.VIP(vips[i].Name))
	}
}

// markUnrouted makes this node unable to hold the VIPs with these names.
func markUnrouted(vips []vip.VIP, unrouted []string) {
	for i, v := range vips {
		if slices.Contains(unrouted, v.Name) {
			vips[i].Unrouted = "this node has no BGP session with a router"
		}
	}
}

// Confirmed reports whether every guard that holds or claims an address has the voters of that log
// index. Only then may the voters change again. Without a guard this is known only if nothing is
// placed.
func (f *Controller) Confirmed(index uint64) bool {
	s := f.Guard.State().Get()
	if !s.Connected {
		return len(f.Views.Get().Placements) == 0
	}
	return s.Confirmed >= index || len(s.Peers) == 0
}

// Grants reports whether a peer's guard would grant addresses now, according to its heartbeats.
// A configuration without VIPs needs no grants, so a peer may then have no guard.
func (f *Controller) Grants(name string) bool {
	if v := f.Views.Get(); v.Config != nil && len(v.Scope.VIPs) == 0 {
		return true
	}
	s := f.Guard.State().Get()
	p, known := s.Peers[name]
	return !s.Connected || known && p.Alive && !p.Silent
}

// Heard reports whether a peer's agent runs, according to its guard's heartbeats.
// A node that never has a guard relies on gossip.
func (f *Controller) Heard(name string) bool {
	s := f.Guard.State().Get()
	if s.Impossible {
		return slices.ContainsFunc(f.Cluster.Members().Get(), func(m cluster.Member) bool { return m.Name == name && m.Alive })
	}
	p, known := s.Peers[name]
	return !s.Connected || known && p.Alive && p.AgentAlive
}

// Explain returns why this node holds the VIP, or why it does not.
func (f *Controller) Explain(name string) []string {
	s := f.Guard.State().Get()
	if !s.Connected {
		return []string{"the guard is not running: " + s.Problem}
	}
	if lines := s.Explain[name]; len(lines) > 0 {
		if why := f.reach.Get()[name].Lost; why != "" {
			lines = append(slices.Clone(lines), "reduced connectivity on this node: "+why)
		}
		return lines
	}
	if s.Unable[name] == vip.LeftOut {
		return []string{vip.LeftOut + ": " + s.Problem}
	}
	return []string{"the guard does not know this vip yet"}
}

// vrrpSecrets are the passwords and keys of VRRP groups. They are kept between views, so that a
// failover does not wait for the parser.
type vrrpSecrets struct {
	revision, index uint64
	groups          map[string]*config.VRRP // by VIP
}

// update reads the secrets if v has another configuration or other secrets. After an error the
// former ones stay.
func (s *vrrpSecrets) update(v *state.View, fill func(*state.View) (*config.Config, error)) error {
	if v.Config == nil || s.revision == v.Revision.Number && s.index == v.SecretsIndex() {
		return nil
	}
	groups := map[string]*config.VRRP{}
	if slices.ContainsFunc(v.Config.VIPs, func(c *config.VIP) bool { return c.VRRP != nil }) {
		filled, err := fill(v)
		if err != nil {
			return err
		}
		for _, c := range filled.VIPs {
			groups[c.Name] = c.VRRP
		}
	}
	*s = vrrpSecrets{v.Revision.Number, v.SecretsIndex(), groups}
	return nil
}

// addTo writes the secrets into the VIPs of a setup.
func (s *vrrpSecrets) addTo(vips []vip.VIP) {
	for _, v := range vips {
		group := s.groups[v.Name]
		if v.VRRP == nil || group == nil {
			continue
		}
		if v.VRRP.Version == 2 {
			v.VRRP.Password = group.Password
		}
		if from, to := group.HMAC, &v.VRRP.HMAC; from != nil {
			to.ActiveKey, to.Window = from.ActiveKey, from.Window
			to.AcceptUnsigned, to.SendUnsigned = from.Mode != config.HMACEnforce, from.Mode == config.HMACReceiveOnly
			for i, k := range from.Keys {
				to.Keys[i].ID, to.Keys[i].Hex = k.ID, k.Hex
			}
		}
	}
}

// watchSuperseded leaves the log when the guard learns that the cluster was recovered without this
// node. The guard has already released its addresses.
func (f *Controller) watchSuperseded(ctx context.Context) {
	for {
		guard, guardChanged := f.Guard.State().Watch()
		if s := guard.Superseded; s != nil && guard.Connected {
			f.Cluster.Supersede(s.By, s.Generation)
		}
		if !watch.Next(ctx, nil, guardChanged) {
			return
		}
	}
}
