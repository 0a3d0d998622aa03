//go:build e2e

package lab

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// A host serves at its own address, gets its dashboard, and then two more nodes and a VIP.
func TestOneHostIsOKOpensItsDashboardAndGrowsWithoutAnOutage(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	first, err := s.fleet.Add("lb1")
	s.must(err)
	s.bootOn(webOf, echoOf)
	site := fmt.Sprintf("frontend \"web\" {\nbind = \"0.0.0.0\"\nhttp = 80\nbackend = \"web\"\n}\n"+
		"backend \"web\" {\ncheck \"tcp\" {}\nserver \"web1\" { address = %q }\n}\n", s.servers[0].addr)
	s.must(first.Apply(s.ctx, site, "one host"))
	s.wait("OK", func(st *document.Status) bool { return st.Verdict == document.OK })
	begin := time.Now()
	s.load = &lab.Load{Target: netip.AddrPortFrom(first.Host.Addr, 80), Every: 20 * time.Millisecond}
	s.background("the client", func(ctx context.Context) error { return s.load.Run(ctx, s.client) })

	out := s.skein(first, "dashboard", "--config", filepath.Join(first.Dir, "node.hcl"), "-o", "name")
	url, code, _ := strings.Cut(strings.TrimSpace(out[strings.Index(out, "https://"):]), "#login=")
	browser := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext:     func(ctx context.Context, _, to string) (net.Conn, error) { return s.client.Dial(ctx, "tcp", to) },
	}
	defer browser.CloseIdleConnections()
	for _, want := range []int{http.StatusOK, http.StatusUnauthorized} {
		q, err := http.NewRequestWithContext(s.ctx, http.MethodPost, url+"v1/session", strings.NewReader(fmt.Sprintf(`{"link": %q}`, code)))
		s.must(err)
		q.Header.Set("Content-Type", "application/json")
		r, err := browser.RoundTrip(q)
		s.must(err)
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("the link gives status %d, want %d", r.StatusCode, want)
		}
	}

	for _, name := range []string{"lb2", "lb3"} {
		n, err := s.fleet.Add(name)
		s.must(err)
		token, err := first.Token(s.ctx, "balancer")
		s.must(err)
		s.skein(n, "cluster", "join", first.Host.Addr.String(), "--token", token, "--config", filepath.Join(n.Dir, "node.hcl"))
		s.restart(n)
	}
	s.must(first.Apply(s.ctx, fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)+site, "three hosts"))
	s.wait("three nodes to be OK", func(st *document.Status) bool { return st.Verdict == document.OK && fleet.Whole(st, 3) })
	if got := s.load.Record.Summary(begin); got.Failed > 0 || got.Requests == 0 {
		t.Errorf("%d of %d requests have failed: %v", got.Failed, got.Requests, got.Errors)
	}
}
