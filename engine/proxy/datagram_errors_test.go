package proxy

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// fragmentationNeeded returns the ICMP message of a router about a datagram between two ports of
// 127.0.0.1 (RFC 1191, section 4).
func fragmentationNeeded(from, to uint16) []byte {
	const loopback = 0x7f00
	words := []uint16{
		0x0304, 0, 0, 1400, // type and code, checksum, MTU
		0x4500, 1500, 0, 0x4000, 0x4011, 0, loopback, 1, loopback, 1, // IP
		from, to, 1480, 0, // UDP
	}
	sum := 0
	for _, w := range words {
		sum += int(w)
	}
	words[1] = ^uint16(sum % 0xffff)
	var message []byte
	for _, w := range words {
		message = binary.BigEndian.AppendUint16(message, w)
	}
	return message
}

// The kernel reports the error to whichever call comes next.
func TestADatagramThatIsTooLargeCostsNeitherItsFlowNorTheNext(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil && !errors.Is(err, syscall.Errno(0)) {
			t.Fatal(err)
		}
	}
	runtime.LockOSThread() // The namespace ends with this thread.
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("this process cannot create a network namespace")
	}
	router, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW, unix.IPPROTO_ICMP)
	must(err)
	defer loop.Close(router)
	link, err := unix.NewIfreq("lo")
	must(err)
	link.SetUint16(unix.IFF_UP)
	must(unix.IoctlIfreq(router, unix.SIOCSIFFLAGS, link))
	at := netip.MustParseAddrPort("127.0.0.1:53")
	server, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(at))
	must(err)
	defer func() { must(server.Close()) }()
	must(server.SetDeadline(time.Now().Add(time.Minute)))
	fd, e := loop.ConnectUDP(at)
	must(e)
	defer loop.Close(fd)

	f, buffer := &datagramFlow{fd: fd, Flow: exchange.Flow{Backend: &plan.Backend{}}}, make([]byte, 16)
	receiveAndComplain := func() {
		t.Helper()
		_, from, err := server.ReadFromUDPAddrPort(buffer)
		must(err)
		must(unix.Sendto(router, fragmentationNeeded(from.Port(), at.Port()), 0, &unix.SockaddrInet4{Addr: at.Addr().As4()}))
		for err = unix.EINTR; errors.Is(err, unix.EINTR); {
			_, err = unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 60_000)
		}
	}
	must(f.send([]byte("first")))
	receiveAndComplain()
	must(f.send([]byte("alone")))
	receiveAndComplain()
	burst := loop.NewOutbox(fd)
	burst.Add(fd, []byte("in a burst"), nil)
	must(burst.Flush())
	receiveAndComplain()
	// This flow has no listener, so ending it would panic.
	if _, e := loop.Recv(fd, buffer); e != syscall.EMSGSIZE || f.received(e) {
		t.Errorf("a read gave %v", e)
	}
}
