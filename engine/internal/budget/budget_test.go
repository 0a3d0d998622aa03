package budget

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// world is a process whose memory is what its connections hold.
type world struct {
	base, garbage int64
	holders       []Holder
	cache         int64
	compressed    int64
}

func (w *world) Budget() int64 { return 100 << 20 }
func (w *world) Use() (used, live int64) {
	live = w.base + censusOf(w.Holders()).total
	return live + w.garbage, live
}
func (w *world) Limit(int64)       {}
func (w *world) Collect()          { w.garbage = 0 }
func (w *world) Holders() []Holder { return slices.Clone(w.holders) }
func (w *world) Trim()             {}
func (w *world) Clients() int64    { return int64(len(w.holders)) }
func (w *world) Bound(cache, _ int64) int64 {
	w.cache = min(w.cache, cache)
	return w.cache
}

func (w *world) BoundCompressed(bytes int64) int64 {
	w.compressed = min(w.compressed, bytes)
	return w.compressed
}

func (w *world) Shed(chosen []Holder) {
	w.holders = slices.DeleteFunc(w.holders, func(h Holder) bool {
		return slices.ContainsFunc(chosen, func(c Holder) bool { return c.Serial == h.Serial })
	})
}

func (w *world) connect(client string, n int, bytes int64) {
	for range n {
		w.holders = append(w.holders, Holder{Client: netip.MustParseAddr(client), Bytes: bytes, Serial: uint64(len(w.holders))})
	}
}

func (w *world) count(client string, bytes int64) int {
	return len(slices.DeleteFunc(w.Holders(), func(h Holder) bool { return h.Client.String() != client || h.Bytes != bytes }))
}

func govern(w *world) *Governor {
	return &Governor{State: NewState(), Process: w, Engine: w, Log: slog.New(slog.DiscardHandler)}
}

func TestOverloadIsReportedOnlyWhileClientsCauseIt(t *testing.T) {
	var told []bool
	var lines strings.Builder
	w, now := &world{base: 95 << 20}, time.Now()
	g := govern(w)
	g.Log, g.Overloaded = slog.New(slog.NewTextHandler(&lines, nil)), func(is bool) { told = append(told, is) }
	for i, c := range []struct {
		base           int64
		clients, lines int
		after          time.Duration
		told           []bool
	}{
		{95 << 20, 0, 0, time.Second, nil},
		{10 << 20, 80, 1, time.Second, []bool{true}},
		{10 << 20, 80, 1, time.Second, []bool{true}},
		{10 << 20, 0, 1, time.Second, []bool{true, false}},
		{10 << 20, 0, 2, logEvery, []bool{true, false}},
		{10 << 20, 0, 2, logEvery, []bool{true, false}},
	} {
		w.base, w.holders, now = c.base, nil, now.Add(c.after)
		w.connect("198.18.0.1", c.clients, 1<<20)
		g.step(now)
		if !slices.Equal(told, c.told) || strings.Count(lines.String(), "memory was short") != c.lines {
			t.Fatalf("step %d: told %v, and logged:\n%s", i, told, &lines)
		}
	}
}

func TestTheHeaviestClientPaysFirst(t *testing.T) {
	const greedy, neighbour, large, modest = "2001:2::1", "2001:2::2", "198.18.0.2", "198.18.0.3"
	w := &world{base: 10 << 20, cache: 80 << 20}
	g := govern(w)
	w.connect(modest, 3, 8<<10)
	w.connect(large, 1, 2<<20)
	w.connect(greedy, 1, 8<<10)
	if level := g.step(time.Now()); level != Normal || w.cache < 50<<20 {
		t.Fatalf("a full cache alone: level %d, with %d MiB of cache", level, w.cache>>20)
	}

	w.connect(greedy, 54, 1<<20)
	if level := g.step(time.Now()); level != Full || w.cache > 7<<20 || len(w.holders) != 59 {
		t.Fatalf("level %d, with %d MiB of cache and %d connections", level, w.cache>>20, len(w.holders))
	}
	for client, want := range map[string]bool{greedy: true, neighbour: true, large: false, modest: false, "198.18.0.4": false} {
		if got := g.State.Refuses(Full, netip.MustParseAddr(client)); got != want {
			t.Errorf("%s is refused: %v", client, got)
		}
	}

	w.connect(greedy, 30, 1<<20)
	g.step(time.Now())
	if level := g.step(time.Now()); level != Full || w.count(modest, 8<<10) != 3 || w.count(large, 2<<20) != 1 || w.count(greedy, 8<<10) != 1 {
		t.Errorf("level %d, and a connection was closed that is not among the largest of the heaviest client", level)
	}
}

func TestNoClientPaysForGarbageOrForTheConfiguration(t *testing.T) {
	for name, w := range map[string]*world{"garbage": {base: 30 << 20, garbage: 40 << 20}, "configuration": {base: 95 << 20}} {
		w.connect("198.18.0.1", 2, map[string]int64{"garbage": 5 << 20, "configuration": 1 << 20}[name])
		if level := govern(w).step(time.Now()); level < Over || len(w.holders) != 2 {
			t.Errorf("%s: level %d, %d connections are left", name, level, len(w.holders))
		}
	}
}

func TestCompressedBodiesCountAndGiveWayFirst(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct{ base, cache, want int64 }{
		{10 * mib, 0, 32 * mib},
		{10 * mib, 60 * mib, 7.5 * mib},
		{40 * mib, 0, 7.5 * mib},
		{50 * mib, 0, 0},
	} {
		w := &world{base: c.base, cache: c.cache, compressed: 32 * mib}
		g := govern(w)
		level := g.step(time.Now())
		if level != Normal || w.compressed != c.want || w.cache != c.cache {
			t.Errorf("%+v: level %d, %d bytes of bodies, %d of cache", c, level, w.compressed, w.cache)
		}
		if got, want := g.Status().Used, c.base+c.cache+c.want; got != want {
			t.Errorf("%+v: %d bytes count as used, want %d", c, got, want)
		}
	}
}
