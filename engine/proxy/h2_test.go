package proxy

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/h2"
)

// The sender keeps its window full, so the buffer never becomes empty.
func TestTheBufferOfASlowStreamDoesNotGrowWithItsBody(t *testing.T) {
	w := &Worker{bufs: new(exchange.Buffers)}
	piece := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, linkWindow/8) }
	var b intakeBuffer
	take := func(n int) (p []byte) {
		for len(p) < n && b.waits() {
			p = append(p, b.next(w, n-len(p)).Data...)
		}
		return p
	}
	for i := range 500 {
		if b.add(w, piece(i), false); i >= 7 && !bytes.Equal(take(linkWindow/8), piece(i-7)) {
			t.Fatalf("piece %d has changed", i-7)
		}
		b.spent(w)
	}
	if b.holds() > 3*linkWindow {
		t.Errorf("%d bytes for a window of %d", b.holds(), linkWindow)
	}
}

func TestGoAwayFramesAreSpreadInTime(t *testing.T) {
	const now = 1e9
	var w Worker
	if at := w.goAwayTime(now); at != now {
		t.Errorf("the first client waits %d ns", at-now)
	}
	var tenths [11]int
	for range 5000 {
		tenths[(w.goAwayTime(now)-now)*10/goAwaySpread]++
	}
	for _, n := range tenths[:10] {
		if n < 300 || n > 700 {
			t.Fatalf("clients in each tenth of the time: %v", tenths)
		}
	}
}

// A connection can be dropped while its codec is reading frames: a request that ends lets the next one begin, which closes unused connections.
func TestADroppedConnectionWritesToNoBufferThatItHasGivenBack(t *testing.T) {
	w, codec := &Worker{bufs: new(exchange.Buffers)}, h2.New(h2.Config{Client: true, Total: linkTotal}, new(h2.Block))
	v := wire{Conn: codec, w: w}
	v.Out = nil
	v.gather()
	v.end()
	others := append(w.bufs.Get(exchange.ScratchSize), "GET / HTTP/1.1"...)
	codec.Receive([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0}, 1) // SETTINGS, which it acknowledges
	if string(others) != "GET / HTTP/1.1" {
		t.Errorf("the next user of the buffer finds %q", others)
	}
}

func TestAClientIsNotReadWhenItsAnswersPileUp(t *testing.T) {
	v := wire{Conn: h2.New(h2.Config{Total: linkTotal}, new(h2.Block)), on: &conn{readable: true, full: true}}
	for waiting, want := range map[int]bool{exchange.LargeBuffer: true, clientUnsent: false} {
		v.on.pend = make([]byte, waiting)
		if got := v.reads(); got != want {
			t.Errorf("with %d bytes unsent: reads = %v, want %v", waiting, got, want)
		}
	}
}

func TestALargeWindowWaitsInPooledBuffers(t *testing.T) {
	w, random := &Worker{bufs: new(exchange.Buffers)}, rand.New(rand.NewPCG(1, 2))
	body := make([]byte, 4<<20)
	rand.NewChaCha8([32]byte{}).Read(body)
	var b intakeBuffer
	var got []byte
	for added, last := 0, false; !last; {
		if n := min(random.IntN(100_000), len(body)-added); !b.ended {
			b.add(w, body[added:added+n], added+n == len(body))
			added += n
		}
		p := b.next(w, random.IntN(50_000))
		got, last = append(got, p.Data...), p.Last
		if waiting := added - len(got); b.holds() > waiting+2*exchange.LargeBuffer {
			t.Fatalf("%d bytes of buffers for %d that wait", b.holds(), waiting)
		}
	}
	if !bytes.Equal(got, body) {
		t.Errorf("the body has changed, and has %d of %d bytes", len(got), len(body))
	}
}
