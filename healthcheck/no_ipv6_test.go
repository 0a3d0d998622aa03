package healthcheck

import (
	"errors"
	"net/netip"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/testkit/need"
)

// A new network namespace has no IPv6 address, like a host on which IPv6 is switched off.
func TestWithoutIPv6AnIPv6ServerIsUnreachable(t *testing.T) {
	need.NetworkNamespace(t)
	runtime.LockOSThread() // The namespace ends with this thread.
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	server := netip.MustParseAddrPort("[2001:db8::21]:80")
	_, overTCP := beginConnect(server, false)
	_, overUDP := dialUDP(t.Context(), server)
	if !errors.Is(overTCP, unix.ENETUNREACH) || !errors.Is(overUDP, unix.ENETUNREACH) {
		t.Errorf("got %v for TCP, and %v for UDP", overTCP, overUDP)
	}
}
