package parse

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

const (
	bgpPort        = 179
	bgpHoldTime    = 9 * time.Second // as in FRR's profile for data centres
	bfdInterval    = 300 * time.Millisecond
	asTrans        = 23456 // stands for a 4-byte AS number (RFC 6793)
	md5PasswordMax = 80    // TCP_MD5SIG_MAXKEYLEN of linux/tcp.h
)

var md5Secret = secretKind{"a password of 1 to 80 bytes", func(v string) bool { return v != "" && len(v) <= md5PasswordMax }}

// bgpParser reads the bgp block, and what a vip says about BGP.
type bgpParser struct{ *Parser }

func (p bgpParser) block(b *syntax.Body) {
	b.What = "bgp"
	c, common := &config.BGP{}, config.BGPPeer{HoldTime: bgpHoldTime}
	p.asn(b, "asn", &common.LocalASN)
	p.session(b, &common)
	if e := b.Attr("table"); e != nil {
		c.Table, _ = p.Integer(e, `"table"`, 1, math.MaxInt32)
		if c.Table >= 253 && c.Table <= 255 {
			p.Errorf(e.Range(), "choose a table that only skein uses, such as 100", "table %d is one of the kernel's own", c.Table)
		}
	}
	blocks := b.All("peer")
	for i, block := range blocks {
		if i == limits.BGPPeers {
			p.atMost(block.DefRange(), len(blocks), limits.BGPPeers, "peers in its bgp block", "let a route reflector pass the routes on")
		}
		if peer := p.peer(block, common, c.Peers); peer != nil {
			c.Peers = append(c.Peers, peer)
		}
	}
	switch {
	case len(blocks) == 0 && !b.Has("table"):
		b.Lacks([]string{"peer", "table"}, `add a router: peer "tor1" { ... }; on hosts that run BIRD or FRR, write table = 100`, "bgp has no peer and no table")
	case len(blocks) > 0 && !b.Has("asn"):
		b.Lacks([]string{"asn"}, "write the AS number of the nodes: asn = 65001", "bgp has no asn")
	case len(blocks) == 0:
		for _, word := range []string{"asn", "hold_time", "communities"} {
			b.Misplaced(word, fmt.Sprintf("%q has no effect without a peer", word), "set it in the routing daemon that reads the table")
		}
	}
	b.Misplaced("graceful_restart", `"graceful_restart" is not needed`, "delete it: skein always supports a router that restarts, and an upgrade of skein closes no session")
	b.Done()
	p.Config.BGP = c
}

func (p bgpParser) peer(c *hclsyntax.Block, peer config.BGPPeer, earlier []*config.BGPPeer) *config.BGPPeer {
	peer.Name, peer.Pos = p.Name(c, "tor1"), p.Pos(c.DefRange())
	b := p.Read(c, fmt.Sprintf("peer %q", peer.Name))
	port := bgpPort
	if e := b.Attr("port"); e != nil {
		port, _ = p.Integer(e, `"port"`, 1, 65535)
	}
	peer.Address = netip.AddrPortFrom(p.address(b, "address"), uint16(port))
	if !b.Has("address") {
		b.Lacks([]string{"address"}, `write the router's address: address = "198.51.100.254"`, "%s has no address", b.What)
	}
	if p.asn(b, "asn", &peer.ASN); !b.Has("asn") {
		b.Lacks([]string{"asn"}, "write the router's AS number: asn = 65000", "%s has no asn", b.What)
	}
	p.asn(b, "local_asn", &peer.LocalASN)
	p.nodes(b, &peer)
	if e := b.Attr("password"); e != nil {
		var known, ok bool
		if peer.Password, known, ok = p.confidential(e, `"password"`, md5Secret); ok && known && !md5Secret.fits(peer.Password) {
			p.Errorf(e.Range(), "", "the password of %s must have 1 to %d bytes", b.What, md5PasswordMax)
		}
	}
	p.session(b, &peer)
	p.bfd(b, &peer)
	for _, word := range []string{"multihop", "ebgp_multihop"} {
		b.Misplaced(word, fmt.Sprintf("%q is not needed", word), "delete it: skein connects with a TTL of 255, also to a router in another subnet")
	}
	b.Done()
	if peer.Name == "" || !p.unique(c, peer.Name, "peer") {
		return nil
	}
	for _, o := range earlier {
		shared := len(o.Nodes) == 0 || len(peer.Nodes) == 0 || slices.ContainsFunc(o.Nodes, func(n string) bool { return slices.Contains(peer.Nodes, n) })
		if shared && o.Address == peer.Address && o.Source == peer.Source && peer.Address.IsValid() {
			p.Errorf(b.ValueRange("address"), "a router accepts one connection from each address: delete one of the two, or give them different nodes",
				"%s has the same address as peer %q", b.What, o.Name)
			break
		}
	}
	return &peer
}

// nodes reads which nodes connect to a peer, and from which address.
func (p bgpParser) nodes(b *syntax.Body, peer *config.BGPPeer) {
	if e := b.Attr("nodes"); e != nil {
		for _, t := range p.Strs(e, `"nodes"`) {
			if !config.IsGoodName(t.Value) {
				p.Errorf(t.Range, `for example: nodes = ["lb1", "lb2"]`, "%q cannot be the name of a node", t.Value)
			}
			peer.Nodes = append(peer.Nodes, t.Value)
		}
	}
	switch peer.Source = p.address(b, "source"); {
	case !peer.Source.IsValid():
	case len(peer.Nodes) != 1:
		p.Errorf(b.NameRange("source"), `write one peer for each node, with nodes = ["lb1"]`, "%s has a source address, which would be valid on only one node", b.What)
	case peer.Address.IsValid() && peer.Source.Is4() != peer.Address.Addr().Is4():
		p.Errorf(b.ValueRange("source"), "write two IPv4 or two IPv6 addresses", "source and address of %s are of different families", b.What)
	}
}

