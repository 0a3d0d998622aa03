package cache

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
)

// noon is when all answers here come.
var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// asking is a GET with these fields, one a line.
func asking(t *testing.T, fields string) Asked {
	t.Helper()
	q := &message.Request{}
	text := []byte("GET /a HTTP/1.1\r\nHost: x\r\n" + lines(fields) + "\r\n")
	if e := q.Parse(text, message.Any(text)); e != message.OK || q.N == 0 {
		t.Fatalf("%q: %v", text, e)
	}
	return Asked{q}
}

// answering is an answer with that status, and fields. It says a Date unless they do.
func answering(t *testing.T, status, fields string) *message.Response {
	t.Helper()
	if !strings.Contains(fields, "Date: ") {
		fields += "\nDate: Sun, 01 Mar 2026 12:00:00 GMT"
	}
	p := &message.Response{}
	text := []byte("HTTP/1.1 " + status + " \r\n" + lines(fields) + "\r\n")
	if e := p.Parse(text, false, message.Any(text)); e != message.OK || p.N == 0 {
		t.Fatalf("%q: %v", text, e)
	}
	return p
}

func lines(fields string) string {
	var s string
	for f := range strings.SplitSeq(fields, "\n") {
		if f != "" {
			s += f + "\r\n"
		}
	}
	return s
}

// rig is a cache with a clock of its own, and one address.
type rig struct {
	*testing.T
	*Cache
	key Key
}

func newRig(t *testing.T, size int64) *rig {
	t.Helper()
	c, err := New(size)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &rig{t, c, c.keyOf("http://x/a")}
}

func (c *Cache) keyOf(url string) Key { return Key{Hash: c.Hash([]byte(url)), URL: []byte(url)} }

// store has an answer stored if the rules allow it. It returns false when they do not, or there is no room.
func (r *rig) store(k Key, asked Asked, p *message.Response, w Circumstances, body string) bool {
	r.Helper()
	w.Now = noon.UnixNano()
	l, ok := Stores(asked, p, w)
	if !ok {
		return false
	}
	o := r.Begin(k, asked, p, l, AppendHead(nil, p, w.Now))
	if o == nil {
		return false
	}
	defer r.Release(o)
	for rest := []byte(body); len(rest) > 0; {
		n := min(r.Ready(o, int64(len(rest))), len(rest))
		if n == 0 {
			return false
		}
		r.Append(o, rest[:n])
		rest = rest[n:]
	}
	r.Whole(o)
	r.Add(o, asked, r.Moment())
	return true
}

// use says what comes of a request so long after noon.
func (r *rig) use(asked Asked, later time.Duration) string {
	o := r.Find(r.key, asked)
	if o == nil {
		return "miss"
	}
	defer r.Release(o)
	c := RequestControl(asked)
	return [...]string{Give: "hit", GiveOnce: "hit and renew", Validate: "validate"}[o.Life.UseFor(&c, noon.Add(later).UnixNano())]
}

