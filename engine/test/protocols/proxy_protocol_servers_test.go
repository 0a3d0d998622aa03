package protocols_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/internal/proto/proxyproto"
)

// introducedListener is a server's, whose connections must begin with a PROXY header. It counts them.
type introducedListener struct {
	net.Listener
	mu    sync.Mutex
	count int
}

func (l *introducedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	l.count++
	l.mu.Unlock()
	return &introducedConn{Conn: c, in: bufio.NewReaderSize(c, proxyproto.MaxSize)}, nil
}

func (l *introducedListener) connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

// introducedConn takes the header off with the first read.
type introducedConn struct {
	net.Conn
	in   *bufio.Reader
	once sync.Once
	who  proxyproto.Client
	err  error
}

func (c *introducedConn) introduce() error {
	c.once.Do(func() {
		for size := 1; c.err == nil; size++ {
			b, err := c.in.Peek(size)
			if err != nil {
				c.err = err
				return
			}
			who, n, err := proxyproto.Parse(b)
			if c.err = err; n > 0 {
				c.who = who
				c.in.Discard(n)
				return
			}
		}
	})
	return c.err
}

func (c *introducedConn) Read(b []byte) (int, error) {
	if err := c.introduce(); err != nil {
		return 0, err
	}
	return c.in.Read(b)
}

type connKey struct{}

// serveIntroduced runs an HTTP server, with TLS or not, that answers with what the PROXY header of the connection says.
func serveIntroduced(t *testing.T, encrypted bool) *introducedListener {
	t.Helper()
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &introducedListener{Listener: plain}
	s := &http.Server{
		Protocols: new(http.Protocols),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if e, ok := c.(*tls.Conn); ok {
				c = e.NetConn()
			}
			return context.WithValue(ctx, connKey{}, c)
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			who := q.Context().Value(connKey{}).(*introducedConn).who
			fmt.Fprintf(w, "%v to %v; TLS %v %q %q %q", who.Source.Addr(), who.Destination, who.TLS, who.Version, who.Name, who.Protocol)
		}),
	}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { s.Close() })
	if encrypted {
		s.TLSConfig = &tls.Config{Certificates: kit.Cert(t, "app", "app.example").Chains}
		go s.ServeTLS(l, "", "")
	} else {
		go s.Serve(l)
	}
	return l
}

