//go:build e2e && long

package lab

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

func TestClientsThatWaitToBeAcceptedAreNotOK(t *testing.T) {
	serial(t)
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name, "max_connections = 20")
		s.must(err)
	}
	s.bootOn(webOf, echoOf)
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, s.config(), "the lab's configuration"))
	s.held()
	holder := s.holding()
	var conns []net.Conn
	for range 30 {
		c, err := s.client.Dial(s.ctx, "tcp4", netip.AddrPortFrom(vip, tcpPort).String())
		s.must(err)
		defer c.Close()
		_, err = io.WriteString(c, "x")
		s.must(err)
		conns = append(conns, c)
	}
	s.until("the status names the clients that wait", func() bool {
		status, err := holder.Status(s.ctx)
		return err == nil && status.Verdict != document.OK &&
			slices.ContainsFunc(status.Alarms, func(a document.Alarm) bool { return a.Code == "connections_wait" })
	})
	for _, c := range conns {
		c.Close()
	}
	s.until("the status is OK again", func() bool {
		status, err := holder.Status(s.ctx)
		return err == nil && status.Verdict == document.OK
	})
	if now := s.holder(); now != holder.Name {
		t.Errorf("the address has moved from %s to %s", holder.Name, now)
	}
}
