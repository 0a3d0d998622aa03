package engine_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/plan"
	outcomes "github.com/skeinlb/skein/internal/outcome"
)

// visitWith sends a request with further headers, and returns all that comes.
func visitWith(c net.Conn, headers string) string {
	fmt.Fprintf(c, "GET /cart/17 HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n%s\r\n", headers)
	b, _ := io.ReadAll(c)
	return string(b)
}

func TestHalfOfTwentyClientsFail(t *testing.T) {
	t.Parallel()
	app := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		switch fault := q.Header.Get("Fault"); fault {
		case "status_5xx":
			w.WriteHeader(http.StatusInternalServerError)
		case "server_closed", "server_malformed":
			c, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(c, map[string]string{"server_malformed": "nonsense\r\n\r\n"}[fault])
			c.Close()
		case "grpc_failed", "grpc_rejected":
			w.Header().Set("Trailer", "Grpc-Status, Grpc-Message")
			http.NewResponseController(w).Flush()
			w.Header().Set("Grpc-Status", map[string]string{"grpc_failed": "14", "grpc_rejected": "5"}[fault])
			w.Header().Set("Grpc-Message", "no%20database")
		case "response_timeout":
			<-q.Context().Done()
		}
	})
	text := func(port int) string {
		var routes, backends string
		for name, body := range map[string]string{
			"connect_refused":  fmt.Sprintf(`server "s" { address = "127.0.0.1:%d" }`, kit.FreePort(t)),
			"connect_error":    fmt.Sprintf("tls { name = \"app\" }\nserver \"s\" { address = %q }", app),
			"response_timeout": fmt.Sprintf("timeouts { response = \"10ms\" }\nserver \"s\" { address = %q }", app),
			"no_server":        fmt.Sprintf("server \"s\" {\naddress = %q\nweight = 0\n}", app),
		} {
			routes += fmt.Sprintf("route %[1]q {\nhost = \"shop.test\"\nheader = { Fault = %[1]q }\nbackend = %[1]q\n}\n", name)
			backends += fmt.Sprintf("backend %q {\n%s\n}\n", name, body)
		}
		return fmt.Sprintf(`frontend "web" {
  bind         = "127.0.0.1"
  https        = %d
  certificates = "shop"
  %s
  route "login" {
    host    = "shop.test"
    header  = { Fault = "auth_service" }
    auth    = "login"
    backend = "app"
  }
  rule "preview" {
    header        = { Preview = "1" }
    expect_errors = true
  }
  route "maintenance" {
    header = { Fault = "as_configured" }
    respond { status = 503 }
  }
  route "shop" {
    host    = "shop.test"
    backend = "app"
  }
}
forward_auth "login" { url = "http://127.0.0.1:%d/" }
backend "app" {
  server "s" { address = %q }
}
%s`, port, routes, kit.FreePort(t), app, backends)
	}
	r := kit.Start(t, engine.Options{Loops: 2, Counts: true}, func(port int) string { return kit.HTTPFrontend(port, "", app) })
	port := kit.FreePort(t)
	r.Addr = fmt.Sprint("127.0.0.1:", port)
	r.Engine.SetCertificates([]*engine.Certificate{kit.Cert(t, "shop", "shop.test")})
	if err := r.Engine.Apply(kit.Parse(t, text(port))); err != nil {
		t.Fatal(err)
	}
	with := func(headers string) kit.Visitor {
		return func(c net.Conn) {
			visitWith(tls.Client(c, &tls.Config{ServerName: "shop.test", InsecureSkipVerify: true}), headers)
		}
	}
	alert := "tls: bad certificate] [] []"
	check := func(cause outcomes.Cause, where string, bad kit.Visitor) {
		var got, want string
		for _, f := range r.Findings(with(""), bad) {
			got += fmt.Sprintln(f.Cause(), f.Where()+f.Paths.Most(f.Affected), f.Affected)
			evidence := fmt.Sprint(f.Errors.Ranked(), f.Statuses.Ranked(), f.Methods.Ranked())
			if part := map[outcomes.Cause]string{
				"status_5xx": "[] [500] [GET]", "connect_error": "does not look like a TLS handshake] [50",
				"client_alert": alert, "grpc_failed": "[UNAVAILABLE: no database] [200]",
			}[cause]; !strings.Contains(evidence, part) {
				t.Errorf("%s: the evidence is %s, want %q in it", cause, evidence, part)
			}
		}
		if where != "" {
			want = fmt.Sprintln(cause, where, 100)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", cause, got, want)
		}
	}
	for cause := range strings.FieldsSeq("status_5xx grpc_failed server_closed server_malformed response_timeout connect_refused connect_error no_server auth_service") {
		check(outcomes.Cause(cause), "shop.test/cart/*", with("Fault: "+cause+"\r\n"))
	}
	check("client_alert", "shop.test", func(c net.Conn) { tls.Client(c, &tls.Config{ServerName: "shop.test"}).Handshake() })
	alert = "as OpenSSL sends when it rejects the certificate] [] []"
	check("client_alert", "shop.test", func(c net.Conn) {
		tls.Client(&plainAlerter{Conn: c}, &tls.Config{ServerName: "shop.test"}).Handshake()
	})
	check("handshake_failed", "frontend web", func(c net.Conn) { visitWith(c, "") })
	check("client_malformed", "frontend web", with("no colon\r\n"))
	check(outcomes.AsConfigured, "", with("Fault: as_configured\r\n"))
	check(outcomes.CallRejected, "", with("Fault: grpc_rejected\r\n"))
	check(outcomes.Expected, "", with("Fault: status_5xx\r\nPreview: 1\r\n"))
	check(outcomes.Empty, "", func(net.Conn) {})
}

