package protocols_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func TestAnswersOfServersThatDoNotSpeakHTTP(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, raw string
		status    int
		says      string
	}{
		{"nonsense", "hello there\r\n\r\n", 502, "not valid HTTP"},
		{"two lengths", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab", 502, "not valid HTTP"},
		{"a bare CR", "HTTP/1.1 200 OK\r\nA: b\rc\r\n\r\n", 502, "not valid HTTP"},
		{"101 that nobody asked for",
			"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n", 502, "not valid HTTP"},
		{"nothing", "", 502, "closed the connection before it responded"},
		{"half a head", "HTTP/1.1 200 OK\r\nContent-Le", 502, "closed the connection before it responded"},
		{"a bad first chunk", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n", 502, "not valid HTTP"},
	} {
		addr := kit.Serve(t, func(c net.Conn) {
			http.ReadRequest(bufio.NewReader(c))
			io.WriteString(c, tc.raw)
		})
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
		c := r.Dial()
		br := bufio.NewReader(c)
		for range 2 { // The client's connection stays in use.
			resp, body := kit.Ask(t, c, br, "GET", "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
			if resp.StatusCode != tc.status || !strings.Contains(body, tc.says) || !strings.Contains(body, `backend "b"`) {
				t.Errorf("%s: %s %q", tc.name, resp.Status, body)
			}
		}
	}
}

func TestATruncatedBodyIsNotMistakenForAWholeOne(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nonly this",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n64\r\nonly this",
		"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat("x", 50_000),
	} {
		addr := kit.Serve(t, func(c net.Conn) {
			http.ReadRequest(bufio.NewReader(c))
			io.WriteString(c, raw)
		})
		r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
		resp, err := http.Get("http://" + r.Addr + "/")
		if err != nil {
			continue // The client also notices a reset before the head.
		}
		if _, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("%.60q: read without an error", raw)
		}
		resp.Body.Close()
	}
}

func TestABodyThatEndsWithItsConnection(t *testing.T) {
	t.Parallel()
	want := strings.Repeat("to the end ", 20_000)
	addr := kit.Serve(t, func(c net.Conn) {
		http.ReadRequest(bufio.NewReader(c))
		io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n"+want)
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	resp, err := http.Get("http://" + r.Addr + "/")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); string(b) != want || err != nil || !resp.Close {
		t.Errorf("%d bytes of %d, %v, close=%v", len(b), len(want), err, resp.Close)
	}
}

func TestInterimResponsesComeBeforeTheRealOne(t *testing.T) {
	t.Parallel()
	addr := kit.Serve(t, func(c net.Conn) {
		br := bufio.NewReader(c)
		for {
			if _, err := http.ReadRequest(br); err != nil {
				return
			}
			io.WriteString(c, "HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\n"+
				"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nreal")
		}
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	c := r.Dial()
	br := bufio.NewReader(c)
	for range 2 {
		io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
		var got []int
		for len(got) == 0 || got[len(got)-1] < 200 {
			resp, err := http.ReadResponse(br, nil)
			if err != nil {
				t.Fatal(err)
			}
			io.ReadAll(resp.Body)
			got = append(got, resp.StatusCode)
		}
		if fmt.Sprint(got) != "[103 103 200]" {
			t.Errorf("statuses %v", got)
		}
	}
	c = r.Dial()
	resp, body := kit.Ask(t, c, bufio.NewReader(c), "GET", "GET / HTTP/1.0\r\nHost: x\r\n\r\n")
	if resp.StatusCode != 200 || body != "real" {
		t.Errorf("HTTP/1.0 was answered %s %q", resp.Status, body)
	}
}

// A 204 has no body, so what a server sends as one must not begin the next response.
func TestABodyThatMustNotBeIsNobodysAnswer(t *testing.T) {
	t.Parallel()
	addr := kit.Serve(t, func(c net.Conn) {
		br := bufio.NewReader(c)
		for i := 0; ; i++ {
			q, err := http.ReadRequest(br)
			if err != nil {
				return
			}
			if i > 0 { // The body of the previous response comes only now.
				io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwrong")
			}
			if q.URL.Path == "/none" {
				io.WriteString(c, "HTTP/1.1 204 No Content\r\nContent-Length: 43\r\n\r\n")
			} else {
				io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nright")
			}
		}
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	c := r.Dial()
	br := bufio.NewReader(c)
	if resp, _ := kit.Ask(t, c, br, "GET", "GET /none HTTP/1.1\r\nHost: x\r\n\r\n"); resp.StatusCode != 204 || resp.Close {
		t.Errorf("%s close=%v", resp.Status, resp.Close)
	}
	if resp, body := kit.Ask(t, c, br, "GET", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); body != "right" {
		t.Errorf("%s %q", resp.Status, body)
	}
}

// A server sends extra bytes in the same segment as a response without a body. The client gets its
// response at once, and nobody gets those bytes.
func TestMoreThanAnEmptyBodyIsNobodysAnswer(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{"200 OK\r\nContent-Length: 0", "204 No Content", "304 Not Modified"} {
		r := kit.Start(t, engine.Options{}, func(port int) string {
			return kit.HTTPFrontend(port, "", kit.Answers(t, "HTTP/1.1 "+answer+"\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwrong", true))
		})
		c := r.Dial()
		br := bufio.NewReader(c)
		for range 2 {
			if resp, body := kit.Ask(t, c, br, "GET", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); !strings.HasPrefix(answer, resp.Status) || body != "" {
				t.Errorf("%s %q", resp.Status, body)
			}
		}
	}
}
