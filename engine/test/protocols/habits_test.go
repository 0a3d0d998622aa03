package protocols_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// With NTLM and Negotiate the connection to the server is who is logged in: it stays with its client, and ends with him.
func TestAConnectionThatIsLoggedInServesOneClient(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"NTLM", "Negotiate"} {
		server := kit.Serve(t, func(c net.Conn) {
			user := "nobody"
			kit.Requests(func(q *http.Request, _ int, _ net.Conn) string {
				if a := q.Header.Get("Authorization"); a != "" {
					user = strings.TrimPrefix(a, scheme+" ")
				}
				if user == "nobody" && q.URL.Path == "/private" {
					return "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: " + scheme + "\r\nContent-Length: 0\r\n\r\n"
				}
				return kit.Okay(user)
			})(c)
		})
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
		alice := r.Dial()
		from := bufio.NewReader(alice)
		says := func(path, header, want string) {
			t.Helper()
			if resp, body := kit.Ask(t, alice, from, "GET", "GET "+path+" HTTP/1.1\r\nHost: x\r\n"+header+"\r\n"); resp.Status != want && body != want {
				t.Errorf("%s: %s %q, want %s", scheme, resp.Status, body, want)
			}
		}
		says("/private", "", "401 Unauthorized")
		says("/private", "Authorization: "+scheme+" alice\r\n", "alice")
		for range 3 {
			if _, body := r.Get(""); body != "nobody" {
				t.Errorf("%s: another client is taken for %q", scheme, body)
			}
			says("/private", "", "alice")
		}
		alice.Close()
		for range 3 {
			if _, body := r.Get(""); body != "nobody" {
				t.Errorf("%s: after he left, another client is taken for %q", scheme, body)
			}
		}
	}
}

// An answer that is thrown away, because the request is repeated elsewhere, leaves the connection as logged in as any other.
func TestALoggedInConnectionIsNoLessSoAfterARepeat(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, func(c net.Conn) {
		user := "nobody"
		kit.Requests(func(q *http.Request, _ int, _ net.Conn) string {
			if a := q.Header.Get("Authorization"); a != "" {
				user = a
				return "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n"
			}
			return kit.Okay(user)
		})(c)
	})
	r := kit.Start(t, engine.Options{}, func(port int) string {
		return kit.HTTPFrontend(port, "retries {\n on = [\"503\"]\n}", server, server)
	})
	alice := r.Dial()
	kit.Ask(t, alice, bufio.NewReader(alice), "GET", "GET / HTTP/1.1\r\nHost: x\r\nAuthorization: NTLM alice\r\n\r\n")
	for range 4 {
		if _, body := r.Get(""); body != "nobody" {
			t.Errorf("another client is taken for %q", body)
		}
	}
}

// A server closes a connection that nobody has used for a moment. What may not be sent twice does not meet that.
func TestAPostMeetsNoConnectionThatIsJustBeingClosed(t *testing.T) {
	t.Parallel() // it waits for time-outs
	for _, header := range []string{"", "Keep-Alive: timeout=1\r\n"} {
		server := kit.Serve(t, kit.Requests(func(q *http.Request, n int, c net.Conn) string {
			if n > 1 && q.Method == "POST" { // it had decided to close, and the request came in that moment
				c.(*net.TCPConn).SetLinger(0)
				c.Close()
			}
			return "HTTP/1.1 200 OK\r\n" + header + "Content-Length: 2\r\n\r\nok"
		}))
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
		r.Get("")
		time.Sleep(700 * time.Millisecond) // the server's time-out, or nearly so
		c := r.Dial()
		if resp, _ := kit.Ask(t, c, bufio.NewReader(c), "POST", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi"); resp.StatusCode != 200 {
			t.Errorf("%q: %s", header, resp.Status)
		}
	}
}

