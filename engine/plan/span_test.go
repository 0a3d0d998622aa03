package plan

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine/internal/counter"
)

func TestQuantilesAreRightToASixteenth(t *testing.T) {
	var s Stats
	for _, d := range rand.New(rand.NewPCG(1, 2)).Perm(100_000) { // 1 us to 100 ms, evenly
		s.Loop(d%3).Took(SpanTotal, int64(d+1)*1000)
	}
	got := s.Totals().Times[SpanTotal]
	if got.Count != 100_000 || got.Sum != 5_000_050*time.Millisecond {
		t.Errorf("count %d, sum %v", got.Count, got.Sum)
	}
	for q, want := range map[float64]time.Duration{0.01: time.Millisecond, 0.5: 50 * time.Millisecond, 0.99: 99 * time.Millisecond, 1: 100 * time.Millisecond} {
		if d := got.Quantile(q); d < want*15/16 || d > want*17/16 {
			t.Errorf("Quantile(%v) = %v, want about %v", q, d, want)
		}
	}
	if none := (&Times{}); none.Quantile(0.5) != 0 {
		t.Error("a histogram of nothing has a quantile")
	}
	before := *got
	s.Loop(0).Took(SpanTotal, int64(time.Second), s.Loop(1), nil)
	after := s.Totals().Times[SpanTotal]
	if since := after.Since(&before); since.Count != 2 || since.Sum != 2*time.Second || since.Buckets[counter.BucketOf(1e9)] != 2 {
		t.Errorf("since: %d in %v", since.Count, since.Sum)
	}
}

func TestSpansThatNeverHappenTakeNoMemory(t *testing.T) {
	var s Stats
	s.Loop(0).Took(SpanTotal, 1)
	for span, times := range s.Totals().Times {
		if (times != nil) != (Span(span) == SpanTotal) {
			t.Errorf("%v: %v", Span(span), times)
		}
	}
	if n := testing.AllocsPerRun(100, func() { s.Loop(0).Took(SpanTotal, 5, s.Loop(0)) }); n != 0 {
		t.Errorf("counting allocates %v times", n)
	}
}

func TestTheQueuesHighWaterMarkStays(t *testing.T) {
	var s Stats
	for _, n := range []int64{1, 1, 1, -1, -1, 1} {
		s.Loop(0).Waits(n)
	}
	s.Loop(1).Waits(1)
	if got := s.Totals(); got.Waiting != 3 || got.MostWaiting != 3 {
		t.Errorf("%d wait, at most %d did on one loop; want 3 and 3", got.Waiting, got.MostWaiting)
	}
}

func BenchmarkTook(b *testing.B) {
	var f, be, s Stats
	for i := range b.N {
		ns := int64(i&0xffff) << 8
		f.Loop(0).Took(SpanTotal, ns, be.Loop(0), s.Loop(0))
	}
}
