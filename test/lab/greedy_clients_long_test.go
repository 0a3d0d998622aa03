//go:build e2e && long

package lab

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// greedyEnv makes the test's binary a crowd of greedy clients. It has their kind, number and time.
// In the test's own process their goroutines would delay the modest client and its server.
const greedyEnv = "SKEIN_TEST_GREEDY"

func init() {
	var name string
	var clients int
	var length time.Duration
	if _, err := fmt.Sscanf(os.Getenv(greedyEnv), "%q %d %d", &name, &clients, &length); err != nil {
		return
	}
	kinds := greedy{secure: &tls.Config{InsecureSkipVerify: true, ServerName: "lab.example.com"}}.kinds()
	kinds[slices.IndexFunc(kinds, func(k greedyKind) bool { return k.name == name })].run(clients, length)
	os.Exit(0)
}

type greedyKind struct {
	name    string
	clients int   // for 256 MiB
	sockets int64 // One client takes so many in the agent.
	act     func(context.Context)
}

// run keeps so many clients at work. One that is refused comes again within a second.
func (k greedyKind) run(clients int, length time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), length)
	defer cancel()
	var wg sync.WaitGroup
	for range clients {
		wg.Go(func() {
			for pause := length / 4; ctx.Err() == nil; pause = time.Second {
				time.Sleep(rand.N(min(pause, 2*time.Second)))
				k.act(ctx)
			}
		})
	}
	wg.Wait()
}

// greedy makes clients that send or ask for much, and take nothing.
type greedy struct {
	secure *tls.Config
	dialer net.Dialer
	delay  time.Duration // of each read from a connection of HTTP/2
}

// far returns clients whose windows grow, because they react late.
func (g greedy) far() greedy {
	g.delay = 100 * time.Millisecond
	return g
}

type delayedConn struct {
	net.Conn
	delay time.Duration
}

func (c delayedConn) Read(p []byte) (int, error) {
	defer time.Sleep(c.delay)
	return c.Conn.Read(p)
}

func (g greedy) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := g.dialer.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return delayedConn{c, g.delay}, nil
}

func (g greedy) kinds() []greedyKind {
	const upload = "POST %s HTTP/1.1\r\nHost: lab.example.com\r\nContent-Length: 999999999\r\n\r\n"
	return []greedyKind{
		{"unfinished heads", 6000, 1, g.raw(81, "GET / HTTP/1.1\r\nHost: a\r\nX: "+strings.Repeat("x", 30<<10), false)},
		{"uploads over HTTP/1.1", 3000, 2, g.raw(443, fmt.Sprintf(upload, "/upload"), true)},
		{"buffered uploads", 1000, 2, g.raw(81, fmt.Sprintf(upload, "/buffered"), true)},
		{"downloads over HTTP/1.1", 3000, 2, g.raw(443, "GET / HTTP/1.1\r\nHost: lab.example.com\r\n\r\n", false)},
		{"uploads over HTTP/2", 200, 61, g.streams(2, 60, "POST", "/upload")},
		{"far uploads that stall", 60, 3, g.far().streams(2, 2, "POST", "/tiring")},
		{"compressed downloads", 30, 61, g.streams(2, 60, "GET", "/packed")},
		{"uploads over HTTP/3", 60, 61, g.streams(3, 60, "POST", "/upload")},
		{"HTTP/3 uploads that stall", 60, 3, g.streams(3, 2, "POST", "/tiring")},
		{"downloads over HTTP/3", 60, 61, g.streams(3, 60, "GET", "/")},
		{"streams of TCP", 3000, 2, g.raw(444, "x", true)},
		{"responses for the cache", 8, 2, g.fills},
		{"flows of UDP", 10, 2, g.flows},
	}
}

// greedyText compresses to about a half.
var greedyText = func() (b []byte) {
	for len(b) < 64<<10 {
		b = strconv.AppendUint(append(b, ' '), rand.Uint64(), 10)
	}
	return b
}()

type endlessBody struct{}

func (endlessBody) Read(p []byte) (int, error) { return copy(p, greedyText), nil }

// raw writes head to a port, then a body if there is one, and reads nothing.
func (g greedy) raw(port uint16, head string, body bool) func(context.Context) {
	return func(ctx context.Context) {
		c, err := g.dialer.DialContext(ctx, "tcp4", netip.AddrPortFrom(vip, port).String())
		if err != nil {
			return
		}
		defer c.Close()
		_ = c.(*net.TCPConn).SetLinger(0)
		defer context.AfterFunc(ctx, func() { c.Close() })()
		to := c
		if port != 81 {
			to = tls.Client(c, g.secure)
		}
		if _, err = io.WriteString(to, head); err == nil && body {
			_, _ = io.Copy(struct{ io.Writer }{to}, endlessBody{})
		} else if err == nil {
			<-ctx.Done()
		}
	}
}

// streams sends n requests at once on one connection of HTTP/2 or HTTP/3, and reads no response.
func (g greedy) streams(version, n int, method, path string) func(context.Context) {
	return func(ctx context.Context) {
		t := &http.Transport{
			TLSClientConfig: g.secure.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1, DisableCompression: true,
			HTTP2:       &http.HTTP2Config{MaxReceiveBufferPerStream: 16 << 10},
			DialContext: g.dial,
		}
		client, end := &http.Client{Transport: t}, t.CloseIdleConnections
		if version == 3 {
			t := &http3.Transport{TLSClientConfig: g.secure, QUICConfig: &quic.Config{InitialStreamReceiveWindow: 16 << 10}}
			client.Transport, end = t, func() { t.Close() }
		}
		defer end()
		var wg sync.WaitGroup
		for range n {
			wg.Go(func() {
				var body io.Reader
				if method == "POST" {
					body = endlessBody{}
				}
				req, _ := http.NewRequestWithContext(ctx, method, fmt.Sprintf("https://%v%s", netip.AddrPortFrom(vip, 443), path), body)
				req.Header.Set("Accept-Encoding", "zstd")
				if resp, err := client.Do(req); err == nil {
					defer resp.Body.Close()
					if resp.StatusCode == http.StatusOK {
						<-ctx.Done()
					}
				}
			})
		}
		wg.Wait()
	}
}

// fills downloads one new cacheable response after the other.
func (g greedy) fills(ctx context.Context) {
	t := &http.Transport{DialContext: g.dialer.DialContext}
	defer t.CloseIdleConnections()
	for ctx.Err() == nil {
		req, _ := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("http://%v:81/cached/%d", vip, rand.Uint64()), nil)
		resp, err := t.RoundTrip(req)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
}

// flows sends each datagram from a new port.
func (g greedy) flows(ctx context.Context) {
	for i := 0; i < 100 && ctx.Err() == nil; i++ {
		if c, err := g.dialer.DialContext(ctx, "udp4", netip.AddrPortFrom(vip, 53).String()); err == nil {
			_, _ = c.Write([]byte("x"))
			c.Close()
		}
	}
}
