//go:build e2e

package lab

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// daemonSession connects to another program on the active node, and returns when the standby knows
// the connection. No keep-alive probes it.
func (s *stage) daemonSession(active, standby *fleet.Node) net.Conn {
	at := netip.AddrPortFrom(vip, echoPort).String()
	l, err := active.Host.Listen("tcp", at)
	s.must(err)
	defer l.Close()
	client, err := s.client.Dial(s.ctx, "tcp", at)
	s.must(err)
	server, err := l.Accept()
	s.must(err)
	for _, c := range []net.Conn{client, server} {
		s.t.Cleanup(func() { c.Close() })
		s.must(c.(*net.TCPConn).SetKeepAlive(false))
	}
	go func() { _, _ = io.Copy(server, server) }() // It ends with the connection.
	s.until("the standby knows the connection", func() bool {
		knows := func(p document.PeerReport) bool { return p.Connections > 0 }
		return slices.ContainsFunc(s.agentOf(standby.Name).Peers, knows)
	})
	return client
}

func TestAClientThatOnlyListensLeavesAMuteHost(t *testing.T) {
	s, front := newDefaultPair(t, false)
	active, standby := s.roles()
	c := s.daemonSession(active, standby)
	mute := slices.IndexFunc(lab.Sicknesses, func(s lab.Sickness) bool { return s.Key == "tcp-lost" })
	_, err := lab.Sicknesses[mute].Inflict(active.Host, 0)
	s.must(err)
	s.servedBy(standby, front, "servers_unreachable")
	s.must(c.SetDeadline(time.Now().Add(patience)))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset", err)
	}
}

// Nothing shows whether the other program's session works, so that one is reset.
func TestAWorkingSessionStaysOnASickHost(t *testing.T) {
	s, front := newDefaultPair(t, false)
	active, standby := s.roles()
	foreign, log := s.daemonSession(active, standby), s.logFrom(active)
	c, err := s.client.Dial(s.ctx, "tcp", netip.AddrPortFrom(vip, tcpPort).String())
	s.must(err)
	defer c.Close()
	s.must(c.(*net.TCPConn).SetKeepAlive(false))
	responses := bufio.NewReader(c)
	ask := func() {
		s.must(c.SetDeadline(time.Now().Add(patience)))
		_, _ = io.WriteString(c, "HEAD /healthz HTTP/1.1\r\nHost: shop\r\n\r\n") // The read reports an error.
		res, err := http.ReadResponse(responses, &http.Request{Method: http.MethodHead})
		s.must(err)
		s.must(res.Body.Close())
	}
	ask()
	repair, err := lab.NoPorts.Inflict(active.Host, 0)
	s.must(err)
	s.servedBy(standby, front, "servers_unreachable")
	s.until("the probes have begun", func() bool { return strings.Contains(log(), "probing the connections") })
	// The session is idle for longer than a host without answers keeps it.
	s.must(c.SetDeadline(time.Now().Add(12 * time.Second)))
	if _, err := responses.ReadByte(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the idle session got %v", err)
	}
	s.must(foreign.SetDeadline(time.Now().Add(patience)))
	if _, err := foreign.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the other program's session got %v, want a reset", err)
	}
	s.must(repair())
	ask()
}
