package balancing_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/testkit/servertest"
)

// startFragile returns a farm of three servers with pooled connections, and a client's used
// connection. A request for /fatal is counted, and its connection is closed after a call of die.
func startFragile(t *testing.T, die func(*net.TCPConn)) (*farm, openRequest, *atomic.Int64) {
	var runs atomic.Int64
	server := func(c net.Conn) {
		for reader := bufio.NewReader(c); ; {
			q, err := http.ReadRequest(reader)
			if err != nil {
				return
			}
			if q.URL.Path == "/fatal" {
				runs.Add(1)
				die(c.(*net.TCPConn))
				return
			}
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
		}
	}
	f := &farm{Rig: kit.Start(t, engine.Options{}, func(port int) string {
		return kit.HTTPFrontend(port, "", kit.Serve(t, server), kit.Serve(t, server), kit.Serve(t, server))
	})}
	client := f.send("GET", "/", "")
	f.want(client, "ok")
	for range 8 {
		f.want(client.next("GET", "/"), "ok")
	}
	return f, client, &runs
}

func (q openRequest) next(method, path string) openRequest {
	fmt.Fprintf(q, "%s %s HTTP/1.1\r\nHost: x\r\n\r\n", method, path)
	return q
}

func TestAGetIsRepeatedOnceInAllAndNotAfterALateClose(t *testing.T) {
	t.Parallel()
	for work, want := range map[time.Duration]int64{0: 2, 5100 * time.Millisecond: 1} {
		f, client, runs := startFragile(t, func(*net.TCPConn) { time.Sleep(work) })
		f.want(client.next("GET", "/fatal"), "502")
		if runs.Load() != want {
			t.Errorf("closed after %v: the request ran %d times, want %d", work, runs.Load(), want)
		}
	}
}

// Without a status, curl and browsers would send the POST again.
func TestAPostGets502AfterACloseAndAfterAReset(t *testing.T) {
	t.Parallel()
	for name, die := range map[string]func(*net.TCPConn){
		"close": func(*net.TCPConn) {},
		"reset": func(c *net.TCPConn) { _ = c.SetLinger(0) },
	} {
		f, client, runs := startFragile(t, die)
		f.want(client.next("POST", "/fatal"), "502")
		if runs.Load() != 1 {
			t.Errorf("%s: the POST ran %d times", name, runs.Load())
		}
	}
}

// s1 closes a reused connection. It has nearly all the weight, so balancing would choose it again.
func TestWhereTheRepetitionGoes(t *testing.T) {
	for name, c := range map[string]struct {
		backend string
		prepare func(*farm)
		want    string
	}{
		"round robin":           {want: "s2"},
		"random":                {backend: `balance = "random"`, want: "s2"},
		"first":                 {backend: `balance = "first"`, want: "s1"},
		"sticky":                {backend: `sticky "cookie" {}`, want: "s1"},
		"the other is suspect":  {prepare: func(f *farm) { f.report("s2", suspect) }, want: "s1"},
		"the other has crashed": {prepare: func(f *farm) { f.s2.Crash() }, want: "s1"},
	} {
		t.Run(name, func(t *testing.T) {
			closing := make(chan struct{})
			first := kit.Serve(t, func(c net.Conn) {
				reader := bufio.NewReader(c)
				if _, err := http.ReadRequest(reader); err == nil {
					fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\ns1")
					<-closing
				}
			})
			second, err := servertest.Listen(fmt.Sprint("127.0.0.1:", kit.FreePort(t)))
			if err != nil {
				t.Fatal(err)
			}
			f := &farm{s2: &servertest.Server{Name: "s2"}}
			f.s2.Serve(second)
			t.Cleanup(f.s2.Crash)
			f.Rig = kit.Start(t, engine.Options{Loops: 1}, func(port int) string { return kit.HTTPFrontend(port, c.backend, first, second.Addr()) })
			f.Engine.SetAdmin("b", "s1", plan.Enabled, 256)
			f.Engine.SetAdmin("b", "s2", plan.Enabled, 1)
			login, _ := kit.Answer(t, f.sendToFirst("GET", "/", "").reader, "GET")
			q := f.sendToFirst("GET", "/", "Cookie: "+login.Header.Get("Set-Cookie")+"\r\n")
			if c.prepare != nil {
				c.prepare(f)
			}
			close(closing)
			f.want(q, c.want)
		})
	}
}

