package forwarding

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// host is the network as this host sees it.
type host interface {
	// entrances returns the interfaces at which packets for an address arrive, each with the one by
	// which they are answered, and the usual one of the latter. v is nil for an address of the
	// host.
	entrances(addr netip.Addr, v *config.VIP) (all map[int]int, usual int)
	routeTo(netip.Addr) route
	// leadsTo reports whether the host has a route to an address by this interface.
	leadsTo(link int, addr netip.Addr) bool
	// isRouter reports whether the host routes packets of an address's family.
	isRouter(netip.Addr) bool
}

// route is the way to a server.
type route struct {
	link   int
	routed bool // It leads through a router.
	source netip.Addr
	err    error
}

// compiled is a plan in the terms of the kernel. It is immutable once it is applied.
type compiled struct {
	setup     forward.Setup
	links     map[int]bool
	frontends map[uint64]*frontend
	listeners map[forward.Endpoint]listener // It has those of proxies too.
	ranges    []config.Listener             // These listeners have a range of ports.
	// guards has every frontend by ID. Its lists also apply at a port that it no longer has.
	guards  map[uint64]*plan.Frontend
	servers map[uint64]*plan.Server
	sticky  map[uint64]*plan.StickyTable
	paths   []path
	faults  faults

	// single has the IDs of the servers of balance = "single", also after their removal.
	single map[uint64]bool
}

// frontend is one that the kernel should forward.
type frontend struct {
	*config.Frontend
	problem error // It is why new connections go to the proxy.
}

// listener is what the sweep and the replicas need to know of an endpoint.
type listener struct {
	*plan.Frontend
	idle time.Duration
	link int // Its clients are answered there, until their packets show another way.
}

// idOf returns an ID that is the same on every node and in every process.
func idOf(parts ...any) uint64 { return plan.HashName(fmt.Sprintln(parts...)) }

// serverID leaves out the name, which nodes may give differently to servers from DNS.
func serverID(s *plan.Server) uint64 { return idOf(s.Backend, s.Addr) }

func protocolOf(mode config.Mode) uint8 {
	if mode == config.UDP {
		return unix.IPPROTO_UDP
	}
	return unix.IPPROTO_TCP
}

// compile makes the tables for p. Unchanged pools are taken from before.
func compile(p *plan.Plan, h host, faulty faults, before *compiled) *compiled {
	c := &compiled{
		setup: forward.Setup{
			Listeners: map[forward.Endpoint]forward.Listener{}, Pools: map[uint64][]uint64{}, Servers: map[uint64]forward.Server{},
			Lists: map[uint64][]forward.ListEntry{}, ReplyLinks: map[uint32]uint32{},
			Transit: map[forward.Address]uint32{}, Excluded: map[forward.CounterKey]bool{}, KeptPorts: map[forward.Endpoint]uint16{},
		},
		links: map[int]bool{}, frontends: map[uint64]*frontend{}, listeners: map[forward.Endpoint]listener{},
		guards:  map[uint64]*plan.Frontend{},
		servers: map[uint64]*plan.Server{}, sticky: map[uint64]*plan.StickyTable{}, faults: faulty,
	}
	c.single = singleServers(p, before.single)
	vips := map[netip.Addr]*config.VIP{}
	for _, v := range p.Config.VIPs {
		for _, a := range v.Addresses {
			vips[a.Addr()] = v
		}
	}
	for i, conf := range p.Config.Frontends {
		front := &frontend{Frontend: conf}
		c.guards[idOf(conf.Name)] = p.Frontends[i]
		for _, l := range p.Frontends[i].Listeners {
			at := forward.EndpointOf(l.Addr, protocolOf(l.Mode))
			// A connection that the kernel has begun outlives a change to a proxy, and keeps its
			// time.
			known := listener{p.Frontends[i], cmp.Or(conf.ForwardedIdle, before.listeners[at].idle), before.listeners[at].link}
			if l.Last != 0 {
				c.ranges = append(c.ranges, l)
			}
			if inKernel(conf) {
				if conf.KeepsPort {
					c.setup.KeptPorts[at] = max(l.Addr.Port(), l.Last)
				}
				one := compiler{c, p, h, before, front, p.Frontends[i].Backend, at, l.Addr.Addr().Is4()}
				known.link = one.addEntrances(vips[l.Addr.Addr()])
				front.problem = cmp.Or(front.problem, one.addListener(known.link))
				c.frontends[idOf(conf.Name)] = front
			} else if b := known.Backend; b != nil && (known.idle != 0 || l.Mode == config.UDP) {
				for _, s := range b.Servers { // A flow that the kernel has begun may have one of them.
					c.servers[serverID(s)] = s
				}
			}
			c.listeners[at] = known
		}
	}
	return c
}

