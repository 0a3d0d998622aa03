package link

import (
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/skeinlb/skein/vip/internal/space"
)

// Where IPv6 is disabled on the loopback, a VIP of both families is parked with what is left of it.
func TestAnAddressThatCannotBeParkedTakesNoOtherAlong(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	if err := os.WriteFile("/proc/sys/net/ipv6/conf/lo/disable_ipv6", []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
	l, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	v4 := netip.MustParseAddr("198.18.0.50")
	v6 := netip.MustParseAddr("2001:2::50")
	dev, err := l.Loopback()
	if err := errors.Join(err, l.Put(&dev, v6), l.Put(&dev, v4)); err == nil || !strings.Contains(err.Error(), "IPv6 is disabled on lo") {
		t.Errorf("parked with IPv6 disabled: %v", err)
	}
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	parked, err := netlink.AddrList(lo, netlink.FAMILY_V4)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(parked, func(a netlink.Addr) bool { return a.IP.Equal(v4.AsSlice()) }) {
		t.Errorf("on the loopback: %v; want %v, too", parked, v4)
	}
}
