// Package keepalived reads keepalived.conf.
package keepalived

import (
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

type reader struct {
	opts   draft.Options
	draft  *draft.Draft
	vips   map[string]*instance
	order  []string
	syncs  map[string]string // instance -> its group
	taken  map[string]bool
	hosts  []*host // by their files
	naming naming
	names  map[string]string // of vips, by instance

	routerIDs     []string // These are in virtual MACs.
	services      []node   // virtual_server, each as the first host has it
	serviceGroups []node   // virtual_server_group
}

// instance is a vrrp_instance, as each host has it.
type instance struct {
	node
	priorities []priority
	onHosts    []node
}

// priority is what one host says of an instance.
type priority struct {
	host  string
	value int
	stays bool   // it takes the address from nobody that has it
	delay int    // seconds before it does
	link  string // where the address goes there; "": it does not say
}

// Import adds what the files say to d. The files of several hosts become one configuration: their priorities say who comes first.
func Import(d *draft.Draft, files []draft.File, opts draft.Options) {
	r := &reader{opts: opts, draft: d, vips: map[string]*instance{}, syncs: map[string]string{}, taken: map[string]bool{}, names: map[string]string{}}
	for i, f := range files {
		r.file(f, i)
	}
	r.identify()
	for _, h := range r.hosts {
		for _, n := range h.nodes {
			r.top(n, h)
		}
	}
	for _, name := range r.order {
		r.instance(name, r.vips[name])
	}
	for _, h := range r.hosts {
		h.write(r)
	}
	for _, n := range r.services {
		r.virtualServer(n)
	}
}

func (r *reader) note(n node, kind draft.Kind, why, way string) {
	r.draft.Notes.Add(draft.Note{Place: draft.Place{File: n.file, Line: n.no}, Kind: kind, What: strings.Join(n.words, " "), Why: why, Way: way})
}

func (r *reader) file(f draft.File, index int) {
	p := &parser{file: f.Name, tokens: tokens(f.Text), budget: &r.draft.Budget}
	x := expander{reader: r, parameters: map[string][]string{}, read: map[string]bool{}, open: []string{filepath.Clean(f.Name)}}
	nodes := x.expand(p.nodes())
	if index == 0 {
		r.draft.Outro = append(r.draft.Outro, p.above...)
	}
	r.hosts = append(r.hosts, &host{nodes: nodes, scripts: map[string]node{}, watched: map[string]node{}, called: map[string]string{}})
}

// top reads a block of the file, of which those about addresses count.
func (r *reader) top(n node, h *host) {
	switch word := strings.ToLower(n.words[0]); word {
	case "vrrp_instance":
		name := r.nameOf(n, h)
		h.called[n.word(1)] = name
		if r.vips[name] == nil {
			r.vips[name] = &instance{node: n}
			r.order = append(r.order, name)
		}
		r.vips[name].priorities = append(r.vips[name].priorities, r.priority(n, h))
		r.vips[name].onHosts = append(r.vips[name].onHosts, n)
		h.instances = append(h.instances, n)
	case "vrrp_sync_group":
		h.groups = append(h.groups, n)
		r.unreadInGroup(n)
		if g, ok := n.find("group"); ok {
			for _, member := range g.inner {
				for _, w := range member.words {
					r.syncs[w] = draft.Name(n.word(1))
				}
			}
		}
	case "vrrp_script":
		h.scripts[n.word(1)] = n
		if r.checksReplaced(n) {
			r.note(n, draft.Dropped, "if the agent of a node does not work, its addresses always move", "with `minimum_servers` in the vip, they also move if a node sees too few servers")
		}
	case "vrrp_track_process", "vrrp_track_file", "track_file":
		h.watched[strings.TrimPrefix(word, "vrrp_")+" "+n.word(1)] = n
	case "global_defs":
		h.global = n
		for _, g := range n.inner {
			w := strings.ToLower(g.words[0])
			isRead := strings.HasPrefix(w, "notification_email") || w == "smtp_server" || w == "router_id" || w == "script_user"
			if !isRead && !r.inVRRPBlock(g) {
				r.unconverted(g)
			}
		}
	case "virtual_server":
		if i := slices.IndexFunc(r.services, func(o node) bool { return slices.Equal(o.words, n.words) && protocolOf(o) == protocolOf(n) }); i < 0 {
			r.services = append(r.services, n)
		} else if !n.same(r.services[i]) {
			r.note(n, draft.Decide, "it differs from the same service in "+r.services[i].file+", and only that one is converted", "compare them, and edit the backend")
		}
	case "virtual_server_group":
		r.serviceGroups = append(r.serviceGroups, n)
	case "static_ipaddress", "static_routes", "static_rules":
		if len(n.inner) > 0 {
			r.note(n, draft.Decide, "skein sets only virtual addresses", "write it into the network configuration of the host")
		}
	default:
		r.unconverted(n)
	}
}

// unreadInGroup notes the lines of a vrrp_sync_group that are not converted.
func (r *reader) unreadInGroup(group node) {
	const read = "group notify notify_master notify_backup notify_fault notify_stop track_interface track_script track_process track_file track_bfd"
	for _, n := range group.inner {
		if !slices.Contains(strings.Fields(read), strings.ToLower(n.word(0))) {
			r.unconverted(n)
		}
	}
}

// nameOf is the name under which an instance is known. Hosts agree by the address, and may each have another name for it.
func (r *reader) nameOf(n node, h *host) string {
	own := addressesOf(n)
	for _, name := range r.order {
		in := r.vips[name]
		if !slices.ContainsFunc(in.priorities, func(p priority) bool { return p.host == h.name }) &&
			slices.ContainsFunc(addressesOf(in.node), func(a string) bool { return slices.Contains(own, a) }) {
			if !slices.Equal(own, addressesOf(in.node)) {
				r.note(n, draft.Decide, "it has other addresses than "+name+" in "+in.file+", and the vip has those", "write all of them into `address` of the vip")
			}
			return name
		}
	}
	name := n.word(1)
	for i := 2; r.vips[name] != nil && len(own) > 0; i++ { // the same name for other addresses
		name = n.word(1) + "-" + strconv.Itoa(i)
	}
	return name
}

// addressesOf are those of an instance, sorted and without their lengths.
func addressesOf(in node) (all []string) {
	for _, word := range []string{"virtual_ipaddress", "virtual_ipaddress_excluded"} {
		block, _ := in.find(word)
		for _, a := range block.inner {
			address, _, _ := strings.Cut(a.words[0], "/")
			all = append(all, strings.ToLower(address))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// instance makes a vip: one for each link that its addresses are on, which move together.
func (r *reader) instance(name string, in *instance) {
	usual, _ := in.find("interface")
	var links []string
	on := map[string][]string{}
	above := in.above
	for _, block := range []string{"virtual_ipaddress", "virtual_ipaddress_excluded"} {
		if b, ok := in.find(block); ok {
			for _, a := range b.inner {
				above = append(above, a.above...)
				address, link := r.address(a)
				if address == "" {
					continue
				}
				if link == "" {
					link = usual.word(1)
				}
				link, _, _ = strings.Cut(link, ":") // an alias is on its interface
				if !slices.Contains(links, link) {
					links = append(links, link)
				}
				if !slices.Contains(on[link], address) {
					on[link] = append(on[link], address)
				}
			}
		}
	}
	if len(links) == 0 {
		r.note(in.node, draft.Decide, "it has no address", "")
		return
	}
	group := r.syncs[name]
	if len(links) > 1 && group == "" {
		group = draft.Name(name)
	}
	for i, link := range links {
		v := &draft.VIP{Name: draft.Unique(draft.Name(name), r.taken), Addresses: on[link]}
		if i == 0 {
			v.Above, r.names[name] = above, v.Name
			if len(above) == len(in.above)+1 { // The only comment of its addresses stays beside them.
				v.Above, v.Remark = in.above, above[len(in.above)]
			}
		}
		if link != "" && r.sameLink(in) {
			v.Rest.Set("interface", draft.Quote(link))
		}
		r.prefer(v, in)
		if group != "" {
			v.Rest.Set("group", draft.Quote(group))
		}
		if i == 0 {
			r.ipRoutes(v, in)
			r.virtualMAC(v, in)
			if r.opts.VRRP {
				v.Rest.Add(r.vrrp(v, in, links))
			}
		}
		r.draft.Parts = append(r.draft.Parts, v)
	}
	r.others(in)
}

// virtualMAC converts `use_vmac`.
func (r *reader) virtualMAC(v *draft.VIP, in *instance) {
	const announced = "the address gets the MAC of its active node, which announces it"
	n, uses := in.find("use_vmac")
	id, _ := in.find("virtual_router_id")
	switch {
	case !uses:
	case r.opts.VRRP:
		r.note(n, draft.Changed, "in keepalived's group, "+announced, "write `virtual_mac = "+id.word(1)+"` when you remove the `vrrp` block")
	case slices.Contains(r.routerIDs, id.word(1)):
		r.note(n, draft.Changed, "another vip has this router ID, so "+announced, "write `virtual_mac` with a free one")
	default:
		r.routerIDs = append(r.routerIDs, id.word(1))
		v.Rest.Number("virtual_mac", id.word(1))
		r.note(n, draft.Changed, "the interface with the virtual MAC has another name", "check firewall rules that name it")
	}
}

// address reads a line such as `192.0.2.10/24 dev eth0 label eth0:1`. One without a length is a host's own, for which the interface is needed.
func (r *reader) address(n node) (address, device string) {
	a := n.words[0]
	if i := slices.Index(n.words, "dev"); i > 0 && i+1 < len(n.words) {
		device = n.words[i+1]
	}
	for _, option := range []string{"label", "peer"} {
		if slices.Contains(n.words, option) {
			r.note(n, draft.Changed, "the address does not get this `"+option+"`", "check scripts that rely on it")
		}
	}
	host, mask, _ := strings.Cut(a, "/")
	if ones, bits := net.IPMask(net.ParseIP(mask).To4()).Size(); bits > 0 {
		a = host + "/" + strconv.Itoa(ones)
	}
	if ip, _ := netip.ParseAddr(host); ip.Is6() && ip.IsLinkLocalUnicast() && !r.opts.VRRP {
		r.note(n, draft.Changed, "a link-local address is left out: only a vip in a VRRP group can have one", "add it together with a `vrrp` block, to run beside keepalived")
		return "", device
	}
	if p, err := netip.ParsePrefix(a); err == nil {
		return p.String(), device
	}
	ip, err := netip.ParseAddr(a)
	if err != nil {
		r.note(n, draft.Decide, a+" is not an address", "")
		return "", device
	}
	return netip.PrefixFrom(ip, ip.BitLen()).String(), device
}

// prefer ranks the hosts as their priorities do. That of one host alone says nothing about another.
func (r *reader) prefer(v *draft.VIP, in *instance) {
	ranked := slices.Clone(in.priorities)
	slices.SortStableFunc(ranked, func(a, b priority) int { return b.value - a.value })
	if len(ranked) > 1 {
		if ranked[0].value == ranked[len(ranked)-1].value || !r.canPrefer(in) {
			return
		}
		var hosts []string
		for _, p := range ranked {
			hosts = append(hosts, p.host)
		}
		v.Rest.Set("prefer", draft.OneOrList(hosts))
	} else if p, ok := in.find("priority"); ok {
		r.note(p, draft.Changed, "one host alone has no order of nodes: the cluster distributes addresses over its nodes", "give the files of all hosts at once, or write `prefer = [\"lb1\", \"lb2\"]`")
	}
	switch first := ranked[0]; {
	case len(ranked) < 2 || first.stays || first.value == ranked[1].value:
	case first.delay > 0:
		v.Rest.Set("failback", draft.Quote(strconv.Itoa(first.delay)+"s"))
	default:
		v.Rest.Set("failback", `"5s"`)
		r.note(in.node, draft.Changed, "keepalived moves the address back to the host of higher priority at once, skein when that host has worked for 5 seconds", "delete `failback` to leave the address where it is")
	}
}

// strictMode returns the line that turns keepalived's strict mode on for an instance.
func (r *reader) strictMode(in *instance) (n node, on bool) {
	n, on = in.find("strict_mode")
	if !on {
		n, on = r.hosts[0].global.find("vrrp_strict")
	}
	return n, on && !slices.Contains([]string{"off", "false", "no"}, n.word(1))
}

// others notes what an instance says besides.
func (r *reader) others(in *instance) {
	// Unlike `no_accept`, this needs no decision: most files have it only from keepalived's sample.
	if n, strict := r.strictMode(in); strict {
		r.note(n, draft.Changed, "in strict mode, keepalived may drop packets to the address; with skein, the services of the host are reachable there", "close their ports in the firewall")
	}
	lines := slices.Clone(in.inner)
	for _, other := range in.onHosts {
		lines = append(lines, slices.DeleteFunc(slices.Clone(other.inner), func(n node) bool { _, has := in.find(n.word(0)); return has })...)
	}
	for _, n := range lines {
		if r.inVRRPBlock(n) {
			continue
		}
		switch w := strings.ToLower(n.words[0]); w {
		case "virtual_ipaddress", "virtual_ipaddress_excluded", "interface", "priority", "preempt_delay", "nopreempt":
		case "advert_int":
			r.advertInterval(n)
		case "authentication", "auth_hmac":
			r.note(n, draft.Dropped, "messages between nodes are signed", authenticationWay(n))
		case "use_vmac", "vmac_xmit_base", "use_vmac_addr":
		case "track_script", "track_interface", "track_process", "track_file", "track_bfd", "virtual_routes", "virtual_rules", "notify", "notify_master", "notify_backup", "notify_fault", "notify_stop":
			// See host.go.
		default:
			r.unconverted(n)
		}
	}
}

// advertInterval points to failover_after if the operator has slowed keepalived's failover down.
func (r *reader) advertInterval(n node) {
	const usual, longestWait = time.Second, 30 * time.Second
	interval, err := time.ParseDuration(n.word(1) + "s")
	if err != nil || interval <= usual {
		if !r.opts.VRRP {
			r.note(n, draft.Dropped, "the nodes of a cluster find each other by heartbeats", "")
		}
		return
	}
	wait := 3 * min(interval, longestWait/3)
	r.note(n, draft.Changed, "skein fails over after about 0.1 s of silence, keepalived after three intervals",
		"to wait longer, write `cluster { failover_after = "+draft.Quote(wait.String())+" }`")
}

// authenticationWay says how a node can join the group of an instance with this authentication.
func authenticationWay(n node) string {
	const beside = "to run beside keepalived during the migration, "
	switch kind, _ := n.find("auth_type"); {
	case strings.EqualFold(n.words[0], "auth_hmac"):
		return beside + "write `auth_hmac { keys = { 1 = secret(\"vrrp\") } }` with the same ids and keys in a `vrrp` block of the vip"
	case strings.EqualFold(kind.word(1), "AH"):
		return beside + "change it to PASS or auth_hmac first: skein does not support AH"
	}
	return beside + "write `password = secret(\"vrrp\")` in a `vrrp` block of the vip"
}
