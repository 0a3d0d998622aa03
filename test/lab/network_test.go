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

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// TestAnAddressFollowsItsClients has an address on a network of its own, and heartbeats on another. The holder's switch port loses the address's
// network, and the link stays up: the address goes to a node that clients reach. Then all ports lose it: it stays where it is, and the status
// says why nobody is served. It stays there, too, when the network is back.
func TestAnAddressFollowsItsClients(t *testing.T) {
	s := newFrontStage(t, 3)
	first := s.owner()
	s.must(s.front.Admit(first.Host, false))
	s.until("the client is served again", s.served)
	second := s.owner()
	if second == first {
		t.Fatalf("the address is still held by %s, whose network is gone", first.Name)
	}

	for _, n := range s.fleet.Nodes() {
		s.must(s.front.Admit(n.Host, false))
	}
	s.wait("the status to say that clients do not reach the address", func(st *document.Status) bool {
		return strings.Contains(strings.Join(st.Reasons, "\n"), "vip public (198.18.1.100) is active here, but clients may not reach it")
	})
	for _, n := range s.fleet.Nodes() {
		s.must(s.front.Admit(n.Host, true))
	}
	s.until("the client is served once more", s.served)
	s.whole()
	if n := s.owner(); n != second {
		t.Errorf("the address has moved from %s to %s, though no node was better off", second.Name, n.Name)
	}
}

var frontVIP = netip.MustParseAddr("198.18.1.100")

// frontStage is a cluster whose VIP and client are on another network than its heartbeats.
type frontStage struct {
	*stage
	front *lab.Segment
}

// newFrontStage starts three nodes. Those that are no balancers are witnesses.
func newFrontStage(t *testing.T, balancers int) *frontStage {
	t.Helper()
	s := &frontStage{stage: newWorld(t)}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	front, err := s.world.AddSegment("front", netip.MustParsePrefix("198.18.1.0/24"))
	s.must(err)
	s.front = front
	for i, name := range []string{"lb1", "lb2", "lb3"} {
		if i >= balancers {
			_, err = s.fleet.AddWitness(name)
			s.must(err)
			continue
		}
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

	s.until("the client is served", s.served)
	time.Sleep(7 * time.Second) // a network has to be known for a while to be missed
	return s
}

func (s *frontStage) served() bool {
	client := http.Client{Transport: &http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}, Timeout: time.Second}
	answer, err := client.Get(fmt.Sprintf("http://%v/", frontVIP))
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode == http.StatusNoContent
}

// owner returns the one node that has the address on its network. Others may still drain it.
func (s *frontStage) owner() (n *fleet.Node) {
	s.t.Helper()
	for _, o := range s.fleet.Nodes() {
		var links []net.Addr
		s.must(o.Host.Run(func() error {
			front, err := net.InterfaceByName("eth1")
			if err != nil {
				return nil // A witness has none.
			}
			links, err = front.Addrs()
			return err
		}))
		for _, a := range links {
			if p, err := netip.ParsePrefix(a.String()); err != nil || p.Addr() != frontVIP {
				continue
			}
			if n != nil {
				s.t.Fatalf("both %s and %s have the address", n.Name, o.Name)
			}
			n = o
		}
	}
	if n == nil {
		s.t.Fatal("no node has the address")
	}
	return n
}
