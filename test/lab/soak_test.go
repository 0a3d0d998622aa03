//go:build e2e && long

package lab

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/admin/evidence"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/demo/fleet"
)

var soak = flag.Duration("lab.soak", 20*time.Second, "how long the cluster is used with everything at once")

const (
	metricsPort = 9100
	reloadEvery = time.Second
	// Growth that is none: a heap, and what a moment more of traffic takes.
	moreGoroutines = 60
)

// TestSoak uses everything at once, for -lab.soak: fresh and kept HTTP connections, large and slow answers, TCP sessions and streams, TLS
// with and without resumption, chunked uploads, tunnels by Upgrade. The configuration changes every second, on every node in turn, and
// behind some of the clients web servers die and return. A request may fail only if the server that had it died under it. When it is over,
// nobody has grown: neither memory nor descriptors nor goroutines, and none has leaked. No alarm is
// critical, and the address stays.
func TestSoak(t *testing.T) {
	alone(t)
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name, fmt.Sprintf("metrics = \"127.0.0.1:%d\"", metricsPort))
		s.must(err)
	}
	s.bootOn(serveWeb, serveEcho)
	m := newMixed(s)
	web, echo := s.servants()
	st := newSite(fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)+m.frontends(), `vip     = "public"`, "", web, echo, s.db)
	m.roots = s.importCertificate()

	var ops []*operator
	for _, n := range s.fleet.Nodes() {
		o := &operator{node: n, api: client.New(n.Socket())}
		t.Cleanup(o.api.Close)
		ops = append(ops, o)
	}
	revision := s.apply(ops[0], 0, st.text())
	s.held()
	holder := s.holder()
	c := s.crowd(vip)
	m.start()
	c.ready()
	m.ready()
	s.whole()
	time.Sleep(7 * time.Second) // The events of the start need up to 5 s.
	pager := s.pager()

	b := &book{name: "soak", since: time.Now(), uses: presence{}}
	for _, n := range s.fleet.Nodes() {
		b.agents = append(b.agents, &agent{name: n.Name, pid: n.Agent().Pid})
	}
	goroutines := map[string][]int{}
	weigh := func() {
		b.weigh()
		pager.check()
		for _, n := range s.fleet.Nodes() {
			goroutines[n.Name] = append(goroutines[n.Name], s.goroutines(n))
		}
	}
	random := rand.New(rand.NewPCG(reloadSeed, 2))
	tick := time.NewTicker(reloadEvery)
	defer tick.Stop()
	weighed := time.Time{}
	for i := 0; time.Since(b.since) < *soak; i++ {
		if time.Since(weighed) > max(*soak/40, 2*time.Second) {
			weigh()
			weighed = time.Now()
		}
		m.turn()
		o := ops[i%len(ops)]
		next := st.change(random, true)
		if next.Closes != nil {
			c.stop(next.Closes.Port)
		}
		since := time.Now()
		b.uses.before(next.Next)
		if next.Admin != nil {
			s.set(o, *next.Admin)
		} else {
			revision = s.apply(o, revision, next.Next.text())
		}
		b.took = append(b.took, time.Since(since))
		b.uses.after(st, next.Next)
		if st = next.Next; next.Opens != nil {
			c.open(*next.Opens, vip)
		}
		b.progress(t, fmt.Sprintf("of %v, %d changes", *soak, len(b.took)), c.count, m.count)
		<-tick.C
	}
	b.until = time.Now()
	m.revive()
	weigh()
	c.leave()
	m.leave()
	b.judge(t, c)
	m.judge(t)
	for _, n := range s.fleet.Nodes() {
		g := goroutines[n.Name]
		half := len(g) / 2
		first, second := slices.Max(g[:half]), slices.Max(g[half:])
		t.Logf("%s has had %d goroutines at most in the first half, %d in the second", n.Name, first, second)
		if second > first+moreGoroutines {
			t.Errorf("the goroutines of %s have become more: %v", n.Name, g)
		}
		if leaks := s.leakProfile(ops[0], n.Name); leaks != "goroutineleak profile: total 0" {
			t.Errorf("%s has leaked goroutines:\n%s", n.Name, leaks)
		}
	}
	s.heldThroughout(holder, b.since)
}

// leakProfile returns the goroutine leak profile of a node's support bundle.
func (s *stage) leakProfile(o *operator, node string) string {
	s.t.Helper()
	doc, err := o.api.Debug(s.ctx, node)
	s.must(err)
	for _, f := range doc.Files {
		if f.Name == evidence.LeakFile {
			return strings.TrimSpace(string(f.Text))
		}
	}
	return "the support bundle has no leak profile"
}

// goroutines asks a node's metrics how many it has.
func (s *stage) goroutines(n *fleet.Node) int {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	c := http.Client{Transport: &http.Transport{DialContext: n.Host.Dial, DisableKeepAlives: true}}
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), metricsPort)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/metrics", at), nil)
	s.must(err)
	resp, err := c.Do(req)
	s.must(err)
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), "go_goroutines "); ok {
			count, err := strconv.Atoi(value)
			s.must(err)
			return count
		}
	}
	s.t.Fatalf("the metrics of %s do not say how many goroutines it has", n.Name)
	return 0
}