// plainAlerter sends the alert unknown_ca without encryption, in the place of all that follows the
// ClientHello. OpenSSL does that in TLS 1.3.
type plainAlerter struct {
	net.Conn
	greeted bool
}

func (c *plainAlerter) Write(b []byte) (int, error) {
	if c.greeted {
		_, err := c.Conn.Write([]byte{21, 3, 3, 0, 2, 2, 48})
		return len(b), err
	}
	c.greeted = true
	return c.Conn.Write(b)
}

func TestARefusedCallKeepsItsServersWords(t *testing.T) {
	t.Parallel()
	app := kit.ServeHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Grpc-Status", "16")
		w.Header().Set("Grpc-Message", "invalid ticket")
	})
	r := kit.Start(t, engine.Options{Counts: true}, func(port int) string { return kit.HTTPFrontend(port, "", app) })
	r.VisitAs(0, func(c net.Conn) {
		io.WriteString(c, "POST /KV/Put HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
		io.ReadAll(c)
	})
	var got string
	for _, c := range r.Engine.Outcomes() {
		if c.Cause != outcomes.Connected {
			got += fmt.Sprint(c.Cause, " ", c.Detail)
		}
	}
	if want := "grpc_refused UNAUTHENTICATED: invalid ticket"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSitesWithTheSameHostAreCountedApart(t *testing.T) {
	t.Parallel()
	servers, other := fmt.Sprintf("servers = %q", kit.Named(t, "app")), kit.FreePort(t)
	r := kit.Start(t, engine.Options{Counts: true}, func(port int) string {
		return kit.LoopbackSite("a.test", port, servers) + kit.LoopbackSite("a.test", other, servers)
	})
	r.VisitAs(0, func(c net.Conn) {
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n") // A failure counts nothing.
		_, _ = io.ReadAll(c)
	})
	var got string
	for _, c := range r.Engine.Outcomes() {
		if c.Cause != outcomes.Connected {
			got += c.Site
		}
	}
	if want := fmt.Sprint("a.test-", r.Port()); got != want {
		t.Errorf("the request is counted under %q, want %q", got, want)
	}
}

// Certbot listens only during an order, and scanners ask for its path all day.
func TestAChallengeThatFindsNoServerIsNoFailure(t *testing.T) {
	t.Parallel()
	broken := kit.ServeHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	for _, c := range []struct {
		path   string
		server net.Addr
		want   outcomes.Cause
	}{
		{plan.ChallengePath + "*", kit.Dead(t), outcomes.Expected},
		{plan.ChallengePath + "*", broken, outcomes.Status5xx},
		{"/.well-known/*", kit.Dead(t), "connect_refused"},
	} {
		route := fmt.Sprintf("route %q {; servers = %q; retries { attempts = 0 }; }", c.path, c.server)
		r := kit.Start(t, engine.Options{Counts: true}, func(port int) string {
			return kit.LoopbackSite("a.test", port, route)
		})
		r.VisitAs(0, func(conn net.Conn) {
			fmt.Fprintf(conn, "GET %sx HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n", plan.ChallengePath)
			_, _ = io.ReadAll(conn) // A failure counts nothing.
		})
		var got outcomes.Cause
		for _, cell := range r.Engine.Outcomes() {
			if cell.Cause != outcomes.Connected && cell.Cause != outcomes.Waiting {
				got += cell.Cause
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", route, got, c.want)
		}
	}
}

// A stream of events may be silent for long, but a body of a known length has no reason to.
func TestAClientThatLeavesAStalledBodyHasGivenUp(t *testing.T) {
	t.Parallel()
	app := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/events" {
			w.Header().Set("Content-Length", "100")
		}
		if q.URL.Path != "/head" {
			io.WriteString(w, "begun")
		}
		http.NewResponseController(w).Flush()
		<-q.Context().Done()
	})
	r := kit.Start(t, engine.Options{Counts: true}, func(port int) string { return kit.HTTPFrontend(port, "", app) })
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	var bodies []io.Closer
	for _, path := range []string{"/body", "/events", "/head"} {
		p, err := (&http.Client{Transport: transport}).Get("http://" + r.Addr + path)
		if err != nil {
			t.Fatal(err)
		}
		bodies = append(bodies, p.Body)
	}
	time.Sleep(outcomes.WaitingAfter + time.Second)
	for _, b := range bodies {
		b.Close()
	}
	got := map[string]string{}
	kit.WaitFor(t, "an outcome for each request", func() bool {
		for _, c := range r.Engine.Outcomes() {
			for _, a := range c.Samples {
				if a.Path != "" && c.Cause != outcomes.Waiting {
					got[a.Path] = fmt.Sprint(c.Cause, " ", a.Took >= outcomes.WaitingAfter && c.Cause == outcomes.GaveUp)
				}
			}
		}
		return len(got) == len(bodies)
	})
	if want := "map[/body:gave_up true /events:client_closed false /head:gave_up true]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestHalfOfTwentySessionsGetNoData(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, func(c net.Conn) {
		b := make([]byte, 1)
		if c.Read(b); b[0] == 'y' {
			c.Write(b)
		}
	})
	r := kit.Start(t, engine.Options{Counts: true}, func(port int) string { return kit.Frontend("tcp", port, "", server) })
	says := func(word string) kit.Visitor {
		return func(c net.Conn) { io.WriteString(c, word); io.ReadAll(c) }
	}
	if got := r.Findings(says("y"), says("n")); len(got) != 1 || got[0].Cause() != outcomes.NoData || fmt.Sprint(got[0].FailingServers) != "[b/s1]" {
		t.Errorf("got %+v", got)
	}
}

