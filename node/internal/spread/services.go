package spread

import (
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director"
	"github.com/skeinlb/skein/state"
)

// quicIdle is how long the kernel remembers the addresses of a QUIC connection. It needs them
// only for the handshake and for ICMP errors, because other packets carry a connection ID.
const quicIdle = 30 * time.Second

// services are the ports of one VIP.
type services struct {
	addresses []netip.Addr
	open      []director.Service
	udpIdle   time.Duration // It is zero without UDP.
	closed    map[director.Service]time.Time
}

// update reads the ports of a VIP from a configuration. The connections of a TCP port that it no
// longer has go on in the engines, so their packets are still passed on for a while.
func (s *services) update(now time.Time, c *config.Config, v *config.VIP) {
	if s.closed == nil {
		s.closed = map[director.Service]time.Time{}
	}
	for _, old := range s.open {
		if !old.UDP {
			s.closed[closedForm(old)] = now.Add(state.DefaultDrain)
		}
	}
	s.addresses, s.open, s.udpIdle = nil, nil, 0
	for _, p := range v.Addresses {
		if a := p.Addr(); a.Is4() || !a.IsLinkLocalUnicast() {
			s.addresses = append(s.addresses, a)
		}
	}
	byClient := stickyBackends(c)
	for _, f := range c.Frontends {
		if !f.ListensAt(v) {
			continue
		}
		one := director.Service{ByClient: slices.ContainsFunc(f.Backends(), func(name string) bool { return byClient[name] })}
		for _, l := range c.Listeners(f) {
			for _, a := range s.addresses {
				if at := l.Addr.Addr(); at == a || at.IsUnspecified() && at.Is4() == a.Is4() {
					one.Addr, one.Last = netip.AddrPortFrom(a, l.Addr.Port()), l.Last
					s.add(one, f, l)
				}
			}
		}
	}
}

func (s *services) add(one director.Service, f *config.Frontend, l config.Listener) {
	if one.UDP = l.Mode == config.UDP; one.UDP {
		s.udpIdle = max(s.udpIdle, f.Timeouts.Idle)
	} else {
		delete(s.closed, closedForm(one))
	}
	s.open = append(s.open, one)
	if l.TLS && f.HTTP3 {
		one.UDP, one.QUIC = true, true
		s.open, s.udpIdle = append(s.open, one), max(s.udpIdle, quicIdle)
	}
}

func closedForm(s director.Service) director.Service {
	return director.Service{Addr: s.Addr, Last: s.Last, Closed: true}
}

// list returns the open ports, and those that were closed a short time ago.
func (s *services) list(now time.Time) []director.Service {
	all := slices.Clip(s.open)
	for old, until := range s.closed {
		if now.After(until) || !slices.Contains(s.addresses, old.Addr.Addr()) {
			delete(s.closed, old)
		} else {
			all = append(all, old)
		}
	}
	return all
}

// stickyBackends returns the backends that may choose a server by a sticky table. A new entry
// takes some milliseconds to reach the other nodes, and a client's next connection can be faster.
// So all connections of one client to such a backend go to one node.
func stickyBackends(c *config.Config) map[string]bool {
	sticky := map[string]bool{}
	for changed := true; changed; {
		changed = false
		for _, b := range c.Backends {
			if !sticky[b.Name] && (b.StickyTable != nil || sticky[b.Otherwise()]) {
				sticky[b.Name], changed = true, true
			}
		}
	}
	return sticky
}
