package routing_test

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// These stand for VIPs, which cannot be on loopback. The engine listens on both kinds alike.
var siteAddresses = []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}

// siteHosts has the hosts of the drawn sites, each with a name that it matches.
var siteHosts = [][2]string{{"a.test", "a.test"}, {"b.test", "b.test"}, {"bücher.test", "bücher.test"}, {"*.c.test", "x.c.test"}}

// drawnSite is a site, and the address that DNS has for it.
type drawnSite struct {
	name, address string
	port          int
}

// drawSites returns a configuration in which each address has one frontend for ports[0] and for
// ports[1], which has TLS, and another for ports[2]. Only some hosts have a certificate.
func drawSites(rng *rand.Rand, ports [3]int) (text string, sites []drawnSite) {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	for i, address := range siteAddresses {
		for k, listens := range []string{
			fmt.Sprintf("http = %d; https = %d; certificates = \"main\"; %s", ports[0], ports[1], pick("", "tls_options { strict_names = true }")),
			fmt.Sprintf("http = %d", ports[2]),
		} {
			frontend, before := fmt.Sprintf("f%d-%d", i, k), len(sites)
			for n, host := range siteHosts {
				if rng.IntN(3) > 0 {
					continue
				}
				text += fmt.Sprintf("site \"%s-%d\" {; frontend = %q; host = %q; backend = %q; %s; %s; }; ", frontend, n, frontend, host[0], pick("b0", "b1", "b2"),
					pick("", `rule "/admin/*" { allow = "office" }`),
					pick("", `route "spare" {; when = !has_servers("b0", 1); backend = "b2"; }`, `route "strong" {; when = has_servers("b1", 2); backend = "b1"; }`))
				for _, port := range [][]int{ports[:2], ports[2:]}[k] {
					sites = append(sites, drawnSite{host[1], address, port})
				}
			}
			if len(sites) > before {
				text += fmt.Sprintf("frontend %q {; bind = %q; %s; }; ", frontend, address, listens)
			}
		}
	}
	return kit.InLines(text), sites
}

// fetch sends a request as curl does, and describes the result.
func fetch(t *testing.T, address string, r *decision.Request) string {
	c, err := net.Dial("tcp", net.JoinHostPort(address, r.URL.Port()))
	if err != nil {
		return "nothing listens"
	}
	defer c.Close()
	if host := r.URL.Hostname(); r.URL.Scheme == "https" {
		secure := tls.Client(c, &tls.Config{InsecureSkipVerify: true, ServerName: host, CurvePreferences: []tls.CurveID{tls.X25519}})
		if secure.Handshake() != nil {
			return "handshake " + string(decision.Refused)
		}
		if secure.ConnectionState().PeerCertificates[0].VerifyHostname(host) != nil {
			return "handshake " + string(decision.Rejected)
		}
		c = secure
	}
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", r.URL.RequestURI(), cmp.Or(r.Header.Get("Host"), r.URL.Host))
	p, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Body.Close()
	return strings.TrimSpace(fmt.Sprint(p.StatusCode, " ", p.Header.Get("X-Backend")))
}

// foretold describes a decision in the words of fetch.
func foretold(d *decision.Decision, err error) string {
	switch {
	case err != nil:
		return "nothing listens"
	case d.Handshake != "":
		return "handshake " + string(d.Handshake)
	case d.NoServer:
		return "503"
	case d.Status != 0:
		return fmt.Sprint(d.Status)
	}
	return "200 " + d.Backend
}

// statusOf returns what a node with this engine reports.
func statusOf(e *engine.Engine, certified []string) *document.Status {
	report := &document.NodeReport{}
	for _, b := range e.Stats().Backends {
		report.Backends = append(report.Backends, document.BackendReport{Backend: b.Name, Usable: b.Usable, Healthy: &b.Healthy, Panic: b.Panic})
	}
	return &document.Status{
		Nodes:        []document.NodeStatus{{Name: "lb1", Report: report}},
		Certificates: []document.CertificateStatus{{Name: "main", Chains: []document.ChainStatus{{Names: certified}}}},
	}
}

