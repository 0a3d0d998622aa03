package lab

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Confine prepares h for programs that must not touch this machine. They can write only below dir,
// and do not see the sockets in /run. Every IP address becomes one of h, so no packet leaves it.
func (h *Host) Confine(dir string) error {
	if err := h.Sysctl("net.ipv6.ip_nonlocal_bind", "1"); err != nil {
		return err
	}
	if err := h.MountMemory("/run", 1<<20); err != nil { // It also proves that h has its own mounts.
		return err
	}
	err := h.ns().do(func() error {
		if err := unix.Mount(dir, dir, "", unix.MS_BIND, ""); err != nil {
			return os.NewSyscallError("mount", err)
		}
		return os.NewSyscallError("mount_setattr", errors.Join(
			unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE,
				&unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}),
			unix.MountSetattr(unix.AT_FDCWD, dir, 0, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_RDONLY})))
	})
	if err != nil {
		return fmt.Errorf("make the files of %s read-only: %w", h.Name, err)
	}
	const loopback = 1        // It is the first interface of every namespace.
	subnets, err := h.Addrs() // Their own routes are more specific than one for all addresses.
	if err != nil {
		return err
	}
	for _, p := range append(subnets, netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")) {
		all := &net.IPNet{IP: p.Masked().Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
		err := h.ns().links.RouteAdd(&netlink.Route{Dst: all, LinkIndex: loopback,
			Type: unix.RTN_LOCAL, Table: unix.RT_TABLE_LOCAL, Scope: netlink.SCOPE_HOST})
		if err != nil {
			return fmt.Errorf("make %v local on %s: %w", all, h.Name, err)
		}
	}
	return nil
}
