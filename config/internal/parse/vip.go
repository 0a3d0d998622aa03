package parse

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

func (p *Parser) vip(c *hclsyntax.Block) {
	v := settings.VIPSettings.Defaults()
	v.Name, v.Pos = p.Name(c, "public"), p.Pos(c.DefRange())
	b := p.Read(c, fmt.Sprintf("vip %q", v.Name))
	inGroup := slices.ContainsFunc(c.Body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == "vrrp" })
	bgpParser{p}.announce(v, b)
	if e := b.Attr("address"); e != nil {
		for _, t := range p.Strs(e, `"address"`) {
			if bare, err := syntax.AddressOf(t.Value); err == nil && v.Routed() && bare.Zone() == "" {
				t.Value = netip.PrefixFrom(bare, bare.BitLen()).String()
			}
			if a, ok := p.vipAddress(t, b.Has("interface") || v.Routed(), inGroup); ok {
				if v.BGP {
					bgpParser{p}.routable(t, a)
				} else if v.Provider != nil {
					providerParser{p}.address(t, a)
				}
				v.Addresses = append(v.Addresses, a)
				p.noteVIPAddress(v, a, t.Range)
			}
		}
	} else {
		p.Errorf(b.Header, `write address = "192.0.2.10/24"`, "%s has no address", b.What)
	}
	if e := b.Attr("interface"); e != nil {
		v.Interface, _ = b.InterfaceName(e)
	}
	if e := b.Attr("prefer"); e != nil {
		for _, t := range p.Strs(e, `"prefer"`) {
			if a, err := netip.ParseAddr(t.Value); err == nil {
				t.Value = a.Unmap().String()
			} else if !config.IsGoodName(t.Value) {
				hint := "a name has letters, digits, '-', '_' and '.'"
				if list := config.AsList(t.Value); list != "" {
					hint = "write " + list
				}
				p.Errorf(t.Range, hint, "%q cannot be the name of a node", t.Value)
				continue
			}
			if slices.Contains(v.Prefer, t.Value) {
				p.Errorf(t.Range, "", "\"prefer\" has %q twice", t.Value)
				continue
			}
			v.Prefer = append(v.Prefer, t.Value)
		}
	}
	settings.VIPSettings.Read(b, v)
	if v.Failback > 0 && len(v.Prefer) == 0 && !b.Has("prefer") {
		p.Errorf(b.NameRange("failback"), `add the preferred nodes: prefer = ["lb1", "lb2"]`, "%s has failback, which needs prefer", b.What)
	}
	if e := b.Attr("group"); e != nil {
		if s, ok := p.Str(e, `"group"`); ok && !config.IsGoodName(s) {
			p.Errorf(e.Range(), "", "%q cannot be the name of a group", s)
		} else if ok {
			v.Group = s
			p.noteGroup(v, b.ValueRange("group"))
		}
	}
	if v.RouterID != 0 {
		p.noteRouter(v, b.ValueRange("virtual_mac"))
	}
	b.Misplaced("password", `"password" is not needed`, "nodes identify each other by the cluster's certificates. The password of a group with keepalived belongs in the vrrp block")
	b.Misplaced("virtual_router_id", `"virtual_router_id" is not needed`, `to join a VRRP group of keepalived, write vrrp { router_id = 51 }`)
	b.Misplaced("priority", `"priority" exists only in VRRP`, `write the nodes in order of preference: prefer = ["lb1", "lb2"]`)
	p.vrrp(v, b)
	p.ipRoutes(v, b)
	b.Done()
	if v.Name != "" && p.unique(c, v.Name, "vip") {
		p.Config.VIPs = append(p.Config.VIPs, v)
	}
}