// Each line is a rule of RFC 9111, RFC 9110 or RFC 5861: a first request, its answer, and what a second request gets some time later.
func TestRulesOfStoring(t *testing.T) {
	const tag = "\nETag: \"1\""
	for _, tc := range []struct {
		rule          string
		first, answer string
		second        string
		later         time.Duration
		want          string
	}{
		{"max-age is how long a response is fresh", "", "Cache-Control: max-age=60", "", 59 * time.Second, "hit"},
		{"and no longer", "", "Cache-Control: max-age=60", "", 60 * time.Second, "validate"},
		{"s-maxage outranks max-age", "", "Cache-Control: max-age=1, s-maxage=60", "", 30 * time.Second, "hit"},
		{"in either way", "", "Cache-Control: s-maxage=1, max-age=60", "", 30 * time.Second, "validate"},
		{"max-age outranks Expires", "", "Cache-Control: max-age=60\nExpires: Thu, 01 Jan 1970 00:00:00 GMT", "", time.Second, "hit"},
		{"Expires counts from Date", "", "Expires: Sun, 01 Mar 2026 12:01:00 GMT", "", 59 * time.Second, "hit"},
		{"Expires that is no date is past", "", "Cache-Control: public\nExpires: 0" + tag, "", 0, "validate"},
		{"Expires may be beyond all reckoning", "", "Expires: Fri, 31 Dec 9999 23:59:59 GMT", "", time.Hour, "hit"},
		{"Age counts", "", "Cache-Control: max-age=60\nAge: 50", "", 11 * time.Second, "validate"},
		{"an Age that cannot be read is old", "", "Cache-Control: max-age=60\nAge: 0, 0", "", 0, "validate"},
		{"an old Date counts as age", "", "Cache-Control: max-age=60\nDate: Sun, 01 Mar 2026 11:59:00 GMT", "", 2 * time.Second, "validate"},
		{"a time that cannot be read is none", "", "Cache-Control: public, max-age=6o" + tag, "", 0, "validate"},
		{"a time may be quoted", "", `Cache-Control: max-age="60"`, "", time.Second, "hit"},
		{"what is quoted is no directive", "", `Cache-Control: ext="a, max-age=60"`, "", time.Second, "miss"},
		{"who says nothing is not stored", "", "Content-Type: text/html", "", 0, "miss"},
		{"a validator is no permission", "X-Api-Key: 1", "Content-Type: text/html" + tag, "Cache-Control: max-stale", 0, "miss"},
		{"nor is a date", "X-Api-Key: 1", "Last-Modified: Sun, 01 Mar 2026 11:50:00 GMT", "", 0, "miss"},
		{"nor a lifetime of nothing", "X-Api-Key: 1", "Cache-Control: max-age=0" + tag, "Cache-Control: max-stale", 0, "miss"},
		{"Express calls every download public", "Cookie: a=1", "Cache-Control: public, max-age=0" + tag, "Cache-Control: max-stale", time.Second, "validate"},
		{"nor a grace without a lifetime", "X-Api-Key: 1", "Cache-Control: stale-if-error=60", "", 0, "miss"},
		{"a grace after a stated lifetime is one", "", "Cache-Control: max-age=0, stale-while-revalidate=60", "", 0, "hit and renew"},
		{"what is public is fresh for a tenth of its age", "", "Cache-Control: public\nLast-Modified: Sun, 01 Mar 2026 11:50:00 GMT", "", 59 * time.Second, "hit"},
		{"at most", "", "Cache-Control: public\nLast-Modified: Sun, 01 Mar 2026 11:50:00 GMT", "", 61 * time.Second, "validate"},
		{"no-store", "", "Cache-Control: no-store, max-age=60", "", 0, "miss"},
		{"no-store of a request", "Cache-Control: no-store", "Cache-Control: max-age=60", "", 0, "miss"},
		{"private", "", "Cache-Control: private, max-age=60", "", 0, "miss"},
		{"private of one field counts for all", "", `Cache-Control: private="x-a", max-age=60`, "", 0, "miss"},
		{"no-cache is stored, and validated each time", "", "Cache-Control: public, no-cache, max-age=60" + tag, "", 0, "validate"},
		{"Pragma speaks where Cache-Control does not", "", "Pragma: no-cache\nExpires: Sun, 01 Mar 2026 12:01:00 GMT" + tag, "", 0, "miss"},
		{"credentials make a response one client's", "Authorization: Basic YTpi", "Cache-Control: max-age=60", "", 0, "miss"},
		{"also with must-revalidate", "Authorization: Bearer a", "Cache-Control: max-age=60, must-revalidate", "", 0, "miss"},
		{"unless it is said to be public", "Authorization: Basic YTpi", "Cache-Control: public, max-age=60", "", 0, "hit"},
		{"or for shared caches", "Authorization: Basic YTpi", "Cache-Control: s-maxage=60", "", 0, "hit"},
		{"a cookie that is set is one client's", "", "Cache-Control: max-age=60\nSet-Cookie: a=b", "", 0, "miss"},
		{"what is guessed is not for clients with cookies", "Cookie: a=b", "Last-Modified: Sun, 01 Mar 2026 11:50:00 GMT", "", 0, "miss"},
		{"nor is what must be validated each time", "Cookie: a=b", "Cache-Control: no-cache" + tag, "", 0, "miss"},
		{"nor do they get it", "", "Last-Modified: Sun, 01 Mar 2026 11:50:00 GMT", "Cookie: a=b", 0, "miss"},
		{"what is said counts for all", "Cookie: a=b", "Cache-Control: max-age=60", "Cookie: a=c", 0, "hit"},

		{"Vary: the same", "X-A: 1", "Cache-Control: max-age=60\nVary: X-A", "X-A: 1", 0, "hit"},
		{"Vary: another", "X-A: 1", "Cache-Control: max-age=60\nVary: X-A", "X-A: 2", 0, "miss"},
		{"Vary: none is another", "X-A: 1", "Cache-Control: max-age=60\nVary: X-A", "", 0, "miss"},
		{"Vary: two lines are one list", "X-A: 1\nX-A: 2", "Cache-Control: max-age=60\nVary: X-A", "X-A: 1,2", 0, "hit"},
		{"Vary: * suits nobody", "", "Cache-Control: max-age=60\nVary: *", "", 0, "miss"},
		{"Vary: who takes the same codings gets the same", "Accept-Encoding: gzip, br", "Cache-Control: max-age=60\nVary: Accept-Encoding\nContent-Encoding: br", "Accept-Encoding: br;q=1.0, gzip;q=0.8", 0, "hit"},
		{"Vary: who takes fewer does not", "Accept-Encoding: gzip, br", "Cache-Control: max-age=60\nVary: Accept-Encoding\nContent-Encoding: br", "Accept-Encoding: gzip", 0, "miss"},
		{"Vary: a coding of which nothing is known", "Accept-Encoding: gzip, x", "Cache-Control: max-age=60\nVary: Accept-Encoding\nContent-Encoding: x", "Accept-Encoding: gzip", 0, "miss"},

		{"stale-while-revalidate", "", "Cache-Control: max-age=60, stale-while-revalidate=30", "", 89 * time.Second, "hit and renew"},
		{"and no longer", "", "Cache-Control: max-age=60, stale-while-revalidate=30", "", 90 * time.Second, "validate"},
		{"must-revalidate outranks it", "", "Cache-Control: max-age=60, stale-while-revalidate=30, must-revalidate", "", 61 * time.Second, "validate"},

		{"a request may want a fresh one", "", "Cache-Control: max-age=60", "Cache-Control: no-cache", 0, "validate"},
		{"Pragma says the same", "", "Cache-Control: max-age=60", "Pragma: no-cache", 0, "validate"},
		{"or one that is not older", "", "Cache-Control: max-age=60", "Cache-Control: max-age=10", 11 * time.Second, "validate"},
		{"or fresh for some time", "", "Cache-Control: max-age=60", "Cache-Control: min-fresh=10", 51 * time.Second, "validate"},
		{"or take a stale one", "", "Cache-Control: max-age=60", "Cache-Control: max-stale=10", 69 * time.Second, "hit"},
		{"which must-revalidate forbids", "", "Cache-Control: max-age=60, must-revalidate", "Cache-Control: max-stale", 61 * time.Second, "validate"},
		{"and proxy-revalidate", "", "Cache-Control: max-age=60, proxy-revalidate", "Cache-Control: max-stale", 61 * time.Second, "validate"},
		{"and s-maxage", "", "Cache-Control: s-maxage=60", "Cache-Control: max-stale", 61 * time.Second, "validate"},
	} {
		r := newRig(t, 1<<20)
		first := asking(t, tc.first)
		r.store(r.key, first, answering(t, "200", tc.answer), Circumstances{}, "body")
		if got := r.use(asking(t, tc.second), tc.later); got != tc.want {
			t.Errorf("%s: %q, then %q: %s, want %s", tc.rule, tc.answer, tc.second, got, tc.want)
		}
	}
}

