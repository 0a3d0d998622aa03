package engine_test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
)

// passworded is a frontend that asks for a password, but for one of its routes.
func passworded(t *testing.T, port int, cost int, server fmt.Stringer) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte("a:b c"), cost)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`userlist "staff" {
  realm = "The \"inner\" circle"
  users = {
    ann = %q
    ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
  }
}
frontend "f" {
  bind = ["127.0.0.1"]
  http = %d
  auth = "staff"
  route "open" {
    path    = "/open"
    auth    = "none"
    backend = "b"
  }
  route "own" {
    path = "/own"
    respond {
      status = 200
      body   = "own ${path}"
    }
  }
  backend = "b"
}
backend "b" {
  server "s" { address = "%v" }
}
`, "$2y"+string(hash[3:]), port, server)
}

func basic(user, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password)) + "\r\n"
}

func TestWhoHasNoPasswordStaysOutside(t *testing.T) {
	t.Parallel()
	asked := make(chan string, 100)
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) { asked <- q.URL.Path; echo(w, q) })
	r := start(t, engine.Options{}, func(port int) string { return passworded(t, port, bcrypt.MinCost, origin) })
	for _, tc := range []struct {
		ask, fields string
		status      int
		body        string
	}{
		{"GET /a", "", 401, ""},
		{"GET /a", "Authorization: Bearer abc\r\n", 401, ""},
		{"GET /a", "Authorization: Basic !!!\r\n", 401, ""},
		{"GET /a", "Authorization: Basic " + strings.Repeat("a", 5000) + "\r\n", 401, ""},
		{"GET /a", basic("ann", "wrong"), 401, ""},
		{"GET /a", basic("nobody", "a:b c"), 401, ""},
		{"GET /a", basic("ben", "wrong"), 401, ""},
		{"GET /own", "", 401, ""},
		{"GET /a", basic("ann", "a:b c"), 200, "GET /a 0 bytes "},
		{"GET /a", basic("ann", "a:b c"), 200, "GET /a 0 bytes "}, // it is known now
		{"GET /a", basic("ben", "password"), 200, "GET /a 0 bytes "},
		{"GET /open", "", 200, "GET /open 0 bytes "},
		{"GET /own", basic("ann", "a:b c"), 200, "own /own"},
	} {
		c := r.dial()
		resp, body := ask(t, c, bufio.NewReader(c), "GET", tc.ask+" HTTP/1.1\r\nHost: x\r\n"+tc.fields+"\r\n")
		want := ""
		if tc.status == 401 {
			want = `Basic realm="The \"inner\" circle", charset="UTF-8"`
			if len(asked) > 0 {
				t.Errorf("%s %.60q: a server was asked for %s", tc.ask, tc.fields, <-asked)
			}
		}
		if resp.StatusCode != tc.status || tc.body != "" && body != tc.body || resp.Header.Get("WWW-Authenticate") != want {
			t.Errorf("%s %.60q: %s %q %q, want %d %q", tc.ask, tc.fields, resp.Status, body, resp.Header.Get("WWW-Authenticate"), tc.status, tc.body)
		}
		for len(asked) > 0 {
			<-asked
		}
	}
	if n := r.failures(plan.Unauthorized); n != 8 {
		t.Errorf("%d were turned away, want 8", n)
	}
}

// While a password is checked, which takes a while, its request waits with all that came behind it, and others go on.
func TestRequestsWaitForTheirPassword(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, echo)
	// A check takes about 10 ms. With the race detector, all together must stay below their 10 s.
	const cost = 7
	r := start(t, engine.Options{}, func(port int) string { return passworded(t, port, cost, origin) })
	c := r.dial()
	body := strings.Repeat("x", 100_000)
	go io.WriteString(c, "POST /a HTTP/1.1\r\nHost: x\r\n"+basic("ann", "a:b c")+"Content-Length: "+strconv.Itoa(len(body))+"\r\n\r\n"+body+
		"GET /own HTTP/1.1\r\nHost: x\r\n"+basic("ann", "a:b c")+"\r\nGET /b HTTP/1.1\r\nHost: x\r\n"+basic("ann", "no")+"\r\n")
	if _, body := r.get(basic("ben", "password")); body != "GET / 0 bytes " {
		t.Errorf("another client got %q", body)
	}
	br := bufio.NewReader(c)
	for _, want := range []string{"POST /a 100000 bytes " + strings.Repeat("x", 40), "own /own", "401 Unauthorized: this needs a name and a password\n"} {
		if _, got := answer(t, br, "GET"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}

	two := r.http2Client(false)
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			q := request(t, "POST", "http://"+r.addr+"/"+strconv.Itoa(i), strings.NewReader("hello"))
			password, want := "a:b c", fmt.Sprintf("POST /%d 5 bytes hello", i)
			if i%2 == 1 {
				password, want = "wrong", "401 Unauthorized: this needs a name and a password\n"
			}
			q.SetBasicAuth("ann", password)
			resp, err := two.Do(q)
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Body.Close()
			if b, err := io.ReadAll(resp.Body); string(b) != want || err != nil {
				t.Errorf("%q, %v; want %q", b, err, want)
			}
		})
	}
	all.Wait()

	gone := r.dial() // somebody who does not wait
	io.WriteString(gone, "GET /a HTTP/1.1\r\nHost: x\r\n"+basic("ann", "other")+"\r\n")
	gone.Close()
}

// A client whose password is known costs no memory.
func TestAKnownPasswordAllocatesNothing(t *testing.T) {
	response := []byte("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	origin := serve(t, func(c net.Conn) {
		b := make([]byte, 4096)
		for {
			if _, err := c.Read(b); err != nil {
				return
			}
			c.Write(response)
		}
	})
	r := start(t, engine.Options{}, func(port int) string { return passworded(t, port, bcrypt.MinCost, origin) })
	const times = 2000
	if n := allocations(t, r.dial(), times, []byte("GET /a HTTP/1.1\r\nHost: x\r\n"+basic("ann", "a:b c")+"\r\n")); n > times/20 {
		t.Errorf("%d requests made %d allocations", times, n)
	}
}

func TestAFrozenAuthServiceKeepsNoConnection(t *testing.T) {
	t.Parallel()
	var ended atomic.Bool
	frozen := serve(t, func(c net.Conn) {
		_, err := io.Copy(io.Discard, c)
		ended.Store(!os.IsTimeout(err))
	})
	r := start(t, engine.Options{}, func(port int) string {
		top := inLines(fmt.Sprintf(`forward_auth "p" {; url = "https://%s/"; timeout = "100ms"; }; `, frozen))
		return with(httpFrontend(port, "", frozen), top, `auth = "p"`)
	})
	waitFor(t, "the end of a handshake", func() bool { r.get(""); return ended.Load() })
}
