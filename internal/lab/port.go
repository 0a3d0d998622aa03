package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
)

// FreePort returns a port of ListenLoopback on which nobody listens.
func FreePort() (int, error) {
	l, err := ListenLoopback()
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}

// ListenLoopback listens on a TCP port below net.ipv4.ip_local_port_range. Use it where a test
// relies on the port after closing it: the kernel hands a port of that range to the next socket
// that names none, perhaps another test's server.
func ListenLoopback() (net.Listener, error) {
	const from = 10_000
	to := 32_768
	if text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range"); err == nil {
		_, _ = fmt.Sscan(string(text), &to)
	}
	if to <= from {
		return nil, fmt.Errorf("net.ipv4.ip_local_port_range begins at %d, which leaves none from %d on", to, from)
	}
	for range 1000 {
		port := from + rand.IntN(to-from)
		l, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			return l, nil
		}
	}
	return nil, errors.New("no free port was found in a thousand attempts")
}
