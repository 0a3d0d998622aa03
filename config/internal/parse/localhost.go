package parse

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// validateLocalhost warns of a server localhost at a port where another frontend listens over IPv6
// alone. The name never leads to skein's own listener at ::1, since that could be a loop.
func (p *Parser) validateLocalhost() {
	for _, b := range p.Config.Backends {
		for _, s := range b.Servers {
			if s.Host != "localhost" || s.Port == 0 {
				continue
			}
			if f := p.onlyAtSix(s.Port); f != nil && !slices.Contains(f.Backends(), b.Name) {
				p.Warnf(p.ranges[b], fmt.Sprintf(`write "[::1]:%d" to reach that frontend, or "127.0.0.1:%[1]d" for another program`, s.Port),
					"server %q of backend %q does not reach frontend %q, which listens only over IPv6: localhost is 127.0.0.1 here", s.Name, b.Name, f.Name)
			}
		}
	}
}

// onlyAtSix returns the frontend that accepts TCP connections to ::1 at a port, unless one accepts
// those to 127.0.0.1 there.
func (p *Parser) onlyAtSix(port uint16) (six *config.Frontend) {
	for _, f := range p.Config.Frontends {
		for _, l := range p.Config.Listeners(f) {
			if l.Mode == config.UDP || port < l.Addr.Port() || port > max(l.Addr.Port(), l.Last) {
				continue
			}
			switch l.Addr.Addr() {
			case netip.IPv4Unspecified(), netip.AddrFrom4([4]byte{127, 0, 0, 1}):
				return nil
			case netip.IPv6Unspecified(), netip.IPv6Loopback():
				six = f
			}
		}
	}
	return six
}
