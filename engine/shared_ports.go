package engine

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/ranges"
)

// A server on this host may listen on all addresses, at a port that a VIP has too. A socket at the
// VIP would keep that server from starting. So such a listener is steered: its sockets have a free
// port on loopback, and the program of package ranges gives them the connections to the VIP.

// serversPortError blocks a listener that cannot be steered.
type serversPortError struct{ why error }

func (e serversPortError) Error() string {
	return fmt.Sprintf("a server of this host has this port on all addresses, and %v", e.why)
}

// Hint returns the next step. Freeing the port is none.
func (serversPortError) Hint() string {
	return "bind the server to its host's own address, or give the frontend another port"
}

// sharedPorts knows which listeners could take the port of a server. The engine's mutex guards it.
type sharedPorts struct {
	of     *config.Config
	at     map[netip.AddrPort]bool // by that configuration
	spared map[addr]bool           // A server was seen there, and may only be restarting.
	// inUse has the errors of listeners that a server in no backend has kept from their VIP.
	inUse map[addr]error

	local      map[netip.Addr]bool          // the addresses of this host at the last search
	localPorts config.BackendMemo[[]uint16] // those of each backend's servers at these addresses
}

// has reports whether want is at a VIP, and has the port of a server on this host. own may be an
// address that the host does not have yet.
func (s *sharedPorts) has(c *config.Config, own netip.Addr, want config.Listener) bool {
	if s.of != c {
		s.of, s.at = c, s.find(c, own)
	}
	return s.at[want.Addr] && want.Last == 0
}

func (s *sharedPorts) find(c *config.Config, own netip.Addr) map[netip.AddrPort]bool {
	if len(c.VIPs) == 0 {
		return nil
	}
	local, virtual := map[netip.Addr]bool{own: own.IsValid()}, map[netip.Addr]bool{}
	have, _ := net.InterfaceAddrs() // Without them, own and loopback still count.
	for _, a := range have {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			local[p.Addr()] = true
		}
	}
	for _, v := range c.VIPs {
		for _, p := range v.Addresses {
			local[p.Addr()], virtual[p.Addr()] = false, true
		}
	}
	if !maps.Equal(local, s.local) {
		s.local, s.localPorts = local, config.BackendMemo[[]uint16]{}
	}
	shared := map[netip.AddrPort]bool{}
	for _, ports := range s.localPorts.Update(c.Backends, s.portsOnHost) {
		for _, port := range ports {
			for a := range virtual {
				shared[netip.AddrPortFrom(a, port)] = true
			}
		}
	}
	return shared
}

// portsOnHost returns the ports of the servers of b that run on this host.
func (s *sharedPorts) portsOnHost(b *config.Backend) (ports []uint16) {
	for _, server := range b.Servers {
		if a := server.Address.Addr(); s.local[a] || a.IsLoopback() {
			ports = append(ports, server.Address.Port())
		}
	}
	return ports
}

// spares reports whether the last program that was seen at the port listened on all addresses.
func (s *sharedPorts) spares(at addr) bool {
	if s.spared == nil {
		s.spared = map[addr]bool{}
	}
	if used, everywhere := portUse(at); used {
		s.spared[at] = everywhere
	}
	return s.spared[at]
}

// portUse reports whether a program listens at the port now, and whether on all addresses.
func portUse(at addr) (used, everywhere bool) {
	for _, other := range ranges.Listening(protocolOf(at.udp)) {
		if other.Port() == at.Port() {
			used, everywhere = true, everywhere || other.Addr().IsUnspecified()
		}
	}
	return used, everywhere
}

// couldSteer reports whether want is a single TCP port at a VIP.
func couldSteer(c *config.Config, want config.Listener) bool {
	return want.Mode != config.UDP && want.Last == 0 && isVirtual(c, want.Addr.Addr())
}

func isVirtual(c *config.Config, at netip.Addr) bool {
	return slices.ContainsFunc(c.VIPs, func(v *config.VIP) bool {
		return slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool { return p.Addr() == at })
	})
}

// steeredName is the address under which steered sockets pass to a successor. It has a zone, so a
// version that cannot steer does not take them.
func steeredName(at netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(at.Addr().As16()).WithZone("steered"), at.Port())
}

