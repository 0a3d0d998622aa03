package keepalived

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// vrrpWords are converted into a `vrrp` block, or reported while it is written.
var vrrpWords = []string{
	"virtual_router_id", "version", "vrrp_version", "unicast_src_ip", "unicast_peer", "unicast_ttl",
	"authentication", "auth_hmac", "vrrp_mcast_group4", "vrrp_mcast_group6", "mcast_dst_ip",
}

func (r *reader) inVRRPBlock(n node) bool {
	return r.opts.VRRP && slices.Contains(vrrpWords, strings.ToLower(n.words[0]))
}

// vrrp returns the block with which a VIP joins the group of its instance. links are the
// interfaces that the instance has addresses on.
func (r *reader) vrrp(v *draft.VIP, in *instance, links []string) *draft.Block {
	value := func(of node, word string) string {
		n, _ := of.find(word)
		return n.word(1)
	}
	b := &draft.Block{Place: draft.Place{File: in.file, Line: in.no}, Kind: "vrrp"}
	b.Number("router_id", value(in.node, "virtual_router_id"))
	global := r.hosts[0].global
	version := cmp.Or(value(in.node, "version"), value(global, "vrrp_version"), "2")
	if strings.Contains(v.Addresses[0], ":") {
		version = "3"
	}
	b.Number("version", version)
	// Every keepalived outranks skein, so starting one is the way back. A still lower priority
	// would lengthen the takeover (RFC 9568, 6.1: Skew_Time).
	lowest := slices.MinFunc(in.priorities, func(a, b priority) int { return a.value - b.value })
	b.Set("priority", strconv.Itoa(max(lowest.value-1, 1)))
	if interval := value(in.node, "advert_int"); interval != "" && interval != "1" {
		b.Set("interval", draft.Quote(interval+"s"))
	}
	r.peers(b, in)

	auth, _ := in.find("authentication")
	if _, strict := r.strictMode(in); strict {
		auth = node{} // keepalived then ignores the block, and refuses advertisements with a password.
	}
	password, hasPassword := auth.find("auth_pass")
	if hmac, signs := in.find("auth_hmac"); signs {
		r.note(hmac, draft.Decide, "the keys were not converted", authenticationWay(hmac))
	} else if version == "2" && strings.EqualFold(value(auth, "auth_type"), "AH") {
		r.note(auth, draft.Decide, "skein cannot join this group", authenticationWay(auth))
	} else if version == "2" && hasPassword {
		b.Set("password", r.draft.Secret(draft.Place{File: password.file, Line: password.no}, "auth_pass ...", "vrrp", password.word(1)))
	}
	if excluded, _ := in.find("virtual_ipaddress_excluded"); len(links) > 1 || len(excluded.inner) > 0 {
		r.note(in.node, draft.Decide, "a `vrrp` block covers only the advertised addresses of one interface, so both hosts would hold the others",
			"give them an instance of their own in keepalived first, or switch without --vrrp")
	}
	if advertising, _, _ := strings.Cut(value(in.node, "interface"), ":"); advertising != "" && advertising != links[0] {
		r.note(in.node, draft.Decide, "keepalived advertises on "+advertising+", and skein on "+links[0]+" where the address is, so both hosts would hold it",
			"write `interface "+links[0]+"` in keepalived first, or switch without --vrrp")
	}
	for _, word := range []string{"vrrp_mcast_group4", "vrrp_mcast_group6", "mcast_dst_ip"} {
		group := cmp.Or(value(in.node, word), value(global, word))
		if !b.Has("peers") && !slices.Contains([]string{"", "224.0.0.18", "ff02::12"}, group) {
			r.note(in.node, draft.Decide, "skein does not listen to the multicast group "+group+", so both hosts would hold the address",
				"change keepalived to `unicast_peer` first, or switch without --vrrp")
		}
	}
	return b
}

// peers writes the routers of an instance that uses unicast.
func (r *reader) peers(b *draft.Block, in *instance) {
	if _, others := unicast(in.node); others == nil {
		return
	}
	for _, onHost := range in.onHosts {
		n, written := onHost.find("unicast_ttl")
		if ttl, _ := strconv.Atoi(n.word(1)); written && ttl != 255 {
			r.note(n, draft.Decide, "skein ignores advertisements whose TTL is not 255, so both hosts would hold the address",
				"delete `unicast_ttl` and any `max_ttl` in keepalived first, or switch without --vrrp")
		}
	}
	routers := routersOf(in.onHosts)
	if !ownAddress(in.node, routers).IsValid() {
		isStranger := func(a netip.Addr) bool { return !slices.Contains(r.opts.Members, a) }
		if !slices.ContainsFunc(routers, isStranger) {
			routers = r.opts.Members
		} else if len(in.onHosts) == 1 {
			r.note(in.node, draft.Decide, "`peers` lacks the address of this file's host", "give the files of all hosts, or --members")
		}
	}
	var peers []string
	for _, a := range routers {
		peers = append(peers, a.String())
	}
	b.Set("peers", draft.List(peers))
}
