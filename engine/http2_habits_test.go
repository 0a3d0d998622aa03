package engine_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
)

func TestAConnectionThatAnHTTP2ClientHasLoggedInServesNoOther(t *testing.T) {
	t.Parallel()
	origin := serve(t, func(c net.Conn) {
		user := "nobody"
		requests(func(q *http.Request, _ int, _ net.Conn) string {
			if a := q.Header.Get("Authorization"); a != "" {
				user = a
			}
			return okay(user)
		})(c)
	})
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", origin) })
	alice := r.dialFrames(1000)
	alice.open("GET", "/", "authorization", "NTLM alice")
	alice.body()
	for range 3 {
		if _, got := r.get(""); got != "nobody" {
			t.Errorf("another client is taken for %q", got)
		}
		alice.open("GET", "/")
		if got := alice.body(); got != "NTLM alice" {
			t.Errorf("alice is taken for %q", got)
		}
	}
}

func TestMinRateHoldsForHTTP2Streams(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		w.Write(make([]byte, 10_000))
	})
	r := start(t, engine.Options{}, func(port int) string {
		return with(httpFrontend(port, "", origin), "", "min_rate {\n grace = \"100ms\"\n request = 5000\n response = 5000\n}")
	})
	paused, shared, sender, reader := r.dialFrames(0), r.dialFrames(1<<20), r.dialFrames(1000), r.dialFrames(0)
	paused.open("GET", "/")
	slow, fast := shared.open("POST", "/"), shared.open("POST", "/")
	sender.open("POST", "/")
	reader.open("GET", "/")
	waitFor(t, "the slow streams to end", func() bool {
		shared.WriteData(fast, false, make([]byte, 600))
		shared.WriteData(slow, false, []byte("x"))
		shared.WriteData(fast, false, make([]byte, 600))
		sender.WriteData(1, false, []byte("x"))
		reader.WriteWindowUpdate(1, 1)
		time.Sleep(20 * time.Millisecond)
		return r.failures(plan.SlowRequest) > 0 && r.failures(plan.SlowResponse) > 0
	})
	shared.WriteData(slow, true, nil)
	paused.WriteWindowUpdate(1, 20_000)
	if got := nextFrame[*http2.MetaHeadersFrame](sender).PseudoValue("status"); got != "408" {
		t.Errorf("the slow sender gets %s, want 408", got)
	}
	nextFrame[*http2.RSTStreamFrame](reader)
	if a, b := len(paused.body()), len(shared.body()); a != 10_000 || b != 10_000 {
		t.Errorf("a paused stream gets %d bytes, and a slow one beside a fast one %d, want 10000", a, b)
	}
}

func TestPingsOfClientsReachNoServer(t *testing.T) {
	t.Parallel()
	var pings atomic.Int64
	origin := serveFrames(t, func(s *framer, got http2.Frame) bool {
		switch got := got.(type) {
		case *http2.PingFrame:
			pings.Add(1)
		case *http2.DataFrame:
			s.headers(got.StreamID, true, ":status", "204")
		}
		return true
	})
	f := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) }).dialFrames(1000)
	id := f.open("POST", "/")
	for range 20 {
		f.sync()
	}
	f.WriteData(id, true, []byte("x"))
	if got := nextFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"); got != "204" || pings.Load() != 0 {
		t.Errorf("status %s, and the server got %d pings", got, pings.Load())
	}
}

func TestTrailersOfHTTP2ServersAreFilteredForHTTP1Clients(t *testing.T) {
	t.Parallel()
	origin := serveFrames(t, func(s *framer, got http2.Frame) bool {
		if h, ok := got.(*http2.MetaHeadersFrame); ok {
			s.headers(h.StreamID, false, ":status", "200")
			s.headers(h.StreamID, true, "content-length", "5", "x-sum", "7", "location", "/")
		}
		return true
	})
	resp, _ := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "http2 = true", origin) }).get("")
	if got := fmt.Sprint(resp.Trailer); got != "map[X-Sum:[7]]" {
		t.Errorf("trailers %s, want only X-Sum", got)
	}
}

func TestTheConnectionOfATunnelOnAStreamIsNotUsedAgain(t *testing.T) {
	t.Parallel()
	origin := serve(t, requests(func(q *http.Request, n int, _ net.Conn) string {
		if q.Header.Get("Upgrade") != "" {
			return "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n"
		}
		return okay(fmt.Sprint("request ", n))
	}))
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, "", origin) })
	f := r.dialFrames(1000)
	id := f.open("CONNECT", "/", ":protocol", "tcp")
	if got := nextFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"); got != "200" {
		t.Fatalf("status %s", got)
	}
	f.WriteData(id, true, nil)
	f.body()
	waitFor(t, "the connection to the server to end", func() bool { return r.toServers() == 0 })
	if _, got := r.get(""); got != "request 1" {
		t.Errorf("the next client has %s of its connection to the server", got)
	}
}
