//go:build e2e

package lab

import (
	"fmt"
	"net/netip"
	"testing"
	"time"
)

// The host has 50 source ports, and 120 clients each ask once.
func TestSilentUDPFlowsGiveTheirPortsToNewClients(t *testing.T) {
	s := newListed(t, 1, "")
	server, node := s.host("server"), s.nodes[0]
	echo, err := server.ListenPacket("udp", ":53")
	s.must(err)
	go func() {
		for b := make([]byte, 16); ; {
			n, from, err := echo.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = echo.WriteTo(b[:n], from)
		}
	}()
	s.must(node.Host.Sysctl("net/ipv4/ip_local_port_range", "40000 40049"))
	s.startAll(fmt.Sprintf("frontend \"dns\" {\nbind = \"0.0.0.0\"\nudp = 53\nservers = \"%v:53\"\n}\n", server.Addr))
	for i := range 120 {
		c, err := s.client.Dial(s.ctx, "udp", netip.AddrPortFrom(node.Host.Addr, 53).String())
		s.must(err)
		// A flow gives way only once it has been silent for a moment, so the client repeats its question.
		s.until(fmt.Sprint("client ", i, " has its reply"), func() bool {
			_, _ = c.Write([]byte("?"))
			s.must(c.SetReadDeadline(time.Now().Add(200 * time.Millisecond)))
			_, err := c.Read(make([]byte, 16))
			return err == nil
		})
	}
}