// socketsBesideServers is socketsFor, but leaves the port to a server of this host.
func (e *Engine) socketsBesideServers(c *config.Config, want config.Listener) (fds []int, steered bool, err error) {
	at := addrOf(want)
	wasSteered := e.inherited[addr{steeredName(want.Addr), at.udp}] != nil
	if wasSteered || e.inherited[at] == nil && e.sharedPorts.has(c, e.opts.HostAddress, want) {
		fds, err = e.steeredSockets(c, want)
		if err == nil {
			return fds, true, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) && e.sharedPorts.spares(at) {
			return nil, false, serversPortError{err}
		}
	}
	if couldSteer(c, want) {
		return e.socketsAfterServer(c, want)
	}
	fds, err = e.socketsFor(want)
	return fds, false, err
}

// socketsAfterServer is socketsFor at a port that no backend has on this host. While a program has
// it on all addresses, the listener is blocked, because the operator may not expect that program.
// When the program ends, it may only be restarting. So the listener is then steered, if it can be.
func (e *Engine) socketsAfterServer(c *config.Config, want config.Listener) (fds []int, steered bool, err error) {
	at, shared := addrOf(want), &e.sharedPorts
	if err := shared.inUse[at]; err != nil {
		// Another attempt to bind could succeed, if the program ended just now.
		if _, everywhere := portUse(at); everywhere {
			return nil, false, err
		}
		delete(shared.inUse, at)
		if fds, err := e.steeredSockets(c, want); err == nil {
			return fds, true, nil
		}
	}
	fds, err = e.socketsFor(want)
	if errors.Is(err, syscall.EADDRINUSE) && shared.spares(at) {
		if shared.inUse == nil {
			shared.inUse = map[addr]error{}
		}
		shared.inUse[at] = err
	}
	return fds, false, err
}

func (e *Engine) steeredSockets(c *config.Config, want config.Listener) ([]int, error) {
	if want.Mode == config.UDP {
		return nil, errors.New("only TCP ports can be shared")
	}
	want.Last = want.Addr.Port()
	if err := e.ranges.admit(c, want, func(at addr) bool { return e.listeners[at] != nil }); errors.Is(err, syscall.EADDRINUSE) {
		return nil, err
	} else if err != nil {
		return nil, errors.New("sharing a port needs eBPF, with CAP_BPF and CAP_NET_ADMIN")
	}
	aside := want
	aside.Addr = steeredName(want.Addr)
	if e.inherited[addrOf(aside)] != nil {
		return e.socketsFor(aside)
	}
	s := Sockets{Addr: netip.AddrPortFrom(netip.IPv6Loopback(), 0)}
	if want.Addr.Addr().Is4() {
		s.Addr = netip.MustParseAddrPort("127.0.0.1:0")
	}
	for i := range e.workers {
		fd, err := loop.Listen(s.Addr, loop.ListenOptions{FreeBind: true, Defer: clientFirst(want), Share: i > 0})
		if err != nil {
			s.Close()
			return nil, err
		}
		s.FDs, s.Addr = append(s.FDs, fd), netip.AddrPortFrom(s.Addr.Addr(), boundPort(fd))
	}
	return s.FDs, nil
}

func boundPort(fd int) uint16 {
	name, _ := unix.Getsockname(fd) // It cannot fail for a socket that listens.
	if four, ok := name.(*unix.SockaddrInet4); ok {
		return uint16(four.Port)
	}
	return uint16(name.(*unix.SockaddrInet6).Port)
}

// freeServersPorts steers the open listeners whose port a server of this host has got in p.
func (e *Engine) freeServersPorts(p *plan.Plan) (err error) {
	for _, f := range p.Frontends {
		for _, want := range f.Listeners {
			l := e.listeners[addrOf(want)]
			if l == nil || l.steered || l.addr.udp || !e.sharedPorts.has(p.Config, e.opts.HostAddress, want) {
				continue
			}
			fds, why := e.steeredSockets(p.Config, want)
			if why != nil {
				e.log.Warn("a server of this host cannot listen on all addresses at this port", "addr", want.Addr, "why", why)
				continue
			}
			l.fds, l.steered = fds, true
			e.steer(p)
			err = errors.Join(err, e.each(func(w *proxy.Worker) error {
				w.Unlisten(l.shared)
				return listenOn(w, []*listener{l})
			}))
		}
	}
	return err
}
