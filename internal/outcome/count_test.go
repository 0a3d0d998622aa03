package outcome

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/need"
)

func TestPathsLoseIdentifiersAndTokens(t *testing.T) {
	for path, want := range map[string]string{
		"/":                        "/",
		"/wp-login.php":            "/wp-login.php",
		"/api/v2/orders/":          "/api/v2/orders/",
		"/shop.Cart/GetItems":      "/shop.Cart/GetItems",
		"/etcdserverpb.KV/Put":     "/etcdserverpb.KV/Put",
		"/booking/XKQJ/AbcDEFgh":   "/booking/*/*",
		"/orders/1234/items":       "/orders/*/items",
		"/u/ann@example.com":       "/u/*",
		"/webhook/opensesame/run":  "/webhook/*",
		"/Account/Reset/hunter":    "/Account/Reset/*",
		"/bot123:AAHdqTcv/getMe":   "/*/getMe",
		"/a/b/c/d/e/f":             "/a/b/c/d/*",
		"/\x1b[2J/caf\xc3\xa9/%41": "/*/*/*",

		"/f/3f2504e0-4f89-11d3-9a0c-0305e82c3301": "/f/*",
		"/" + strings.Repeat("x", 75) + "/secret": "/*/*",
	} {
		if got := CleanPath([]byte(path)); got != want {
			t.Errorf("%q: got %q, want %q", path, got, want)
		}
	}
	kept := 0
	for range 10_000 {
		var token [16]byte
		rand.Read(token[:])
		if CleanPath(fmt.Appendf(nil, "/%x/%s", token, base64.RawURLEncoding.EncodeToString(token[:]))) != "/*/*" {
			kept++
		}
	}
	if kept > 10 {
		t.Errorf("%d of 10,000 random tokens look like words", kept)
	}
}

// word returns a path that CleanPath keeps, and another one for each n.
func word(b []byte, n int) []byte {
	for b = append(b[:0], '/'); n > 0; n /= 26 {
		b = append(b, 'a'+byte(n%26), 'a')
	}
	return b
}

// A million clients ask 1,000 sites for a million paths, and every tenth request fails. One client
// sends a further tenth.
func TestAMillionClientsAndPathsFitAndTheBusiestIsFound(t *testing.T) {
	need.FullRun(t)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	c, j, s := NewCounter[label](1), NewJudge(), NewSummary()
	var surges Surges
	var path []byte
	for n := range 1_000_000 {
		l := label{fmt.Sprint("site", n/10%1000), "s1", None}
		if n%10 == 0 {
			l.cause = Status5xx
			c.Add(label{"site7", "s1", None}, client(0), []byte("/search"), time.Millisecond)
		}
		path = word(path, n)
		c.Add(l, client(n+1), path, time.Millisecond)
		if n%40_000 == 39_999 {
			cells, now := c.Drain(nil), start.Add(time.Duration(n/40_000)*time.Second)
			j.Step(now, cells)
			surges.Step(now, cells)
			s.Add(cells, true)
		}
	}
	used := heap() - before
	runtime.KeepAlive([]any{c, j, &surges})
	t.Logf("%.1f MiB", float64(used)/(1<<20))
	if used > 24<<20 {
		t.Errorf("it takes %d MiB", used>>20)
	}
	total := s[Total][Key{}]
	if clients := total.Clients.Count(); total.Counts != [NumClasses]uint64{Served: 1_000_000, Failed: 100_000} || clients < 750_000 || clients > 1_250_000 {
		t.Errorf("got %v of %d clients", total.Counts, clients)
	}
	for d, want := range map[Dimension]string{ByClient: "10.0.0.0", ByPath: "/search"} {
		delete(s[d], Other)
		if got := s[d].Ranked((*Row).Attempts)[0]; got.Name != want || s[d][got].Attempts() < 70_000 {
			t.Errorf("the busiest %v is %v with %d", d, got, s[d][got].Attempts())
		}
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	c, path := NewCounter[label](2), []byte("/cart")
	fill := func(attempts int) {
		for n := range attempts {
			c.Add(label{"shop", [...]string{"s1", "s2"}[n%2], None}, client(n), path, time.Millisecond)
		}
	}
	fill(200_000)
	c.Drain(nil)
	if n := testing.AllocsPerRun(1, func() { fill(1000) }); n != 0 {
		t.Errorf("got %v allocations", n)
	}
}

func TestATableSurvivesItsEncoding(t *testing.T) {
	s := NewSummary()
	s.Add([]Cell{One(Place{Site: "shop"}, Status5xx, Attempt{Client: client(1), Path: "/", Took: time.Second, Weight: 300})}, true)
	b, got := s[ByPath].Encode(nil), Table{}
	if err := got.Decode(b, Key{Site: "shop"}); err != nil || !reflect.DeepEqual(got, s[ByPath]) {
		t.Errorf("got %v, %v", got, err)
	}
	if median := got[Key{"shop", "/"}].Times.Quantile(0.5); (median - time.Second).Abs() > time.Second/5 {
		t.Errorf("the median is %v", median)
	}
	for n := 1; n < len(b); n++ {
		if got.Decode(b[:n], Key{}) == nil {
			t.Errorf("%d of %d bytes are accepted", n, len(b))
		}
	}
}

// BenchmarkAttempt has all work for one request, on the loop and beside it, at 50,000 a second.
func BenchmarkAttempt(b *testing.B) {
	c, j, s, span, path := NewCounter[label](2), NewJudge(), NewSummary(), Span{}, []byte("/api/orders/1234")
	var surges Surges
	for n := 1; b.Loop(); n++ {
		c.Add(label{"shop", [...]string{"s1", "s2", "s3"}[n%3], None}, client(n%5000), path, time.Millisecond)
		if n%50_000 == 0 {
			cells, now := c.Drain(nil), start.Add(time.Duration(n/50_000)*time.Second)
			j.Step(now, cells)
			surges.Step(now, cells)
			span.Add(cells)
			s.Add(cells, true)
		}
	}
}