// A server may close behind each answer without having said so. What may not be sent twice does not meet that either.
func TestAPostMeetsNoServerThatClosesBehindItsAnswer(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			// The response leaves together with the FIN. The next test is about a FIN that follows.
			raw, _ := c.(*net.TCPConn).SyscallConn()
			send := func(fd uintptr) { err = unix.Send(int(fd), []byte(kit.Okay("ok")), unix.MSG_MORE) }
			if closed := raw.Control(send); closed != nil || err != nil {
				t.Errorf("send the response: %v, %v", closed, err)
			}
		}
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	c := r.Dial()
	from := bufio.NewReader(c)
	for i := range 200 {
		if resp, body := kit.Ask(t, c, from, "POST", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n"); resp.StatusCode != 200 {
			t.Fatalf("request %d: %s %s", i, resp.Status, body)
		}
	}
}

// Until a server is known to keep connections, its FIN may follow a response by 20 ms.
func TestAPostAvoidsAConnectionThatMayBeClosing(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, kit.Requests(func(_ *http.Request, n int, _ net.Conn) string {
		return kit.Okay(fmt.Sprint(n))
	}))
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	c := r.Dial()
	from := bufio.NewReader(c)
	const post = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n"
	begin := time.Now()
	kit.WaitFor(t, "a connection to be reused", func() bool {
		_, nth := kit.Ask(t, c, from, "POST", post)
		return nth == "2"
	})
	if after := time.Since(begin); after < 20*time.Millisecond {
		t.Errorf("a connection was reused after only %v", after)
	}
}