func TestOnlyAnswersToTheAddressAreStored(t *testing.T) {
	for status, want := range map[string]string{
		"200": "hit", "203": "hit", "301": "hit", "302": "hit", "404": "hit", "410": "hit", "503": "hit", "599": "hit",
		"206": "miss", "304": "miss", "401": "miss", "412": "miss", "416": "miss", "429": "miss",
	} {
		r := newRig(t, 1<<20)
		r.store(r.key, asking(t, ""), answering(t, status, "Cache-Control: max-age=60"), Circumstances{}, "")
		if got := r.use(asking(t, ""), 0); got != want {
			t.Errorf("%s: %s, want %s", status, got, want)
		}
	}
	r := newRig(t, 1<<20)
	r.store(r.key, asking(t, ""), answering(t, "599", "Cache-Control: max-age=60, no-store, must-understand"), Circumstances{}, "")
	if got := r.use(asking(t, ""), 0); got != "miss" {
		t.Errorf("a status that is not understood, with must-understand: %s", got)
	}
}

// What an operator says counts where a server is silent, and not where it speaks.
func TestValidIsForServersThatSayNothing(t *testing.T) {
	for answer, want := range map[string]string{"": "hit", "Cache-Control: max-age=1": "validate", "Expires: 0": "miss", "Cache-Control: no-store": "miss"} {
		r := newRig(t, 1<<20)
		r.store(r.key, asking(t, ""), answering(t, "302", answer), Circumstances{Valid: time.Minute}, "")
		if got := r.use(asking(t, ""), 30*time.Second); got != want {
			t.Errorf("%q: %s, want %s", answer, got, want)
		}
	}
}