func TestAPostThatResetsItsServersRunsOnce(t *testing.T) {
	t.Parallel()
	var runs atomic.Int64
	const atOnce = 8
	var round atomic.Pointer[sync.WaitGroup]
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodGet {
			together := round.Load()
			together.Done()
			together.Wait()
			return
		}
		runs.Add(1)
		c, _, _ := w.(http.Hijacker).Hijack()
		kit.ObeyRaw(c, "bad-reset", nil)
	})
	r := kit.StartTLS(t, engine.Options{Loops: 1}, "https", "http3 = true", server)
	for name, c := range map[string]*http.Client{"HTTP/2": r.HTTP2Client(true), "HTTP/3": r.DialHTTP3()} {
		ask := func(method string, body io.Reader) int {
			p, err := c.Do(kit.Request(t, method, "https://"+r.Addr+"/", body))
			if err != nil {
				t.Errorf("%s: %v", name, err)
				return 0
			}
			p.Body.Close()
			return p.StatusCode
		}
		for range 2 { // This fills the pool with connections that have carried two requests.
			var gets, together sync.WaitGroup
			together.Add(atOnce)
			round.Store(&together)
			for range atOnce {
				gets.Go(func() { ask("GET", nil) })
			}
			gets.Wait()
		}
		runs.Store(0)
		if status := ask("POST", strings.NewReader("pay")); status != 502 || runs.Load() != 1 {
			t.Fatalf("%s: got %d after %d runs", name, status, runs.Load())
		}
	}
}

// A server that recycles its workers resets a used connection now and then, without having read the
// request. That fails one POST, and the later ones get new connections.
func TestOnlyOnePostMeetsTheResetOfAUsedConnection(t *testing.T) {
	t.Parallel()
	const perConnection = 3
	var runs, resets atomic.Int64
	server := kit.Serve(t, func(c net.Conn) {
		reader := bufio.NewReader(c)
		for range perConnection {
			q, err := http.ReadRequest(reader)
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, q.Body)
			runs.Add(1)
			fmt.Fprint(c, kit.Okay(""))
		}
		if _, err := reader.Peek(1); err == nil {
			resets.Add(1)
			_ = c.(*net.TCPConn).SetLinger(0)
		}
	})
	r := kit.StartTLS(t, engine.Options{Loops: 1}, "https", "", server)
	c, served := r.HTTP2Client(true), int64(0)
	post := func() int {
		p, _ := kit.OverHTTP2(t, r, c, kit.Request(t, "POST", "https://x/", strings.NewReader("pay")))
		if p.StatusCode == http.StatusOK {
			served++
		}
		return p.StatusCode
	}
	// A POST gets only a connection that was used a moment ago, which a slow machine can miss.
	kit.WaitFor(t, "a reset", func() bool { return post() == http.StatusBadGateway })
	for i := range 10 * perConnection {
		if status := post(); status != http.StatusOK {
			t.Fatalf("POST %d after the reset got %d", i+1, status)
		}
	}
	if runs.Load() != served || resets.Load() != 1 {
		t.Errorf("%d POSTs have run %d times, with %d resets", served, runs.Load(), resets.Load())
	}
}

// After a reset, each POST gets a new connection. Without a bound, each would leave an idle one.
func TestPostsAfterAResetReplaceIdleConnections(t *testing.T) {
	t.Parallel()
	const posts = 80
	var open atomic.Int64
	var hasReset atomic.Bool
	server := kit.Serve(t, func(c net.Conn) {
		open.Add(1)
		defer open.Add(-1)
		for reader, used := bufio.NewReader(c), false; ; used = true {
			q, err := http.ReadRequest(reader)
			if err != nil {
				return
			}
			if used && hasReset.CompareAndSwap(false, true) {
				_ = c.(*net.TCPConn).SetLinger(0)
				return
			}
			_, _ = io.Copy(io.Discard, q.Body)
			fmt.Fprint(c, kit.Okay(fmt.Sprint("reused: ", used)))
		}
	})
	r := kit.StartTLS(t, engine.Options{Loops: 1}, "https", "", server)
	c := r.HTTP2Client(true)
	post := func() { kit.OverHTTP2(t, r, c, kit.Request(t, "POST", "https://x/", strings.NewReader("pay"))) }
	kit.WaitFor(t, "the reset", func() bool { post(); return hasReset.Load() })

	for method, body := range map[string]string{"POST": "", "PUT": "text"} {
		if _, got := kit.OverHTTP2(t, r, c, kit.Request(t, method, "https://x/", strings.NewReader(body))); got != "reused: false" {
			t.Errorf("%s with the body %q: %s", method, body, got)
		}
	}
	before := open.Load()
	for range posts {
		post()
	}
	// The server may not have noticed the last closes yet.
	if more := open.Load() - before; more > posts/2 {
		t.Errorf("%d POSTs have left the server %d more connections", posts, more)
	}
}

