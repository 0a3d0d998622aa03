package verify

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// request is a parsed Probe.
type request struct {
	line           string
	method, target string
	url            *url.URL // It has the scheme and the host.
	host           string   // It is the value of Host.
	fields         []string
	body           int
	expects        bool // It announces the body with Expect, and never sends it.
	raw            bool // It sends the greeting of SSH instead of a request.
	route
}

// route is what two requests must have in common to share a connection.
type route struct {
	from    netip.Addr
	to      netip.AddrPort
	name    string // It is the name in the TLS handshake, and empty without TLS.
	proxied bool
}

// source returns the address of the client. On a bench, every address is local.
func (r route) source() netip.Addr { return cmp.Or(r.from, r.to.Addr()) }

var probeLine = draft.Pattern(`^(\S+) (https?://[^/]+)(/\S*)$`)

func parse(line string) (q request, err error) {
	parts := strings.Split(line, " | ")
	m := probeLine().FindStringSubmatch(parts[0])
	if m == nil {
		return q, fmt.Errorf("%q is not a request", line)
	}
	q.line, q.method, q.target = line, m[1], m[3]
	if q.url, err = url.Parse(m[2]); err != nil {
		return q, err
	}
	q.host = q.url.Host
	address, port := "127.0.0.1", "80"
	if q.url.Scheme == "https" {
		q.name, port = q.url.Hostname(), "443"
	}
	for _, part := range parts[1:] {
		switch word, value, _ := strings.Cut(part, " "); word {
		case "from":
			q.from, _ = netip.ParseAddr(value)
		case "to":
			address = value
		case "Host:":
			q.host = value
		case "raw":
			q.raw = true
		case "proxied":
			q.proxied = true
		case "Expect:":
			q.expects, q.fields = true, append(q.fields, part)
		case "Content-Length:":
			q.body, _ = strconv.Atoi(value)
			fallthrough
		default:
			q.fields = append(q.fields, part)
		}
	}
	if q.expects {
		q.body = 0
	}
	q.to, err = netip.ParseAddrPort(net.JoinHostPort(address, cmp.Or(q.url.Port(), port)))
	return q, err
}

// sortByRoute puts the probes together that can share a connection. A TLS handshake costs more than
// many requests.
func sortByRoute(probes []Probe) {
	routes := map[string]string{}
	for _, p := range probes {
		q, _ := parse(p.Line) // The bench reports that error.
		routes[p.Line] = fmt.Sprint(q.to, q.name, q.from, q.proxied)
	}
	slices.SortStableFunc(probes, func(a, b Probe) int { return strings.Compare(routes[a.Line], routes[b.Line]) })
}

// client sends requests byte for byte as they are written, and keeps cookies. It opens its sockets
// on the calling thread, and so in that thread's network namespace.
type client struct {
	jar  *cookiejar.Jar
	idle map[route]*peekedConn

	timeout time.Duration // It bounds each request.
}

const (
	refused = "failed: refused"
	ended   = "failed: ended"
	stalled = "failed: no response"
	badTLS  = "failed: TLS"
)

const rawGreeting = "SSH-2.0-skein-verify\r\n"

// answerTimeout bounds the wait for an answer of a process on the same machine.
const answerTimeout = 10 * time.Second

func (c *client) close() {
	for _, conn := range c.idle {
		conn.Close()
	}
	clear(c.idle)
}

func (c *client) dial(r route) (*peekedConn, error) {
	var d net.Dialer
	d.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(r.source(), 0))
	conn, err := d.Dial("tcp", r.to.String())
	if err != nil {
		return nil, err
	}
	if r.proxied {
		from, family := netip.MustParseAddrPort(conn.LocalAddr().String()), "TCP6"
		if r.to.Addr().Is4() {
			family = "TCP4"
		}
		fmt.Fprintf(conn, "PROXY %s %v %v %d %d\r\n",
			family, from.Addr(), r.to.Addr(), from.Port(), r.to.Port())
	}
	if r.name != "" { // The certificate is the bench's own.
		conn = tls.Client(conn, &tls.Config{ServerName: r.name, InsecureSkipVerify: true})
	}
	return &peekedConn{conn, bufio.NewReader(conn)}, nil
}

// maxStalls is the number of requests without a response that ends a run. Each costs a whole
// timeout, and what stalls a few probes usually stalls hundreds.
const maxStalls = 5

// askAll returns the answers to the requests, or an error that names those that have stalled.
func (c *client) askAll(ctx context.Context, requests []request) (answers []string, _ error) {
	var stalls []string
	for _, q := range requests {
		answer := c.ask(q)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if answer == stalled {
			stalls = append(stalls, q.line)
		}
		if len(stalls) == maxStalls {
			return nil, fmt.Errorf("does not respond within %v to %s", c.timeout, strings.Join(stalls, ", "))
		}
		answers = append(answers, answer)
	}
	return answers, nil
}

// ask returns the part of the answer that an import has to keep.
func (c *client) ask(q request) string {
	if q.raw {
		c.close() // Only the first bytes of a connection show its protocol.
	}
	conn, reused := c.idle[q.route]
	delete(c.idle, q.route)
	var err error
	if !reused {
		if conn, err = c.dial(q.route); errors.Is(err, syscall.ECONNRESET) {
			return ended
		} else if err != nil {
			return refused
		}
	}
	resp, body, err := c.exchange(conn, q)
	if err != nil || resp.Close || q.expects || q.body > 0 && resp.StatusCode >= 300 {
		conn.Close()
	} else {
		if len(c.idle) >= 32 {
			c.close()
		}
		c.idle[q.route] = conn
	}
	switch {
	case err == nil:
		return summary(resp, body)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return stalled
	case reused:
		return c.ask(q)
	case strings.Contains(err.Error(), "tls") && !errors.Is(err, syscall.ECONNRESET):
		return badTLS
	}
	return ended
}

func (c *client) exchange(conn *peekedConn, q request) (*http.Response, []byte, error) {
	head := q.method + " " + q.target + " HTTP/1.1\r\nHost: " + q.host + "\r\n"
	for _, f := range q.fields {
		head += f + "\r\n"
	}
	if !strings.Contains(strings.ToLower(head), "\nuser-agent:") { // Many sites refuse clients without one.
		head += "User-Agent: skein-verify\r\n"
	}
	for _, cookie := range c.jar.Cookies(q.url) {
		head += "Cookie: " + cookie.String() + "\r\n"
	}
	if q.raw {
		head = rawGreeting
	}
	conn.SetDeadline(time.Now().Add(c.timeout))
	// A proxy may answer and close before it has read the body, so the answer decides.
	_, unsent := conn.Write(append([]byte(head+"\r\n"), make([]byte, q.body)...))
	resp, err := http.ReadResponse(conn.in, &http.Request{Method: q.method})
	if err != nil {
		return nil, nil, cmp.Or(unsent, err)
	}
	if !strings.Contains(q.target, "cookie=") { // Or one difference would show in all later requests.
		c.jar.SetCookies(q.url, resp.Cookies())
	}
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}
