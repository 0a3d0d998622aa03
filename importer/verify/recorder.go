package verify

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// received returns the headers of a request and the size of its body. Only Connection is left out,
// which belongs to one connection.
func received(h http.Header, body int64) string {
	var fields []string
	for name, values := range h {
		if name != "Connection" {
			value := strings.ReplaceAll(strings.Join(values, ","), ", ", ",")
			fields = append(fields, " "+name+"="+strings.ReplaceAll(value, " ", "+"))
		}
	}
	slices.Sort(fields)
	if body > 0 {
		fields = append(fields, fmt.Sprint(" Body=", body))
	}
	return strings.Join(fields, "")
}

// echo answers with its name and the request that it got. The parameters status, location and
// cookie of the query ask for that status and these headers.
func echo(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		size := readBody(w, q)
		query := q.URL.Query()
		w.Header().Set("X-Server", name)
		w.Header().Set("X-Secret", "inside")
		w.Header()["Set-Cookie"] = query["cookie"]
		if kind := largeType(q.URL.Path); kind != "" {
			w.Header().Set("Content-Type", kind)
			w.Header().Set("ETag", `"1"`)
			defer func() { _, _ = w.Write(make([]byte, largeSize)) }()
		}
		if to := cmp.Or(query.Get("location"), redirectOf(q)); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusFound)
		} else if status, _ := strconv.Atoi(query.Get("status")); status >= 200 && status <= 599 {
			w.WriteHeader(status)
		}
		fmt.Fprintf(w, "%s %s %s%s", q.Method, q.Host, q.RequestURI, received(q.Header, size))
	}
}

// readBody returns how much of a body has arrived, so a cut body shows in its size. The wait is
// bounded, because nginx may send a Content-Length without the body.
func readBody(w http.ResponseWriter, q *http.Request) (size int64) {
	if q.ContentLength == 0 {
		return 0
	}
	pause := time.Second
	if q.Method == http.MethodGet {
		// No probe is a GET with a body, but `auth_request` makes one of each POST. A long wait for
		// each of them would add up to minutes.
		pause = 50 * time.Millisecond
	}
	for {
		// Without a deadline, the client's own limit still ends the request.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(pause))
		n, err := io.CopyN(io.Discard, q.Body, 16<<10)
		if size += n; err != nil {
			return size
		}
	}
}

// redirectOf returns the Location that the parameter redirect asks for. Applications make theirs of
// a path alone, of the Host that they get, or of their own address.
func redirectOf(q *http.Request) string {
	next := path.Join("/", path.Dir(q.URL.EscapedPath()), "login")
	switch q.URL.Query().Get("redirect") {
	case "path":
		return next
	case "host":
		return "http://" + q.Host + next
	case "server":
		return fmt.Sprint("http://", q.Context().Value(http.LocalAddrContextKey), next)
	}
	return ""
}

// record serves HTTP, FastCGI and raw probes, with and without TLS, on l until it is closed.
func record(l net.Listener, name string, secure *tls.Config) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go serveRecorded(l, c, name, secure)
	}
}

// These are the first bytes of the protocols.
const fastCGIVersion, tlsHandshake = 1, 22

func serveRecorded(l net.Listener, c net.Conn, name string, secure *tls.Config) {
	peeked := &peekedConn{c, bufio.NewReader(c)}
	server := &http.Server{Handler: echo(name), ErrorLog: log.New(io.Discard, "", 0)}
	switch first, err := peeked.in.Peek(1); {
	case err != nil:
		c.Close()
	case first[0] == fastCGIVersion:
		recordFastCGI(peeked, name)
	case first[0] == tlsHandshake:
		serveRecorded(l, tls.Server(peeked, secure), name, secure)
	case peeked.begins(rawGreeting):
		io.WriteString(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nX-Server: "+name+"\r\n\r\nnot HTTP")
		c.Close()
	default:
		server.Serve(&oneConn{l, peeked})
	}
}

// peekedConn is a connection whose first bytes are in a buffer.
type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c *peekedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

// begins reports whether the next bytes are a text. It waits only while they may be.
func (c *peekedConn) begins(text string) bool {
	for n := 1; n <= len(text); n++ {
		if b, err := c.in.Peek(n); err != nil || b[n-1] != text[n-1] {
			return false
		}
	}
	return true
}

// oneConn is a listener that has one connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Close() error { return nil }

func (l *oneConn) Accept() (c net.Conn, err error) {
	if c, l.conn = l.conn, nil; c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}
