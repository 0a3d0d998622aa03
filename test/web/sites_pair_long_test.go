//go:build e2e && long

package web

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/watch"
)

// sitesPair is a pair with three sites and a TCP frontend, their clients, and a browser.
type sitesPair struct {
	t       *testing.T
	stage   *stage.Stage
	fleet   *fleet.Fleet
	edge    string
	servers map[string]*faultyServer
	nodes   map[string]*fleet.Node // "active" and "standby"
	browser *browser
	shown   *fleet.Node // in the browser
}

func newSitesPair(t *testing.T) *sitesPair {
	p := &sitesPair{t: t, servers: map[string]*faultyServer{}}
	p.stage, p.fleet = bootPair(t, p.startServers)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for i := range 5 {
		h, err := p.stage.World.AddHost(fmt.Sprint("user", i))
		succeed(t, err)
		for _, host := range []string{"shop.example.com", "blog.example.com", "wiki.example.com", "queue:5672"} {
			clients.Go(func() { browse(t.Context(), h, host) })
		}
	}
	p.browser = newBrowser(t)
	return p
}

// startServers returns the configuration.
func (p *sitesPair) startServers(s *stage.Stage) string {
	server := func(name string) string {
		h, err := s.World.AddHost(name)
		succeed(p.t, err)
		p.servers[name] = &faultyServer{host: h, address: h.Addr.String() + ":8080"}
		p.servers[name].start(p.t)
		return fmt.Sprintf("%q", p.servers[name].address)
	}
	const site = "site \"http://%s.example.com\" {\nservers = [%s]\ncheck \"http\" { path = \"/healthz\" }\n}\n"
	p.edge = fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", stage.VIP) +
		fmt.Sprintf(site, "shop", server("shop1")+", "+server("shop2")) +
		fmt.Sprintf(site, "blog", server("blog")) + fmt.Sprintf(site, "wiki", server("wiki")) +
		fmt.Sprintf("frontend \"queue\" {\nvip = \"public\"\ntcp = 5672\nservers = %s\n}\n", server("queue"))
	return p.edge
}

func browse(ctx context.Context, from *lab.Host, host string) {
	dial := func(ctx context.Context, network, to string) (net.Conn, error) {
		_, port, _ := strings.Cut(to, ":")
		return from.Dial(ctx, network, stage.VIP.String()+":"+port)
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: 6 * time.Second}
	for i := 0; watch.Next(ctx, time.After(500*time.Millisecond)); i++ {
		if response, err := client.Get("http://" + host + []string{"/", "/feed"}[i%2]); err == nil {
			_ = response.Body.Close() // Only the nodes count the requests.
		}
	}
}

// awaitHealth waits until the last fault is forgotten, and notes the roles.
func (p *sitesPair) awaitHealth() {
	for end := time.Now().Add(4 * time.Minute); ; time.Sleep(time.Second) {
		s, err := p.fleet.Nodes()[0].Status(p.t.Context())
		succeed(p.t, err)
		if s.Verdict == document.OK {
			holder := s.VIPs[0].Holder
			other := map[string]string{"lb1": "lb2", "lb2": "lb1"}[holder]
			p.nodes = map[string]*fleet.Node{"active": p.fleet.Node(holder), "standby": p.fleet.Node(other)}
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("the pair stays unhealthy: %q", s.Reasons)
		}
	}
}

// awaitTraffic waits until each server has served more clients. Some failures count only where a
// node remembers successes.
func (p *sitesPair) awaitTraffic() {
	const requests = 50
	for _, s := range p.servers {
		s.served.Set(0)
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), 4*time.Minute)
	defer cancel()
	for _, s := range p.servers {
		_, err := s.served.Wait(ctx, func(n int) bool { return n >= requests })
		succeed(p.t, err)
	}
}

// inflict causes a fault. A host that dies stays dead, so that is the last fault of a round.
func (p *sitesPair) inflict(target, kind string) (repair func()) {
	t, server, node := p.t, p.servers[target], p.nodes[target]
	switch kind {
	case "stops":
		succeed(t, server.running.Close())
		return func() { server.start(t) }
	case "vanishes":
		succeed(t, p.stage.World.Cut(server.host))
		return func() { succeed(t, p.stage.World.Heal()) }
	case "reload":
		p.reload(strings.Replace(p.edge, server.address, server.host.Addr.String()+":9999", 1))
		return func() { p.reload(p.edge) }
	case "dies":
		succeed(t, node.Host.PowerOff())
		return func() {}
	case "sickens":
		heal, err := lab.LostLease.Inflict(node.Host, 0)
		succeed(t, err)
		return func() { succeed(t, heal()) }
	case "firewall":
		nft := func(rules string) {
			_, err := node.Host.Output(t.Context(), "nft", rules)
			succeed(t, err)
		}
		nft("table inet fw { chain input { type filter hook input priority 0; tcp dport 7940 tcp flags syn drop; }; }")
		return func() { nft("delete table inet fw") }
	}
	server.fault.Set(kind)
	return func() { server.fault.Set("") }
}

func (p *sitesPair) reload(text string) {
	for _, n := range p.nodes {
		succeed(p.t, os.WriteFile(n.ConfigurationPath(), []byte(text), 0o600))
	}
	if out, err := p.nodes["active"].Skein(p.t.Context(), "reload"); err != nil {
		p.t.Log(out) // It reports the harm that it has done.
	}
}

// faultyServer passes its checks under every fault but "unhealthy".
type faultyServer struct {
	host    *lab.Host
	address string
	fault   watch.Value[string]
	served  watch.Value[int]
	running *http.Server
}

func (s *faultyServer) start(t *testing.T) {
	l, err := s.host.Listen("tcp", s.address)
	succeed(t, err)
	server := &http.Server{Handler: s}
	s.running = server
	t.Cleanup(func() { succeed(t, server.Close()) })
	go func() { _ = server.Serve(l) }() // It ends by Close.
}

func (s *faultyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch fault, repaired := s.fault.Watch(); {
	case fault == "unhealthy":
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/healthz":
	case fault == "errors", fault == "page" && r.URL.Path == "/feed":
		w.WriteHeader(http.StatusInternalServerError)
	case fault == "empties":
		http.NotFound(w, r)
	case fault == "hangs":
		watch.Next(r.Context(), nil, repaired)
	case fault == "resets":
		panic(http.ErrAbortHandler)
	case fault == "garbles":
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, "no HTTP\r\n\r\n") // The node reports what it gets.
			_ = conn.Close()
		}
	default:
		s.served.Update(func(n int) int { return n + 1 })
	}
}
