package handover

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/link"
)

// tunnelRetry is the pause before a tunnel that could not be made is tried again.
const tunnelRetry = 5 * time.Second

// tunnel carries handed-on packets between subnets. VXLAN has no authentication, so a filter
// accepts only what a node sends to this node's own address, and in it only packets to the VIPs:
//
//	table inet skein-tunnel {
//	  chain outer   input: drops all else at the tunnel's port
//	  chain inner   prerouting: drops all else from the tunnel's interface
//	  chain mss     output: between IPv6 nodes, asks the VIPs' clients for segments that fit the tunnel
//	}
type tunnel struct {
	own          netip.Addr
	others, vips []netip.Addr

	begun bool // What a former process has left is gone.
	index int
	err   error
	tried time.Time
}

var tunnelTable = &nftables.Table{Family: nftables.TableFamilyINet, Name: "skein-tunnel"}

// SetTunnel prepares the tunnel between this node and the others, for the packets to vips. Without
// vips or other nodes it removes the tunnel.
func (h *Handover) SetTunnel(own netip.Addr, others, vips []netip.Addr) error {
	if !own.IsValid() || len(others) == 0 || len(vips) == 0 {
		own, others, vips = netip.Addr{}, nil, nil
	}
	t := &h.tunnel
	same := t.begun && own == t.own && slices.Equal(others, t.others) && slices.Equal(vips, t.vips)
	if same && (t.err == nil || time.Since(t.tried) < tunnelRetry) {
		return t.err
	}
	t.own, t.others, t.vips, t.begun = own, others, vips, true
	return h.makeTunnel()
}

// makeTunnel makes the kernel follow h.tunnel. The filter exists whenever the interface does.
func (h *Handover) makeTunnel() error {
	t := &h.tunnel
	t.tried = time.Now()
	if _, absent := net.InterfaceByName(link.TunnelName); !t.own.IsValid() && absent != nil && t.index == 0 {
		t.err = nil
		return nil
	}
	h.conn.AddTable(tunnelTable) // so that there is one to delete
	h.conn.DelTable(tunnelTable)
	if !t.own.IsValid() {
		t.index, t.err = 0, errors.Join(link.RemoveTunnel(), h.flush())
	} else if t.err = errors.Join(h.addTunnelFilter(), h.flush()); t.err == nil {
		t.index, t.err = link.MakeTunnel(t.own, t.others)
	}
	return t.err
}

func (h *Handover) addTunnelFilter() (err error) {
	c, t := h.conn, &h.tunnel
	c.AddTable(tunnelTable)
	hooked := func(name string, hook *nftables.ChainHook) *nftables.Chain {
		return c.AddChain(&nftables.Chain{Table: tunnelTable, Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityMangle})
	}
	outer, inner := hooked("outer", nftables.ChainHookInput), hooked("inner", nftables.ChainHookPrerouting)
	rule := func(chain *nftables.Chain, parts ...[]expr.Any) {
		c.AddRule(&nftables.Rule{Table: tunnelTable, Chain: chain, Exprs: slices.Concat(parts...)})
	}
	is := func(load expr.Any, value ...byte) []expr.Any {
		return []expr.Any{load, &expr.Cmp{Op: expr.CmpOpEq, Register: link.RegKey, Data: value}}
	}
	meta := func(key expr.MetaKey) expr.Any { return &expr.Meta{Key: key, Register: link.RegKey} }
	port := slices.Concat(is(meta(expr.MetaKeyL4PROTO), unix.IPPROTO_UDP), is(
		&expr.Payload{DestRegister: link.RegKey, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
		binaryutil.BigEndian.PutUint16(link.TunnelPort)...))
	inside := is(meta(expr.MetaKeyIIFNAME), append([]byte(link.TunnelName), 0)...)
	var mss *nftables.Chain
	if t.own.Is6() { // The kernel fragments what a tunnel sends only in IPv4.
		mss = hooked("mss", nftables.ChainHookOutput)
	}
	for i := range h.fams {
		f := &h.fams[i]
		family, key := is(meta(expr.MetaKeyNFPROTO), unix.NFPROTO_IPV4), nftables.TypeIPAddr
		if i == 1 {
			family, key = is(meta(expr.MetaKeyNFPROTO), unix.NFPROTO_IPV6), nftables.TypeIP6Addr
		}
		among := func(name string, offset uint32, addrs ...netip.Addr) []expr.Any {
			set := &nftables.Set{Table: tunnelTable, Name: name + f.suffix, KeyType: key}
			err = errors.Join(err, c.AddSet(set, link.Elements(f.of(addrs), 0)))
			return append([]expr.Any{&expr.Payload{DestRegister: link.RegKey, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: f.size}}, in(set)...)
		}
		rule(inner, inside, family, among("vips", f.to, t.vips...), accept)
		if mss != nil {
			const syn, tcpHeader, maxSegmentOption = 2, 20, 2
			size := uint16(link.TunnelMTU6(t.own) - int(f.inner) - tcpHeader)
			rule(mss, family, is(meta(expr.MetaKeyL4PROTO), unix.IPPROTO_TCP), flags(syn, expr.CmpOpEq, syn), among("sources", f.from, t.vips...), []expr.Any{
				&expr.Immediate{Register: link.RegKey, Data: binaryutil.BigEndian.PutUint16(size)},
				&expr.Exthdr{SourceRegister: link.RegKey, Op: expr.ExthdrOpTcpopt, Type: maxSegmentOption, Offset: 2, Len: 2}, // It never raises the size.
			})
		}
		if len(f.of([]netip.Addr{t.own})) > 0 {
			rule(outer, port, family, among("nodes", f.from, t.others...), among("own", f.to, t.own), accept)
		}
	}
	drop := []expr.Any{&expr.Counter{}, &expr.Verdict{Kind: expr.VerdictDrop}}
	rule(inner, inside, drop)
	rule(outer, port, drop)
	return err
}

// tunnelIntact reports whether the tunnel and its filter are as they were made.
func (h *Handover) tunnelIntact() bool {
	if t := &h.tunnel; t.index == 0 || t.err != nil {
		return true
	}
	l, err := net.InterfaceByName(link.TunnelName)
	if err != nil || l.Index != h.tunnel.index || l.Flags&net.FlagUp == 0 {
		return false
	}
	rules, err := h.conn.GetRules(tunnelTable, &nftables.Chain{Name: "outer"})
	return err == nil && len(rules) > 0
}
