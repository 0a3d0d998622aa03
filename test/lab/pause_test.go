//go:build e2e

package lab

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// longGrace makes the results independent of the machine's speed.
const longGrace = "cluster { connection_grace = \"30s\" }\n"

const daemonPort = 6379

// pauseStage is a cluster from files with long sessions, which are checked by intact.
type pauseStage struct {
	*spreadStage
	text string
}

// pauseSetup has the lines that a test adds to the files.
type pauseSetup struct {
	nodes                   int
	agent                   string // The default is the binary of this tree.
	node, top, vip, backend string
}

func newPauseStage(t *testing.T, c pauseSetup) *pauseStage {
	s := &pauseStage{spreadStage: &spreadStage{stage: newWorld(t)}}
	s.targets = []netip.AddrPort{netip.AddrPortFrom(vip, tcpPort), netip.AddrPortFrom(vip6, tcpPort)}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	if c.agent != "" {
		s.fleet.Agent = filepath.Join(s.dir, "skein")
		s.place(copyOf(c.agent))
	}
	s.logsOnFailure()
	_, err := s.world.AddGateway("gateway")
	s.must(err)
	for i := range c.nodes {
		n, err := s.fleet.Add(fmt.Sprint("lb", i+1), c.node)
		s.must(err)
		s.harden(n.Host)
	}
	s.db, s.client = viaOf(s.stage, s.host("db1")), s.host("client")
	s.text = c.top + fmt.Sprintf(`vip "public" {
  address = ["%v/24", "%v/64"]
  %s
}
frontend "db" {
  vip     = "public"
  tcp     = %d
  backend = "db"
}
backend "db" {
  %s
  check "tcp" { fall = 30 }
  timeouts { tunnel = "1h" }
  server "db1" { address = "%v" }
}
`, vip, vip6, c.vip, tcpPort, c.backend, s.db)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.BootFromFiles(ctx, s.text))
	s.wait("the cluster to be healthy", func(st *document.Status) bool { return st.Verdict == document.OK && len(st.VIPs) > 0 })
	return s
}

// active waits until all nodes are back and one holds the VIP with quorum, and returns that one.
func (s *pauseStage) active() *fleet.Node {
	s.t.Helper()
	s.whole()
	return s.fleet.Node(s.wait("an active node", func(st *document.Status) bool {
		// Just after a pause, the status can still be that from before it.
		v := st.VIPs[0]
		return v.Holder != "" && v.Holder == v.Placed && !s.heldBeside(s.fleet.Node(v.Holder))
	}).VIPs[0].Holder)
}

// reload changes every host's file, and reloads the first host.
func (s *pauseStage) reload(text string) {
	s.t.Helper()
	for _, n := range s.fleet.Nodes() {
		s.must(os.WriteFile(n.ConfigurationPath(), []byte(text), 0o600))
	}
	s.skein(s.fleet.Nodes()[0], "reload")
	s.whole()
}

// takenOver waits until another node than n has announced the VIP. It asks no node, because a
// status would wait for n.
func (s *pauseStage) takenOver(n *fleet.Node) {
	s.t.Helper()
	s.until("a takeover", func() bool { return s.heldBeside(n) })
}

// heldBeside reports whether a node other than n has the VIP on its link.
func (s *pauseStage) heldBeside(n *fleet.Node) bool {
	return slices.ContainsFunc(s.others(n), func(h *lab.Host) bool {
		out, err := h.Output(s.ctx, "ip", "-o", "address", "show", "to", vip.String())
		return err == nil && out != "" && !strings.Contains(out, " lo ")
	})
}

// pauseActive pauses the active node until another has the VIP, and all sessions have sent to it.
func (s *pauseStage) pauseActive() *fleet.Node {
	s.t.Helper()
	n := s.active()
	s.must(n.Host.Pause())
	s.takenOver(n)
	for _, c := range s.conns {
		c.Send(1)
	}
	s.must(n.Host.Resume())
	return n
}

// daemonSession starts another program on the active node, and connects to it at the VIP.
func (s *pauseStage) daemonSession() (client *lab.Connection, served <-chan error) {
	l, err := s.active().Host.Listen("tcp", fmt.Sprint(":", daemonPort))
	s.must(err)
	ended := make(chan error, 1)
	go func() {
		var c net.Conn
		var err error
		if c, err = l.Accept(); err == nil {
			_, err = io.Copy(c, io.MultiReader(strings.NewReader("daemon\n"), c))
		}
		ended <- err
	}()
	client, err = s.client.Connect(s.ctx, netip.AddrPortFrom(vip, daemonPort))
	s.must(err)
	return client, ended
}

func (s *pauseStage) allEnd(conns ...*lab.Connection) {
	s.t.Helper()
	s.until("every client has its reset", func() bool {
		return !slices.ContainsFunc(conns, func(c *lab.Connection) bool {
			select {
			case <-c.Ended():
				return false
			default:
				return true
			}
		})
	})
}

