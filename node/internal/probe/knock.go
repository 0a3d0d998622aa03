package probe

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"
	"unsafe" // unsafe: package unix has no function for SO_MEMINFO

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/watch"
)

// A probe is sent twice, because one packet may be lost.
const (
	knocks    = 2
	knockWait = 250 * time.Millisecond // It is rounded to the nearest tick.
)

// knock reports whether a packet to a port gets through the firewall of its host. An error means
// that it could not be sent.
//
// Where nothing listens, the host's kernel refuses the packet, with a reset or an ICMP error. Where
// a program listens on TCP, it gets no connection, because the handshake is never completed.
func knock(at netip.AddrPort, udp bool) (passed bool, err error) {
	for range knocks {
		if passed, err = knockOnce(at, udp); passed || err != nil {
			break
		}
	}
	return passed, err
}

// onlyResets is a socket filter that drops every TCP segment without RST, and so the SYN-ACK.
var onlyResets = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 13},
	{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: 0x04, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 0xffff},
	{Code: unix.BPF_RET | unix.BPF_K},
}

func knockOnce(at netip.AddrPort, udp bool) (bool, error) {
	fd, err := send(at, udp)
	if err != nil {
		return false, fmt.Errorf("probe %v: %w", at, err)
	}
	socket := os.NewFile(uintptr(fd), "probe")
	defer socket.Close()
	raw, err := socket.SyscallConn()
	if err == nil {
		err = socket.SetDeadline(watch.Aligned(time.Now().Add(knockWait-watch.Tick/2), watch.Tick))
	}
	if err != nil {
		return false, fmt.Errorf("probe %v: %w", at, err)
	}
	failure := 0
	ended := func(uintptr) bool {
		failure, _ = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR)
		return failure != 0
	}
	// A socket that has an error is writable, and the poller reports only the change.
	if raw.Write(ended) != nil && !ended(0) {
		return !udp && drops(fd) > 0, nil
	}
	// For TCP, an ICMP error is the refusal of a firewall.
	return unix.Errno(failure) == unix.ECONNREFUSED && (udp || !hasICMP(fd)), nil
}

// send returns a socket that has sent a SYN, or an empty datagram.
func send(at netip.AddrPort, udp bool) (fd int, err error) {
	family, level, recvErr := unix.AF_INET6, unix.SOL_IPV6, unix.IPV6_RECVERR
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())}
	if at.Addr().Is4() {
		family, level, recvErr = unix.AF_INET, unix.SOL_IP, unix.IP_RECVERR
		to = &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}
	}
	kind := unix.SOCK_STREAM
	if udp {
		kind = unix.SOCK_DGRAM
	}
	if fd, err = unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0); err != nil {
		return 0, err
	}
	if !udp {
		filter := &unix.SockFprog{Len: uint16(len(onlyResets)), Filter: &onlyResets[0]}
		err = errors.Join(
			unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, filter),
			unix.SetsockoptInt(fd, level, recvErr, 1),
		)
	}
	if err == nil {
		err = unix.Connect(fd, to)
	}
	if err == nil && udp {
		_, err = unix.Write(fd, nil)
	}
	if err != nil && !errors.Is(err, unix.EINPROGRESS) {
		unix.Close(fd)
		return 0, err
	}
	return fd, nil
}

// drops returns how many segments the filter of a socket has dropped.
func drops(fd int) uint32 {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return info[unix.SK_MEMINFO_DROPS]
}

// hasICMP reports whether a socket has received an ICMP error.
func hasICMP(fd int) bool {
	_, _, _, _, err := unix.Recvmsg(fd, make([]byte, 64), make([]byte, 256), unix.MSG_ERRQUEUE)
	return err == nil
}

// hasNoSocket reports whether no program of this host would receive a datagram to at.
func hasNoSocket(at netip.AddrPort) bool {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