// vrrp reads the VRRP group of a vip.
func (p *Parser) vrrp(v *config.VIP, of *syntax.Body) {
	b := of.Plain("vrrp")
	if b == nil {
		return
	}
	r := settings.VRRPSettings.Defaults()
	r.Interval = time.Second
	settings.VRRPSettings.Read(b, r)
	if !b.Has("router_id") {
		p.Errorf(b.Header, "write router_id = 51, the virtual_router_id of the other routers", "%s has no router_id", b.What)
	}
	step, longest := 10*time.Millisecond, 40950*time.Millisecond
	if r.Version == 2 {
		step, longest = time.Second, 255*time.Second
	}
	if e := b.Attr("interval"); e != nil {
		if d, ok := p.Duration(e, `"interval"`, step, longest); ok {
			r.Interval = d
			if d%step != 0 {
				p.Errorf(e.Range(), "", "the interval of VRRP version %d has steps of %v", r.Version, step)
			}
		}
	}
	p.vrrpAuth(b, r)
	r.Unicast = p.vrrpPeers(b, v)
	b.Done()
	four, six, local := 0, 0, 0
	for _, a := range v.Addresses {
		switch {
		case a.Addr().Is4():
			four++
		case config.LinkLocal(a.Addr()):
			local++
			fallthrough
		default:
			six++
		}
	}
	switch {
	case local > 0 && local == six && !of.Has("interface"):
		p.Errorf(b.Header, `add the interface: interface = "eth0"`, "%s has only link-local addresses, from which skein cannot find the interface", b.What)
	case four > 0 && six > 0:
		p.Errorf(b.Header, "write two vips, one for each family, and put them into one group", "%s has IPv4 and IPv6 addresses: a virtual router has one family", b.What)
	case six > 0 && r.Version == 2:
		p.Errorf(b.Header, "write version = 3", "%s has IPv6 addresses, which VRRP version 2 does not support", b.What)
	}
	if a := b.Body.Attributes["router_id"]; a != nil && r.RouterID != 0 {
		p.noteVRRP(v, r.RouterID, a.Expr.Range())
	}
	if v.RouterID != 0 {
		p.Errorf(of.NameRange("virtual_mac"), "delete one of them: in a group with VRRP routers, the addresses have the MAC of their active node",
			"%s has both vrrp and virtual_mac", of.What)
	}
	v.VRRP = r
}

// ranking is the VIP that says which nodes its group prefers, and where it says so.
type ranking struct {
	of  *config.VIP
	rng hcl.Range
}

// noteRouter reports a virtual MAC that another VIP has: they may be held by two nodes, which one MAC cannot serve.
func (p *Parser) noteRouter(v *config.VIP, rng hcl.Range) {
	type router int
	if first, ok := p.ranges[router(v.RouterID)]; ok {
		p.Errorf(rng, fmt.Sprintf("the first is in %s; list addresses that move together in one vip", p.Where(first)),
			"vip %q has virtual_mac = %d, which another vip has already", v.Name, v.RouterID)
		return
	}
	p.ranges[router(v.RouterID)] = rng
}

// noteVRRP reports a VRRP group that another VIP is in, on the same network: the two would answer each other's advertisements.
func (p *Parser) noteVRRP(v *config.VIP, id uint8, rng hcl.Range) {
	type onNetwork struct {
		network netip.Prefix
		id      uint8
	}
	type onInterface struct {
		name string
		four bool
		id   uint8
	}
	var keys []any
	for _, a := range v.Addresses {
		if !config.LinkLocal(a.Addr()) { // every network has that
			keys = append(keys, onNetwork{a.Masked(), id})
		}
		if v.Interface != "" {
			keys = append(keys, onInterface{v.Interface, a.Addr().Is4(), id})
		}
	}
	for _, k := range keys {
		if first, ok := p.ranges[k]; ok && first != rng {
			p.Errorf(rng, fmt.Sprintf("the first is in %s; list addresses that move together in one vip", p.Where(first)),
				"vip %q has router_id = %d, which another vip on its network has already", v.Name, id)
			return
		}
		p.ranges[k] = rng
	}
}

