package lease

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/vip/internal/model"
)

// listenFirst is how long a guard that has just heard who its peers are claims nothing. Who knows that the cluster went on without
// this node answers its first heartbeat.
const listenFirst = 250 * ms

// Configure takes a checked Setup. What it does not change goes on: peers, promises, leases, held addresses.
func (m *Machine) Configure(now int64, s *model.Setup) {
	first := !m.configured
	m.noteRemovals(now, s)
	m.self, m.name, m.logVoter, m.witness = model.IDOf(s.Self), s.Self, s.SelfVoter, s.Witness
	switch { // An agent that has just started may not know the index yet, so it never falls.
	case s.ClusterID != m.former.cluster || s.Generation != m.former.generation:
		m.votersPrior, m.votersIndex = 0, s.VotersIndex
	case s.VotersIndex > m.votersIndex:
		m.votersPrior, m.votersIndex = m.votersIndex, s.VotersIndex
	}
	m.applied, m.configured = s.Applied, true
	m.links = 1 + len(s.Also)
	m.former.configure(s)
	if first && len(s.Peers) > 0 {
		m.listenTo = now + listenFirst
	}

	vips, index := m.renewVIPs(s)
	m.peers, m.vips = m.renewPeers(now, s, index), vips
	Cleared(&m.vipIndex)
	for i, v := range vips {
		m.vipIndex[v.id] = i
	}
	if s.Host.Health != m.host.Health {
		m.helloAt = 0
	}
	m.host, m.failoverAfter = s.Host, int64(s.FailoverAfter)
	m.pruneSegments()
	m.configureLone(s)
	for _, pl := range s.Placements {
		i := m.VIPIndex(model.VIPKey(pl.VIP))
		if i < 0 {
			continue
		}
		v := m.vips[i]
		v.placed, v.committed, v.committedNode = pl, pl.Epoch, m.idOf(pl.Node)
		v.noteFirst(pl)
		for _, name := range pl.Successors {
			v.successors = append(v.successors, m.idOf(name))
		}
		m.learn(now, v, pl.Epoch, v.committedNode, pl.Drain > 0)
		if step, ok := s.Steps[pl.VIP]; ok {
			m.learn(now, v, step.Epoch, m.idOf(step.Node), false)
		}
		v.park.told(now, pl)
	}
	for _, v := range vips {
		v.keepTaken()
	}
	if i := m.VIPIndex(model.VIPKey(s.Claim)); s.Claim != "" && i >= 0 {
		m.overrule(now, i)
	}
	m.chatty = true
	m.step(now)
}

// removal is a peer that has left the setup. It may not have learned that, and may hold a VIP by
// the grants of the voters of that time for the rest of a lease.
type removal struct {
	votersIndex uint64
	until       int64
}

// noteRemovals records that s lacks a peer. State.Confirmed then delays the second change of the
// voters, after which a majority need not share a node with that peer's.
func (m *Machine) noteRemovals(now int64, s *model.Setup) {
	for _, p := range m.peers {
		if slices.ContainsFunc(s.Peers, func(c model.Peer) bool { return c.Name == p.name }) {
			continue
		}
		if now >= m.removal.until {
			m.removal.votersIndex = m.votersIndex
		}
		m.removal.until = now + maxPromise
	}
}

// renewVIPs makes the VIPs of s. One that goes on as it was stays as it is; index is where each was before, below zero for one that is new.
func (m *Machine) renewVIPs(s *model.Setup) (vips []*VIP, index []int) {
	oldVIPs, added := m.vips, m.additions(s)
	index = make([]int, len(s.VIPs))
	vips = make([]*VIP, len(s.VIPs))
	for i, c := range s.VIPs {
		id := model.VIPKey(c.Name)
		j := m.VIPIndex(id)
		if j >= 0 && oldVIPs[j].Continues(c) {
			vips[i], index[i] = oldVIPs[j], j
		} else {
			vips[i], index[i] = &VIP{id: id}, -1
			// A VIP with other addresses is another VIP to the link, but the promises made for its name hold.
			if j >= 0 {
				o := oldVIPs[j]
				vips[i].known, vips[i].knownNode, vips[i].planned = o.known, o.knownNode, o.planned
				vips[i].claimed = o.claimed && len(o.Shared(c)) > 0
				vips[i].promised, vips[i].promEpoch, vips[i].promUntil = o.promised, o.promEpoch, o.promUntil
				vips[i].seen = o.seen
			}
		}
		vips[i].VIP, vips[i].placed = c, model.Placement{}
		vips[i].successors, vips[i].committed, vips[i].committedNode = vips[i].successors[:0], model.Epoch{}, 0
		vips[i].added = added[i]
		vips[i].setGroup(c.VRRP)
		vips[i].provided = slices.Contains(s.WithoutMajority.Provided, c.Name)
	}
	return vips, index
}

// renewPeers makes the peers of s. What was said between us and one that stays goes by the VIPs' new places.
func (m *Machine) renewPeers(now int64, s *model.Setup, index []int) []*peer {
	same := len(index) == len(m.vips)
	for i := range index {
		same = same && index[i] == i
	}
	peers := make([]*peer, len(s.Peers))
	for i, c := range s.Peers {
		id := model.IDOf(c.Name)
		j := slices.IndexFunc(m.peers, func(p *peer) bool { return p.id == id })
		if j >= 0 {
			peers[i] = m.peers[j]
		} else {
			peers[i] = &peer{id: id, name: c.Name, heard: now, detect: maxPromise}
		}
		p := peers[i]
		p.logVoter, p.witness = c.Voter, c.Witness
		if addrs := append([]netip.AddrPort{c.Addr}, c.Also...); !slices.Equal(addrs, p.addrs) {
			p.addrs, p.links = addrs, [model.MaxLinks]way{}
			for k := range p.links {
				p.links[k].heard = now
			}
		}
		if !same || j < 0 {
			p.reindex(index)
		}
	}
	return peers
}

// Is tells whether the VIP is configured like c.
func (v *VIP) Is(c model.VIP) bool {
	return v.Name == c.Name && slices.Equal(v.Addresses, c.Addresses) && v.Interface == c.Interface && v.RouterID == c.RouterID && v.Routed == c.Routed
}

// Continues reports whether what is held or parked stays so when the VIP becomes c. To a VRRP
// group, a changed VIP is a new one.
func (v *VIP) Continues(c model.VIP) bool {
	sameKind := v.VRRP == nil && c.VRRP == nil && v.Routed == c.Routed
	return v.Is(c) || v.Name == c.Name && sameKind && len(v.Shared(c)) > 0
}

// Shared returns the addresses of the VIP that c has too, whatever their prefix length there.
func (v *VIP) Shared(c model.VIP) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(v.Addresses), func(p netip.Prefix) bool {
		return !slices.ContainsFunc(c.Addresses, func(o netip.Prefix) bool { return o.Addr() == p.Addr() })
	})
}
