package draft

import (
	"net/netip"
	"slices"
	"strings"
)

// listeners are addresses that have the same ports.
type listeners struct {
	addresses    []string
	vips         []string
	plain, tls   []int
	certificates []string
}

// vipPrefix marks an address that is a virtual one: its name stands behind it.
const vipPrefix = "vip:"

// AtVIP is the address of a listener at all addresses of a vip.
func AtVIP(name string) string { return vipPrefix + name }

// Reached is the address at which a host is reached that a server names by all of its addresses: its own loopback.
func Reached(a netip.Addr) netip.Addr {
	switch a {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return a
}

func listenersOf(all []Listener) (sets []listeners) {
	byAddress := map[string]*listeners{}
	var order []string
	type port struct {
		*listeners
		number int
		tls    bool
	}
	seen := map[port]bool{}
	for _, l := range all {
		s := byAddress[l.Address]
		if s == nil {
			s = &listeners{}
			byAddress[l.Address] = s
			order = append(order, l.Address)
		}
		ports := &s.plain
		if l.TLS {
			ports = &s.tls
		}
		if p := (port{s, l.Port, l.TLS}); !seen[p] {
			*ports, seen[p] = append(*ports, l.Port), true
		}
		for _, c := range l.Certificates {
			if !slices.Contains(s.certificates, c) {
				s.certificates = append(s.certificates, c)
			}
		}
	}
	for _, a := range order {
		s := byAddress[a]
		vip, virtual := strings.CutPrefix(a, vipPrefix)
		i := slices.IndexFunc(sets, func(o listeners) bool {
			return (len(o.vips) > 0) == virtual && slices.Equal(o.plain, s.plain) && slices.Equal(o.tls, s.tls) && slices.Equal(o.certificates, s.certificates)
		})
		if i < 0 {
			sets = append(sets, *s)
			i = len(sets) - 1
		}
		if virtual {
			sets[i].vips = append(sets[i].vips, vip)
		} else {
			sets[i].addresses = append(sets[i].addresses, a)
		}
	}
	return sets
}

func (s listeners) write(b *Block, tcp, udp bool) {
	if len(s.vips) > 0 {
		b.Set("vip", OneOrList(s.vips))
	} else {
		b.Set("bind", OneOrList(s.addresses))
	}
	plain, tls := "http", "https"
	if tcp {
		plain, tls = "tcp", "tls"
	}
	if udp {
		plain = "udp"
	}
	if len(s.plain) > 0 {
		b.Set(plain, numbers(s.plain))
	}
	if len(s.tls) > 0 {
		b.Set(tls, numbers(s.tls))
		b.Set("certificates", OneOrList(s.certificates))
	}
}

// AtVIPs turns listeners at all addresses that a vip has into listeners at the vip.
func (d *Draft) AtVIPs() {
	for _, p := range d.Parts {
		v, is := p.(*VIP)
		if !is {
			continue
		}
		var addresses []netip.Addr
		for _, a := range v.Addresses {
			if n, err := netip.ParsePrefix(a); err == nil {
				addresses = append(addresses, n.Addr())
			}
		}
		for _, p := range d.Parts {
			if f, is := p.(*Frontend); is {
				f.atVIP(v.Name, addresses)
			}
		}
	}
}

func (f *Frontend) atVIP(name string, addresses []netip.Addr) {
	index := func(l Listener) int {
		a, err := netip.ParseAddr(l.Address)
		if err != nil {
			return -1
		}
		return slices.Index(addresses, a)
	}
	at := map[int]int{} // port -> how many of the addresses have a listener there
	for _, l := range f.Listeners {
		if index(l) >= 0 {
			at[l.Port]++
		}
	}
	for i, l := range f.Listeners {
		if index(l) >= 0 && at[l.Port] == len(addresses) {
			f.Listeners[i].Address = AtVIP(name)
		}
	}
}
