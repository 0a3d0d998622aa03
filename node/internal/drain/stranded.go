package drain

import (
	"math"
	"net/netip"
	"slices"
	"sync"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/liveness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A host without an address of its own in a VIP's subnet reaches that subnet, and the routers in
// it, only while it holds the VIP: afterwards it has no source for its ARP requests. A connection
// whose route has left with the VIP is stranded. No reset of this host reaches its client, so the
// host disowns it, and asks the holder to wake the client. The holder gets the client's packets
// back, see returnsUnknown, and resets them.
//
// If a route of the host takes the place of the one that has left, its router may well reach the
// client. Such a connection is stranded only once the client has stopped acknowledging.

// whyStranded is shown by the command that waits for a drain.
const whyStranded = "the route to the client has left with the VIP"

// Network reads the addresses and routes of this host. *segment.Host is one.
type Network interface {
	Subnets(link string) []netip.Prefix
	RouteTo(to, from netip.Addr) *segment.Route
}

// vipRoute is a route that a host has while it holds a VIP.
type vipRoute struct {
	to     netip.Prefix
	metric int
	main   bool // It is in the main table.
	leaves bool // It works only while the host holds the VIP.
}

// ownSubnets are the addresses of a host that stay, with their lengths.
type ownSubnets struct {
	network Network
	moving  map[netip.Addr]bool
	all     []netip.Prefix
}

// ownSubnets leaves out the addresses of all VIPs but those in held.
func (d *Drainer) ownSubnets(c *config.Config, held map[string]vip.Holding) ownSubnets {
	own := ownSubnets{network: d.Network, moving: map[netip.Addr]bool{}}
	for _, v := range c.VIPs {
		if _, stays := held[v.Name]; stays {
			continue
		}
		for _, p := range v.Addresses {
			own.moving[p.Addr()] = true
		}
	}
	for _, p := range d.Network.Subnets("") {
		if !own.moving[p.Addr()] {
			own.all = append(own.all, p)
		}
	}
	return own
}

func (o ownSubnets) hasIPv4On(link string) bool {
	return slices.ContainsFunc(o.network.Subnets(link), func(p netip.Prefix) bool { return p.Addr().Is4() && !o.moving[p.Addr()] })
}

func anyContains(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// routesOf returns the routes that a VIP on the interface link brings.
func (o ownSubnets) routesOf(c *config.VIP, link string) (routes []vipRoute) {
	const mainTable, defaultMetric6 = 254, 1024
	var lost []netip.Prefix // The host cannot reach these networks on the link without the VIP.
	for _, p := range c.Addresses {
		if !p.IsSingleIP() && !slices.Contains(lost, p.Masked()) && !anyContains(o.all, p.Addr()) {
			lost = append(lost, p.Masked())
			// A route of the host to the same network is as good, whatever its metric.
			routes = append(routes, vipRoute{to: p.Masked(), metric: math.MaxInt, main: true, leaves: true})
		}
	}
	for _, r := range c.Routes {
		onLink := !r.Via.IsValid() && (r.Interface == "" || r.Interface == link)
		if onLink && r.To.Addr().Is4() && !o.hasIPv4On(link) {
			lost = append(lost, r.To)
		}
	}
	for _, r := range c.Routes {
		route := vipRoute{to: r.To, metric: r.Metric, main: r.Table == 0 || r.Table == mainTable}
		if r.Via.IsValid() {
			route.leaves = anyContains(lost, r.Via) && !anyContains(o.all, r.Via)
		} else {
			route.leaves = slices.ContainsFunc(lost, func(p netip.Prefix) bool { return p.Bits() <= r.To.Bits() && p.Overlaps(r.To) })
		}
		if r.Metric == 0 && r.To.Addr().Is6() {
			route.metric = defaultMetric6
		}
		routes = append(routes, route)
	}
	return routes
}

func anyLeaves(routes []vipRoute) bool {
	return slices.ContainsFunc(routes, func(r vipRoute) bool { return r.leaves })
}

// routeFate is what a move has done to the route of a connection.
type routeFate uint8

const (
	routeKept     routeFate = iota
	routeReplaced           // A route of the host has taken its place.
	routeLost
)

// fateOfRoute returns what has become of the route of a connection, if it was one of routes.
func fateOfRoute(network Network, routes []vipRoute, f vip.Flow) routeFate {
	client := f.Client.Addr()
	var best *vipRoute
	for i, r := range routes {
		better := best == nil || r.to.Bits() > best.to.Bits() || r.to.Bits() == best.to.Bits() && r.metric < best.metric
		if better && r.to.Contains(client) {
			best = &routes[i]
		}
	}
	if best == nil || !best.leaves {
		return routeKept
	}
	switch now := network.RouteTo(client, f.VIP.Addr()); {
	case now == nil, now.OfVIP && client.Is4(): // IPv6 finds its neighbours from a link-local address.
		return routeLost
	case now.OfVIP, now.Local, !now.Main: // A rule of the host has chosen it before the move too.
		return routeKept
	case now.Bits < best.to.Bits(), now.Bits == best.to.Bits() && (!best.main || best.metric < now.Metric):
		return routeReplaced
	}
	return routeKept
}

// strandedFlows passes the connections that were given up from drainParked to SetForwarding.
type strandedFlows struct {
	vips     map[string]bool     // They have had some since they were held. It belongs to drainParked.
	disowned watch.Value[[]flow] // the last ones that the rules have dropped, for the peers

	mu sync.Mutex
	// mu guards the following.
	closed []flow
}

func (s *strandedFlows) add(closed []flow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = append(s.closed, closed[:min(len(closed), maxFlows-len(s.closed))]...)
}

func (s *strandedFlows) take() []flow {
	s.mu.Lock()
	defer s.mu.Unlock()
	closed := s.closed
	s.closed = nil
	return closed
}

// resetStranded ends the stranded ones among this node's connections, and reports whether there
// were any.
func (d *Drainer) resetStranded(view *state.View, guard vip.State, own []flow) (found bool) {
	for name := range guard.Held {
		delete(d.stranded.vips, name)
	}
	if len(guard.Parked) == 0 && d.stranded.disowned.Get() != nil {
		d.stranded.disowned.Set(nil)
	}
	if len(guard.Parked) == 0 || d.Network == nil || d.sockets == nil || view.Config == nil {
		return false
	}
	// One VIP may bring the route for the clients of another.
	var left []string
	var routes []vipRoute
	subnets := d.ownSubnets(view.Config, guard.Held)
	for _, c := range view.Config.VIPs {
		_, parked := guard.Parked[c.Name]
		if _, held := guard.Held[c.Name]; parked && !held && !c.Routed() && !c.Spread {
			left = append(left, c.Name)
			routes = append(routes, subnets.routesOf(c, guard.Interfaces[c.Name].Name)...)
		}
	}
	if !anyLeaves(routes) {
		return false
	}
	silent := d.silentClients(addressesOf(view, left))
	stranded := func(f vip.Flow) bool {
		fate := fateOfRoute(d.Network, routes, f)
		return fate == routeLost || fate == routeReplaced && silent[f]
	}
	for _, name := range left {
		if d.resetStrandedOf(name, vipstate.Addresses(view, name), own, stranded) {
			found = true
		}
	}
	return found
}

// silentClients returns the connections to addrs whose retransmissions get no acknowledgement.
func (d *Drainer) silentClients(addrs []netip.Addr) map[vip.Flow]bool {
	silent := map[vip.Flow]bool{}
	_ = d.sockets.EachPulse(addrs, func(f vip.Flow, p vip.Pulse) { // The next count tries again.
		if p.Unanswered >= liveness.Misses {
			silent[f] = true
		}
	})
	return silent
}

func (d *Drainer) resetStrandedOf(name string, addrs []netip.Addr, own []flow, stranded func(vip.Flow) bool) bool {
	var closed []flow
	for _, k := range own {
		if slices.Contains(addrs, k.vip()) && stranded(k.connection()) {
			closed = append(closed, k)
		}
	}
	var tcp int
	var err error
	if len(closed) > 0 {
		tcp, err = d.sockets.ResetIf(addrs, stranded)
	}
	quic := d.endStrandedHTTP3(addrs, stranded)
	if tcp+quic == 0 { // A kernel that cannot reset sockets leaves them to the deadline.
		return false
	}
	d.stranded.add(closed)
	if d.stranded.vips == nil {
		d.stranded.vips = map[string]bool{}
	}
	d.stranded.vips[name] = true
	d.noteReset(name, tcp+quic, whyStranded, err)
	return true
}

// endStrandedHTTP3 returns how many connections it has ended. The engine can end only all of an
// address, so it waits until none has a route.
func (d *Drainer) endStrandedHTTP3(addrs []netip.Addr, stranded func(vip.Flow) bool) int {
	if d.http3 == nil {
		return 0
	}
	all := d.http3.HTTP3Connections(addrs)
	hasRoute := func(c engine.HTTP3Connection) bool { return !stranded(vip.Flow{Client: c.Client, VIP: c.Address}) }
	if len(all) == 0 || slices.ContainsFunc(all, hasRoute) {
		return 0
	}
	d.http3.EndHTTP3(addrs)
	return len(all)
}
