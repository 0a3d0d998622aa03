//go:build e2e

package lab

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
)

// wares are what a configuration of the stage may have or not: listeners of every node at its own address, and one more virtual address.
type wares struct {
	ports  []int  // of HTTP
	secure string // the certificate of the listener at securePort; "": there is none
	second bool   // the virtual address secondVIP
}

var (
	warePorts = []int{8101, 8102, 8103, 8104}
	wareCerts = []string{"red", "blue"}
	secondVIP = netip.MustParseAddr("198.18.0.101")
)

// next changes one or two things.
func (w wares) next(r *rand.Rand) wares {
	w.ports = slices.Clone(w.ports)
	for range 1 + r.IntN(2) {
		switch r.IntN(6) {
		case 0:
			w.secure = append([]string{""}, wareCerts...)[r.IntN(3)]
		case 1:
			w.second = !w.second
		default:
			p := warePorts[r.IntN(len(warePorts))]
			if i := slices.Index(w.ports, p); i >= 0 {
				w.ports = slices.Delete(w.ports, i, i+1)
			} else {
				w.ports = append(w.ports, p)
			}
		}
	}
	return w
}

func (w wares) text(s *stage) string {
	var own []string
	for _, n := range s.fleet.Nodes() {
		own = append(own, strconv.Quote(n.Host.Addr.String()))
	}
	text := s.config()
	listen := func(name, more string) {
		text += fmt.Sprintf("frontend %q {\n  %s\n  route \"all\" {\n    respond {\n      status = 200\n      body   = %q\n    }\n  }\n}\n", name, more, name)
	}
	bind := "bind = [" + strings.Join(own, ", ") + "]\n"
	for _, p := range w.ports {
		listen(fmt.Sprintf("p%d", p), fmt.Sprintf("%s  http = %d", bind, p))
	}
	if w.secure != "" {
		listen("secure", fmt.Sprintf("%s  https = %d\n  certificates = [%q]", bind, securePort, w.secure))
	}
	if w.second {
		text += fmt.Sprintf("vip \"second\" { address = \"%v/24\" }\n", secondVIP)
		listen("second", "vip = \"second\"\n  http = 80")
	}
	return text
}

// wares wants every listener of w to answer, on every node, and no other. A process that has taken over closes what it has no use for a moment
// later.
func (s *stage) wares(w wares) {
	s.t.Helper()
	gone := func(at netip.AddrPort) {
		s.until(fmt.Sprintf("%v is closed", at), func() bool { return s.refusedAt(at) })
	}
	for _, n := range s.fleet.Nodes() {
		for _, p := range warePorts {
			at := netip.AddrPortFrom(n.Host.Addr, uint16(p))
			if !slices.Contains(w.ports, p) {
				gone(at)
			} else if err := s.knock(at, ""); err != nil {
				s.t.Errorf("%s does not serve %v: %v", n.Name, at, err)
			}
		}
		at := netip.AddrPortFrom(n.Host.Addr, securePort)
		if w.secure == "" {
			gone(at)
		} else if err := s.knock(at, w.secure); err != nil {
			s.t.Errorf("%s does not serve %v: %v", n.Name, at, err)
		}
	}
	if at := netip.AddrPortFrom(secondVIP, 80); w.second { // it may have been new: its claim takes seconds
		s.until("the second address is served", func() bool { return s.knock(at, "") == nil })
	}
}

// knock asks a listener for its page; of one with TLS, cert is the name for which its certificate is.
func (s *stage) knock(at netip.AddrPort, cert string) error {
	ctx, cancel := context.WithTimeout(s.ctx, 5*time.Second)
	defer cancel()
	c, err := s.client.Dial(ctx, "tcp", at.String())
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Second))
	if cert != "" {
		t := tls.Client(c, &tls.Config{InsecureSkipVerify: true, ServerName: cert + ".example.com"})
		if err := t.Handshake(); err != nil {
			return err
		}
		if names := t.ConnectionState().PeerCertificates[0].DNSNames; !slices.Contains(names, cert+".example.com") {
			return fmt.Errorf("the certificate is for %v, want %s", names, cert)
		}
		c = t
	}
	if _, err := c.Write([]byte("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")); err != nil {
		return err
	}
	var answer [12]byte
	if _, err := c.Read(answer[:]); err != nil || string(answer[:]) != "HTTP/1.1 200" {
		return errors.Join(fmt.Errorf("answer %q", answer), err)
	}
	return nil
}

// sell puts w in force on all nodes.
func (s *stage) sell(n *fleet.Node, w wares) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(n.Apply(ctx, w.text(s), ""))
}

// market starts three nodes whose agents are of that binary, with certificates and traffic.
func market(t *testing.T, agent string) *stage {
	s := newWorld(t)
	// Commands are of the agents' version, too: who founds a cluster says what its log may hold.
	s.fleet = &fleet.Fleet{World: s.world, Binary: agent, Agent: filepath.Join(s.dir, "skein"), Dir: s.dir}
	s.place(copyOf(agent))
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	s.bootOn(webOf, echoOf)
	for _, name := range wareCerts {
		s.importCertificateOf(name, name+".example.com")
	}
	s.traffic()
	s.whole()
	return s
}

// TestRevisionsAndUpgrades applies configurations at random, whose ports, addresses and certificates come, go and come back, and has the agents
// followed by new processes in between, also in the middle of an apply. Every listener is served afterwards, and whoever was connected at the
// beginning still is.
func TestRevisionsAndUpgrades(t *testing.T) {
	s := market(t, *binary)
	c := s.cargo()
	since := time.Now()
	random := rand.New(rand.NewPCG(reloadSeed, 2))
	var w wares
	for step := range 8 {
		nodes := s.fleet.Nodes()
		for range 1 + random.IntN(3) {
			w = w.next(random)
			s.sell(nodes[random.IntN(3)], w)
		}
		n := nodes[random.IntN(3)]
		upgraded := make(chan error, 1)
		go func() {
			ctx, cancel := context.WithTimeout(s.ctx, patience)
			defer cancel()
			_, err := n.Skein(ctx, "node", "upgrade", n.Name)
			upgraded <- err
		}()
		if step%3 == 2 {
			w = w.next(random)
			s.sell(nodes[(slices.Index(nodes, n)+1)%3], w)
		}
		if err := <-upgraded; err != nil {
			t.Fatalf("step %d: upgrade %s: %v", step, n.Name, err)
		}
		s.whole()
		if s.wares(w); t.Failed() {
			t.Fatalf("step %d: after an upgrade of %s, with %+v", step, n.Name, w)
		}
	}
	s.nobodyNoticed("revisions and upgrades", since)
	c.arrived("at the end")
}

// write writes a file of the test.
func (s *stage) write(name, text string) string {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	s.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// refusedAt reports whether nobody listens there.
func (s *stage) refusedAt(at netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	c, err := s.client.Dial(ctx, "tcp", at.String())
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
