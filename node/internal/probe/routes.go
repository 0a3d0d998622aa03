package probe

import (
	"context"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/network/netdump"
	"github.com/skeinlb/skein/internal/watch"
)

// This file compares a node's routes with those of the holders. A route that somebody has added by
// hand on the holder alone shows only in the failover, when its clients get no responses.

const (
	routesEvery = 5 * time.Second

	// maxRoutes bounds the table that is compared. A larger one belongs to a routing daemon.
	maxRoutes = 500
	// largeTableEvery is how often such a table is read again.
	largeTableEvery = 10 * time.Minute
)

// route is an entry of the main routing table.
type route struct {
	To  netip.Prefix `json:"to"`
	Via netip.Addr   `json:"via,omitzero"`

	// Static means that an operator, DHCP or a router advertisement has set it, and no daemon.
	Static bool `json:"static,omitempty"`
}

// readRoutes returns the main table, or nil if it is too large or cannot be read.
func readRoutes() (table []route, large bool) {
	static := []netlink.RouteProtocol{unix.RTPROT_BOOT, unix.RTPROT_STATIC, unix.RTPROT_DHCP, unix.RTPROT_RA}
	mainTable := &netlink.Route{Table: unix.RT_TABLE_MAIN}
	routes, err := netdump.SelectRoutes(mainTable, netlink.RT_FILTER_TABLE, maxRoutes+1, func(r netlink.Route) bool { return r.Type == unix.RTN_UNICAST })
	if large = len(routes) > maxRoutes; large || err != nil {
		return nil, large
	}
	for _, r := range routes {
		if to, err := netip.ParsePrefix(r.Dst.String()); err == nil {
			via, _ := netip.AddrFromSlice(r.Gw)
			table = append(table, route{to, via.Unmap(), slices.Contains(static, r.Protocol)})
		}
	}
	return table, false
}

// missingRoutes returns the static routes of a holder for which own has no equivalent. Nodes may
// have different gateways. So any route that covers the destination will do, but the default route
// only if it has the same gateway, or the holder's route adds nothing to its own default route.
func missingRoutes(own, holder []route) (missing []route) {
	for _, r := range holder {
		isDefault := func(o route) bool { return o.To.Bits() == 0 && o.Via == r.Via }
		redundant := slices.ContainsFunc(holder, isDefault)
		covers := func(o route) bool {
			contains := o.To.Bits() <= r.To.Bits() && o.To.Contains(r.To.Addr())
			return contains && (o.To.Bits() > 0 || redundant || isDefault(o))
		}
		if r.Static && r.Via.IsValid() && !slices.ContainsFunc(own, covers) {
			missing = append(missing, r)
		}
	}
	return missing
}

// compareRoutes keeps the findings about routes current until ctx ends.
func (p *Prober) compareRoutes(ctx context.Context) {
	links := peerLinks{dial: p.Dial}
	defer links.keep(nil)
	// A node that has taken a VIP is still compared with the one that had it.
	models := map[string]string{}
	for {
		view, pause := p.Views.Get(), routesEvery
		own, large := readRoutes()
		if large {
			pause = largeTableEvery
		}
		p.routes.Set(own)
		var nodes []string
		for name, placed := range view.Placements {
			if placed.Node != p.Node.Name {
				models[name] = placed.Node
			}
			if node := models[name]; node != "" && !slices.Contains(nodes, node) {
				nodes = append(nodes, node)
			}
		}
		nodes = slices.DeleteFunc(nodes, p.Unreliable)
		slices.Sort(nodes)
		links.keep(nodes)
		var found fact.Set
		if own != nil && view.Config != nil {
			for _, a := range links.ask(ctx, nodes, request{Routes: true}) {
				found = append(found, missingRouteFacts(view.Config.VIPs, models, a.node, missingRoutes(own, a.Routes))...)
			}
		}
		if !reflect.DeepEqual(found, p.routeFacts.Get()) {
			p.routeFacts.Set(found)
		}
		if !watch.Next(ctx, watch.Again(pause)) {
			return
		}
	}
}

// missingRouteFacts holds each missing route against those VIPs of its family that a holder has.
func missingRouteFacts(vips []*config.VIP, models map[string]string, holder string, missing []route) (found fact.Set) {
	for _, r := range missing {
		var affected []string
		sameFamily := func(a netip.Prefix) bool { return a.Addr().Is4() == r.To.Addr().Is4() }
		for _, v := range vips {
			if models[v.Name] == holder && slices.ContainsFunc(v.Addresses, sameFamily) {
				affected = append(affected, v.Name)
			}
		}
		if affected != nil {
			f := found.Add(fact.RouteMissing, r.To.String(),
				"add the route here. If only the other host needs it, give it a protocol number there, such as `proto 99`",
				"this node lacks the route to %v via %v, which %s has", r.To, r.Via, holder)
			f.Affects(affected)
		}
	}
	return found
}
