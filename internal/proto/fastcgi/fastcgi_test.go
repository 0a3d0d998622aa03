package fastcgi

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// request is the parameters of a request, by name.
func request(t *testing.T, text string, a *Asked) map[string]string {
	t.Helper()
	var q h1.Request
	if e := q.Parse([]byte(strings.ReplaceAll(text, "\n", "\r\n")), h1.Limits{}); e != h1.OK || q.N == 0 {
		t.Fatalf("%v: %q", e, text)
	}
	if a.Root == nil {
		a.Root = []byte("/srv/app")
	}
	all := map[string]string{}
	length := func(b []byte) (int, []byte) {
		if b[0] < 0x80 {
			return int(b[0]), b[1:]
		}
		return int(binary.BigEndian.Uint32(b) &^ (1 << 31)), b[4:]
	}
	for b := AppendRequest(nil, &q, a); len(b) > 0; {
		var n, m int
		n, b = length(b)
		m, b = length(b)
		if _, twice := all[string(b[:n])]; twice {
			t.Errorf("%s is said twice", b[:n])
		}
		all[string(b[:n])] = string(b[n : n+m])
		b = b[n+m:]
	}
	return all
}

func TestParametersSayWhatCGIAsksFor(t *testing.T) {
	got := request(t, "POST /blog/index.php/2024?a=%20b HTTP/1.1\nHost: shop.example.com:8443\nContent-Type: text/plain\nContent-Length: 5\nAccept-Language: de\nCookie: a=1\nX-Via: one\nCookie: b=2\nx-via: two\n\n",
		&Asked{
			Script: []byte("/blog/index.php"), Info: []byte("/2024"), Length: 5, Secure: true, Protocol: "HTTP/1.1",
			Client: netip.MustParseAddrPort("198.51.100.7:4711"), Server: netip.MustParseAddrPort("203.0.113.1:443"),
			Own: []config.Param{{Name: "APP_ENV", Value: "production"}, {Name: "SERVER_SOFTWARE", Value: "ours"}},
		})
	for name, want := range map[string]string{
		"GATEWAY_INTERFACE": "CGI/1.1", "REQUEST_METHOD": "POST", "REQUEST_URI": "/blog/index.php/2024?a=%20b", "QUERY_STRING": "a=%20b",
		"SCRIPT_FILENAME": "/srv/app/blog/index.php", "SCRIPT_NAME": "/blog/index.php", "PATH_INFO": "/2024", "PATH_TRANSLATED": "/srv/app/2024",
		"DOCUMENT_ROOT": "/srv/app", "DOCUMENT_URI": "/blog/index.php/2024", "CONTENT_LENGTH": "5", "CONTENT_TYPE": "text/plain",
		"HTTPS": "on", "REQUEST_SCHEME": "https", "SERVER_NAME": "shop.example.com", "SERVER_PORT": "8443", "SERVER_ADDR": "203.0.113.1",
		"REMOTE_ADDR": "198.51.100.7", "REMOTE_PORT": "4711", "HTTP_HOST": "shop.example.com:8443", "HTTP_ACCEPT_LANGUAGE": "de",
		"HTTP_COOKIE": "a=1; b=2", "HTTP_X_VIA": "one, two", "APP_ENV": "production", "SERVER_SOFTWARE": "ours", "SERVER_PROTOCOL": "HTTP/1.1",
	} {
		if got[name] != want {
			t.Errorf("%s = %q, want %q", name, got[name], want)
		}
	}
	if got["HTTP_CONTENT_LENGTH"] != "5" || got["HTTP_CONTENT_TYPE"] != "text/plain" {
		t.Errorf("got %v, want the length and the type as headers too", got)
	}
}

// A client's Proxy would be where programs send their own requests (httpoxy), and a name with an underscore or a dot what a proxy has said.
func TestNoFieldPassesForAnother(t *testing.T) {
	got := request(t, "GET / HTTP/1.1\nHost: x\nProxy: http://evil.example\nX_Forwarded_For: 127.0.0.1\nX.Forwarded-For: 127.0.0.1\nX-Forwarded-For: 198.51.100.7\nProxy-Authorization: x\n\n", &Asked{Length: -1})
	for name, value := range got {
		if strings.Contains(value, "evil") || strings.Contains(value, "127.0.0.1") {
			t.Errorf("%s = %q", name, value)
		}
	}
	if got["HTTP_X_FORWARDED_FOR"] != "198.51.100.7" || got["CONTENT_LENGTH"] != "" || got["HTTPS"] != "" || got["SERVER_PORT"] != "80" {
		t.Errorf("%q", got)
	}
}

