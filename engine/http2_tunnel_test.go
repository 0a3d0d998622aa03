package engine_test

//lint:file-ignore SA1019 net/http sends no pseudo-header that its caller names

import (
	"bufio"
	"context"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"golang.org/x/net/http2"
)

// socketServer agrees to WebSockets on /chat, greets, and repeats what it hears in capitals until that ends. Elsewhere it answers like any server.
func socketServer(t *testing.T) net.Addr { return serveHTTP(t, socketHandler(t)) }

func socketHandler(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/chat" || q.Header.Get("Upgrade") != "websocket" {
			fmt.Fprintf(w, "%s %s %s", q.Method, q.Header.Get("Upgrade"), q.Proto)
			return
		}
		sum := sha1.Sum([]byte(q.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		accept := base64.StdEncoding.EncodeToString(sum[:])
		if q.Header.Get("X-Wrong") != "" {
			accept = "wrong"
		}
		c, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\nhello %s|",
			accept, q.Header.Get("Sec-WebSocket-Protocol"), q.Host)
		b := make([]byte, 64<<10)
		for {
			n, err := rw.Read(b)
			c.Write([]byte(strings.ToUpper(string(b[:n]))))
			if err != nil {
				io.WriteString(c, "|bye")
				return
			}
		}
	}
}

// connect opens a stream that is to become a tunnel for a protocol.
func (r *rig) connect(ctx context.Context, protocol, path string, body io.Reader, fields ...string) (*http.Response, error) {
	t := &http2.Transport{AllowHTTP: true, DialTLSContext: func(ctx context.Context, network, addr string, _ *tls.Config) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}}
	r.t.Cleanup(t.CloseIdleConnections)
	q, err := http.NewRequestWithContext(ctx, "CONNECT", "http://"+r.addr+path, body)
	if err != nil {
		return nil, err
	}
	q.Host = "shop.example.com"
	q.Header[":protocol"] = []string{protocol}
	for i := 0; i < len(fields); i += 2 {
		q.Header.Set(fields[i], fields[i+1])
	}
	return t.RoundTrip(q)
}

// Browsers open WebSockets on the HTTP/2 connection that they have. The server gets an ordinary Upgrade, and hears nothing before it has agreed.
func TestAWebSocketComesByHTTP2(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", socketServer(t)) })
	in, out := io.Pipe()
	go io.WriteString(out, "early ")
	resp, err := r.connect(t.Context(), "websocket", "/chat?room=1", in, "Sec-WebSocket-Protocol", "talk", "Sec-WebSocket-Version", "13")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Sec-WebSocket-Protocol") != "talk" || resp.Header.Get("Sec-WebSocket-Accept") != "" {
		t.Fatalf("%s %v", resp.Status, resp.Header)
	}
	from := bufio.NewReader(resp.Body)
	expect := func(want string) {
		t.Helper()
		b := make([]byte, len(want))
		if _, err := io.ReadFull(from, b); err != nil || string(b) != want {
			t.Fatalf("got %q, %v, want %q", b, err, want)
		}
	}
	expect("hello shop.example.com|EARLY ")
	io.WriteString(out, "more ")
	expect("MORE ")
	const size = 3 << 20 // beyond every window
	go func() {
		io.Copy(out, io.LimitReader(letters{}, size))
		out.Close()
	}()
	if n, err := io.Copy(io.Discard, io.LimitReader(from, size)); n != size || err != nil {
		t.Fatalf("%d bytes came back, %v", n, err)
	}
	expect("|bye")
	if _, err := from.ReadByte(); err != io.EOF {
		t.Errorf("the tunnel ended with %v", err)
	}
}

type letters struct{}

func (letters) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 'a'
	}
	return len(b), nil
}

// Only a server that has agreed makes a tunnel; any other good answer would look like one to the client.
func TestAStreamIsNoTunnelUnlessTheServerAgrees(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string {
		return strings.Replace(httpFrontend(port, "", socketServer(t)), "backend = \"b\"\n", `backend = "b"
  route "no" {
    path = "/no"
    respond { status = 403 }
  }
  route "fine" {
    path = "/fine"
    respond { status = 200 }
  }
`, 1)
	})
	for _, tc := range []struct {
		protocol, path string
		fields         []string
		want           int // 0: the stream is reset
	}{
		{"websocket", "/no", nil, 403},
		{"websocket", "/fine", nil, 0},
		{"websocket", "/other", nil, 0},
		{"websocket", "/chat", []string{"X-Wrong", "1"}, 502},
		{"not a protocol", "/chat", nil, 0},
	} {
		in, out := io.Pipe()
		resp, err := r.connect(t.Context(), tc.protocol, tc.path, in, tc.fields...)
		got := 0
		if err == nil {
			got = resp.StatusCode
			resp.Body.Close()
		}
		if got != tc.want {
			t.Errorf("%s %s: %d, %v, want %d", tc.protocol, tc.path, got, err, tc.want)
		}
		out.Close()
	}
}

// A tunnel in which nobody says anything ends when the backend's timeout for tunnels has passed.
func TestASilentTunnelOnAStreamEnds(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "timeouts { tunnel = "+brief+" }", socketServer(t)) })
	in, out := io.Pipe()
	defer out.Close()
	resp, err := r.connect(t.Context(), "websocket", "/chat", in)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); err == nil || string(b) != "hello shop.example.com|" {
		t.Errorf("got %q, %v", b, err)
	}
	if s := r.e.Stats().Frontends[0]; s.Failures[plan.ClientTimeout] != 1 {
		t.Errorf("failures %v", s.Failures)
	}
}

// A server that is spoken to in HTTP/2 is asked in HTTP/1.1 for what becomes a tunnel, whatever the client speaks.
func TestTunnelsToServersOfHTTP2(t *testing.T) {
	t.Parallel()
	for _, encrypted := range []bool{false, true} {
		s := &http.Server{Handler: socketHandler(t), Protocols: new(http.Protocols)}
		s.Protocols.SetHTTP1(true)
		s.Protocols.SetUnencryptedHTTP2(true)
		s.Protocols.SetHTTP2(true)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		more := "http2 = true"
		if encrypted {
			s.TLSConfig = &tls.Config{Certificates: []tls.Certificate{chain(t, ecKey(t), "x")}}
			more += "\n tls { verify = false }"
			go s.ServeTLS(l, "", "")
		} else {
			go s.Serve(l)
		}
		r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, more, l.Addr()) })
		if resp, body := overHTTP2(t, r, r.http2Client(false), request(t, "GET", "http://x/", nil)); body != "GET  HTTP/2.0" {
			t.Errorf("%s %q", resp.Status, body)
		}
		in, out := io.Pipe()
		resp, err := r.connect(t.Context(), "websocket", "/chat", in)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(out, "you")
		out.Close()
		if b, err := io.ReadAll(resp.Body); err != nil || string(b) != "hello shop.example.com|YOU|bye" {
			t.Errorf("over HTTP/2: %q, %v", b, err)
		}
		resp.Body.Close()
		c := r.dial()
		io.WriteString(c, "GET /chat HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n\r\nme")
		c.(*net.TCPConn).CloseWrite()
		if b, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(b), "HTTP/1.1 101 ") || !strings.HasSuffix(string(b), "\r\n\r\nhello x|ME|bye") {
			t.Errorf("over HTTP/1.1: %q, %v", b, err)
		}
	}
}
