//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab/fleet"
)

// TestAnAddressFollowsItsClients has an address on a network of its own, and heartbeats on another. The holder's switch port loses the address's
// network, and the link stays up: the address goes to a node that clients reach. Then all ports lose it: it stays where it is, and the status
// says why nobody is served. It stays there, too, when the network is back.
func TestAnAddressFollowsItsClients(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	front, err := s.world.AddSegment("front", netip.MustParsePrefix("198.18.1.0/24"))
	s.must(err)
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := s.fleet.Add(name)
		s.must(err)
		_, err = front.Attach(n.Host, "eth1")
		s.must(err)
	}
	s.client = s.host("client")
	_, err = front.Attach(s.client, "eth1")
	s.must(err)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	s.must(s.fleet.Nodes()[0].Apply(ctx, `vip "public" { address = "198.18.1.100/24" }
frontend "shop" {
  vip  = "public"
  http = 80
  route "all" {
    respond { status = 204 }
  }
}
`, "an address on a network of its own"))
	s.whole()

	at := netip.MustParseAddr("198.18.1.100")
	served := func() bool {
		client := http.Client{Transport: &http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}, Timeout: time.Second}
		answer, err := client.Get(fmt.Sprintf("http://%v/", at))
		if err != nil {
			return false
		}
		answer.Body.Close()
		return answer.StatusCode == http.StatusNoContent
	}
	holder := func() (n *fleet.Node) {
		for _, o := range s.fleet.Nodes() {
			var links []net.Addr
			s.must(o.Host.Run(func() (err error) { links, err = net.InterfaceAddrs(); return err }))
			for _, a := range links {
				if p, err := netip.ParsePrefix(a.String()); err != nil || p.Addr() != at {
					continue
				}
				if n != nil {
					t.Fatalf("both %s and %s have the address", n.Name, o.Name)
				}
				n = o
			}
		}
		return n
	}
	s.until("the client is served", served)
	time.Sleep(7 * time.Second) // a network has to be known for a while to be missed

	first := holder()
	s.must(front.Admit(first.Host, false))
	s.until("the client is served again", served)
	second := holder()
	if second == nil || second == first {
		t.Fatalf("the address is held by %v, after the network of %s was gone", second, first.Name)
	}

	for _, n := range s.fleet.Nodes() {
		s.must(front.Admit(n.Host, false))
	}
	s.until("the status says that clients do not reach the address", func() bool {
		ctx, cancel := context.WithTimeout(s.ctx, patience)
		defer cancel()
		st, err := second.Status(ctx)
		return err == nil && strings.Contains(strings.Join(st.Reasons, "\n"), "vip public (198.18.1.100) is held here, and clients may not reach it")
	})
	for _, n := range s.fleet.Nodes() {
		s.must(front.Admit(n.Host, true))
	}
	s.until("the client is served once more", served)
	s.whole()
	if n := holder(); n != second {
		t.Errorf("the address has moved from %s to %v, though no node was better off", second.Name, n)
	}
}
