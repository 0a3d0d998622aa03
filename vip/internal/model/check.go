package model

import (
	"errors"
	"fmt"
	"net/netip"
)

// Check reports everything that is wrong with s.
func (s *Setup) Check() error {
	var c checker
	c.self(s)
	c.nodes(s)
	vips := c.vips(s)
	c.pair(s.Pair)
	if w := &s.WithoutMajority; max(len(w.Gateways), len(w.Tiebreak)) > MaxTiebreak {
		c.bad("%d gateways and %d tie-break addresses, want at most %d", len(w.Gateways), len(w.Tiebreak), MaxTiebreak)
	}
	c.former(s.Former)
	for _, p := range s.Placements {
		if _, ok := vips[VIPKey(p.VIP)]; !ok {
			c.bad("placement of unknown vip %q", p.VIP)
		}
	}
	return errors.Join(c.errs...)
}

// checker gathers what is wrong with a Setup.
type checker struct{ errs []error }

func (c *checker) bad(format string, args ...any) {
	c.errs = append(c.errs, fmt.Errorf(format, args...))
}

func (c *checker) self(s *Setup) {
	if s.Self == "" {
		c.bad("the node has no name")
	}
	if len(s.Keys) == 0 || len(s.Keys) > MaxKeys {
		c.bad("%d heartbeat keys, want 1 to %d", len(s.Keys), MaxKeys)
	}
	for _, k := range s.Keys {
		if len(k) < 16 {
			c.bad("a heartbeat key of %d bytes, want 16 or more", len(k))
		}
	}
	if !beatable(s.Listen) {
		c.bad("heartbeat address %v: want an address and a port", s.Listen)
	}
	c.also("", s.Also)
}

// also looks at the further heartbeat addresses of a node.
func (c *checker) also(who string, also []netip.AddrPort) {
	if len(also) >= MaxLinks {
		c.bad("%s%d heartbeat addresses, want at most %d", who, 1+len(also), MaxLinks)
	}
	for _, a := range also {
		if !beatable(a) {
			c.bad("%sheartbeat address %v: want an address and a port", who, a)
		}
	}
}

func (c *checker) nodes(s *Setup) {
	if len(s.Peers) > MaxPeers {
		c.bad("%d nodes, want at most %d", len(s.Peers)+1, MaxPeers+1)
	}
	nodes := map[NodeID]string{IDOf(s.Self): s.Self}
	for _, p := range s.Peers {
		if old, ok := nodes[IDOf(p.Name)]; ok {
			c.bad("node %q: same name or name hash as %q", p.Name, old)
		}
		nodes[IDOf(p.Name)] = p.Name
		if !beatable(p.Addr) {
			c.bad("node %q: heartbeat address %v: want an address and a port", p.Name, p.Addr)
		}
		c.also(fmt.Sprintf("node %q: ", p.Name), p.Also)
	}
}

// vips returns those that there are.
func (c *checker) vips(s *Setup) map[VIPID]string {
	if len(s.VIPs) > MaxVIPs {
		c.bad("%d vips, want at most %d", len(s.VIPs), MaxVIPs)
	}
	vips, routers, owner := map[VIPID]string{}, map[uint8]string{}, map[netip.Addr]string{}
	for _, v := range s.VIPs {
		if old, ok := vips[VIPKey(v.Name)]; ok {
			c.bad("vip %q: same name or name hash as %q", v.Name, old)
		}
		vips[VIPKey(v.Name)] = v.Name
		if len(v.Addresses) == 0 {
			c.bad("vip %q has no address", v.Name)
		}
		if old, ok := routers[v.RouterID]; ok && v.RouterID != 0 {
			c.bad("vip %q: router id %d belongs to vip %q", v.Name, v.RouterID, old)
		}
		routers[v.RouterID] = v.Name
		for _, a := range v.Addresses {
			if !a.IsValid() || a.Addr().Is4In6() || LinkLocal(a.Addr()) && v.VRRP == nil || a.Addr().IsUnspecified() || a.Addr().IsMulticast() {
				c.bad("vip %q: address %v: want an IPv4 or IPv6 address that is not bound to a link", v.Name, a)
			} else if old, ok := owner[a.Addr()]; ok {
				c.bad("vip %q: address %v belongs to vip %q", v.Name, a.Addr(), old)
			}
			owner[a.Addr()] = v.Name
		}
		if v.VRRP != nil && len(v.Addresses) > 0 {
			conf := RouterConfig(v.VRRP, v.Addresses)
			if err := conf.Check(); err != nil {
				c.bad("vip %q: vrrp: %w", v.Name, err)
			}
		}
	}
	if len(owner) > MaxAddresses {
		c.bad("%d addresses, want at most %d", len(owner), MaxAddresses)
	}
	return vips
}

func (c *checker) pair(p *Pair) {
	if p == nil {
		return
	}
	if len(p.Tiebreak) > MaxTiebreak {
		c.bad("%d tie-break addresses, want at most %d", len(p.Tiebreak), MaxTiebreak)
	}
	for _, a := range p.Tiebreak {
		if !a.IsValid() || a.Is4In6() || a.Zone() != "" || a.IsUnspecified() || a.IsMulticast() {
			c.bad("tie-break address %v: want an address of another host", a)
		}
	}
}

func (c *checker) former(all []Former) {
	if len(all) > MaxFormer {
		c.bad("%d former nodes, want at most %d", len(all), MaxFormer)
	}
	for _, f := range all {
		if f.Name == "" || !beatable(f.Addr) || len(f.Keys) == 0 {
			c.bad("former node %q: heartbeat address %v, %d keys: want a name, an address with a port, and a key", f.Name, f.Addr, len(f.Keys))
		}
		c.also(fmt.Sprintf("former node %q: ", f.Name), f.Also)
	}
}

// beatable is whether heartbeats can go to a.
func beatable(a netip.AddrPort) bool {
	return a.IsValid() && a.Port() != 0 && !a.Addr().IsUnspecified() && !a.Addr().IsMulticast() && a.Addr().Zone() == ""
}
