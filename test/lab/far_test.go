//go:build e2e

package lab

import (
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/visit"
)

const farSite = `
frontend "near" {
  bind         = "%[1]v"
  https        = 443
  http3        = true
  certificates = "lab"
  backend      = "near"
}
frontend "far" {
  bind         = "%[1]v"
  https        = 444
  certificates = "lab"
  backend      = "far"
}
frontend "once" {
  bind               = "%[1]v"
  https              = 446
  http3              = true
  certificates       = "lab"
  keepalive_requests = 1
  backend            = "near"
}
frontend "stream" {
  bind    = "%[1]v"
  tcp     = 445
  backend = "stream"
}
backend "near" {
  check "none" {}
  server "s" { address = "127.0.0.1:8000" }
}
backend "far" {
  http2 = true
  check "none" {}
  server "s" { address = "%[2]v:8000" }
}
backend "stream" {
  check "none" {}
  server "s" { address = "127.0.0.1:8001" }
}
`

// farStage has skein on one host, and a host for the other end of a line. Both serve the site.
type farStage struct {
	*stage
	proxy, far *lab.Host
}

func needsLines(t *testing.T) {
	device, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("no lines on this machine: %v", err)
	}
	device.Close()
}

func newFarStage(t *testing.T) farStage {
	needsLines(t)
	s := farStage{stage: newWorld(t)}
	s.proxy, s.far = s.host("proxy"), s.host("far")
	for _, h := range []*lab.Host{s.proxy, s.far} {
		listener, err := h.Listen("tcp4", ":8000")
		s.must(err)
		site := visit.Site()
		go func() { _ = site.Serve(listener) }()
		t.Cleanup(func() { site.Close() })
	}
	certificate, _ := s.certificateFile("lab", "bench.example")
	file := filepath.Join(s.dir, "far.hcl")
	s.must(os.WriteFile(file, fmt.Appendf(nil, farSite, s.proxy.Addr, s.far.Addr), 0o600))
	_, err := s.proxy.Start(lab.Command(*binary, "run", file, "--certificate", "lab="+certificate))
	s.must(err)
	near := s.visitor(s.proxy, visit.HTTP1, 443)
	s.until("skein serves", func() bool {
		_, err := near.Transfer(1, 0, 1)
		return err == nil
	})
	return s
}

func (s farStage) addr(port int) string { return fmt.Sprintf("%v:%d", s.proxy.Addr, port) }

func (s farStage) line(rtt time.Duration, mbit int) *lab.Line {
	line, err := lab.NewLine(s.far, s.proxy, lab.Shape{RTT: rtt, Mbit: mbit, Congestion: "reno"})
	s.must(err)
	s.t.Cleanup(line.Close)
	return line
}

func (s farStage) visitor(on *lab.Host, v visit.Version, port int) *visit.Client {
	c, err := visit.NewClient(on, v, s.addr(port), nil)
	s.must(err)
	s.t.Cleanup(c.Close)
	return c
}

// The handshakes take two round trips, or one with QUIC. The first bytes of the body can be
// decrypted after one more.
func TestAFarVisitTakesNoNeedlessRoundTrip(t *testing.T) {
	s := newFarStage(t)
	for v, want := range map[visit.Version]int{visit.HTTP1: 3, visit.HTTP2: 3, visit.HTTP3: 2} {
		first, resumed, err := visit.RoundTrips(s.far, s.proxy, v, s.addr(443))
		if err != nil || first != want || resumed != want {
			t.Errorf("%s: %d round trips, and %d when resumed (%v); want %d", v, first, resumed, err, want)
		}
	}
}

// Slow start takes about 12 round trips for 8 MiB. A fixed window of 256 KiB would take over 32.
func TestWindowsFollowAFarLine(t *testing.T) {
	const size = 8 << 20
	s := newFarStage(t)
	line := s.line(150*time.Millisecond, 1000)
	// On a busy machine the client's QUIC ends slow start early, and then needs many round trips.
	// So only its waits for skein's window count.
	quic := s.visitor(s.far, visit.HTTP3, 443)
	for _, c := range []struct {
		name     string
		client   *visit.Client
		up, down int
		waits    func() int
	}{
		{"an upload over HTTP/2", s.visitor(s.far, visit.HTTP2, 443), size, 1, line.RoundTrips},
		{"an upload over HTTP/3", quic, size, 1, quic.CountBlocked()},
		{"a response of a far server", s.visitor(s.proxy, visit.HTTP1, 444), 0, size, line.RoundTrips},
	} {
		before := c.waits()
		_, err := c.client.Transfer(1, c.up, c.down)
		waits := c.waits() - before
		t.Logf("%s: %d waits", c.name, waits)
		if err != nil || waits >= 32 {
			t.Errorf("%s is too slow, or has failed: %v", c.name, err)
		}
	}
}

type countingWriter struct{ atomic.Int64 }

func (w *countingWriter) Write(p []byte) (int, error) {
	w.Add(int64(len(p)))
	return len(p), nil
}

// The line and its queue hold 50 KB. Little more of a download arrives before an urgent response.
func TestAnUrgentResponseOvertakesAFarDownload(t *testing.T) {
	s := newFarStage(t)
	const size = 4 << 20
	s.line(40*time.Millisecond, 5)
	c := s.visitor(s.far, visit.HTTP2, 443)
	download, err := c.Open(0, size, "u=6")
	s.must(err)
	defer download.Close()
	var got countingWriter
	go func() { _, _ = io.Copy(&got, download) }()
	s.until("the download is under way", func() bool { return got.Load() > 400_000 })
	least := int64(math.MaxInt64)
	for range 5 {
		before := got.Load()
		_, err := c.Transfer(1, 0, 100)
		s.must(err)
		least = min(least, got.Load()-before)
	}
	if got.Load() == size {
		t.Error("the responses have waited for the end of the download")
	} else if least > 120_000 {
		t.Errorf("at least %d bytes of the download came before each response", least)
	}
}

// skein is done with the connection while the end of its last response is still in the kernel.
func TestTheLastResponseReachesAFarClient(t *testing.T) {
	s := newFarStage(t)
	s.line(40*time.Millisecond, 20)
	for _, v := range []visit.Version{visit.HTTP1, visit.HTTP2, visit.HTTP3} {
		if _, err := s.visitor(s.far, v, 446).Transfer(1, 0, 1<<20); err != nil {
			t.Errorf("%s: %v", v, err)
		}
	}
}
