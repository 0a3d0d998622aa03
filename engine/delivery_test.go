package engine_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/engine"
)

// slowTimeout is every timeout of these tests. A slowReader takes less in that time than any buffer
// on the way holds, so nothing can be written meanwhile, although bytes are delivered.
const slowTimeout = 2 * time.Second

// slowReader reads 10 kB a second for longer than the timeout, and then as fast as it can.
type slowReader struct {
	io.Reader
	taken int
}

func (r *slowReader) Read(b []byte) (int, error) {
	if r.taken < 35_000 {
		b = b[:min(len(b), 500)]
		time.Sleep(50 * time.Millisecond)
	}
	n, err := r.Reader.Read(b)
	r.taken += n
	return n, err
}

type slowConn struct {
	net.Conn
	slow slowReader
}

func (c *slowConn) Read(b []byte) (int, error) { return c.slow.Read(b) }

func slowClient(t *testing.T, r *rig, http2 bool) *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		c := r.dialNarrow()
		return &slowConn{c, slowReader{Reader: c}}, nil
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func serveZeros(t *testing.T, size int64) net.Addr {
	return serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { io.CopyN(w, zeros{}, size) })
}

func TestNoTimeoutCutsASteadySlowReader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mode, timeout string
		http2         bool
		size          int64
	}{
		{"http", "client", false, 4 << 20},
		{"http", "client", true, 4 << 20},
		{"tcp", "client", false, 4 << 20},
		{"http", "idle", false, 50_000}, // The kernel takes all of it at once.
		{"http", "idle", true, 200_000},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			r := start(t, engine.Options{}, func(port int) string {
				text := frontend(c.mode, port, "", serveZeros(t, c.size))
				return withTimeouts(text, fmt.Sprintf("%s = %q", c.timeout, slowTimeout))
			})
			client := slowClient(t, r, c.http2)
			for range 2 {
				p, err := client.Get("http://" + r.addr)
				if err != nil {
					t.Fatal(err)
				}
				if n, err := io.Copy(io.Discard, p.Body); n != c.size {
					t.Fatalf("got %d bytes: %v", n, err)
				}
			}
			if n := r.e.Stats().Frontends[0].Connections; n != 1 {
				t.Errorf("the client needed %d connections", n)
			}
		})
	}
}

func TestNoTimeoutCutsASteadySlowReaderOfHTTP3(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	lines := fmt.Sprintf("http3 = true\ntimeouts { client = %q }", slowTimeout)
	r := startTLS(t, engine.Options{}, "https", lines, serveZeros(t, size))
	transport := &http3.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		QUICConfig:      &quic.Config{InitialStreamReceiveWindow: 4096},
	}
	defer transport.Close()
	p, err := transport.RoundTrip(request(t, "GET", "https://"+r.addr, nil))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, &slowReader{Reader: p.Body}); n != size {
		t.Errorf("got %d bytes: %v", n, err)
	}
}

func TestNoTimeoutCutsAServerThatReadsSlowly(t *testing.T) {
	t.Parallel()
	for timeout, size := range map[string]int{"server": 16 << 20, "response": 50_000} {
		t.Run(timeout, func(t *testing.T) {
			t.Parallel()
			server := serveNarrow(t, func(c net.Conn) {
				requests(func(q *http.Request, _ int, _ net.Conn) string {
					return okay(fmt.Sprint(q.ContentLength))
				})(&slowConn{c, slowReader{Reader: c}})
			})
			r := start(t, engine.Options{}, func(port int) string {
				return httpFrontend(port, fmt.Sprintf("timeouts { %s = %q }", timeout, slowTimeout), server)
			})
			p, err := plainClient(t).Post("http://"+r.addr, "", strings.NewReader(strings.Repeat("x", size)))
			if err != nil {
				t.Fatal(err)
			}
			if body, _ := io.ReadAll(p.Body); string(body) != fmt.Sprint(size) {
				t.Errorf("got %s", body)
			}
		})
	}
}