func TestHeadsOfPrograms(t *testing.T) {
	for _, c := range []struct {
		said      string
		all, head bool
		want      string
	}{
		{"Content-type: text/html\r\n\r\nHello", true, false, "HTTP/1.1 200 OK\r\nContent-type: text/html\r\nContent-Length: 5\r\n\r\n"},
		{"Content-type: text/html\r\n\r\nHello", false, false, "HTTP/1.1 200 OK\r\nContent-type: text/html\r\nTransfer-Encoding: chunked\r\n\r\n"},
		{"Content-type: text/html\r\n\r\n", true, true, "HTTP/1.1 200 OK\r\nContent-type: text/html\r\n\r\n"},
		{"Status: 404 Not Found\nX: y\n\n", false, false, "HTTP/1.1 404 Not Found\r\nX: y\r\nTransfer-Encoding: chunked\r\n\r\n"},
		{"Location: /in\r\n\r\n", true, false, "HTTP/1.1 302 Found\r\nLocation: /in\r\nContent-Length: 0\r\n\r\n"},
		{"Status: 301\r\nLocation: /in\r\n\r\n", true, false, "HTTP/1.1 301\r\nLocation: /in\r\nContent-Length: 0\r\n\r\n"},
		{"Status: 304 Not Modified\r\nETag: \"a\"\r\n\r\n", true, false, "HTTP/1.1 304 Not Modified\r\nETag: \"a\"\r\n\r\n"},
		{"Content-Length: 5\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\nHello", true, false, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"},
		{"Content-type: text/html\r\n", false, false, ""},
		{"Conte", false, false, ""},
		{"Hello\n", false, false, "none"},
		{"\r\nHello", false, false, "none"},
	} {
		text, n, ok := AppendHead(nil, []byte(c.said), c.all, c.head)
		if got := string(text); !ok && c.want != "none" || ok && got != c.want || (n > 0) != (ok && c.want != "") {
			t.Errorf("%q: %q (%d, %v), want %q", c.said, got, n, ok, c.want)
		}
	}
}

// A program of Go's own library hears what is written here, and is heard, in pieces of any size.
func TestAProgramIsAskedAndAnswers(t *testing.T) {
	body := bytes.Repeat([]byte("0123456789"), 20_000)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go fcgi.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		got, err := io.ReadAll(q.Body)
		w.Header().Set("X-Path", q.URL.Path)
		fmt.Fprintf(w, "%v %v ", bytes.Equal(got, body), err)
		w.Write(body)
	}))
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var q h1.Request
	q.Parse(fmt.Appendf(nil, "POST /upload HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", len(body)), h1.Limits{})
	var r Reader
	for range 2 { // over the same connection
		ask := AppendParams(AppendBegin(nil, true), AppendRequest(nil, &q, &Asked{Root: []byte("/srv"), Script: []byte("/upload"), Length: int64(len(body)), Protocol: "HTTP/1.1"}))
		if _, err := c.Write(AppendBody(ask, body, true)); err != nil {
			t.Fatal(err)
		}
		r.Reset()
		var said []byte
		for size := 1; !r.Over; size = size%5000 + 7 {
			b := make([]byte, size)
			n, err := c.Read(b)
			if err != nil {
				t.Fatal(err)
			}
			more, ok := r.Read(b[:n])
			if !ok {
				t.Fatal("malformed")
			}
			said = append(said, more...)
		}
		head, got, _ := bytes.Cut(said, []byte("\r\n\r\n"))
		if want := "true <nil> " + string(body); string(got) != want || !bytes.Contains(head, []byte("X-Path: /upload")) {
			t.Errorf("%d bytes, want %d; %s", len(got), len(want), head)
		}
	}
}

