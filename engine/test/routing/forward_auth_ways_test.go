package routing_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/symptom"
)

// A service with an IP address is asked by the loops, and one with a name by net/http.
func TestBothWaysOfAskingAServiceAgree(t *testing.T) {
	t.Parallel()
	const ok, user = "HTTP/1.1 200 OK\r\n", "X-User: ann\r\n"
	answers := map[string]struct{ raw, want string }{
		"plain":       {ok + "x-user: ann\r\nX-USER: ben\r\nSet-Cookie: a=1\r\nContent-Length: 2\r\n\r\nok", "200 [ann ben]"},
		"interim":     {"HTTP/1.1 103 Early Hints\r\nX-User: eve\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", "200 []"},
		"old":         {"HTTP/1.0 200 OK\r\n" + user + "\r\nuntil the end", "200 [ann]"},
		"many fields": {ok + user + strings.Repeat("G: 1\r\n", 3000) + "Content-Length: 0\r\n\r\n", "200 [ann]"},
		"chunks":      {"HTTP/1.1 401 No\r\nwww-authenticate: Negotiate\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\nX-User: eve\r\n\r\n", "401 no"},
		"redirect":    {"HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1/login\r\nSet-Cookie: a=1\r\nContent-Length: 0\r\n\r\n", "302 "},
		"its own 503": {"HTTP/1.1 503 Busy\r\nContent-Length: 4\r\n\r\nbusy", "503 busy"},
		"cut off":     {ok + user + "Content-Length: 9\r\n\r\nok", "503 "},
		"bad chunk":   {ok + user + "Transfer-Encoding: chunked\r\n\r\nzz\r\n", "503 "},
		"too long":    {ok + user + "Content-Length: 1048577\r\n\r\n" + strings.Repeat("x", 1048577), "503 "},
		"malformed":   {"200 OK\r\n\r\n", "503 "},
		"padded":      {"HTTP/1.1  200 OK\r\n" + user + "Content-Length: 0\r\n\r\n", "200 [ann]"},
		"odd name":    {ok + "X-User: ann\x01\r\nContent-Length: 0\r\n\r\n", "503 "},
		"none":        {"", "503 "},
	}
	var asked atomic.Pointer[http.Header]
	service := kit.Serve(t, func(c net.Conn) {
		if q, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			asked.Store(&q.Header)
			fmt.Fprint(c, answers[q.Header.Get("X-Answer")].raw)
		}
	})
	origin := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) { fmt.Fprint(w, q.Header["X-User"]) })
	seen := map[string]string{}
	for _, host := range []string{"127.0.0.1", "localhost"} {
		r := kit.Start(t, engine.Options{}, func(port int) string {
			return strings.Replace(behindPortal(port, "", service, origin), "http://127.0.0.1", "http://"+host, 1)
		})
		for name, answer := range answers {
			p, body := r.Get("x-answer: " + name + "\r\nX-User: forged\r\nX_Original_URL: forged\r\nX-Forwarded-Proto: forged\r\ncookie: a=1\r\nCookie: b=2\r\n")
			p.Header.Del("Date")
			got := fmt.Sprint(p.StatusCode, " ", body)
			all := fmt.Sprint(*asked.Load(), p.Header, got)
			if !strings.HasPrefix(got, answer.want) || seen[name] != "" && seen[name] != all {
				t.Errorf("%s of %s: want %q, and the same as\n%s; got\n%s", name, host, answer.want, seen[name], all)
			}
			seen[name] = all
		}
	}
}

// Each connection takes one of the service's workers for as long as it is open.
func TestLoopsOpenNoConnectionToAServiceWhileAnotherIsIdle(t *testing.T) {
	t.Parallel()
	var connections atomic.Int64
	service := kit.Serve(t, func(c net.Conn) {
		connections.Add(1)
		kit.Requests(func(*http.Request, int, net.Conn) string { return kit.Okay("") })(c)
	})
	r := kit.Start(t, engine.Options{Loops: 32}, func(port int) string { return behindPortal(port, "", service, kit.Named(t, "a")) })
	const workers = 2
	var clients sync.WaitGroup
	for range workers {
		clients.Go(func() {
			for range 100 {
				if p, _ := r.Get(""); p.StatusCode != 200 {
					t.Error(p.Status)
				}
			}
		})
	}
	clients.Wait()
	if n := connections.Load(); n > workers {
		t.Errorf("the service has got %d connections", n)
	}
}

