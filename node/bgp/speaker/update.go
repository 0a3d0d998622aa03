package speaker

import (
	"net/netip"
	"slices"

	"github.com/osrg/gobgp/v4/pkg/packet/bgp"

	"github.com/skeinlb/skein/internal/config"
)

const (
	gracefulShutdown = 65535 << 16 // the community 65535:0 (RFC 8326)
	localPreference  = 100
	// routesPerUpdate IPv6 routes and the most communities fit into the 4,096 bytes of a message.
	routesPerUpdate = 200
)

// ribOut is what one connection has announced: the Adj-RIB-Out of RFC 4271.
type ribOut struct {
	family   bgp.Family
	nextHop  netip.Addr
	asn      uint32
	internal bool
	as4      bool

	sent        map[netip.Addr]Route
	communities []config.Community
}

// updates returns the messages that make the router's routes those of a. With all, it also repeats
// the routes that the router has.
func (r *ribOut) updates(a announcement, all bool) (messages []*bgp.BGPMessage) {
	all = all || !slices.Equal(a.communities, r.communities)
	stale := r.sent
	r.sent, r.communities = map[netip.Addr]Route{}, a.communities
	alike := map[Route][]bgp.PathNLRI{} // by the route without its address
	for _, route := range a.routes {
		if route.Address.Is4() != r.nextHop.Is4() {
			continue
		}
		if all || stale[route.Address] != route {
			key := Route{MED: route.MED, Leaving: route.Leaving}
			alike[key] = append(alike[key], hostRoute(route.Address))
		}
		r.sent[route.Address] = route
		delete(stale, route.Address)
	}
	for like, routes := range alike {
		for chunk := range slices.Chunk(routes, routesPerUpdate) {
			messages = append(messages, r.reach(like, chunk))
		}
	}
	var gone []bgp.PathNLRI
	for address := range stale {
		gone = append(gone, hostRoute(address))
	}
	for chunk := range slices.Chunk(gone, routesPerUpdate) {
		if r.nextHop.Is4() {
			messages = append(messages, bgp.NewBGPUpdateMessage(chunk, nil, nil))
		} else {
			unreach := valid(bgp.NewPathAttributeMpUnreachNLRI(r.family, chunk))
			messages = append(messages, bgp.NewBGPUpdateMessage(nil, []bgp.PathAttributeInterface{unreach}, nil))
		}
	}
	return messages
}

// reach returns an UPDATE that announces routes with the attributes of like.
func (r *ribOut) reach(like Route, routes []bgp.PathNLRI) *bgp.BGPMessage {
	var path []bgp.AsPathParamInterface
	switch {
	case r.internal:
	case r.as4:
		path = append(path, bgp.NewAs4PathParam(bgp.BGP_ASPATH_ATTR_TYPE_SEQ, []uint32{r.asn}))
	default:
		path = append(path, bgp.NewAsPathParam(bgp.BGP_ASPATH_ATTR_TYPE_SEQ, []uint16{uint16(r.asn)}))
	}
	attrs := []bgp.PathAttributeInterface{bgp.NewPathAttributeOrigin(bgp.BGP_ORIGIN_ATTR_TYPE_IGP), bgp.NewPathAttributeAsPath(path)}
	if r.nextHop.Is4() {
		attrs = append(attrs, valid(bgp.NewPathAttributeNextHop(r.nextHop)))
	} else { // RFC 7606, section 5.1, wants this attribute first.
		attrs = slices.Insert(attrs, 0, bgp.PathAttributeInterface(valid(bgp.NewPathAttributeMpReachNLRI(r.family, routes, r.nextHop))))
		routes = nil
	}
	attrs = append(attrs, bgp.NewPathAttributeMultiExitDisc(like.MED))
	var standard []uint32
	var large []*bgp.LargeCommunity
	for _, c := range r.communities {
		if c.Large {
			large = append(large, bgp.NewLargeCommunity(c.Parts[0], c.Parts[1], c.Parts[2]))
		} else {
			standard = append(standard, c.Parts[0]<<16|c.Parts[1])
		}
	}
	preference := uint32(localPreference)
	if like.Leaving {
		standard, preference = append(standard, gracefulShutdown), 0
	}
	if r.internal {
		attrs = append(attrs, bgp.NewPathAttributeLocalPref(preference))
	}
	if len(standard) > 0 {
		attrs = append(attrs, bgp.NewPathAttributeCommunities(standard))
	}
	if len(large) > 0 {
		attrs = append(attrs, bgp.NewPathAttributeLargeCommunities(large))
	}
	return bgp.NewBGPUpdateMessage(nil, attrs, routes)
}

func hostRoute(a netip.Addr) bgp.PathNLRI {
	return bgp.PathNLRI{NLRI: valid(bgp.NewIPAddrPrefix(netip.PrefixFrom(a, a.BitLen())))}
}

// valid is for gobgp's constructors, which refuse only invalid addresses and empty lists.
func valid[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
