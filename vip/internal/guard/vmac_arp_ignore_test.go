package guard

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
)

// With arp_ignore 2, an interface answers only senders in the subnet of one of its own addresses.
func TestVirtualMACAnswersOnAHardenedHost(t *testing.T) {
	need.Sysctls(t)
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 1)
	err := space.In(l.nodes[0].ns, func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/all/arp_ignore", []byte("2"), 0) })
	if err != nil {
		t.Fatal(err)
	}
	l.vips[0].RouterID = 51
	c := l.client()
	defer func() { close(c.stop); <-c.done }()
	l.place(0)
	replies, err := link.OpenARP()
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(replies.FD)
	l.until("the virtual MAC answers the client", func() bool {
		const senderMAC, target = 22, 38
		frame := make([]byte, 64)
		for {
			if _, err := unix.Read(replies.FD, frame); err != nil {
				return false
			}
			if [6]byte(frame[senderMAC:]) == [6]byte{0, 0, 0x5e, 0, 1, 51} && [4]byte(frame[target:]) == [4]byte{198, 18, 0, 100} {
				return true
			}
		}
	})
	routes, err := l.nodes[0].link.RouteList(nil, netlink.FAMILY_V4)
	if err != nil || len(routes) != 1 {
		t.Errorf("got the routes %v, %v; want only that of the host's own address", routes, err)
	}
}

func TestAVirtualMACBehindARPFilterIsReported(t *testing.T) {
	need.Sysctls(t)
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 1)
	err := space.In(l.nodes[0].ns, func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/all/arp_filter", []byte("1"), 0) })
	if err != nil {
		t.Fatal(err)
	}
	l.vips[0].RouterID = 51
	l.place(0)
	l.untilState("the guard names the sysctl", func(s model.State) bool { return strings.Contains(fmt.Sprint(s.Failures), "arp_filter") })
}

func TestARPFilterIsNotReportedForAVIPOutsideTheHostsSubnet(t *testing.T) {
	need.Sysctls(t)
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 1)
	err := space.In(l.nodes[0].ns, func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/all/arp_filter", []byte("1"), 0) })
	if err != nil {
		t.Fatal(err)
	}
	l.vips[0] = model.VIP{Name: "public", Interface: l.nodes[0].eth.Attrs().Name, RouterID: 51, Addresses: []netip.Prefix{netip.MustParsePrefix("198.19.0.50/24")}}
	l.place(0)
	l.untilState("the VIP is held", func(s model.State) bool {
		if strings.Contains(fmt.Sprint(s.Failures), "arp_filter") {
			t.Fatalf("got the failures %v", s.Failures)
		}
		return len(s.Held) == 1
	})
}

// On RHEL 9, udev makes the filter of each new interface strict.
func TestTheReversePathFilterOfAVirtualMACIsRestored(t *testing.T) {
	need.Sysctls(t)
	if !space.Enter(t) {
		return
	}
	const file = "/proc/sys/net/ipv4/conf/skein-v51/rp_filter"
	l := newLab(t, 1)
	l.vips[0].RouterID = 51
	l.place(0)
	l.untilState("the VIP is held", func(s model.State) bool { return len(s.Held) == 1 })
	if err := space.In(l.nodes[0].ns, func() error { return os.WriteFile(file, []byte("1"), 0) }); err != nil {
		t.Fatal(err)
	}
	l.until("the filter is loose again", func() bool {
		var is []byte
		err := space.In(l.nodes[0].ns, func() (err error) { is, err = os.ReadFile(file); return err })
		return err == nil && string(is) == "2\n"
	})
}