func TestWhatStandsInForAnError(t *testing.T) {
	for _, tc := range []struct {
		answer, request    string
		later              time.Duration
		reached, unreached bool
	}{
		{"max-age=60, stale-if-error=30", "", 80 * time.Second, true, true},
		{"max-age=60, stale-if-error=30", "", 100 * time.Second, false, true},
		{"max-age=60", "Cache-Control: stale-if-error=30", 80 * time.Second, true, true},
		{"max-age=60", "", 61 * time.Second, false, true},
		{"max-age=60", "", 2 * time.Hour, false, false},
		{"max-age=60, must-revalidate, stale-if-error=30", "", 61 * time.Second, false, false},
		{"s-maxage=60", "", 61 * time.Second, false, false},
		{"s-maxage=60, stale-if-error=30", "", 61 * time.Second, true, true},
	} {
		l, _ := Stores(asking(t, ""), answering(t, "200", "Cache-Control: "+tc.answer), Circumstances{Now: noon.UnixNano()})
		c, now := RequestControl(asking(t, tc.request)), noon.Add(tc.later).UnixNano()
		if reached, unreached := l.CoversError(&c, now, false), l.CoversError(&c, now, true); reached != tc.reached || unreached != tc.unreached {
			t.Errorf("%s, %q, after %v: %v for an error, %v for a server that cannot be reached; want %v, %v", tc.answer, tc.request, tc.later, reached, unreached, tc.reached, tc.unreached)
		}
	}
}

// A head is stored without what belongs to one connection or one client, and takes over what the server says when it is asked again.
func TestHeadsThatAreStored(t *testing.T) {
	first := answering(t, "200", "Connection: x-hop\nX-Hop: 1\nSet-Cookie: a=b\nTrailer: X-Sum\nAge: 3\nETag: \"1\"\nX-A: old\nContent-Type: text/plain\nContent-Encoding: gzip\nContent-Length: 4")
	text := AppendHead(nil, first, noon.UnixNano())
	const want = "HTTP/1.1 200 \r\nETag: \"1\"\r\nX-A: old\r\nContent-Type: text/plain\r\nContent-Encoding: gzip\r\nDate: Sun, 01 Mar 2026 12:00:00 GMT\r\n\r\n"
	if string(text) != want {
		t.Errorf("stored as %q\nwant %q", text, want)
	}
	old := &message.Response{}
	old.Parse(text, false, message.Any(text))
	news := answering(t, "304", "X-A: new\nContent-Encoding: br\nSet-Cookie: c=d\nCache-Control: max-age=5\nDate: Sun, 01 Mar 2026 13:00:00 GMT")
	const renewed = "HTTP/1.1 200 \r\nETag: \"1\"\r\nContent-Type: text/plain\r\nContent-Encoding: gzip\r\nX-A: new\r\nCache-Control: max-age=5\r\nDate: Sun, 01 Mar 2026 13:00:00 GMT\r\n\r\n"
	if got := AppendRenewed(nil, old, news, 0); string(got) != renewed {
		t.Errorf("renewed to %q\nwant %q", got, renewed)
	}
	asked := asking(t, "If-None-Match: \"7\"\nRange: bytes=1-2\nX-B: 1")
	const question = "GET /a HTTP/1.1\r\nHost: x\r\nX-B: 1\r\nIf-None-Match: \"1\"\r\n\r\n"
	if got := AppendQuestion(nil, []byte("GET /a HTTP/1.1\r\n"), asked, old); string(got) != question {
		t.Errorf("the server is asked %q\nwant %q", got, question)
	}
}