// Both hosts of a pair pause in turn, and one is upgraded while it forwards to the other.
func TestAPauseCostsNoConnection(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace, backend: `balance = "single"`})
	secure := &tls.Config{RootCAs: s.importCertificate(), ServerName: "lab.example.com"}
	s.reload(s.text + fmt.Sprintf(`frontend "shop" {
  vip          = "public"
  https        = 443
  http3        = true
  certificates = ["lab"]
  backend      = "shop"
}
backend "shop" {
  check "none" {}
  server "web1" { address = "%v" }
}
`, webOf(s.stage, s.host("web1"))))
	const size = 20_000_000
	hurry, arrived := make(chan struct{}), make(chan error, 2)
	for _, at := range []netip.Addr{vip, vip6} {
		download := &trickle{want: lab.Bytes(size), hurry: hurry}
		client, end := (&carrier{target: netip.AddrPortFrom(at, 443), secure: secure}).http3(s.client)
		defer end()
		go func() { arrived <- getHTTP3(s.ctx, client, fmt.Sprint("/bytes/", size), download) }()
		s.until("a download by HTTP/3 has begun", func() bool { return download.got() > 0 })
	}
	daemon, _ := s.daemonSession()
	s.conns = append(s.conns, daemon)
	s.connect(8)

	first := s.pauseActive()
	s.intact("the first pause")
	close(hurry)
	s.must(<-arrived)
	s.must(<-arrived)
	s.until("the pause is an event", func() bool {
		return strings.Contains(s.skein(first, "events"), "node "+first.Name+" paused for ")
	})
	s.connect(8)
	s.pauseActive()
	s.intact("the second pause")
	s.skein(first, "node", "upgrade", s.active().Name, "--drain", "5m")
	s.intact("an upgrade")
}

// A hook may have promoted another database, so the clients of the previous one must leave it.
func TestAHookEndsTheSessionsOfOtherDaemons(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, node: "hook \"promote\" {\non = [\"held\"]\ncommand = [\"/bin/true\"]\n}"})
	daemon, served := s.daemonSession()
	s.conns = append(s.conns, daemon)
	s.pauseActive()
	s.allEnd(daemon)
	s.until("the daemon has lost its client", func() bool { return len(served) > 0 })
}

// The VIP gains a virtual MAC, fails to go to an interface that no host has, and loses the MAC.
func TestAChangeOfAVIPKeepsItUp(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace, vip: "# more"})
	for _, c := range []struct{ line, alarm string }{
		{"virtual_mac = 51", ""},
		{`interface = "eht0"`, "keeps its previous form"},
		{"", ""},
	} {
		s.connect(4)
		s.reload(strings.Replace(s.text, "# more", c.line, 1))
		s.wait("the result of "+c.line, func(st *document.Status) bool {
			return strings.Contains(fmt.Sprint(st.Alarms), c.alarm) && (st.Verdict == document.OK) == (c.alarm == "")
		})
		s.intact(c.line)
		if c.alarm != "" { // The previous form fails over too.
			s.connect(4)
			s.pauseActive()
			s.intact("a pause with a virtual MAC")
			s.active()
		}
	}
}

// Only one thread of the agent stands still, so its guard gives the VIP up by itself.
func TestAStalledLoopCostsNoConnection(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace})
	n := s.active()
	s.connect(20)
	thaw, err := n.Agent().FreezeLoop()
	s.must(err)
	for _, c := range s.conns {
		c.Send(1)
	}
	s.takenOver(n)
	for _, c := range s.conns {
		c.Send(1)
	}
	s.must(thaw())
	s.intact("a stalled loop")
}

func TestABanByWrongPasswordsHoldsAcrossAFailover(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: `
limit "guesses" {
  when = status == 401 && present(header["authorization"])
  rate = "5/10m"
  ban  = "1h"
}
site ":8080" {
  limit = "guesses"
  respond { status = 401 }
}
`})
	client := http.Client{Transport: &http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}, Timeout: patience}
	status := func(login string) int {
		p, err := client.Get(fmt.Sprintf("http://%s%v:8080/", login, vip))
		s.must(err)
		s.must(p.Body.Close())
		return p.StatusCode
	}
	for i := range 6 {
		if i == 3 {
			s.pauseActive()
			s.active()
		}
		if got := status("ann:wrong@"); got != http.StatusUnauthorized {
			t.Fatalf("guess %d got %d", i+1, got)
		}
	}
	banned := func() bool { return status("") == http.StatusTooManyRequests }
	s.until("a ban by the counts of both nodes", banned)
	s.pauseActive()
	s.active()
	s.until("the ban on the other node", banned)
}
