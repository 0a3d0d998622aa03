package keepalived

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// naming says what the names of the hosts are.
type naming int

const (
	byFile     naming = iota // They serve the report alone.
	byRouterID               // They are often the names of the nodes.
	byAddress
)

// unicast returns the source and the peers of an instance. Each may be missing.
func unicast(in node) (source netip.Addr, peers []netip.Addr) {
	for _, word := range []string{"mcast_src_ip", "unicast_src_ip"} {
		if n, ok := in.find(word); ok {
			source, _ = netip.ParseAddr(n.word(1))
		}
	}
	block, _ := in.find("unicast_peer")
	for _, line := range block.inner {
		for _, word := range line.words {
			if a, err := netip.ParseAddr(word); err == nil {
				peers = append(peers, a)
			}
		}
	}
	return source, peers
}

// routersOf returns the sorted addresses that the instances name for their hosts.
func routersOf(instances []node) (all []netip.Addr) {
	for _, in := range instances {
		source, peers := unicast(in)
		all = append(append(all, peers...), source)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.DeleteFunc(slices.Compact(all), func(a netip.Addr) bool { return !a.IsValid() })
}

// ownAddress returns the address of an instance's host: its source, or else the only one of the
// routers that it does not send to.
func ownAddress(in node, routers []netip.Addr) netip.Addr {
	source, peers := unicast(in)
	rest := slices.DeleteFunc(slices.Clone(routers), func(a netip.Addr) bool { return slices.Contains(peers, a) })
	if !source.IsValid() && peers != nil && len(rest) == 1 {
		return rest[0]
	}
	return source
}

// addresses returns all members, and the address of each file's host. They come from one instance,
// since a host has another address on each network. Both are nil if no instance names all hosts.
func (r *reader) addresses() (members, own []netip.Addr) {
	for _, first := range r.hosts[0].nodes {
		var instances []node
		for _, h := range r.hosts {
			if i := slices.IndexFunc(h.nodes, func(n node) bool { return slices.Equal(addressesOf(n), addressesOf(first)) }); i >= 0 {
				instances = append(instances, h.nodes[i])
			}
		}
		members, own = routersOf(instances), nil
		for _, in := range instances {
			if a := ownAddress(in, members); a.IsGlobalUnicast() && !slices.Contains(own, a) {
				own = append(own, a)
			}
		}
		if len(own) == len(r.hosts) && len(members) > 1 {
			return members, own
		}
	}
	return nil, nil
}

// identify finds the members, and gives each host a name that differs from the others.
func (r *reader) identify() {
	members, own := r.addresses()
	if given := r.opts.Members; given != nil {
		members = given
		// The files know better than the order of the flag which host is which.
		if own == nil || slices.ContainsFunc(own, func(a netip.Addr) bool { return !slices.Contains(given, a) }) {
			own = given
		}
	}
	var ids []string
	for _, h := range r.hosts {
		global, _ := node{inner: h.nodes}.find("global_defs")
		if id, ok := global.find("router_id"); ok && !slices.Contains(ids, draft.Name(id.word(1))) {
			ids = append(ids, draft.Name(id.word(1)))
		}
	}
	for i, h := range r.hosts {
		switch {
		case own != nil:
			h.name, r.naming = own[i].String(), byAddress
		case len(ids) == len(r.hosts):
			h.name, r.naming = ids[i], byRouterID
		default:
			h.name = fmt.Sprint("node", i+1)
		}
		r.draft.Node.Hosts = append(r.draft.Node.Hosts, h.name)
	}
	r.draft.Node.Members = members
}

// canPrefer reports whether the hosts have names for `prefer`, and notes any doubt.
func (r *reader) canPrefer(in *instance) bool {
	note := draft.Note{Place: draft.Place{File: in.file, Line: in.no}, Kind: draft.Changed, What: strings.Join(in.words, " "), Task: true}
	switch r.naming {
	case byAddress:
		return true
	case byRouterID:
		note.Why, note.Way = "`prefer` has the router_id of each host", "check that `prefer` has the names of the hosts, or import again with --members"
	case byFile:
		note.Why, note.Way = "the files do not name their hosts, so no host is preferred", "to keep the priorities, import again with --members, in the order of the files"
	}
	r.draft.Notes.Add(note)
	return r.naming == byRouterID
}
