package segment

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxTableAge bounds the effect of a change that the kernel does not announce.
const maxTableAge = 30 * time.Second

// Host caches the interfaces, addresses and default routes of this host until the kernel announces
// a change. It reads the announcements when it is asked, so it is never behind and wakes nothing.
// Its zero value is ready, and any goroutine may use it.
type Host struct {
	mu sync.Mutex
	// mu guards the following.
	events     int // a netlink socket, if subscribed
	subscribed bool
	closed     bool
	buf        [4096]byte
	readAt     time.Time

	// These are filled on demand.
	hops       *[2][]hop
	interfaces []net.Interface
	addresses  []netip.Addr           // of all interfaces
	subnets    map[int][]netip.Prefix // the addresses with their lengths, by interface
	routed     map[netip.Addr]bool    // destinations that have a route
	lookups    map[lookup]*Route
	// announced has the addresses that were announced since the last other change. A guard renews
	// its addresses every second, which repeats their announcements.
	announced map[announcement]bool
}

type announcement struct {
	index uint32
	addr  netip.Addr
}

// Addresses returns the addresses of all interfaces, or nil if they cannot be read. The caller must
// not change the result.
func (h *Host) Addresses() []netip.Addr {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	if h.addresses == nil {
		h.addresses = ReadAddresses()
	}
	return h.addresses
}

func (h *Host) subnetsOf(index int) []netip.Prefix {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	if h.subnets[index] == nil {
		h.subnets[index] = readSubnets(index)
	}
	return h.subnets[index]
}

// ReadAddresses is Host.Addresses for a caller that asks only once.
func ReadAddresses() []netip.Addr {
	subnets := readSubnets(0)
	if subnets == nil {
		return nil
	}
	all := make([]netip.Addr, len(subnets))
	for i, p := range subnets {
		all[i] = p.Addr()
	}
	return all
}

// readSubnets returns the addresses of an interface, or of all for 0. It returns nil if that fails.
func readSubnets(index int) []netip.Prefix {
	read := net.InterfaceAddrs
	if index != 0 {
		read = (&net.Interface{Index: index}).Addrs
	}
	list, err := read()
	if err != nil {
		return nil
	}
	all := []netip.Prefix{}
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, netip.PrefixFrom(p.Addr().Unmap(), p.Bits()))
		}
	}
	return all
}

// HasRoute reports false if the kernel has no route to an address. It sends no packet.
func (h *Host) HasRoute(to netip.Addr) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	if h.routed[to] {
		return true
	}
	if _, err := sourceFor(to); err != nil {
		return !errors.Is(err, unix.ENETUNREACH) && !errors.Is(err, unix.EHOSTUNREACH)
	}
	h.routed[to] = true
	return true
}

func (h *Host) defaultHops() [2][]hop {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	if h.hops == nil {
		hops, err := defaultHops()
		if err != nil {
			return hops
		}
		h.hops = &hops
	}
	return *h.hops
}

// interfaceAt returns the zero value if there is no such interface.
func (h *Host) interfaceAt(index int) net.Interface {
	return h.findInterface(func(i net.Interface) bool { return i.Index == index })
}

func (h *Host) findInterface(match func(net.Interface) bool) net.Interface {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	if h.interfaces == nil {
		h.interfaces, _ = net.Interfaces() // The next call tries again.
	}
	if i := slices.IndexFunc(h.interfaces, match); i >= 0 {
		return h.interfaces[i]
	}
	return net.Interface{}
}

// Close ends the caching.
func (h *Host) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.subscribed {
		_ = unix.Close(h.events)
	}
	h.subscribed, h.closed = false, true
}

func (h *Host) dropOutdated() {
	if h.subscribed && !h.changed() && time.Since(h.readAt) < maxTableAge {
		return
	}
	if !h.subscribed && !h.closed {
		h.subscribe()
	}
	h.routed, h.subnets, h.lookups = map[netip.Addr]bool{}, map[int][]netip.Prefix{}, map[lookup]*Route{}
	h.hops, h.interfaces, h.addresses, h.readAt = nil, nil, nil, time.Now()
}

func (h *Host) subscribe() {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return
	}
	const groups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR |
		unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV6_ROUTE | 1<<(unix.RTNLGRP_NEXTHOP-1)
	if unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}) != nil {
		_ = unix.Close(fd)
		return
	}
	h.events, h.subscribed, h.announced = fd, true, map[announcement]bool{}
}

// changed reads the waiting announcements, each of which is a datagram. Lost ones count as a
// change. A route that is no default route of the main table changes only routed and lookups, which
// are cheap to fill again. Reading the default routes costs as much as the whole table, which may
// have a million.
func (h *Host) changed() (changed bool) {
	const most = 1024 // A routing daemon can cause them faster than they are read.
	for range most {
		n, err := unix.Read(h.events, h.buf[:])
		if errors.Is(err, unix.EAGAIN) {
			return changed
		}
		message := h.buf[:max(n, 0)]
		if a, ok := newAddress(message); ok {
			changed = changed || !h.announced[a]
			h.announced[a] = true
		} else if aboutOtherRoute(message) {
			clear(h.routed)
			clear(h.lookups)
		} else {
			changed = true
			clear(h.announced)
		}
	}
	return true
}

// newAddress reads a message RTM_NEWADDR.
func newAddress(b []byte) (a announcement, ok bool) {
	const head = unix.SizeofNlMsghdr + unix.SizeofIfAddrmsg
	if len(b) < head || binary.NativeEndian.Uint16(b[4:]) != unix.RTM_NEWADDR {
		return a, false
	}
	a.index = binary.NativeEndian.Uint32(b[unix.SizeofNlMsghdr+4:])
	eachAttribute(b[head:], func(kind uint16, value []byte) {
		if kind == unix.IFA_LOCAL || kind == unix.IFA_ADDRESS && !ok {
			a.addr, ok = netip.AddrFromSlice(value)
		}
	})
	return a, ok
}

// aboutOtherRoute reports whether a message announces a route that defaultHops does not read.
func aboutOtherRoute(b []byte) bool {
	if len(b) < unix.SizeofNlMsghdr+unix.SizeofRtMsg {
		return false
	}
	kind := binary.NativeEndian.Uint16(b[4:])
	return (kind == unix.RTM_NEWROUTE || kind == unix.RTM_DELROUTE) && !isMainDefault(b[unix.SizeofNlMsghdr:])
}
