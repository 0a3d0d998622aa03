package healthcheck

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/proto/h1"

	"golang.org/x/sys/unix"
)

// askInTime makes one probe of m with its timeout.
func (m *member) askInTime(ctx context.Context) result {
	ctx, cancel := context.WithTimeout(ctx, m.pace.timeout)
	defer cancel()
	return m.ask(ctx)
}

// ask makes one probe of t and returns what it said, good or bad.
func ask(t *testing.T, target Target) (said string, good bool) {
	t.Helper()
	m := (&Checker{newProbe: newProbe}).newMember(target)
	r := m.askInTime(t.Context())
	return r.why, r.good
}

func ranges(fromTo ...int) (rs []config.StatusRange) {
	for i := 0; i < len(fromTo); i += 2 {
		rs = append(rs, config.StatusRange{From: fromTo[i], To: fromTo[i+1]})
	}
	return rs
}

func TestHTTPProbe(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "GET" || r.Header.Get("User-Agent") != "skein-check" {
			w.WriteHeader(http.StatusTeapot)
		}
		io.WriteString(w, "all is well")
	})
	mux.HandleFunc("/host", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host) })
	mux.HandleFunc("/query", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.RawQuery) })
	mux.HandleFunc("/down", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(503) })
	mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/down", http.StatusFound) })
	mux.HandleFunc("/long", func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, strings.Repeat("x", maxBody)+"needle")
	})
	mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "needle")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	s := httptest.NewServer(mux)
	defer s.Close()
	addr := netip.MustParseAddrPort(s.Listener.Addr().String())

	for _, c := range []struct {
		name  string
		check config.Check
		want  string
		good  bool
	}{
		{"plain", config.Check{Path: "/healthz"}, "HTTP 200", true},
		{"no path", config.Check{}, "HTTP 404, want 200-399", false},
		{"unavailable", config.Check{Path: "/down"}, "HTTP 503, want 200-399", false},
		{"redirects are answers", config.Check{Path: "/moved"}, "HTTP 302", true},
		{"ranges", config.Check{Path: "/down", Expect: config.Expect{Status: ranges(200, 200, 500, 599)}}, "HTTP 503", true},
		{"outside ranges", config.Check{Path: "/healthz", Expect: config.Expect{Status: ranges(204, 204, 300, 399)}},
			"HTTP 200, want 204, 300-399", false},
		{"body", config.Check{Path: "/healthz", Expect: config.Expect{Body: "well"}}, "HTTP 200", true},
		{"wrong body", config.Check{Path: "/healthz", Expect: config.Expect{Body: "ill"}},
			`HTTP 200, but "ill" is not in the first 11 bytes of the body`, false},
		{"beyond 64 KiB", config.Check{Path: "/long", Expect: config.Expect{Body: "needle"}},
			`HTTP 200, but "needle" is not in the first 65536 bytes of the body`, false},
		{"host", config.Check{Path: "/host", Host: "shop.example.com", Expect: config.Expect{Body: "shop.example.com"}}, "HTTP 200", true},
		{"default host", config.Check{Path: "/host", Expect: config.Expect{Body: addr.String()}}, "HTTP 200", true},
		{"query", config.Check{Path: "/query?deep=1", Expect: config.Expect{Body: "deep=1"}}, "HTTP 200", true},
		{"endless body", config.Check{Path: "/stream", Timeout: time.Second, Expect: config.Expect{Body: "needle"}}, "HTTP 200", true},
		{"slow", config.Check{Path: "/slow", Timeout: 50 * time.Millisecond}, "no response within 50ms", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.check.Kind = config.CheckHTTP
			if c.check.Timeout == 0 {
				c.check.Timeout = 10 * time.Second
			}
			if said, good := ask(t, Target{Address: addr, Check: &c.check}); said != c.want || good != c.good {
				t.Errorf("the probe says %q, good=%v; want %q, good=%v", said, good, c.want, c.good)
			}
		})
	}
}