func TestABurstOfQuestionsLeavesABoundedNumberOfConnections(t *testing.T) {
	t.Parallel()
	const clients, kept = 100, 64
	var open atomic.Int64
	var together sync.WaitGroup
	together.Add(clients)
	service := kit.Serve(t, func(c net.Conn) {
		open.Add(1)
		defer open.Add(-1)
		together.Done()
		together.Wait()
		kit.Requests(func(*http.Request, int, net.Conn) string { return kit.Okay("") })(c)
	})
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return behindPortal(port, "route \"own\" {\nrespond { status = 200 }\n}", service, kit.Dead(t))
	})
	var responses []*bufio.Reader
	for range clients {
		responses = append(responses, r.BeginGet())
	}
	for _, response := range responses {
		kit.Answer(t, response, "GET")
	}
	kit.WaitFor(t, "the surplus to be closed", func() bool { return open.Load() <= kept+1 })
	if open.Load() < kept || r.ToServers() != 0 {
		t.Errorf("%d connections are kept, and %d count as those to servers", open.Load(), r.ToServers())
	}
}

func TestAFailingServiceIsReportedAsNoServer(t *testing.T) {
	t.Parallel()
	var reports atomic.Int64
	o := engine.Options{
		Counts:  true,
		Failure: func(string, string, plan.Failure) { reports.Add(1) },
		Symptom: func(string, string, symptom.Kind) { reports.Add(1) },
	}
	closes := kit.Serve(t, func(c net.Conn) { _, _ = io.CopyN(io.Discard, c, 1) })
	for _, service := range []net.Addr{kit.Dead(t), closes, kit.Silent(t)} {
		r := kit.Start(t, o, func(port int) string {
			return strings.Replace(behindPortal(port, "", service, kit.Dead(t)), `"5m"`, `"300ms"`, 1)
		})
		p, _ := r.Get("")
		stats, cells := r.Engine.Stats(), r.Engine.Outcomes()
		if p.StatusCode != 503 || reports.Load() != 0 || len(stats.Backends) != 1 || len(cells) != 1 || cells[0].Cause != "auth_service" {
			t.Errorf("got %s, %d reports, %d backends and the outcomes %+v", p.Status, reports.Load(), len(stats.Backends), cells)
		}
	}
}

func TestAnAdmittedQuestionAllocatesNothing(t *testing.T) {
	response := []byte("HTTP/1.1 200 OK\r\nX-User: ann\r\nContent-Length: 0\r\n\r\n")
	service := kit.Serve(t, func(c net.Conn) {
		for b := make([]byte, 8192); ; {
			if _, err := c.Read(b); err != nil {
				return
			}
			_, _ = c.Write(response)
		}
	})
	kit.ServesWithoutAllocating(t, "", `auth = "portal"`, fmt.Sprintf("forward_auth \"portal\" {\nurl = \"http://%v/\"\ncopy_headers = \"X-User\"\n}\n", service))
}

// The service has one connection, and its listen queue stays full. A second question has to give up
// its own attempt when the first one has been answered.
func TestAQuestionDoesNotWaitForAFullListenQueue(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return behindPortal(port, "route \"own\" {\nrespond { status = 200 }\n}", l.Addr(), kit.Dead(t))
	})
	first := r.BeginGet()
	only, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = only.Close() })
	kit.Fill(t, l)
	second := r.BeginGet()
	kit.WaitFor(t, "the second request", func() bool { return r.Engine.Stats().Frontends[0].Requests == 2 })
	go kit.Requests(func(*http.Request, int, net.Conn) string { return kit.Okay("") })(only)
	for _, response := range []*bufio.Reader{first, second} {
		if p, _ := kit.Answer(t, response, "GET"); p.StatusCode != http.StatusOK {
			t.Errorf("got %s", p.Status)
		}
	}
}