// A connection that skein ends in order would block a local port for a minute.
func TestPostsAfterAResetLeaveNoPortInTimeWait(t *testing.T) {
	t.Parallel()
	const posts = 40
	var hasReset atomic.Bool
	ends := make(chan error, 10*posts)
	server := kit.Serve(t, func(c net.Conn) {
		reader, afterReset := bufio.NewReader(c), hasReset.Load()
		_, _ = reader.ReadString('\n') // It is the PROXY header.
		for used := false; ; used = true {
			q, err := http.ReadRequest(reader)
			if err != nil {
				if afterReset {
					ends <- err
				}
				return
			}
			if used && hasReset.CompareAndSwap(false, true) {
				_ = c.(*net.TCPConn).SetLinger(0)
				return
			}
			_, _ = io.Copy(io.Discard, q.Body)
			_, _ = fmt.Fprint(c, kit.Okay("paid"))
		}
	})
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return strings.Replace(kit.HTTPFrontend(port, "", server), `backend "b" {`, "backend \"b\" {\nproxy_protocol = \"v1\"\n", 1)
	})
	c := kit.PlainClient(t)
	post := func() {
		p, err := c.Do(kit.Request(t, "POST", "http://"+r.Addr+"/", strings.NewReader("pay")))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, p.Body)
		_ = p.Body.Close()
	}
	kit.WaitFor(t, "the reset", func() bool { post(); return hasReset.Load() })
	for range posts {
		post()
	}
	orderly := 0
	for range posts / 2 {
		if errors.Is(<-ends, io.EOF) {
			orderly++
		}
	}
	if orderly > posts/4 {
		t.Errorf("%d of %d connections were closed in order, want resets", orderly, posts/2)
	}
}

// With the PROXY protocol a client has few idle connections, and a POST gets none that is new. If
// each new one displaced the oldest, a fast client would never get one that is old enough.
func TestFastPostsWithTheProxyProtocolComeToReuseAConnection(t *testing.T) {
	t.Parallel()
	var reused, firstEnded atomic.Bool
	var accepted atomic.Int64
	server := kit.Serve(t, func(c net.Conn) {
		reader, first := bufio.NewReader(c), accepted.Add(1) == 1
		_, _ = reader.ReadString('\n') // It is the PROXY header.
		for used := false; ; used = true {
			q, err := http.ReadRequest(reader)
			if err != nil {
				firstEnded.CompareAndSwap(false, first && !reused.Load())
				return
			}
			reused.CompareAndSwap(false, used)
			_, _ = io.Copy(io.Discard, q.Body)
			_, _ = fmt.Fprint(c, kit.Okay("paid"))
		}
	})
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return strings.Replace(kit.HTTPFrontend(port, "", server), `backend "b" {`, "backend \"b\" {\nproxy_protocol = \"v1\"\n", 1)
	})
	c, start := kit.PlainClient(t), time.Now()
	for i := 0; !reused.Load(); i++ {
		p, err := c.Do(kit.Request(t, "POST", "http://"+r.Addr+"/", strings.NewReader("pay")))
		if err != nil || i == 10_000 {
			t.Fatalf("after %d POSTs no connection was reused: %v", i, err)
		}
		_, _ = io.Copy(io.Discard, p.Body)
		_ = p.Body.Close()
		// After half a second, a connection is too old for a POST and may be closed.
		if firstEnded.Load() && time.Since(start) < time.Second/2 {
			t.Fatalf("the first connection was closed after %d POSTs, before any was reused", i)
		}
	}
}
