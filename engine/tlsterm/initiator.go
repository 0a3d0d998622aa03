package tlsterm

import (
	"crypto/tls"
	"net"
	"time"
)

// Initiator begins TLS with one server. Immutable; any goroutine may use it.
type Initiator struct {
	failed *func(error) // It is a pointer, so that Initiator keeps ==.
	config *tls.Config
}

// OnFailure passes the error of each failed handshake to f, also of one that the server begins
// later. It is called before the first use.
func (i *Initiator) OnFailure(f func(error)) { i.failed = &f }

// NewInitiator returns how a server is spoken to.
func NewInitiator(c *tls.Config) *Initiator {
	c = c.Clone()
	c.DynamicRecordSizingDisabled = true // as with clients
	return &Initiator{config: c}
}

// For returns i for another server name, which the server's certificate must have. With "" it is i.
func (i *Initiator) For(name string) *Initiator {
	if name == "" {
		return i
	}
	c := i.config.Clone()
	c.ServerName = name
	return &Initiator{i.failed, c}
}

// side is one end of a handshake: a Terminator or an Initiator.
type side interface {
	begin(net.Conn) *tls.Conn
}

func (t *Terminator) begin(c net.Conn) *tls.Conn { return tls.Server(c, t.config) }
func (i *Initiator) begin(c net.Conn) *tls.Conn  { return tls.Client(c, i.config) }

// Connect is Start for a connection to a server.
func (h *Handshakes) Connect(fd int, i *Initiator, timeout time.Duration, done func(*Conn, Reason)) bool {
	return h.start(fd, i, timeout, nil, done)
}

// ConnectNoting is Connect, and fills in hello before it reports a failure to done.
func (h *Handshakes) ConnectNoting(fd int, i *Initiator, timeout time.Duration, hello *Hello, done func(*Conn, Reason)) bool {
	return h.start(fd, i, timeout, hello, done)
}