// listenerOf returns the key of the listener that has an endpoint. A range has that of its first
// port.
func (c *compiled) listenerOf(at forward.Endpoint) forward.Endpoint {
	to := at.AddrPort()
	for _, l := range c.ranges {
		if l.HasPort(to.Port()) && l.Addr.Addr() == to.Addr() && protocolOf(l.Mode) == at.Protocol {
			return forward.EndpointOf(l.Addr, at.Protocol)
		}
	}
	return at
}

// failAll records that the kernel forwards no frontend.
func (c *compiled) failAll(err error) {
	for _, f := range c.frontends {
		f.problem = err
	}
}

// compiler adds one listener.
type compiler struct {
	*compiled
	plan    *plan.Plan
	host    host
	before  *compiled
	front   *frontend
	backend *plan.Backend
	at      forward.Endpoint
	is4     bool
}

// addEntrances returns the interface by which the listener's clients are answered, or zero.
func (c compiler) addEntrances(v *config.VIP) (link int) {
	entrances, link := c.host.entrances(c.at.Address.Addr(), v)
	for in, out := range entrances {
		if c.links[in] = true; out != in {
			c.setup.ReplyLinks[uint32(in)] = uint32(out)
		}
	}
	return link
}

// addListener returns why the listener's new connections go to the proxy, or nil.
func (c compiler) addListener(link int) error {
	f, b := c.front, c.backend
	l := forward.Listener{Frontend: idOf(f.Name), Method: forward.NAT, Responses: uint32(f.Responses)}
	if f.Forwarding == config.ForwardDirect {
		l.Method = forward.Direct
	}
	shares, err := c.addServers(l)
	shares, unusable := c.withoutFaulty(l, shares)
	err = cmp.Or(err, unusable)
	if link == 0 {
		err = fmt.Errorf("no Ethernet interface of this host receives the packets for %v", c.at.Address.Addr())
	}
	deny := f.Deny
	if len(c.plan.List(config.Bans).Entries()) > 0 {
		if len(deny)+len(f.Allow) < len(l.Lists) {
			deny = append([]string{config.Bans}, deny...)
		} else {
			err = fmt.Errorf("the kernel reads at most %d lists, and the bans are one more", len(l.Lists))
		}
	}
	if err != nil {
		l.Method = forward.Proxy
	}
	l.Balance = balanceOf(b.Balance)
	l.Pool = poolID(b.Servers, shares, l.Balance == forward.ByClient)
	if c.setup.Pools[l.Pool] == nil {
		if c.setup.Pools[l.Pool] = c.before.setup.Pools[l.Pool]; c.setup.Pools[l.Pool] == nil {
			c.setup.Pools[l.Pool] = newPool(b.Servers, shares, l.Balance == forward.ByClient)
		}
	}
	l.Slots = uint32(len(c.setup.Pools[l.Pool]))
	if t := b.StickyTable; t != nil {
		l.Sticky, l.StickyTTL, c.sticky[t.ID] = t.ID, t.TTL, t
	}
	l.DenyLists, l.AllowLists = uint8(len(deny)), uint8(len(f.Allow))
	for i, name := range slices.Concat(deny, f.Allow) {
		l.Lists[i] = c.addList(name)
	}
	c.setup.Listeners[c.at] = l
	return err
}

