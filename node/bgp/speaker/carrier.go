package speaker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/netdump"
)

// watchLinks signals changed after each change of an interface, until ctx ends. If the kernel does
// not report them, only BFD and the hold time detect a lost carrier.
func watchLinks(ctx context.Context, changed chan<- struct{}) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return
	}
	events := os.NewFile(uintptr(fd), "netlink")
	defer events.Close()
	if unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_LINK}) != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { events.Close() })()
	for {
		if _, err := events.Read(make([]byte, 1)); err != nil && !errors.Is(err, unix.ENOBUFS) {
			return
		}
		select {
		case changed <- struct{}{}:
		default:
		}
	}
}

// checkCarriers marks the sessions whose packets cannot leave. Their connections stay open, because
// the carrier may return before the router notices. Without all, it checks only the marked ones: a
// route may return later than its interface.
func (s *speaker) checkCarriers(all bool) {
	for _, one := range s.sessions {
		was := one.noCarrier.Get()
		if !all && was == "" {
			continue
		}
		if is := noCarrier(one.local.Get(), one.Address.Addr()); is != was {
			one.noCarrier.Set(is)
			one.changed()
		}
	}
}

// noCarrier returns why packets cannot pass between local and the router, or "". It checks the
// interface of the route to the router, and that of local, which is the next hop of the routes.
func noCarrier(local, router netip.Addr) string {
	var indexes []int
	addrs, _ := netdump.Addresses(nil, nil, netlink.FAMILY_ALL) // What cannot be read proves nothing.
	for _, a := range addrs {
		if ip, _ := netip.AddrFromSlice(a.IP); ip.Unmap() == local {
			indexes = append(indexes, a.LinkIndex)
		}
	}
	var from netlink.RouteGetOptions
	if len(indexes) > 0 {
		from.SrcAddr = local.AsSlice()
	}
	if len(indexes) > 1 { // Several interfaces have the address, so only the route decides.
		indexes = nil
	}
	routes, err := netlink.RouteGetWithOptions(router.AsSlice(), &from)
	for _, r := range routes {
		indexes = append(indexes, r.LinkIndex)
	}
	for _, index := range indexes {
		link, err := netlink.LinkByIndex(index)
		if err == nil && link.Attrs().RawFlags&unix.IFF_RUNNING == 0 {
			return fmt.Sprintf("interface %s is down or has no carrier", link.Attrs().Name)
		}
	}
	if errors.Is(err, unix.ENETUNREACH) {
		return "this host has no route to the router"
	}
	return ""
}