// noteGroup reports a VIP that ranks the nodes otherwise than another of its group: they move together.
func (p *Parser) noteGroup(v *config.VIP, rng hcl.Range) {
	if len(v.Prefer) == 0 {
		return
	}
	first, ok := p.groups[v.Group]
	if !ok {
		p.groups[v.Group] = ranking{v, rng}
		return
	}
	if !slices.Equal(first.of.Prefer, v.Prefer) || first.of.Failback != v.Failback {
		p.Errorf(rng, fmt.Sprintf("vips of a group move together: write prefer and failback in one of them, the first is %q in %s",
			first.of.Name, p.Where(first.rng)), "vip %q has a different order of nodes from the rest of group %q", v.Name, v.Group)
	}
}

// vipAddress reads an address that a node can hold, with its subnet's length. In a VRRP group it may be link-local.
func (p *Parser) vipAddress(t syntax.Text, hasInterface, inGroup bool) (netip.Prefix, bool) {
	var none netip.Prefix
	a, err := syntax.NetworkOf(t.Value)
	if err != nil {
		if addr, err := syntax.AddressOf(t.Value); err == nil {
			switch {
			case addr.Is4In6():
				p.Mapped(t, addr)
			case addr.Zone() != "":
				p.Errorf(t.Range, "delete everything from the % on, and add interface = \"eth0\"", "%q has a zone", t.Value)
			default:
				p.Errorf(t.Range, fmt.Sprintf("write the prefix length too, as on the interface: %q", fmt.Sprintf("%s/%d", addr, usualBits(addr))),
					"%q has no prefix length", t.Value)
			}
			return none, false
		}
		hint := `write an address and its prefix length, as in "192.0.2.10/24"`
		if list := config.AsList(t.Value); list != "" {
			hint = "write " + list
		}
		p.Errorf(t.Range, hint, "%q is not an address", t.Value)
		return none, false
	}
	addr := a.Addr()
	switch {
	case addr.Is4In6():
		p.Mapped(t, addr)
	case addr.IsLoopback():
		p.Errorf(t.Range, fmt.Sprintf("to listen only on this host, write bind = [%q] in the frontend", addr), "%s cannot move: it is a loopback address", addr)
	case !syntax.IsHostAddress(addr):
		p.Errorf(t.Range, "", "%s is not the address of a host", addr)
	case config.LinkLocal(addr) && !inGroup:
		p.Errorf(t.Range, "use a global address, or one of fd00::/8", "%s is a link-local address, to which a frontend cannot bind", addr)
	case a.Bits() == 0:
		p.Errorf(t.Range, fmt.Sprintf("write the prefix length of the interface, as in %q", fmt.Sprintf("%s/%d", addr, usualBits(addr))), "%s has a wrong prefix length", a)
	case addr.Is6() && a.Bits() < 127 && a.Masked().Addr() == addr:
		p.Errorf(t.Range, fmt.Sprintf("write the address itself, as in %q", fmt.Sprintf("%s/%d", addr.Next(), a.Bits())),
			"%s is the address of the subnet's routers, not of a host", addr)
	case addr.Is6():
		if a.Bits() == 128 && !hasInterface && !config.LinkLocal(addr) {
			p.NoSubnet(t, a)
			return none, false
		}
		return a, true
	case a.Bits() < 31 && a.Masked().Addr() == addr:
		p.Errorf(t.Range, fmt.Sprintf("write the address itself, as in %q", fmt.Sprintf("%s/%d", addr.Next(), a.Bits())),
			"%s is the address of the network, not of a host", addr)
	case a.Bits() < 31 && last(a) == addr:
		p.Errorf(t.Range, "", "%s is the broadcast address of its network", addr)
	case a.Bits() == 32 && !hasInterface:
		p.NoSubnet(t, a)
	default:
		return a, true
	}
	return none, false
}

// last is the last address of an IPv4 network.
func last(n netip.Prefix) netip.Addr {
	b := n.Addr().As4()
	for i := n.Bits(); i < 32; i++ {
		b[i/8] |= 1 << (7 - i%8)
	}
	return netip.AddrFrom4(b)
}

// usualBits is the length that subnets of the address's family mostly have, for hints.
func usualBits(a netip.Addr) int {
	if a.Is4() {
		return 24
	}
	return 64
}
