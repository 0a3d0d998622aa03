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

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func TestExpectContinueIsPassedOnAndTheBodyAwaited(t *testing.T) {
	t.Parallel()
	addr := kit.ServeHTTP(t, kit.Echo) // It sends 100 when the handler reads.
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	c := r.Dial()
	br := bufio.NewReader(c)
	io.WriteString(c, "POST /e HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n")
	line, err := br.ReadString('\n')
	if line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("before the body: %q, %v", line, err)
	}
	br.ReadString('\n')
	if _, body := kit.Ask(t, c, br, "POST", "hello"); body != "POST /e 5 bytes hello" {
		t.Errorf("body %q", body)
	}
}

func TestRefusalInsteadOfContinueClosesTheConnection(t *testing.T) {
	t.Parallel()
	addr := kit.Serve(t, func(c net.Conn) {
		http.ReadRequest(bufio.NewReader(c))
		io.WriteString(c, "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno")
		io.Copy(io.Discard, c)
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	c := r.Dial()
	resp, body := kit.Ask(t, c, bufio.NewReader(c), "POST",
		"POST /e HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n")
	// The client may still send the body, so its next bytes must not be read as a request.
	if resp.StatusCode != 403 || body != "no" || !resp.Close {
		t.Errorf("%s %q close=%v", resp.Status, body, resp.Close)
	}
}

// Most clients read the response only after they have sent everything, and treat an earlier reset
// as a network failure. So the refusal of an upload must wait, even for a large or slow one.
func TestAClientThatSendsItsWholeUploadFirstGetsTheEarlyAnswer(t *testing.T) {
	t.Parallel() // It waits for timeouts.
	server := kit.Serve(t, func(c net.Conn) {
		c.Read(make([]byte, 4096))
		io.WriteString(c, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 5\r\nConnection: close\r\n\r\nlarge")
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", server) })
	for _, upload := range []struct {
		name   string
		pieces int
		size   int
		pause  time.Duration
	}{
		{"large", 64, 1 << 20, 0},
		{"slow", 11, 1000, 250 * time.Millisecond},
	} {
		t.Run(upload.name, func(t *testing.T) {
			c := r.Dial()
			fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", upload.pieces*upload.size)
			for i := range upload.pieces {
				time.Sleep(upload.pause)
				if _, err := c.Write(make([]byte, upload.size)); err != nil {
					t.Fatalf("piece %d of %d: %v", i+1, upload.pieces, err)
				}
			}
			if resp, body := kit.Answer(t, bufio.NewReader(c), "POST"); resp.StatusCode != 413 || body != "large" {
				t.Errorf("the response is %s, %q", resp.Status, body)
			}
		})
	}
}

// A client that stays after its last response must not keep others out.
func TestALingeringClientMakesRoom(t *testing.T) {
	t.Parallel()
	r := kit.Start(t, engine.Options{}, func(port int) string {
		text := kit.HTTPFrontend(port, "", kit.Answers(t, "HTTP/1.1 204 No Content\r\n\r\n", true))
		return strings.Replace(text, "http =", "max_connections = 1\n max_body = 10\n http =", 1)
	})
	c := r.Dial()
	io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\n")
	if resp, _ := kit.Answer(t, bufio.NewReader(c), "POST"); resp.StatusCode != 413 {
		t.Fatal(resp.Status)
	}
	go kit.Drip(c, strings.Repeat("x", 2000)) // It could linger for half a minute so.
	next := r.Dial()
	next.SetDeadline(time.Now().Add(20 * time.Second))
	if resp, _ := kit.Ask(t, next, bufio.NewReader(next), "GET", kit.Get); resp.StatusCode != 204 {
		t.Error(resp.Status)
	}
}

func TestAnEarlyAnswerArrivesWhileTheBodyIsStillBeingSent(t *testing.T) {
	t.Parallel()
	addr := kit.Serve(t, func(c net.Conn) {
		http.ReadRequest(bufio.NewReader(c))
		io.WriteString(c, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 7\r\nConnection: close\r\n\r\ntoo big")
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.HTTPFrontend(port, "", addr) })
	for range 5 {
		c := r.Dial()
		io.WriteString(c, "POST /big HTTP/1.1\r\nHost: x\r\nContent-Length: 10000000\r\n\r\n")
		go io.Copy(c, io.LimitReader(kit.Zeros{}, 300_000))
		resp, body := kit.Answer(t, bufio.NewReader(c), "POST")
		if resp.StatusCode != 413 || body != "too big" || !resp.Close {
			t.Errorf("%s %q close=%v", resp.Status, body, resp.Close)
		}
	}
}
