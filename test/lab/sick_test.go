//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// newDefaultPair starts two hosts from files, with one checked server for HTTP and TCP.
func newDefaultPair(t *testing.T, ipv6 bool, nodeSettings ...string) (s *stage, front netip.AddrPort) {
	s = newWorld(t)
	s.harmsClients = true
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	s.client = s.host("client")
	web := s.host("web")
	address, server := netip.PrefixFrom(vip, 24), webOf(s, web)
	if ipv6 {
		bytes := web.Addr6.As16()
		bytes[14] = 0xff
		address, server = netip.PrefixFrom(netip.AddrFrom16(bytes), 64), netip.AddrPortFrom(web.Addr6, webPort+1)
		l, err := web.Listen("tcp", server.String())
		s.must(err)
		site := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		go func() { _ = site.Serve(l) }() // It ends by Close.
		t.Cleanup(func() { _ = site.Close() })
	}
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name, nodeSettings...)
		s.must(err)
	}
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.BootFromFiles(ctx, fmt.Sprintf(`vip "public" { address = "%v" }
frontend "shop" {
  vip     = "public"
  http    = 80
  backend = "shop"
}
site "http://127.0.0.1" {
  bind    = "127.0.0.1"
  backend = "shop"
}
backend "shop" {
  servers = ["%v"]
  check "http" { path = "/healthz" }
}
frontend "sessions" {
  vip     = "public"
  tcp     = %[3]d
  backend = "sessions"
}
backend "sessions" {
  servers = ["%[2]v"]
  timeouts { tunnel = "1h" }
  check "http" { path = "/healthz" }
}
`, address, server, tcpPort)))
	return s, netip.AddrPortFrom(address.Addr(), 80)
}

// roles waits until a pair is healthy.
func (s *stage) roles() (active, standby *fleet.Node) {
	st := s.wait("a healthy pair", func(st *document.Status) bool {
		return st.Verdict == document.OK && len(st.VIPs) == 1 && st.VIPs[0].Failover != nil && st.VIPs[0].Failover.Survives
	})
	return s.fleet.Node(st.VIPs[0].Holder), s.fleet.Node(st.VIPs[0].Failover.Next)
}

// servedBy waits until n is active and has the alarm about another node, and a client is served.
func (s *stage) servedBy(n *fleet.Node, front netip.AddrPort, alarm string) {
	s.until(n.Name+" is active, and reports "+alarm, func() bool {
		st, err := n.Status(s.ctx)
		named := func(a document.Alarm) bool { return a.Code == alarm && a.Node != n.Name }
		return err == nil && st.VIPs[0].Holder == n.Name && slices.ContainsFunc(st.Alarms, named)
	})
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}}
	s.until("a client is served", func() bool {
		res, err := client.Get("http://" + front.String())
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
	})
}

// playSickness makes the active node of an idle pair sick, and repairs it.
func playSickness(t *testing.T, sickness lab.Sickness, ipv6 bool) {
	s, front := newDefaultPair(t, ipv6)
	active, standby := s.roles()
	repair, err := sickness.Inflict(active.Host, active.Agent().Pid)
	s.must(err)
	began := time.Now()
	s.servedBy(standby, front, "servers_unreachable")
	t.Logf("served again within %v", time.Since(began).Round(100*time.Millisecond))
	s.must(repair())
	if now, _ := s.roles(); now != standby {
		t.Error("the repair has moved the VIP back")
	}
}

func TestHostWithoutItsLeaseGivesUpTheVIP(t *testing.T) { playSickness(t, lab.LostLease, false) }

// Another machine has a new VIP. The successor of the assigned node waits for it too.
func TestFailoverTakesNoForeignAddress(t *testing.T) {
	s, _ := newDefaultPair(t, false)
	s.roles()
	taken := netip.PrefixFrom(vip.Next(), 24)
	s.must(s.client.AddAddr(taken))
	first := s.fleet.Nodes()[0]
	text := fmt.Sprintf("%s\nvip \"second\" { address = \"%v\" }\n", s.skein(first, "show"), taken)
	s.must(os.WriteFile(first.ConfigurationPath(), []byte(text), 0o600))
	_, _ = first.Skein(s.ctx, "reload") // It may report that the VIP is not up.
	refuses := func(n *fleet.Node) bool {
		out, _ := n.Skein(s.ctx, "vip", "explain", "second") // It fails while the VIP is unknown.
		return strings.Contains(out, "another host answers for the address")
	}
	s.until("the conflict is found", func() bool { return refuses(first) })
	st := s.wait("an assignment", func(st *document.Status) bool { return len(st.VIPs) == 2 && st.VIPs[1].Placed != "" })
	assigned := s.fleet.Node(st.VIPs[1].Placed)
	other := s.fleet.Node(s.others(assigned)[0].Name)
	s.must(assigned.Kill())
	s.until("the successor finds the conflict too", func() bool { return refuses(other) })
	s.must(s.client.DelAddr(taken))
	s.until("the successor takes the free address", func() bool {
		all, err := other.Host.Addrs()
		return err == nil && slices.Contains(all, netip.PrefixFrom(taken.Addr(), 32))
	})
}
