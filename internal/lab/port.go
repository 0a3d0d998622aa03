package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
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
	for range 1000 {
		port, err := ports.take()
		if err != nil {
			return nil, err
		}
		if l, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return l, nil
		}
	}
	return nil, errors.New("no free port was found in a thousand attempts")
}

const (
	firstPort  = 10_000
	blockPorts = 200
	keptBlocks = 16 // Older blocks are released, so that a long series does not use up the ports.
)

var ports portPool

// portPool hands out ports that no other test has got, in this process or in another one. It
// reserves a block of them by binding an abstract Unix socket, which ends with the process.
type portPool struct {
	mu        sync.Mutex
	next, end int
	reserved  []net.Listener
}

func (p *portPool) take() (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == p.end {
		if err := p.reserve(); err != nil {
			return 0, err
		}
	}
	p.next++
	return p.next - 1, nil
}

func (p *portPool) reserve() error {
	to := 32_768
	if text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range"); err == nil {
		_, _ = fmt.Sscan(string(text), &to) // The kernel's default stays if it has no number.
	}
	cause := errors.New("net.ipv4.ip_local_port_range begins too low")
	for _, block := range rand.Perm(max(0, to-firstPort) / blockPorts) {
		from := firstPort + block*blockPorts
		l, err := net.Listen("unix", fmt.Sprintf("@skein-test-ports-%d", from))
		if err != nil {
			cause = err
			continue
		}
		p.next, p.end, p.reserved = from, from+blockPorts, append(p.reserved, l)
		if len(p.reserved) <= keptBlocks {
			return nil
		}
		oldest := p.reserved[0]
		p.reserved = p.reserved[1:]
		return oldest.Close()
	}
	return fmt.Errorf("no ports from %d to %d can be reserved: %w", firstPort, to, cause)
}