// docker exec and kubectl exec switch protocols with a POST that has a length, 0 or not.
func TestAnUpgradeMayHaveABody(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		q, err := http.ReadRequest(r)
		if err != nil || q.Header.Get("Upgrade") != "tcp" {
			io.WriteString(c, kit.Okay("no upgrade"))
			return
		}
		n, _ := io.Copy(io.Discard, q.Body)
		fmt.Fprintf(c, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n%d ", n)
		io.Copy(c, r)
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	for _, body := range []string{"", "{}"} {
		c := r.Dial()
		fmt.Fprintf(c, "POST /exec HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		from := bufio.NewReader(c)
		resp, err := http.ReadResponse(from, nil)
		if err != nil || resp.StatusCode != 101 {
			t.Fatalf("%d bytes: %v, %v", len(body), resp, err)
		}
		io.WriteString(c, "hello")
		got := make([]byte, len("0 hello"))
		if _, err := io.ReadFull(from, got); err != nil || string(got) != fmt.Sprintf("%d hello", len(body)) {
			t.Errorf("%d bytes: then %q, %v", len(body), got, err)
		}
	}
}

// Trailers pass in both directions, and an ugly head comes out clean.
func TestTrailersPassAndUglyHeadsAreWrittenAnew(t *testing.T) {
	t.Parallel()
	trailers := make(chan http.Header, 1)
	server := kit.Serve(t, func(c net.Conn) {
		q, err := http.ReadRequest(bufio.NewReader(c))
		if err == nil {
			io.Copy(io.Discard, q.Body)
			trailers <- q.Trailer
		}
		io.WriteString(c, "HTTP/1.1 200 OK\nX-Folded: a\n  b\nTrailer: X-Status\nTransfer-Encoding: chunked\n\n2\r\nok\r\n0\r\nX-Status: 7\r\nContent-Length: 9\r\n\r\n")
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	c := r.Dial()
	io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n1\r\na\r\n0\r\nX-Sum: 77\r\n\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil || string(body) != "ok" || resp.Header.Get("X-Folded") != "a b" || resp.Trailer.Get("X-Status") != "7" || resp.Trailer.Get("Content-Length") != "" {
		t.Errorf("%q, %v, %v, trailers %v", body, err, resp.Header, resp.Trailer)
	}
	if got := (<-trailers).Get("X-Sum"); got != "77" {
		t.Errorf("the server sees the trailer %q", got)
	}
}

// What clients send that is ugly and means one thing is taken, and the server gets it clean.
func TestUglyRequestsArriveClean(t *testing.T) {
	t.Parallel()
	server := kit.Serve(t, func(c net.Conn) {
		for r := bufio.NewReader(c); ; {
			head := ""
			for !strings.HasSuffix(head, "\r\n\r\n") {
				line, err := r.ReadString('\n')
				if err != nil {
					return
				}
				head += line
			}
			io.WriteString(c, kit.Okay(head))
		}
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	c := r.Dial()
	from := bufio.NewReader(c)
	for _, q := range []struct{ what, text, want string }{
		{"lines that end with LF", "GET /a HTTP/1.1\nHost: x\nA: b\n\n", "GET /a HTTP/1.1\r\nHost: x\r\nA: b\r\n"},
		{"empty lines before it", "\r\n\r\n\nGET /a HTTP/1.1\r\nHost: x\r\n\r\n", "GET /a HTTP/1.1\r\nHost: x\r\n"},
		{"a path in UTF-8", "GET /caf\xc3\xa9 HTTP/1.1\r\nHost: x\r\n\r\n", "GET /caf%C3%A9 HTTP/1.1\r\nHost: x\r\n"},
		{"a folded field", "GET /a HTTP/1.1\r\nHost: x\r\nA: b;\r\n\tc=d\r\n\r\n", "GET /a HTTP/1.1\r\nHost: x\r\nA: b; c=d\r\n"},
		{"a control character in a cookie", "GET /a HTTP/1.1\r\nHost: x\r\nCookie: a=\x02b\r\n\r\n", "GET /a HTTP/1.1\r\nHost: x\r\nCookie: a=%02b\r\n"},
		{"an empty Host", "GET /a HTTP/1.1\r\nHost:\r\n\r\n", "GET /a HTTP/1.1\r\nHost: " + r.Addr + "\r\n"},
		{"options of Connection that are none", "GET /a HTTP/1.1\r\nHost: x\r\nConnection: keep-alive; timeout=5\r\n\r\n", "GET /a HTTP/1.1\r\nHost: x\r\n"},
	} {
		if resp, got := kit.Ask(t, c, from, "GET", q.text); resp.StatusCode != 200 || !strings.HasPrefix(got, q.want) {
			t.Errorf("%s: %s, the server sees %q", q.what, resp.Status, got)
		}
	}
}

// The same for servers.
func TestUglyResponsesArriveClean(t *testing.T) {
	t.Parallel()
	const ok = "HTTP/1.1 200 OK\r\n"
	const chunked = ok + "Transfer-Encoding: chunked\r\n"
	for _, a := range []struct{ what, text string }{
		{"chunks whose lines end with LF", "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2\nok\n0\n\n"},
		{"sizes with blanks behind them", chunked + "\r\n2   \r\nok\r\n0  \r\n\r\n"},
		{"sizes with many zeros", chunked + "\r\n0000000000000002\r\nok\r\n0000000000000000\r\n\r\n"},
		{"an empty extension", chunked + "\r\n2;\r\nok\r\n0;\r\n\r\n"},
		{"no line behind the last chunk", chunked + "\r\n2\r\nok\r\n0\r\n"},
		{"the coding twice", chunked + "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"},
		{"chunks in HTTP/1.0", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"},
		{"a control character", ok + "A: \x01\r\nContent-Length: 2\r\n\r\nok"},
		{"an empty line before all", "\r\n" + ok + "Content-Length: 2\r\n\r\nok"},
		{"an Upgrade that is none", ok + "Upgrade:\r\nContent-Length: 2\r\n\r\nok"},
	} {
		server := kit.Serve(t, func(c net.Conn) {
			http.ReadRequest(bufio.NewReader(c))
			io.WriteString(c, a.text)
		})
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
		if resp, body := r.Get(""); resp.StatusCode != 200 || body != "ok" {
			t.Errorf("%s: %s %q", a.what, resp.Status, body)
		}
	}
}

// Who is answered without a look at his request's body keeps his connection, if the body is there already.
func TestABodyThatNobodyWantsIsSkipped(t *testing.T) {
	t.Parallel()
	r := kit.Start(t, engine.Options{}, func(port int) string {
		return strings.Replace(kit.HTTPFrontend(port, "", kit.ServeHTTP(t, kit.Echo)), "http =", "route \"r\" {\n path = \"/r\"\n redirect = \"/s\"\n}\n http =", 1)
	})
	c := r.Dial()
	from := bufio.NewReader(c)
	for _, body := range []string{"Content-Length: 2\r\n\r\nhi", "Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n", "Content-Length: 0\r\n\r\n"} {
		io.WriteString(c, "POST /r HTTP/1.1\r\nHost: x\r\n"+body+"GET /next HTTP/1.1\r\nHost: x\r\n\r\n")
		if resp, _ := kit.Answer(t, from, "POST"); resp.StatusCode/100 != 3 || resp.Close {
			t.Fatalf("%q: %s, close=%v", body, resp.Status, resp.Close)
		}
		if _, got := kit.Answer(t, from, "GET"); got != "GET /next 0 bytes " {
			t.Errorf("%q: then %q", body, got)
		}
	}
}

// A server that redirects to its own address means the place where it was asked.
func TestAServersOwnAddressIsNoPlaceForClients(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ location, want string }{
		{"http://ADDR/login?a=b", "/login?a=b"},
		{"HTTP://ADDR", "/"},
		{"https://ADDR/", "/"},
		{"http://ADDR0/login", "http://ADDR0/login"}, // another port
		{"http://ADDR//other.example/", "http://ADDR//other.example/"},
		{"http://ADDR@other.example/", "http://ADDR@other.example/"},
		{"http://127.0.0.1/login", "http://127.0.0.1/login"},
		{"http://www.example/login", "http://www.example/login"},
		{"/login", "/login"},
	} {
		server := kit.Serve(t, func(conn net.Conn) {
			http.ReadRequest(bufio.NewReader(conn))
			fmt.Fprintf(conn, "HTTP/1.1 302 Found\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n", strings.ReplaceAll(c.location, "ADDR", conn.LocalAddr().String()))
		})
		at := server.String()
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
		conn := r.Dial()
		resp, _ := kit.Ask(t, conn, bufio.NewReader(conn), "GET", "GET / HTTP/1.1\r\nHost: www.example\r\n\r\n")
		if got, want := resp.Header.Get("Location"), strings.ReplaceAll(c.want, "ADDR", at); got != want {
			t.Errorf("%s became %s, want %s", c.location, got, want)
		}
	}
}

// A server may answer while the request's body is still on its way, and want all of it nevertheless: a handler that stores an upload, and says so before
// it has read it.
func TestAnUploadGoesOnBehindItsAnswer(t *testing.T) {
	t.Parallel()
	const size = 3 << 20
	for _, answer := range []string{"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"} {
		for _, framing := range []string{fmt.Sprint("Content-Length: ", size), "Transfer-Encoding: chunked"} {
			got := make(chan int64, 1)
			server := kit.Serve(t, func(c net.Conn) {
				q, err := http.ReadRequest(bufio.NewReader(c))
				if err != nil {
					return
				}
				io.WriteString(c, answer)
				n, _ := io.Copy(io.Discard, q.Body)
				got <- n
			})
			r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
			c := r.Dial()
			from := bufio.NewReader(c)
			resp, _ := kit.Ask(t, c, from, "POST", "POST / HTTP/1.1\r\nHost: x\r\n"+framing+"\r\n\r\n")
			body := strings.Repeat("x", size)
			if framing == "Transfer-Encoding: chunked" {
				body = fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", size, body)
			}
			_, err := io.WriteString(c, body)
			if n := <-got; n != size || err != nil || resp.StatusCode/100 != 2 || resp.Close { // many clients stop when they are told that the connection closes
				t.Errorf("%.30q, %s: %s, close=%v, the server has got %d bytes of %d, %v", answer, framing, resp.Status, resp.Close, n, size, err)
			}
			if next, _ := kit.Ask(t, c, from, "GET", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); next.StatusCode/100 != 2 {
				t.Errorf("%.30q, %s: the next request: %s", answer, framing, next.Status)
			}
		}
	}
}
