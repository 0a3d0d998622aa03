package engine_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/skeinlb/skein/internal/proto/proxyproto"
)

// serveAnyHTTP runs a server for HTTP/1.1 and HTTP/2, with or without TLS and a PROXY header. So a
// reload can change the protocol without changing the server.
func serveAnyHTTP(t *testing.T, h http.HandlerFunc) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { s.Close() })
	secure := &tls.Config{Certificates: cert(t, "app", "app.example").Chains, NextProtos: []string{"h2", "http/1.1"}}
	secure.CurvePreferences = []tls.CurveID{tls.X25519}
	go func() { _ = s.Serve(sniffingListener{l, secure}) }()
	return l.Addr().String()
}

type sniffingListener struct {
	net.Listener
	secure *tls.Config
}

func (l sniffingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &sniffedConn{Conn: c, secure: l.secure}, err
}

// sniffedConn finds out at its first read what the peer speaks. Its local address describes that.
type sniffedConn struct {
	net.Conn
	secure *tls.Config
	inner  io.ReadWriter
	seen   net.UnixAddr
}

func (c *sniffedConn) LocalAddr() net.Addr         { return &c.seen }
func (c *sniffedConn) Write(b []byte) (int, error) { return c.inner.Write(b) }

func (c *sniffedConn) Read(b []byte) (int, error) {
	if c.inner == nil {
		c.sniff()
	}
	return c.inner.Read(b)
}

func (c *sniffedConn) sniff() {
	r := bufio.NewReader(c.Conn)
	_, _ = r.Peek(1) // The next read meets an error again.
	first, _ := r.Peek(r.Buffered())
	if _, n, err := proxyproto.Parse(first); err == nil && n > 0 {
		c.seen.Name = fmt.Sprintf("header %q ", first[:5])
		_, _ = r.Discard(n)
	}
	plain := peekedConn{c.Conn, r}
	c.inner = plain
	const handshakeRecord = "\x16"
	if first, _ := r.Peek(1); string(first) == handshakeRecord {
		encrypted := tls.Server(plain, c.secure)
		_ = encrypted.Handshake()
		c.inner = encrypted
		c.seen.Name += "TLS " + encrypted.ConnectionState().ServerName
	}
}

type peekedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c peekedConn) Read(b []byte) (int, error) { return c.r.Read(b) }