// Sites are spread over three addresses and three ports, with rules, conditions on health and dead
// servers. The test of a URL must name what a client gets at the address of its site.
func TestTheTestOfAURLEqualsARealRequest(t *testing.T) {
	t.Parallel()
	backends := `list "office" { cidrs = ["203.0.113.0/24"] }` + "\n"
	for _, name := range []string{"b0", "b1", "b2"} {
		server := kit.ServeHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Backend", name) })
		backends += kit.InLines(fmt.Sprintf(`backend %q {; server "s0" { address = %[2]q }; server "s1" { address = %[2]q }; server "s2" {; address = %[2]q; backup = true; }; }; `, name, server))
	}
	r := kit.StartTLS(t, engine.Options{}, "https", "", kit.Dead(t))
	certified := []string{"a.test", "xn--bcher-kva.test", "*.c.test"}
	if err := r.Engine.SetCertificates([]*engine.Certificate{kit.Cert(t, "main", certified...)}); err != nil {
		t.Fatal(err)
	}
	ports, seen := [3]int{kit.FreePort(t), r.Port(), kit.FreePort(t)}, map[string]bool{}
	for seed := range uint64(15) {
		rng := rand.New(rand.NewPCG(seed, 2))
		text, sites := drawSites(rng, ports)
		c, found := config.Parse("test.hcl", []byte(text+backends))
		if c == nil {
			t.Fatalf("seed %d: %v\n%s", seed, found, text)
		}
		if err := r.Engine.Apply(c); err != nil {
			t.Fatal(err)
		}
		for _, b := range c.Backends {
			for _, s := range b.Servers {
				r.Engine.SetUsable(b.Name, s.Name, rng.IntN(2) == 0)
			}
		}
		status := statusOf(r.Engine, certified)
		for _, site := range sites {
			scheme := map[bool]string{true: "https", false: "http"}[site.port == ports[1]]
			path := []string{"/", "/admin/x", "/login?next=http://a.test/"}[rng.IntN(3)]
			check := func(address, url string, headers ...string) {
				asked, bad := decision.NewRequest(strings.TrimPrefix(url, "http://"), "GET", "127.0.0.1", "", headers)
				if bad != nil {
					t.Fatal(bad)
				}
				asked.Cluster = status
				d, err := decision.Of(c, asked)
				if err == nil && d.AlsoAt != nil { // The user has to choose, among frontends that include the right one.
					own := fmt.Sprintf("f%d-", slices.Index(siteAddresses, address))
					all := append([]string{d.Frontend}, d.AlsoAt...)
					i := slices.IndexFunc(all, func(name string) bool { return strings.HasPrefix(name, own) })
					if i < 0 {
						t.Fatalf("seed %d: %s is said to be at %v, and is at %s\n%s", seed, url, all, address, text)
					}
					asked.Frontend, seen["several frontends"] = all[i], true
					d, err = decision.Of(c, asked)
				}
				got := fetch(t, address, asked)
				if want := foretold(d, err); got != want {
					t.Fatalf("seed %d, %s %v at %s: a client gets %q, and the test says %q: %+v %v\n%s", seed, url, headers, address, got, want, d, err, text)
				}
				seen[got] = true
			}
			check(site.address, fmt.Sprintf("%s://%s:%d%s", scheme, site.name, site.port, path))
			other := sites[rng.IntN(len(sites))].address
			check(other, fmt.Sprintf("http://%s:%d%s", other, ports[2*rng.IntN(2)], path), "Host: b.test")
		}
	}
	for _, result := range []string{"200 b0", "200 b2", "403", "404", "503", "handshake refused", "handshake rejected", "nothing listens", "several frontends"} {
		if !seen[result] {
			t.Errorf("no URL has got %q: %v", result, seen)
		}
	}
}
