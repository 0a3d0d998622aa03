package healthcheck

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/proto/servertls"
)

// maxBody is how much of a body is looked at for Expect.Body.
const maxBody = 64 << 10

// answerLimits bound the head of an answer, as that of a response to a client.
var answerLimits = h1.Limits{Head: h1.MaxServerHead, Fields: h1.MaxServerFields}

// httpProbe sends one request on a connection of its own and looks at the status and, if asked, the body. An answer is read as traffic reads it,
// so that a server is well when clients get what it says. The probe follows no redirect: a 302 is an answer like any other.
func httpProbe(addr netip.AddrPort, t Target) probe {
	check := t.Check
	question := append(appendQuestion(nil, addr, check), check.Send...)
	var secure *tls.Config
	if t.TLS != nil {
		var err error
		if secure, err = servertls.Config(t.TLS, addr.Addr(), "http/1.1", t.certs); err != nil {
			return func(context.Context) (string, error) { return "", err }
		}
	}
	return func(ctx context.Context) (string, error) {
		conn, err := t.dialAs(ctx, addr)
		if err != nil {
			return "", err
		}
		defer conn.Close()
		stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
		defer stop()
		asked := conn
		if secure != nil {
			asked = tls.Client(conn, secure)
			defer asked.Close() // Servers log an end without close_notify.
		}
		said, err := converse(asked, question, check)
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return said, err
	}
}

// appendQuestion appends the head of the request of a check.
func appendQuestion(b []byte, addr netip.AddrPort, check *config.Check) []byte {
	method, target := cmp.Or(check.Method, http.MethodGet), cmp.Or(check.Path, "/")
	if u, err := url.ParseRequestURI(target); err == nil && u.Host == "" {
		target = u.RequestURI()
	}
	host := cmp.Or(check.Host, netip.AddrPortFrom(addr.Addr().WithZone(""), addr.Port()).String())
	b = fmt.Appendf(b, "%s %s HTTP/1.1\r\nHost: %s\r\n", method, target, host)
	named := false
	for _, h := range check.Headers {
		b = fmt.Appendf(b, "%s: %s\r\n", h.Name, h.Value)
		named = named || strings.EqualFold(h.Name, "User-Agent")
	}
	if !named {
		b = append(b, "User-Agent: skein-check\r\n"...)
	}
	if check.Send != "" || method == http.MethodPost || method == http.MethodPut || method == http.MethodPatch {
		b = fmt.Appendf(b, "Content-Length: %d\r\n", len(check.Send))
	}
	return append(b, "Connection: close\r\n\r\n"...)
}

// converse asks, and judges the answer.
func converse(conn net.Conn, question []byte, check *config.Check) (string, error) {
	if _, err := conn.Write(question); err != nil {
		return "", err
	}
	var p h1.Response
	rest, err := readHead(conn, &p, check.Method == http.MethodHead)
	if err != nil {
		return "", err
	}
	body := bodyOf(&p, io.MultiReader(bytes.NewReader(rest), conn))
	said, err := judge(&p, body, check.Expect)
	drain(conn, body)
	return said, err
}

// drainTime bounds how long a check that has its result waits for the server to finish.
const drainTime = 50 * time.Millisecond

// drain reads the rest of an answer. A connection that is closed with unread data is reset, and
// servers log that as an error.
func drain(conn net.Conn, rest io.Reader) {
	conn.SetReadDeadline(time.Now().Add(drainTime))
	io.CopyN(io.Discard, rest, 16*maxBody)
}

// readHead reads the head of the answer, after any interim ones, and returns what has come of the body.
func readHead(conn io.Reader, p *h1.Response, head bool) (rest []byte, err error) {
	b := make([]byte, 0, 512)
	for {
		e := p.Parse(b, head, answerLimits)
		end := p.N
		if e != h1.OK {
			end, e = p.Mend(b, head, answerLimits, e)
		}
		switch {
		case e != h1.OK:
			return nil, malformed(e)
		case end > 0 && p.Status == http.StatusSwitchingProtocols: // which nobody asked for
			return nil, malformed(h1.BadStatusLine)
		case end > 0 && p.Status >= 200:
			return b[end:], nil
		case end > 0:
			b = append(b[:0], b[end:]...)
			continue
		case err == io.EOF:
			return nil, io.ErrUnexpectedEOF
		case err != nil:
			return nil, err
		}
		b = slices.Grow(b, max(512, len(b)))
		var n int
		n, err = conn.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
	}
}

func malformed(e h1.Error) error { return fmt.Errorf("malformed HTTP: %s", e.Meaning()) }

// bodyOf returns the body that begins all.
func bodyOf(p *h1.Response, all io.Reader) io.Reader {
	switch p.Body {
	case h1.NoBody:
		return bytes.NewReader(nil)
	case h1.Length:
		return io.LimitReader(io.MultiReader(all, cutShort{}), p.Length)
	case h1.Chunked:
		return &chunked{from: all, chunks: h1.Chunks{Raw: true, Lax: true}}
	}
	return all
}

// cutShort follows the end of a connection whose body has a length.
type cutShort struct{}

func (cutShort) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// chunked reads the data of a chunked body.
type chunked struct {
	from   io.Reader
	chunks h1.Chunks
	in     [4096]byte
}

func (c *chunked) Read(b []byte) (int, error) {
	for len(b) > 0 {
		if c.chunks.Done() {
			return 0, io.EOF
		}
		n, err := c.from.Read(c.in[:min(len(b), len(c.in))])
		out, _, e := c.chunks.Copy(b[:0], c.in[:n]) // data alone: never more than came
		switch {
		case e != h1.OK:
			return len(out), malformed(e)
		case err == io.EOF && !c.chunks.Enough():
			return len(out), io.ErrUnexpectedEOF
		case err == io.EOF:
			return len(out), io.EOF
		case len(out) > 0 || err != nil:
			return len(out), err
		}
	}
	return 0, nil
}