func TestProbesSayWhatWentWrong(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // answers with nonsense, or not at all
		for i := 0; ; i++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if c.SetReadDeadline(time.Now().Add(10 * time.Second)); i%2 == 0 {
				c.Read(make([]byte, 4096))
				io.WriteString(c, "SSH-2.0-OpenSSH_9.2\r\n")
			} else {
				c.Read(make([]byte, 4096))
			}
			c.Close()
		}
	}()
	closed, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	dead := netip.MustParseAddrPort(closed.Addr().String())
	closed.Close()
	odd := netip.MustParseAddrPort(l.Addr().String())
	long := 10 * time.Second

	for _, c := range []struct {
		name string
		t    Target
		want string
		good bool
	}{
		{"not HTTP", Target{Address: odd, Check: &config.Check{Kind: config.CheckHTTP, Timeout: long}}, "malformed HTTP", false},
		{"no response", Target{Address: odd, Check: &config.Check{Kind: config.CheckHTTP, Timeout: long}}, "connection closed before the response was complete", false},
		{"tcp", Target{Address: odd, Check: &config.Check{Kind: config.CheckTCP, Timeout: long}}, "connected", true},
		{"tcp, refused", Target{Address: dead, Check: &config.Check{Kind: config.CheckTCP, Timeout: long}}, "connection refused", false},
		{"http, refused", Target{Address: dead, Check: &config.Check{Kind: config.CheckHTTP, Timeout: long}}, "connection refused", false},
		{"another port", Target{Address: dead, Check: &config.Check{Kind: config.CheckTCP, Timeout: long, Port: odd.Port()}}, "connected", true},
		{"no check, refused", Target{Address: dead}, "connection refused", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if said, good := ask(t, c.t); !strings.Contains(said, c.want) || good != c.good {
				t.Errorf("the probe says %q, good=%v; want %q, good=%v", said, good, c.want, c.good)
			}
		})
	}
}

// MySQL counts connections that end without a login and shuts the door after a hundred of them; mail servers log each one. So they never hear of
// a check: the first connection that the server accepts is the one that comes after it.
func TestServerProgramNeverHearsOfATCPCheck(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	target := Target{Address: netip.MustParseAddrPort(l.Addr().String()), Check: &config.Check{Kind: config.CheckTCP, Timeout: 10 * time.Second}}
	for range 3 {
		if said, good := ask(t, target); said != "connected" || !good {
			t.Fatalf("the probe says %q, good=%v", said, good)
		}
	}
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	first, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if got, want := first.RemoteAddr().String(), client.LocalAddr().String(); got != want {
		t.Errorf("the server accepted a connection from %s, want the client's from %s", got, want)
	}
}

// answerWith listens, and answers each request with the same bytes, whatever they are. Requests come out of the channel.
func answerWith(t *testing.T, answer string) (netip.AddrPort, <-chan string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	asked := make(chan string, 100)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			b := make([]byte, 4096)
			n, _ := c.Read(b)
			asked <- string(b[:n])
			io.WriteString(c, answer)
			c.Close()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String()), asked
}

