package protocols_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// A peer with Nagle's algorithm sends its next bytes only when the last ones are acknowledged.

// wantAcknowledged calls send, which returns a connection that has just sent a part of a message.
func wantAcknowledged(t *testing.T, r *kit.Rig, send func() (peer net.Conn, finish func())) {
	t.Helper()
	delayed := 0
	for range firstConnections {
		peer, finish := send()
		for range 2 { // The loop has handled its events before the second survey.
			r.Engine.Connections(engine.ConnectionChoice{}, 0)
		}
		delayed += min(1, int(tcpInfoOf(t, peer).Unacked))
		finish()
	}
	if delayed > firstConnections/2 {
		t.Errorf("%d of %d parts were not acknowledged", delayed, firstConnections)
	}
}

func TestTheFinishedOfATLSClientIsAcknowledged(t *testing.T) {
	t.Parallel()
	r := kit.StartTLS(t, engine.Options{Loops: 1}, "https", "", serveZeros(t, 0))
	var handshakes uint64
	wantAcknowledged(t, r, func() (net.Conn, func()) {
		c := r.Dial()
		if err := tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake(); err != nil {
			t.Fatal(err)
		}
		handshakes++
		kit.WaitFor(t, "the handshake", func() bool { return r.Engine.Stats().Frontends[0].Handshakes == handshakes })
		return c, func() {}
	})
}

// Each reply makes the kernel expect the next one to carry the acknowledgement.
func TestAPartOfAResponseIsAcknowledged(t *testing.T) {
	const auth = "forward_auth \"sso\" { url = \"http://%s/\" }\n"
	for _, c := range []struct{ name, part, rest string }{
		{"head", "HTTP/1.1 200 OK\r\n", "Content-Length: 0\r\n\r\n"},
		{"interim", "HTTP/1.1 103 Early Hints\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"},
		{"forward_auth", "HTTP/1.1 401 No\r\nContent-Length: 2\r\n\r\n", "no"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			asked := make(chan net.Conn)
			server := kit.Serve(t, func(peer net.Conn) {
				for in := bufio.NewReader(peer); ; asked <- peer {
					if _, err := http.ReadRequest(in); err != nil {
						return
					}
				}
			})
			r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
				text := kit.HTTPFrontend(port, "", server)
				if c.name == "forward_auth" {
					text = fmt.Sprintf(auth, server) + kit.InFrontend(text, `auth = "sso"`)
				}
				return text
			})
			client := r.Dial()
			in := bufio.NewReader(client)
			wantAcknowledged(t, r, func() (net.Conn, func()) {
				_, _ = io.WriteString(client, "GET / HTTP/1.1\r\nHost: x\r\n\r\n") // The read reports an error.
				peer := <-asked
				_, _ = io.WriteString(peer, c.part)
				return peer, func() {
					_, _ = io.WriteString(peer, c.rest)
					if a, _ := kit.Answer(t, in, "GET"); a.StatusCode < 200 {
						kit.Answer(t, in, "GET")
					}
				}
			})
		})
	}
}

func TestAnHTTP2HeadWithoutItsBodyIsAcknowledged(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) { _, _ = io.Copy(w, q.Body) })
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return strings.Replace(kit.HTTPFrontend(port, "", server), "{\n", "{\n http2 = true\n", 1)
	})
	c := r.Dial()
	_, _ = io.WriteString(c, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") // The framer reports an error.
	f := kit.NewFramer(t, c)
	id := uint32(1)
	wantAcknowledged(t, r, func() (net.Conn, func()) {
		f.Sync()
		f.Headers(id, false, ":method", "POST", ":scheme", "http", ":authority", "x", ":path", "/")
		return c, func() {
			if err := f.WriteData(id, true, []byte("x")); err != nil || f.Body() != "x" {
				t.Fatalf("the request has failed: %v", err)
			}
			id += 2
		}
	})
}
