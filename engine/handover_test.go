package engine_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/fcgi"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestABufferedUploadGoesToTheServersOfItsEnd(t *testing.T) {
	t.Parallel()
	const buffered = "buffer_requests = true"
	s1, s2 := named(t, "s1"), named(t, "s2")
	r := start(t, engine.Options{}, func(port int) string { return httpFrontend(port, buffered, s1) })
	c := r.dial()
	in := bufio.NewReader(c)
	ask(t, c, in, "POST", "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n")
	if err := r.e.Apply(parse(t, httpFrontend(r.port(), buffered, s2))); err != nil {
		t.Fatal(err)
	}
	if _, got := ask(t, c, in, "POST", "x"); got != "s2" {
		t.Errorf("got %q", got)
	}
}

func TestAScriptBehindAnInternalRouteGetsItsUser(t *testing.T) {
	t.Parallel()
	origin, php := handingInside(t, nil), fpm(t, `root = "/srv/none"`, scriptEcho)
	r := start(t, engine.Options{}, func(port int) string {
		return with(httpFrontend(port, "", origin), staff+php, strings.Replace(insideRoute(""), `"b"`, `"php"`, 1)+`auth = "staff"`)
	})
	if got := r.asked("127.0.0.1", "Authorization: "+staffLogin+"\r\n"); !strings.HasSuffix(got, " ben.") {
		t.Errorf("got %q", got)
	}
}

func TestAServerCountsEachByteOfARequestOnce(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		w.Header().Set("Connection", "close")
	})
	r := startTLS(t, engine.Options{}, "https", "", origin)
	c := r.http2Client(true)
	for range 20 {
		if _, err := c.Post("https://"+r.addr, "", strings.NewReader(strings.Repeat("x", 10000))); err != nil {
			t.Fatal(err)
		}
	}
	if b := r.e.Stats().Backends[0]; b.BytesIn != b.Servers[0].BytesIn {
		t.Errorf("the backend has %d bytes, and its server %d", b.BytesIn, b.Servers[0].BytesIn)
	}
}

func TestAStickyTableLearnsTheCookieOfARevalidation(t *testing.T) {
	t.Parallel()
	st := &table{m: map[[16]byte]uint64{}}
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", "public, no-cache")
		if w.Header().Set("ETag", `"1"`); q.Header.Get("If-None-Match") != "" {
			w.Header().Set("Set-Cookie", "S=abc")
			w.WriteHeader(http.StatusNotModified)
		}
	})
	r := start(t, engine.Options{Sticky: st}, func(port int) string {
		return inFrontend(httpFrontend(port, `sticky "table" { key = cookie["S"] }`, origin), "cache {}")
	})
	waitFor(t, "a revalidation", func() bool { p, _ := r.get(""); return p.Header.Get("Set-Cookie") != "" })
	if n := st.entries(); n != 1 {
		t.Errorf("the table has %d entries", n)
	}
}

func TestAQueuedRequestKeepsItsParametersThroughAReload(t *testing.T) {
	t.Parallel()
	held, release := make(chan struct{}, 2), make(chan struct{})
	php := fpm(t, inLines(`root = "/srv/none"; params = { A = "${method}", B = "${host}" }`), func(w http.ResponseWriter, q *http.Request) {
		held <- struct{}{}
		<-release
		_, _ = io.WriteString(w, fcgi.ProcessEnv(q)["A"]+" "+fcgi.ProcessEnv(q)["B"])
	})
	server := dead(t)
	text := func(port int) string { return routed(port, "", `backend = "php"`, server) + php }
	r := start(t, engine.Options{}, text)
	r.beginGet()
	<-held
	second := r.beginGet()
	waitFor(t, "the queue", func() bool { return r.e.Stats().Backends[1].Waiting == 1 })
	if err := r.e.Apply(parseWarned(t, strings.Replace(php, `"php"`, `"another"`, 1)+text(r.port()))); err != nil {
		t.Fatal(err)
	}
	close(release)
	if _, got := answer(t, second, "GET"); got != "GET x" {
		t.Errorf("got %q", got)
	}
}

func TestCookiesBeforeAnInternalRouteAreThoseOfTheirOwnRoute(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "s=1")
		w.Header().Set("X-Accel-Redirect", "/inside")
	})
	files := fmt.Sprintf("backend \"files\" {\nfiles { root = %q }\n}\n", tree(t, "inside"))
	p, _ := start(t, engine.Options{}, func(port int) string {
		first := namedRoute("first", inLines(`path = "/"; backend = "b"; server_cookies { secure = true }`))
		return with(httpFrontend(port, `sticky "cookie" {}`, origin), files, strings.Replace(insideRoute(""), `"b"`, `"files"`, 1)+first)
	}).get("")
	if all := p.Header["Set-Cookie"]; len(all) != 2 || !slices.Contains(all, "s=1; Secure") || p.Header.Get("Cache-Control") != "private" {
		t.Errorf("got %s with %v", p.Status, p.Header)
	}
}

func TestAMissingPageKeepsTheStatusOfItsError(t *testing.T) {
	t.Parallel()
	files := fmt.Sprintf("backend \"files\" {\nfiles { root = %q }\n}\n", tree(t, "other"))
	p, _ := start(t, engine.Options{}, func(port int) string {
		pages := inLines(`page {; status = 503; backend = "files"; path = "/sorry.html"; }; page {; status = 404; body = "x"; }`)
		return with(httpFrontend(port, "", dead(t)), files, pages)
	}).get("")
	if p.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("got %s", p.Status)
	}
}