func TestHTTPProbeAsksAsTheOperatorSays(t *testing.T) {
	addr, asked := answerWith(t, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n")
	for _, c := range []struct {
		check config.Check
		want  string
	}{
		{config.Check{Path: "/a?b"}, "GET /a?b HTTP/1.1\r\nHost: " + addr.String() + "\r\nUser-Agent: skein-check\r\nConnection: close\r\n\r\n"},
		{config.Check{Path: "/", Method: "HEAD", Host: "shop.example.com", Headers: []config.Header{{Name: "X-Key", Value: "1 2"}, {Name: "user-agent", Value: "probe"}}},
			"HEAD / HTTP/1.1\r\nHost: shop.example.com\r\nX-Key: 1 2\r\nuser-agent: probe\r\nConnection: close\r\n\r\n"},
		{config.Check{Path: "/", Method: "POST", Host: "a", Send: "ping"},
			"POST / HTTP/1.1\r\nHost: a\r\nUser-Agent: skein-check\r\nContent-Length: 4\r\nConnection: close\r\n\r\nping"},
		{config.Check{Path: "/", Method: "POST", Host: "a"},
			"POST / HTTP/1.1\r\nHost: a\r\nUser-Agent: skein-check\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"},
	} {
		c.check.Kind, c.check.Timeout = config.CheckHTTP, 10*time.Second
		if said, good := ask(t, Target{Address: addr, Check: &c.check}); said != "HTTP 200" || !good {
			t.Errorf("%q: the probe says %q, good=%v", c.want, said, good)
		}
		if got := <-asked; got != c.want {
			t.Errorf("the probe sent %q, want %q", got, c.want)
		}
	}
}

// A server is well if clients get its answers: those that traffic takes are good, those that it refuses are not.
func TestHTTPProbeJudgesAnswersAsTrafficDoes(t *testing.T) {
	for _, c := range []struct {
		answer, want string
		good         bool
	}{
		{"HTTP/1.1 200 OK\nContent-Length: 4\n\nwell", "HTTP 200", true},
		{"HTTP/1.1 200 OK\r\nContent-Length: 4, 4\r\nX-Old: a\r\n b\r\n\r\nwell", "HTTP 200", true},
		{"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.0 200\r\n\r\nwell", "HTTP 200", true},
		{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\nwe\r\n2\r\nll\r\n0\r\n\r\n", "HTTP 200", true},
		{"HTTP/1.1 200 OK\r\nContent-Length: 4\r\nContent-Length: 5\r\n\r\nwell", "malformed HTTP", false},
		{"HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\nwell", "malformed HTTP", false},
		{"HTTP/1.1 200 OK\r\nX: a\x00b\r\n\r\nwell", "HTTP 200", true},
		{"HTTP/1.0 200 OK\nTransfer-Encoding: chunked\n\n4 \nwell\n0\n", "HTTP 200", true},
		{"HTTP/1.1 200 OK\r\nX: a\rb\r\n\r\nwell", "malformed HTTP", false},
		{"HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: a\r\n\r\nwell", "malformed HTTP", false},
		{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nwell", "malformed HTTP", false},
		{"HTTP/1.1 200 OK\r\nContent-Le", "connection closed before the response was complete", false},
		{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nwe", "connection closed before the response was complete", false},
	} {
		addr, _ := answerWith(t, c.answer)
		check := &config.Check{Kind: config.CheckHTTP, Timeout: 10 * time.Second, Path: "/", Expect: config.Expect{Body: "well"}}
		if said, good := ask(t, Target{Address: addr, Check: check}); !strings.Contains(said, c.want) || good != c.good {
			t.Errorf("%q: the probe says %q, good=%v; want %q, good=%v", c.answer, said, good, c.want, c.good)
		}
	}
}

func TestICMPProbe(t *testing.T) {
	for _, addr := range []string{"127.0.0.1", "::1"} {
		t.Run(addr, func(t *testing.T) {
			ip := netip.MustParseAddr(addr)
			if l, err := net.Listen("tcp", netip.AddrPortFrom(ip, 0).String()); err != nil {
				t.Skipf("this machine has no %s: %v", addr, err)
			} else {
				l.Close()
			}
			check := &config.Check{Kind: config.CheckICMP, Timeout: 10 * time.Second}
			m := (&Checker{newProbe: newProbe}).newMember(Target{Address: netip.AddrPortFrom(ip, 80), Check: check})
			switch r := m.askInTime(t.Context()); {
			case r.void && strings.Contains(r.why, "net.ipv4.ping_group_range"):
				t.Skip(r.why)
			case !r.good || r.why != "echo reply":
				t.Errorf("the probe says %q, good=%v; want an echo reply", r.why, r.good)
			}
		})
	}
}

func TestEchoStopsAtItsDeadline(t *testing.T) {
	conn, e, err := listenEcho(netip.MustParseAddr("127.0.0.1"))
	if errors.Is(err, errNotPermitted) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Unix(1, 0))
	if err := e.ping(conn, netip.MustParseAddr("127.0.0.1")); err == nil {
		t.Error("ping returned without an error after its deadline")
	}
}

// A server that is spoken to in TLS is asked in TLS, and believed only with a certificate that traffic would take, too.
func TestChecksSpeakTLSWhereTrafficDoes(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) }))
	defer s.Close()
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	for _, c := range []struct {
		tls  config.BackendTLS
		said string
		good bool
	}{
		{config.BackendTLS{Unchecked: true}, "HTTP 204", true},
		{config.BackendTLS{CA: ca}, "HTTP 204", true},
		{config.BackendTLS{CA: ca, Name: "other.example"}, "not other.example", false},
		{config.BackendTLS{}, "unknown authority", false},
	} {
		target := Target{Address: netip.MustParseAddrPort(s.Listener.Addr().String()), TLS: &c.tls, Check: &config.Check{Kind: config.CheckHTTP, Timeout: 10 * time.Second}}
		if said, good := ask(t, target); !strings.Contains(said, c.said) || good != c.good {
			t.Errorf("%+v: %q, %v; want %q", c.tls.Name, said, good, c.said)
		}
	}
}

