package lab

import (
	"crypto/tls"
	"errors"
	"io"
	"syscall"

	"golang.org/x/sys/unix"
)

// Readable says whether the kernel has something for a reader of the socket c now: data, the end or an error. A read with a short deadline
// cannot tell that: Go does not try a read whose deadline has passed, as it has when the goroutine was held up in between.
func Readable(c io.Reader) bool {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		return true
	}
	ready := 0
	closed := raw.Control(func(fd uintptr) {
		for err = unix.EINTR; errors.Is(err, unix.EINTR); {
			ready, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		}
	})
	return closed != nil || err != nil || ready > 0
}