func hear(t *testing.T, c *http.Client, url string) string {
	t.Helper()
	resp, err := c.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Servers hear who the client is, by whatever version and protocol. Each client has a connection of its own there, which serves all its requests and ends
// when it leaves.
func TestServersAreToldWhoTheClientIs(t *testing.T) {
	t.Parallel()
	for i := range 16 {
		version, http2, encrypted, asked2 := 1+i&1, i&2 != 0, i&4 != 0, i&8 != 0
		origin := serveIntroduced(t, encrypted)
		more := fmt.Sprintf(" proxy_protocol = \"v%d\"\n http2 = %v\n", version, http2)
		if encrypted {
			more += " tls {\n verify = false\n}\n"
		}
		r := kit.StartTLS(t, engine.Options{}, "https", "", origin.Addr())
		text := strings.Replace(kit.FrontendTLS("https", r.Port(), "", origin.Addr()), "backend \"b\" {\n", "backend \"b\" {\n"+more, 1)
		if err := r.Engine.Apply(kit.Parse(t, text)); err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprintf("v%d, servers in HTTP/2 %v, with TLS %v, clients in HTTP/2 %v", version, http2, encrypted, asked2)
		clients := []string{"127.0.0.41", "127.0.0.42"}
		var open []*http.Client
		for _, from := range clients {
			open = append(open, r.ClientFrom(from, asked2, true))
		}
		for range 3 {
			for j, from := range clients {
				want := from + " to " + r.Addr + `; TLS false "" "" ""`
				if version == 2 {
					protocol := ""
					if asked2 {
						protocol = "h2"
					}
					want = fmt.Sprintf(`%s to %s; TLS true "TLSv1.3" "example.com" %q`, from, r.Addr, protocol)
				}
				if got := hear(t, open[j], "https://"+r.Addr+"/"); got != want {
					t.Errorf("%s: the server hears %q, want %q", name, got, want)
				}
			}
		}
		// A client may have two, because net/http gives one up if its writer is 50 ms late.
		if n, accepted := origin.connections(), r.Engine.Stats().Frontends[0].Connections; n != int(accepted) || n >= 3*len(clients) {
			t.Errorf("%s: %d connections for %d of the clients", name, n, accepted)
		}
		for _, c := range open {
			c.CloseIdleConnections()
		}
		kit.WaitFor(t, name+": the connections of those who have left to end", func() bool { return r.Engine.Stats().Loops[0].Servers == 0 })
		r.End()
	}
}

// Each request finds its server by balancing, and a connection there that is about its client.
func TestRequestsAreBalancedBehindAHeader(t *testing.T) {
	t.Parallel()
	for _, http2 := range []bool{false, true} {
		one, two := serveIntroduced(t, false), serveIntroduced(t, false)
		r := kit.Start(t, engine.Options{}, func(port int) string {
			return kit.HTTPFrontend(port, fmt.Sprintf(" proxy_protocol = \"v2\"\n http2 = %v\n", http2), one.Addr(), two.Addr())
		})
		for _, asked2 := range []bool{false, true} {
			c := r.ClientFrom("127.0.0.44", asked2, false)
			for range 10 {
				if got := hear(t, c, "http://"+r.Addr+"/"); !strings.HasPrefix(got, "127.0.0.44 ") {
					t.Errorf("the server hears %q", got)
				}
			}
		}
		servers := r.Engine.Stats().Backends[0].Servers
		if a, b := servers[0].Totals.Requests, servers[1].Totals.Requests; a != 10 || b != 10 {
			t.Errorf("HTTP/2 to servers %v: %d and %d requests, want 10 each", http2, a, b)
		}
		if a, b := one.connections(), two.connections(); a != 2 || b != 2 {
			t.Errorf("HTTP/2 to servers %v: %d and %d connections, want one for each client", http2, a, b)
		}
		r.End()
	}
}

// A server that speaks first hears the header, too, and in front of what the client says.
func TestSessionsBeginWithAHeader(t *testing.T) {
	t.Parallel()
	addr := kit.Serve(t, func(c net.Conn) {
		in := &introducedConn{Conn: c, in: bufio.NewReader(c)}
		if err := in.introduce(); err != nil {
			fmt.Fprint(c, err)
			return
		}
		fmt.Fprintf(c, "220 %v\r\n", in.who.Source.Addr())
		io.Copy(c, in)
	})
	r := kit.Start(t, engine.Options{}, func(port int) string {
		return kit.Frontend("tcp", port, " proxy_protocol = \"v1\"\n", addr)
	})
	c := r.DialFrom("127.0.0.43")
	in := bufio.NewReader(c)
	if line, err := in.ReadString('\n'); line != "220 127.0.0.43\r\n" {
		t.Fatalf("the server says %q, %v", line, err)
	}
	io.WriteString(c, "hello\n")
	if line, err := in.ReadString('\n'); line != "hello\n" {
		t.Errorf("the server answers %q, %v", line, err)
	}
}

// What a client does not need now keeps nobody else from a server that takes few connections.
func TestUnusedConnectionsOfOneClientMakeRoomForAnother(t *testing.T) {
	t.Parallel()
	origin := serveIntroduced(t, false)
	for _, loops := range []int{1, 2} {
		r := kit.Start(t, engine.Options{Loops: loops}, func(port int) string {
			text := kit.HTTPFrontend(port, " proxy_protocol = \"v2\"\n", origin.Addr())
			return strings.Replace(text, fmt.Sprintf("address = %q", origin.Addr()), fmt.Sprintf("address = %q\n max_connections = 1\n", origin.Addr()), 1)
		})
		for range 3 {
			for i := range 4 {
				from := fmt.Sprintf("127.0.0.%d", 50+i)
				if got := hear(t, r.ClientFrom(from, false, false), "http://"+r.Addr+"/"); !strings.HasPrefix(got, from+" ") {
					t.Errorf("%d loops: the server hears %q of %s", loops, got, from)
				}
			}
		}
		r.End()
	}
}

// What a proxy in front of us says of the client, servers are told as well; and what ends TLS there is HTTPS to them.
func TestWhatAProxyTellsIsPassedOn(t *testing.T) {
	t.Parallel()
	origin := serveIntroduced(t, false)
	r := kit.Start(t, engine.Options{}, func(port int) string {
		text := kit.HTTPFrontend(port, " proxy_protocol = \"v2\"\n", origin.Addr())
		return "list \"proxies\" {\n cidrs = \"127.0.0.40\"\n}\n" + strings.Replace(text, " backend = \"b\"\n", " backend = \"b\"\n proxy_protocol = \"proxies\"\n", 1)
	})
	ends := proxyproto.Endpoints{Source: netip.MustParseAddrPort("192.0.2.1:4711"), Destination: netip.MustParseAddrPort("198.51.100.2:443")}
	header := proxyproto.Append(nil, 2, &proxyproto.Client{Endpoints: ends, TLS: true, Version: "TLSv1.2", Name: "Shop.example.", Protocol: "http/1.1"})
	c := &introduced{r.DialFrom("127.0.0.40"), string(header), false}
	if got, want := talk(c, "http"), `192.0.2.1 to 198.51.100.2:443; TLS true "TLSv1.2" "shop.example" "http/1.1"`; got != want {
		t.Errorf("the server hears %q, want %q", got, want)
	}
}