// A check says whether it speaks TLS where traffic passes servers' own TLS on, or asks another port.
func TestChecksSayWhetherTheySpeakTLS(t *testing.T) {
	answer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) })
	secure, clear := httptest.NewTLSServer(answer), httptest.NewServer(answer)
	defer secure.Close()
	defer clear.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	yes, no := true, false
	for _, c := range []struct {
		kind   config.CheckKind
		tls    *config.BackendTLS // of traffic
		says   *bool
		server *httptest.Server
		said   string
	}{
		{config.CheckHTTP, nil, &yes, secure, "HTTP 204"},
		{config.CheckTCP, nil, &yes, secure, "speaks TLS"},
		{config.CheckHTTP, &config.BackendTLS{}, &no, clear, "HTTP 204"},
		{config.CheckHTTP, &config.BackendTLS{Unchecked: true}, &yes, secure, "HTTP 204"},
	} {
		b := &config.Backend{Name: "b", TLS: c.tls, Check: &config.Check{Kind: c.kind, TLS: c.says, Timeout: 10 * time.Second},
			Servers: []*config.Server{{Name: "s", Address: netip.MustParseAddrPort(c.server.Listener.Addr().String())}}}
		if said, good := ask(t, Targets(&config.Config{Backends: []*config.Backend{b}})[0]); !good || said != c.said {
			t.Errorf("%s, tls = %v: %q, %v; want %q", c.kind, *c.says, said, good, c.said)
		}
	}
}

// A server that asks for a certificate is shown the one that traffic shows.
func TestChecksShowACertificateWhereTrafficDoes(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) }))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	defer s.Close()
	for _, good := range []bool{false, true} {
		c := &Checker{newProbe: newProbe}
		if good {
			c.SetCertificates(map[string][]tls.Certificate{"own": s.TLS.Certificates})
		}
		said, err := c.newMember(Target{Address: netip.MustParseAddrPort(s.Listener.Addr().String()), TLS: &config.BackendTLS{Unchecked: true, Certificate: "own"},
			Check: &config.Check{Kind: config.CheckHTTP, Timeout: 10 * time.Second}}).probe(t.Context())
		if (err == nil) != good || !good && !strings.Contains(err.Error(), `no certificate "own" for this`) {
			t.Errorf("%v: %q, %v", good, said, err)
		}
	}
}

// A full backlog drops SYNs, so the connection stays under way until its context ends.
func TestAConnectionUnderWayEndsWithItsContext(t *testing.T) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	defer syscall.Close(fd)
	if err := errors.Join(err, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	addr := connecting{fd: fd}.local()
	first, err := dial(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	for n := 0; n <= 0; { // The first connection is in the backlog.
		n, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := tcpProbe(addr)(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want the end of the context", err)
	}
	late, err := beginConnect(addr, false)
	if err := errors.Join(err, syscall.Listen(fd, 8)); err != nil {
		t.Fatal(err)
	}
	conn, err := late.wait(t.Context())
	if err != nil {
		t.Fatalf("after the repeated SYN: %v", err)
	}
	conn.Close()
}

func TestABodyThatEndsBeforeItsLengthIsAnError(t *testing.T) {
	var p h1.Response
	p.Body, p.Length = h1.Length, 4
	for body, want := range map[string]error{"abc": io.ErrUnexpectedEOF, "abcd": nil} {
		if _, err := io.ReadAll(bodyOf(&p, strings.NewReader(body))); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", body, err, want)
		}
	}
}