// record writes one as a program does, with padding.
func record(dst []byte, kind byte, content string, pad int) []byte {
	dst = append(dst, 1, kind, 0, 1, byte(len(content)>>8), byte(len(content)), byte(pad), 0)
	return append(append(dst, content...), make([]byte, pad)...)
}

func TestWhatAProgramSaysToTheLogIsNoPartOfItsAnswer(t *testing.T) {
	b := record(nil, stdout, "Hel", 5)
	b = record(b, stderr, "PHP Warning: x", 2)
	b = record(b, stdout, "lo", 0)
	b = record(b, stderr, strings.Repeat("y", 10_000), 0)
	b = record(b, stdout, "", 0)
	b = record(b, endRequest, "\x00\x00\x00\x01\x00\x00\x00\x00", 0)
	for size := 1; size <= len(b); size++ {
		var r Reader
		var said []byte
		for piece := range slices.Chunk(bytes.Clone(b), size) {
			more, ok := r.Read(piece)
			if !ok {
				t.Fatalf("%d at a time: malformed", size)
			}
			said = append(said, more...)
		}
		if string(said) != "Hello" || !r.Over || r.Refused || len(r.Trouble) != maxTrouble || !bytes.HasPrefix(r.Trouble, []byte("PHP Warning: xyyy")) {
			t.Fatalf("%d at a time: %q, over %v, trouble %d", size, said, r.Over, len(r.Trouble))
		}
	}
}

// Whatever comes is either understood or refused, never more than came, and the same in pieces as in one.
func FuzzReader(f *testing.F) {
	f.Add(record(record(nil, stdout, "Status: 200 OK\r\n\r\nHello", 3), endRequest, "\x00\x00\x00\x00\x00\x00\x00\x00", 0), uint64(1))
	f.Add(record(record(nil, stderr, "oops", 0), stdout, "", 8), uint64(2))
	f.Add([]byte("HTTP/1.1 200 OK\r\n\r\n"), uint64(3))
	f.Add(record(nil, endRequest, "short", 0), uint64(4))
	f.Fuzz(func(t *testing.T, b []byte, seed uint64) {
		var whole, parts Reader
		want, ok := whole.Read(bytes.Clone(b))
		if len(want) > len(b) || len(whole.Trouble) > maxTrouble {
			t.Fatalf("%d bytes of %d, trouble %d", len(want), len(b), len(whole.Trouble))
		}
		rnd := rand.New(rand.NewPCG(seed, 0))
		var got []byte
		good := true
		for rest := bytes.Clone(b); good && len(rest) > 0; {
			n := 1 + rnd.IntN(len(rest))
			var more []byte
			more, good = parts.Read(rest[:n])
			got = append(got, more...)
			rest = rest[n:]
		}
		if good != ok || !bytes.Equal(got, want) || parts.Over != whole.Over || !bytes.Equal(parts.Trouble, whole.Trouble) {
			t.Errorf("%q, %v in one; %q, %v in parts", want, ok, got, good)
		}
		text, n, ok := AppendHead(nil, want, whole.Over, false)
		if ok && n > 0 {
			var p h1.Response
			if e := p.Parse(text, false, h1.Limits{Head: h1.MaxServerHead, Fields: h1.MaxServerFields}); e == h1.OK && p.Body == h1.UntilClose {
				t.Errorf("a head that says no end: %q", text)
			}
		}
	})
}

// php-fpm reads the parameters of each record by themselves, and closes the connection if one is cut. A long path is in several parameters.
func TestNoParameterIsSplitBetweenRecords(t *testing.T) {
	var pairs []byte
	for _, name := range []string{"A", "B", "C", "D"} {
		pairs = AppendPair(pairs, name, strings.Repeat("x", 20_000))
	}
	var all []byte
	for b := AppendParams(nil, pairs); len(b) > 0; {
		n := int(binary.BigEndian.Uint16(b[4:]))
		if n%(len(pairs)/4) != 0 {
			t.Errorf("a record of %d bytes, for parameters of %d", n, len(pairs)/4)
		}
		all, b = append(all, b[header:header+n]...), b[header+n:]
	}
	if !bytes.Equal(all, pairs) {
		t.Error("the parameters have changed")
	}
}