// addServers adds the servers of the listener's family, and returns their shares of new clients.
func (c compiler) addServers(l forward.Listener) (shares []int32, err error) {
	shares, family := c.backend.Shares(), false
	checked := c.plan.Config.Backend(c.backend.Name).Check != nil
	for i, s := range c.backend.Servers {
		if !s.Addr.IsValid() || s.Addr.Addr().Is4() != c.is4 {
			shares[i] = 0
			continue
		}
		family = true
		id, at, r := serverID(s), forward.EndpointOf(s.Addr, c.at.Protocol), c.host.routeTo(s.Addr.Addr())
		c.servers[id] = s
		counters := forward.CounterKey{Frontend: l.Frontend, Server: id}
		replies := at
		if c.front.KeepsPort {
			replies.Port = forward.Port{}
		}
		c.setup.Uses.Add(c.at, replies, l.Method, counters)
		if r.err == nil {
			c.links[r.link] = true
		}
		if !s.TakesStuck() {
			continue
		}
		switch direct := l.Method == forward.Direct; {
		case r.err != nil:
			err = cmp.Or(err, fmt.Errorf("server %s: %w", s.Name, r.err))
			continue
		case direct && r.routed:
			err = cmp.Or(err, fmt.Errorf("server %s: %v is behind a router, and direct needs it on a network of this host", s.Name, s.Addr.Addr()))
		case c.front.KeepsPort: // No port is known to be open, so nothing can be probed.
		case direct && at.Port != c.at.Port:
			err = cmp.Or(err, fmt.Errorf("server %s: it has port %d, and direct keeps port %d", s.Name, s.Addr.Port(), c.at.AddrPort().Port()))
		default:
			c.paths = append(c.paths, path{
				key: counters, method: l.Method, protocol: at.Protocol, listener: c.at.AddrPort(), server: s.Addr, own: r.source,
				checked: checked, replies: c.front.Responses > 0, byClient: c.backend.StickyTable != nil || balanceOf(c.backend.Balance) == forward.ByClient,
			})
		}
		c.setup.Servers[id] = forward.Server{Address: at.Address, Port: at.Port, Link: uint32(r.link), Weight: uint32(shares[i])}
	}
	if !family && slices.ContainsFunc(c.backend.Servers, func(s *plan.Server) bool { return s.Addr.IsValid() }) {
		err = fmt.Errorf("no server has an address of the family of %v", c.at.Address.Addr())
	}
	return shares, err
}

// withoutFaulty takes the shares from the servers that fail the frontend's connections, and gives
// them to the backups if no other server is left. Without those either, the proxy serves if it can.
// Otherwise the shares stay, because a client has nothing to lose by trying.
func (c compiler) withoutFaulty(l forward.Listener, all []int32) (shares []int32, err error) {
	shares, backups := slices.Clone(all), make([]int32, len(all))
	var faulty []forward.CounterKey
	for i, s := range c.backend.Servers {
		key := forward.CounterKey{Frontend: l.Frontend, Server: serverID(s)}
		if _, usable := c.setup.Servers[key.Server]; !usable || s.Addr.Addr().Is4() != c.is4 {
			continue
		}
		fault, fails := c.faults[key]
		if fails {
			shares[i], faulty = 0, append(faulty, key)
		} else if s.Backup && s.TakesNew() {
			backups[i] = s.EffectiveWeight()
		}
		if fault.proxyHelps && err == nil {
			err = fmt.Errorf("server %s %s", s.Name, fault.why)
		}
	}
	some := func(shares []int32) bool { return slices.ContainsFunc(shares, func(n int32) bool { return n > 0 }) }
	switch {
	case len(faulty) == 0 || some(shares):
	case some(backups):
		shares = backups
	default:
		return all, err
	}
	for _, key := range faulty {
		c.setup.Excluded[key] = true
	}
	return shares, nil
}

// addList adds the entries of a list that have the listener's family.
func (c compiler) addList(name string) uint64 {
	id := idOf(name, c.is4)
	if _, added := c.setup.Lists[id]; added {
		return id
	}
	var entries []forward.ListEntry
	add := func(p netip.Prefix, in bool) {
		if p.Addr().Is4() == c.is4 {
			entries = append(entries, forward.ListEntry{Prefix: p, In: in})
		}
	}
	for _, p := range cmp.Or(c.plan.Config.List(name), &config.List{}).CIDRs {
		add(p, true)
	}
	for _, e := range c.plan.List(name).Entries() {
		add(e.Prefix, e.In)
	}
	c.setup.Lists[id] = entries
	return id
}
