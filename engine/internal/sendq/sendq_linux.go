// Package sendq keeps the kernel's queue of a multiplexed TCP connection short.
//
// What has been written to a socket leaves in that order. So an urgent response can overtake a
// download, and a reset can stop it, only as far as the download has not been written yet. The
// package limits the unsent bytes to what the connection sends in a moment. Bytes that are on their
// way do not count, so it does not lower the rate.
//
// For any TCP connection, Delivery tells when the peer last acknowledged bytes, and Acknowledge
// sends an acknowledgement that the kernel would delay. No call blocks.
package sendq

import (
	"syscall"
	"time"
	"unsafe" // unsafe: raw system calls take pointers, and keep the runtime out of the loop

	"golang.org/x/sys/unix"
)

const (
	// span is how long the unsent bytes should last. The kernel wakes the writer at half of them.
	span = 20 * time.Millisecond

	// These are the bounds of a limit. Accepted connections begin with the upper one.
	least = 16 << 10
	most  = 256 << 10
)

// Limit is the bound of one connection's unsent bytes. The zero value is that of a fast connection.
type Limit struct {
	bytes   int // 0 until the connection has been slow.
	written int // Bytes since the last measurement.
	due     int64
}

// Batch returns how much may be written at once.
func (l *Limit) Batch() int {
	if l.bytes == 0 {
		return most
	}
	return l.bytes
}

// Measure fits the limit to the present rate of the connection. now is in nanoseconds.
func (l *Limit) Measure(fd int, now int64) {
	l.written, l.due = 0, now+int64(span)
	var info unix.TCPInfo
	if !readInfo(fd, &info) { // It is not TCP.
		return
	}
	n := limitFor(int64(info.Snd_cwnd)*int64(info.Snd_mss), time.Duration(info.Rtt)*time.Microsecond)
	if n != l.Batch() && unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) == nil {
		l.bytes = n
	}
}

// limitFor returns the limit for a congestion window. It is a power of two, so it seldom changes.
func limitFor(window int64, rtt time.Duration) int {
	n := most
	for n > least && int64(n)*int64(rtt) > window*int64(span) {
		n /= 2
	}
	return n
}

// Wrote counts n bytes, and reports whether the writer has to wait until epoll finds the socket
// writable. The kernel alone would take up to 64 KiB more: it checks TCP_NOTSENT_LOWAT only when it
// begins a new buffer.
func (l *Limit) Wrote(fd, n int, now int64) (wait bool) {
	before := l.written
	l.written += n
	if l.written/least == before/least { // Small responses share the cost of the system calls.
		return false
	}
	if now >= l.due {
		l.Measure(fd, now)
	}
	return l.Batch() < most && !writable(fd)
}

// writable polls the socket. If it has no room, that also makes the kernel report when it has.
func writable(fd int) bool {
	p := unix.PollFd{Fd: int32(fd), Events: unix.POLLOUT}
	var noWait unix.Timespec
	n, _, e := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&p)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	return e != 0 || n > 0
}

// Unsent returns how many bytes wait in a TCP socket for the peer's window or for the network.
func Unsent(fd int) int {
	var n int32
	if _, _, e := syscall.RawSyscall(syscall.SYS_IOCTL, uintptr(fd), unix.SIOCOUTQNSD, uintptr(unsafe.Pointer(&n))); e != 0 {
		return 0
	}
	return int(n)
}

func readInfo(fd int, info *unix.TCPInfo) bool {
	size := uint32(unsafe.Sizeof(*info))
	_, _, e := syscall.RawSyscall6(syscall.SYS_GETSOCKOPT, uintptr(fd), unix.IPPROTO_TCP, unix.TCP_INFO,
		uintptr(unsafe.Pointer(info)), uintptr(unsafe.Pointer(&size)), 0)
	return e == 0
}

// Unacknowledged reports whether the oldest segment has timed out twice in a row. A peer that only
// stops reading closes its window, which causes no such timeout.
func Unacknowledged(fd int) bool {
	var info unix.TCPInfo
	return readInfo(fd, &info) && info.Retransmits >= 2
}

// PeerClosed reports whether a FIN or a reset has arrived.
func PeerClosed(fd int) bool {
	var info unix.TCPInfo
	return readInfo(fd, &info) && info.State != unix.BPF_TCP_ESTABLISHED
}
