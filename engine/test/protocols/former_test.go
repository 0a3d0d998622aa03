package protocols_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// Streams over HTTP/1.1 and HTTP/2 go on. One over HTTP/3 would keep the port from the next engine.
func TestASettledEngineKeepsOnlyStreamsOverTCP(t *testing.T) {
	t.Parallel()
	goOn := make(chan struct{})
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/events" {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, "first\n")
		w.(http.Flusher).Flush()
		select {
		case <-goOn:
			_, _ = io.WriteString(w, "last\n")
		case <-q.Context().Done():
		}
	})
	r := kit.StartTLS(t, engine.Options{}, "https", "http3 = true\n cache {}", server)
	secure := func() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }
	streams := map[int]*bufio.Reader{}
	for _, client := range []*http.Client{
		{Transport: &http.Transport{TLSClientConfig: secure()}},
		{Transport: &http.Transport{TLSClientConfig: secure(), ForceAttemptHTTP2: true}},
		r.DialHTTP3(),
	} {
		q := kit.Request(t, "GET", "https://"+r.Addr+"/events", nil)
		q.Host = "example.com"
		a, err := client.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { a.Body.Close() })
		streams[a.ProtoMajor] = bufio.NewReader(a.Body)
		if line, err := streams[a.ProtoMajor].ReadString('\n'); line != "first\n" {
			t.Fatalf("%s: %q, %v", a.Proto, line, err)
		}
	}
	idle := tls.Client(r.Dial(), secure())
	idleReader := bufio.NewReader(idle)
	kit.Ask(t, idle, idleReader, "GET", "GET / HTTP/1.1\r\nHost: example.com\r\n\r\n")

	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Engine.Retire(over); err == nil {
		t.Fatal("the engine has no connections")
	}
	r.Engine.Former().Settle()
	if port, err := net.ListenPacket("udp", r.Addr); err != nil {
		t.Errorf("the port of HTTP/3 is not free: %v", err)
	} else {
		port.Close()
	}
	if _, err := idleReader.ReadByte(); err != io.EOF {
		t.Errorf("the idle connection got %v, want its end", err)
	}
	if size := r.Engine.Stats().Cache.Memory; size != 0 {
		t.Errorf("the cache still has %d bytes", size)
	}
	close(goOn)
	for version, stream := range streams {
		rest, err := io.ReadAll(stream)
		if complete := err == nil && strings.Contains(string(rest), "last"); complete != (version < 3) {
			t.Errorf("HTTP/%d: the rest is %q, %v", version, rest, err)
		}
	}
}
