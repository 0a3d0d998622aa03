package routing_test

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// randomSite returns the lines of a frontend with random routes. Each names itself in X-Route.
func randomSite(rng *rand.Rand) string {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	text := pick("", "", `redirect = "https"`) + "\n" + pick("", `trusted = "proxies"`) + "\n" +
		pick("", "", `auth = "staff"`) + "\n" + pick("", `max_body = "1KiB"`) + "\n" +
		pick("", "", "strict_paths = true") + "\n" + pick("", `backend = "b"`, `backend = "files"`) + "\n"
	for i := range 1 + rng.IntN(10) {
		when := pick(randomRoute(rng).text, randomRoute(rng).text, `host = "www.example.com"`, `method = "GET"`,
			`path = ["/pub/index.html", "/admin/index.html"]`, `path = "/up"`, `when = scheme == "https" && path == "/pub/"`,
			`when = in_cidr(client, ["198.51.100.0/24"])`)
		does := pick(`backend = "b"`, `backend = "c"`, `backend = "files"`, `backend = map("hosts")`, password, denied,
			`redirect = "/login"`, `redirect = "${path}/"`, `drop = "reset"`,
			"backend = \"c\"\nmax_body = \"1MiB\"", "backend = \"files\"\nauth = \"staff\"")
		if !strings.HasPrefix(does, "drop") {
			does += fmt.Sprintf("\nresponse_headers { set = { X-Route = \"r%d\" } }", i)
		}
		text += fmt.Sprintf("route \"r%d\" {\n%s\n%s\n}\n", i, when, does)
	}
	return text
}

// outcome is what a client can see of a decision. A status of 0 is a connection that was ended.
type outcome struct {
	status                   int
	route, backend, location string
}

// predicted returns what a client gets according to d. Every file that d names exists.
func predicted(d *decision.Decision, loggedIn bool) outcome {
	switch {
	case d.Drop != "":
		return outcome{}
	case d.Auth != "" && d.Auth != "none" && !loggedIn:
		return outcome{status: http.StatusUnauthorized}
	case d.Status == http.StatusRequestEntityTooLarge:
		return outcome{status: d.Status}
	}
	for _, f := range d.Files {
		if f.Name != "/pub/index.html" && f.Name != "/admin/index.html" {
			continue
		}
		if f.Auth == "" {
			return outcome{status: f.Status}
		}
		if !loggedIn {
			return outcome{status: http.StatusUnauthorized}
		}
	}
	return outcome{cmp.Or(d.Status, http.StatusOK), d.Route, d.Backend, d.Location}
}

// skein route test says what the engine does, for random routes and random requests.
func TestRouteTestAgreesWithTheEngine(t *testing.T) {
	t.Parallel()
	named := func(name string) net.Addr {
		return kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
			io.Copy(io.Discard, q.Body)
			w.Header().Set("X-Backend", name)
		})
	}
	root := kit.Www(t, "")
	for _, dir := range []string{"pub", "admin"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		kit.Put(t, root, dir+"/index.html", []byte("index"))
	}
	b := named("b")
	r := kit.StartTLS(t, engine.Options{}, "https", "", b)
	ports := map[string]int{"https": r.Port(), "http": kit.FreePort(t)}
	top := kit.Staff + fmt.Sprintf(`list "proxies" { cidrs = ["127.0.0.1"] }
		map "hosts" {
			key     = host
			entries = { "www.example.com" = "c" }
		}
		backend "b" {
			server "s" { address = %q }
		}
		backend "c" {
			server "s" { address = %q }
		}
		backend "files" {
			files { root = %q }
		}`, b, named("c"), root)
	seeds, seen := uint64(20), map[int]int{}
	if os.Getenv("SKEIN_TEST_LONG") != "" {
		seeds = 200
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 1))
		site := randomSite(rng)
		c, diags := config.Parse("test.hcl", fmt.Appendf(nil, "frontend \"f\" {\nbind = [\"127.0.0.1\"]\nhttp = %d\nhttps = %d\ncertificates = \"main\"\n%s}\n%s",
			ports["http"], ports["https"], site, top))
		if c == nil {
			t.Fatalf("seed %d: %v\n%s", seed, diags, site)
		}
		if err := r.Engine.Apply(c); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			pick := func(from ...string) string { return from[rng.IntN(len(from))] }
			scheme, host, method := pick("http", "https"), pick("example.com", "www.example.com"), pick("GET", "GET", "HEAD", "PUT")
			target := pick(randomTarget(rng), randomTarget(rng), "/pub/", "/admin/", "/up/") + pick("", "", "?do=guest", "?do=guest&do=owner")
			var headers []string
			for _, h := range []string{"X-Role: guest", "X-Role: owner", "Authorization: " + kit.StaffLogin, "X-Forwarded-For: 198.51.100.7", "X-Forwarded-Proto: https"} {
				if rng.IntN(3) == 0 {
					headers = append(headers, h)
				}
			}
			body := ""
			if method == "PUT" {
				body = strings.Repeat("x", 2000)
				headers = append(headers, "Content-Length: 2000")
			}
			authority := fmt.Sprint(host, ":", ports[scheme])
			asked, bad := decision.NewRequest(scheme+"://"+authority+target, method, "127.0.0.1", "", headers)
			if bad != nil {
				t.Fatal(bad)
			}
			d, err := decision.Of(c, asked)
			if err != nil {
				t.Fatal(err)
			}
			want := predicted(d, asked.Header.Get("Authorization") != "")
			head := strings.Join(append([]string{method + " " + target + " HTTP/1.1", "Host: " + authority}, headers...), "\r\n")
			got := observed(t, scheme, ports[scheme], host, method, head+"\r\n\r\n"+body)
			if want.backend == "files" && got.backend == "" && (got.status == 200 || got.status == 301 || got.status == 400 || got.status == 404 || got.status == 405) {
				got.status, got.backend, got.location = 200, "files", "" // These depend on the directory.
			}
			if want.backend == "files" && method == "PUT" || len(d.Files) > 0 && got.status == 405 {
				continue // Files take no PUT, whichever of them would answer.
			}
			seen[got.status]++
			if got != want {
				t.Fatalf("seed %d, %s\n%s\nthe engine: %+v\nroute test: %+v\n%+v\n%s", seed, scheme, head, got, want, d, site)
			}
		}
	}
	for _, status := range []int{0, 200, 302, 308, 400, 401, 403, 404, 413} {
		if seen[status] == 0 {
			t.Errorf("no request has got %d: %v", status, seen)
		}
	}
}

// observed sends the request in text over a new connection.
func observed(t *testing.T, scheme string, port int, host, method, text string) outcome {
	t.Helper()
	c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if scheme == "https" {
		c = tls.Client(c, &tls.Config{InsecureSkipVerify: true, ServerName: host, CurvePreferences: []tls.CurveID{tls.X25519}})
	}
	io.WriteString(c, text)
	p, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: method})
	if err != nil {
		return outcome{}
	}
	return outcome{p.StatusCode, p.Header.Get("X-Route"), p.Header.Get("X-Backend"), p.Header.Get("Location")}
}