// session reads the settings that a peer inherits from its bgp block.
func (p bgpParser) session(b *syntax.Body, peer *config.BGPPeer) {
	if e := b.Attr("hold_time"); e != nil {
		var ok bool
		if peer.HoldTime, ok = p.Duration(e, `"hold_time"`, 3*time.Second, time.Hour); ok && peer.HoldTime%time.Second != 0 {
			p.Errorf(e.Range(), `for example: hold_time = "9s"`, "the hold time of BGP has steps of 1s")
		}
	}
	e := b.Attr("communities")
	if e == nil {
		return
	}
	peer.Communities = slices.Clone(peer.Communities)
	for _, t := range p.Strs(e, `"communities"`) {
		if c, ok := parseCommunity(t.Value); !ok {
			p.Errorf(t.Range, `write two numbers up to 65535 as in "65000:100", three for a large community, "no-export" or "no-advertise"`, "%q is not a community", t.Value)
		} else if !slices.Contains(peer.Communities, c) {
			peer.Communities = append(peer.Communities, c)
		}
	}
	p.atMost(e.Range(), len(peer.Communities), limits.BGPCommunities, "communities for a peer", "let the router add the others")
}

func parseCommunity(s string) (c config.Community, ok bool) {
	switch s {
	case "no-export":
		s = "65535:65281"
	case "no-advertise":
		s = "65535:65282"
	}
	parts, bits := strings.Split(s, ":"), 16
	if c.Large = len(parts) == 3; c.Large {
		bits = 32
	} else if len(parts) != 2 {
		return c, false
	}
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, bits)
		if err != nil {
			return c, false
		}
		c.Parts[i] = uint32(n)
	}
	return c, true
}

func (p bgpParser) bfd(b *syntax.Body, peer *config.BGPPeer) {
	on, ok := false, true
	if e := b.Attr("bfd"); e != nil {
		if on, ok = p.Boolean(e, `"bfd"`); on {
			peer.BFD = bfdInterval
		}
	}
	if e := b.Attr("bfd_interval"); e != nil && on {
		peer.BFD, _ = p.Duration(e, `"bfd_interval"`, 50*time.Millisecond, 10*time.Second)
	} else if e != nil && ok {
		p.Errorf(b.NameRange("bfd_interval"), "add bfd = true", `"bfd_interval" has no effect without BFD`)
	}
}

func (p bgpParser) asn(b *syntax.Body, word string, to *uint32) {
	if e := b.Attr(word); e != nil {
		n, _ := p.Integer(e, strconv.Quote(word), 1, min(math.MaxInt, math.MaxUint32-1))
		if *to = uint32(n); n == asTrans {
			p.Errorf(e.Range(), "write the real number, which may have four bytes", "AS %d is reserved", n)
		}
	}
}

// address reads the address of a router or a node. It is zero if it is absent or wrong.
func (p bgpParser) address(b *syntax.Body, word string) netip.Addr {
	e := b.Attr(word)
	if e == nil {
		return netip.Addr{}
	}
	s, ok := p.Str(e, strconv.Quote(word))
	a, err := syntax.AddressOf(s)
	switch {
	case !ok:
	case err != nil || !syntax.IsHostAddress(a):
		p.Errorf(e.Range(), `write an IP address without port or prefix length, as in "198.51.100.254"`, "%q is not the address of a host", s)
	case a.Is4In6():
		p.Mapped(syntax.Text{Value: s, Range: e.Range()}, a)
	case config.LinkLocal(a) || a.Zone() != "":
		p.Errorf(e.Range(), "give the router and the node global addresses, or use a routing daemon with table = 100", "unnumbered BGP is not supported by this version")
	default:
		return a
	}
	return netip.Addr{}
}

// announce reads how a vip is announced. The bgp block has been read.
func (p bgpParser) announce(v *config.VIP, b *syntax.Body) {
	how := ""
	if e := b.Attr("announce"); e != nil {
		how, _ = p.OneOf(e, `"announce"`, "arp", "bgp", "provider")
	}
	v.BGP, v.Provider = how == "bgp", providerParser(p).provider(b, how == "provider")
	if !v.BGP {
		return
	}
	if p.Config.BGP == nil {
		p.Errorf(b.ValueRange("announce"), `add a bgp block with the asn of the nodes, and a peer for each router`, "%s is announced by BGP, but there is no bgp block", b.What)
	}
	for _, word := range []string{"interface", "virtual_mac", "vrrp"} {
		b.Misplaced(word, fmt.Sprintf(`%q cannot be used with announce = "bgp"`, word), "delete it: the active node has the address on its loopback interface, and no ARP is involved")
	}
}

// routable checks that an address of a BGP vip can be announced.
func (p bgpParser) routable(t syntax.Text, a netip.Prefix) {
	if !a.IsSingleIP() {
		p.Errorf(t.Range, fmt.Sprintf("write \"%v/%d\", and let the router aggregate", a.Addr(), a.Addr().BitLen()), "BGP announces single addresses, and %v has a subnet", a)
	}
	c := p.Config.BGP
	if c == nil || c.Table != 0 || len(c.Peers) == 0 {
		return
	}
	if !slices.ContainsFunc(c.Peers, func(r *config.BGPPeer) bool { return !r.Address.IsValid() || r.Address.Addr().Is4() == a.Addr().Is4() }) {
		p.Errorf(t.Range, "add a peer with the router's address of that family: a session carries the routes of its own family", "no BGP peer can accept the route to %v", a.Addr())
	}
}
