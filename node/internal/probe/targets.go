package probe

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// port names a port of frontends in the same way on every node.
type port struct {
	Network netip.Prefix `json:"network"` // of the VIP, of length 0 for a routed one; or the VIP itself
	Number  uint16       `json:"number"`
	UDP     bool         `json:"udp,omitempty"`
}

// String returns the port as a firewall has it.
func (p port) String() string {
	if p.UDP {
		return fmt.Sprintf("%d/udp", p.Number)
	}
	return fmt.Sprintf("%d/tcp", p.Number)
}

// target is a port of this node.
type target struct {
	port      port
	at        netip.Addr // A standby does not have the VIP, so probes go to the host's own address.
	vips      []string
	frontends []string

	// A target at the VIP itself finds rules that name it. sibling is the same port at the host's
	// own address.
	virtual bool
	sibling port

	cluster bool // The other nodes connect to it, and no client does.
}

// clusterTarget returns the TCP port of the cluster. A stateful firewall that closes it lets the
// established connections live, so nothing else would fail before the next restart.
func clusterTarget(n *config.Node) *target {
	return &target{port: port{Number: n.Port}, at: n.Advertise, cluster: true}
}

// maxVirtual bounds the targets at VIPs, so that they leave room in each round.
const maxVirtual = maxProbes / 2

// targetsOf returns the ports at which clients of VIPs pass the host's firewall. The kernel's
// forwarding takes its packets before the firewall sees them.
func targetsOf(c *config.Config, host []netip.Addr, advertise netip.Addr) (all []*target) {
	if c == nil {
		return nil
	}
	virtual := map[netip.Addr]bool{}
	for _, v := range c.VIPs {
		for _, a := range v.Addresses {
			virtual[a.Addr()] = true
		}
	}
	host = slices.DeleteFunc(slices.Clone(host), func(a netip.Addr) bool {
		return virtual[a] || !a.IsGlobalUnicast()
	})
	byPort, forwarded := map[port]*target{}, map[port]bool{}
	add := func(t target, v *config.VIP, f *config.Frontend) {
		known := byPort[t.port]
		if known == nil {
			known = &t
			byPort[t.port], all = known, append(all, known)
		}
		known.vips, known.frontends = appendNew(known.vips, v.Name), appendNew(known.frontends, f.Name)
		forwarded[t.port] = forwarded[t.port] || f.Forwarding != config.ForwardProxy
	}
	atVIPs := 0
	for _, f := range c.Frontends {
		listeners := c.Listeners(f)
		for _, v := range c.VIPs {
			if !f.ListensAt(v) {
				continue
			}
			for a, p := range portsAt(v, listeners) {
				add(target{port: p, at: ownAddress(p.Network, host, advertise)}, v, f)
				// A datagram would reach a server, and with spread every node has the address.
				if !p.UDP && !v.Spread && !v.Routed() && f.Forwarding == config.ForwardProxy && atVIPs < maxVirtual {
					add(target{port: port{Network: netip.PrefixFrom(a, a.BitLen()), Number: p.Number}, at: a, virtual: true, sibling: p}, v, f)
					atVIPs++
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(t *target) bool { return !t.at.IsGlobalUnicast() || forwarded[t.port] })
}

// portsAt yields each address of v with the ports of those listeners that its clients reach.
func portsAt(v *config.VIP, listeners []config.Listener) iter.Seq2[netip.Addr, port] {
	return func(yield func(netip.Addr, port) bool) {
		for _, a := range v.Addresses {
			network := a.Masked()
			if v.BGP || a.IsSingleIP() {
				network = netip.PrefixFrom(a.Addr(), 0).Masked()
			}
			for _, l := range listeners {
				at := l.Addr.Addr()
				reached := at == a.Addr() || at.IsUnspecified() && at.Is4() == a.Addr().Is4()
				for _, n := range [...]uint16{l.Addr.Port(), l.Last} { // A range is probed at both ends.
					if reached && n != 0 && !yield(a.Addr(), port{Network: network, Number: n, UDP: l.Mode == config.UDP}) {
						return
					}
				}
			}
		}
	}
}

// ownAddress returns an address of the host in a network, if there is one.
func ownAddress(network netip.Prefix, host []netip.Addr, advertise netip.Addr) netip.Addr {
	if network.Contains(advertise) {
		return advertise
	}
	if i := slices.IndexFunc(host, network.Contains); i >= 0 {
		return host[i]
	}
	return netip.Addr{}
}

func appendNew(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}
