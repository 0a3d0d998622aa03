package sample

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/race"
)

func offer(r *Ring, q *h1.Request, now int64) {
	if group, due := r.Due(now, "web", "route", q); due {
		r.Finish(r.Add(Record{At: now, Frontend: "web"}, group, now, "sni", q, nil), 200, 0, false)
	}
}

// Requests of many sizes turn the ring many times. What remains is whole, and the newest.
func TestAFullRingKeepsTheNewestEntriesWhole(t *testing.T) {
	if size := unsafe.Sizeof(Record{}); size > recordBytes {
		t.Errorf("a record has %d bytes, more than %d", size, recordBytes)
	}
	const loops, requests = 64, 5000
	r, q := NewRing(loops), new(h1.Request)
	text := func(i int) string {
		return fmt.Sprintf("GET /%d/%s HTTP/1.1\r\nHost: a\r\nAccept: */*\r\n\r\n", i, strings.Repeat("x", i*37%5000))
	}
	for i := range requests {
		q.Parse([]byte(text(i)), h1.Limits{})
		offer(r, q, int64(i+1)*interval)
	}
	s, next := NewSnapshot(loops), requests-1
	r.CopyTo(s)
	for e := range s.Since(time.Unix(0, 0)) {
		if want := text(next); e.SNI != "sni" || e.Status != 200 || string(e.Head) != want && (len(e.Head) > 0 || len(want) < maxHead) {
			t.Fatalf("entry %d is %q with the status %d", next, e.Head, e.Status)
		}
		next--
	}
	if kept := requests - 1 - next; kept < 20 || kept > 256 {
		t.Errorf("%d entries are kept", kept)
	}
	q.Parse([]byte("GET /?a=1&token=2 HTTP/1.1\r\nHost: a\r\nX-A: 1\r\n\r\n"), h1.Limits{})
	now := int64(requests) * interval
	if n := testing.AllocsPerRun(100, func() { now += interval; offer(r, q, now) }); n > 0 && !race.Enabled {
		t.Errorf("keeping a request causes %v allocations", n)
	}
}

func BenchmarkOffer(b *testing.B) {
	r, q := NewRing(1), new(h1.Request)
	q.Parse([]byte("GET /shop/cart HTTP/1.1\r\nHost: shop.example.com\r\nAccept: */*\r\n\r\n"), h1.Limits{})
	for now := int64(0); b.Loop(); now += 10_000 {
		offer(r, q, now)
	}
}

func TestARingTakesMemoryAsItFills(t *testing.T) {
	r := NewRing(1)
	r.Add(Record{}, 0, 0, "a.example", nil, nil)
	if got := len(r.text) + len(r.records)*recordBytes; got > NodeBytes/32 {
		t.Errorf("one record takes %d bytes", got)
	}
}

func TestAnotherProcessGetsTheEntriesThatCanCount(t *testing.T) {
	r, q, now := NewRing(1), new(h1.Request), time.Now()
	ask := func(path string, ago time.Duration, finish bool) {
		q.Parse([]byte("GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n"), h1.Limits{})
		at := now.Add(-ago).UnixNano()
		if group, _ := r.Due(at, "web", "route", q); finish {
			r.Finish(r.Add(Record{At: at}, group, at, "sni", q, nil), 200, 0, false)
		} else {
			r.Add(Record{At: at}, group, at, "sni", q, nil)
		}
	}
	ask("/expired", Window+time.Second, true)
	ask("/tunnel", 2*time.Minute, false)
	ask("/before", time.Minute, true)
	r.Restart()
	ask("/since", time.Second, true)
	ask("/begun", 0, false)
	own := NewSnapshot(1)
	r.CopyTo(own)

	var passed []Entry
	text, _ := json.Marshal(Entries([]*Snapshot{own}, now))
	if err := json.Unmarshal(text, &passed); err != nil {
		t.Fatal(err)
	}
	describe := func(s *Snapshot) (all string) {
		for e := range s.Since(time.Unix(0, 0)) {
			all += fmt.Sprintf("%s %s %d %v, ", e.SNI, strings.Fields(string(e.Head))[1], e.Status, e.Current)
		}
		return all
	}
	inherited, want := SnapshotOf(passed), "sni /since 200 true, sni /before 200 false, sni /tunnel 0 false, "
	if got := describe(inherited); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := describe(inherited.Outdated()); strings.Contains(got, "true") {
		t.Errorf("got %q after a change of the configuration", got)
	}
	if got := describe(SnapshotOf(nil)); got != "" {
		t.Errorf("got %q from no entries", got)
	}
}