func TestBansOfOperatorsAndOfLimits(t *testing.T) {
	t.Parallel()
	app := kit.ServeHTTP(t, http.NotFound)
	r := kit.Start(t, engine.Options{Counts: true}, func(port int) string {
		return "list \"cdn\" { cidrs = [\"127.0.1.1\"] }\nlimit \"guess\" {\nerrors = \"5/h\"\nban = \"1h\"\n}\n" +
			strings.Replace(kit.HTTPFrontend(port, "", app), "{\n", "{\ntrusted = \"cdn\"\nlimit = \"guess\"\n", 1)
	})
	status := func(client int, headers string) (code int) {
		r.VisitAs(client, func(c net.Conn) { fmt.Sscanf(visitWith(c, headers), "HTTP/1.1 %d", &code) })
		return code
	}
	r.Engine.SetList(config.Bans, []config.ListEntry{{Prefix: netip.MustParsePrefix("127.0.1.2/32"), In: true}})
	if got := [...]int{status(1, ""), status(0, "X-Forwarded-For: 127.0.1.2\r\n"), status(0, "")}; got != [...]int{0, 403, 404} {
		t.Errorf("the banned client, the same behind the proxy, and the proxy get %v", got)
	}
	for _, c := range r.Engine.Outcomes() { // A revision would be blamed for any other refusal.
		if c.Cause != outcomes.Banned && c.Cause != outcomes.NotFound {
			t.Errorf("a ban counts as %s", c.Cause)
		}
	}
	kit.WaitFor(t, "the limit's ban", func() bool { return status(2, "") == 429 })
	var banned []string
	r.Engine.Bans(nil, func(b plan.Ban) bool {
		banned = append(banned, b.Limit+" "+b.Client.String())
		return true
	})
	if got := status(2, ""); fmt.Sprint(banned) != "[guess 127.0.1.3]" || got != 404 {
		t.Errorf("after lifting %v, the client gets %d", banned, got)
	}
}

func TestADatagramWithoutItsReplyHasFailed(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for more, want := range map[string]outcomes.Class{"responses = 1": outcomes.Failed, "": outcomes.Served} {
		r := kit.Start(t, engine.Options{Counts: true}, func(port int) string {
			return strings.Replace(kit.Frontend("udp", port, "", silent.LocalAddr()), "{\n", "{\ntimeouts { idle = \"10ms\" }\n"+more+"\n", 1)
		})
		c, err := net.Dial("udp", r.Addr)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "?")
		c.Close()
		var cells []outcomes.Cell
		kit.WaitFor(t, "the outcome", func() bool {
			cells = r.Engine.Outcomes()
			return len(cells) > 0
		})
		if got := cells[0].Cause.Class(false); got != want || cells[0].Server != "b/s1" {
			t.Errorf("%q: got %+v, want %v", more, cells[0], want)
		}
	}
}
