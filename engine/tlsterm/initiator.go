package tlsterm

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"
)

// Initiator begins TLS with one server. Any goroutine may use it.
type Initiator struct {
	failed *func(error) // It is a pointer, so that Initiator keeps ==.
	config *tls.Config
	hybrid *atomic.Bool // The server has chosen X25519MLKEM768 in the last handshake.
}

// OnFailure passes the error of each failed handshake to f, also of one that the server begins
// later. It is called before the first use.
func (i *Initiator) OnFailure(f func(error)) { i.failed = &f }

// NewInitiator returns how a server is spoken to.
func NewInitiator(c *tls.Config) *Initiator {
	c = c.Clone()
	c.DynamicRecordSizingDisabled = true // as with clients
	return &Initiator{config: c, hybrid: new(atomic.Bool)}
}

// For returns i for another server name, which the server's certificate must have. With "" it is i.
func (i *Initiator) For(name string) *Initiator {
	if name == "" {
		return i
	}
	c := i.config.Clone()
	c.ServerName = name
	return &Initiator{i.failed, c, i.hybrid}
}

// side is one end of a handshake: a Terminator or an Initiator.
type side interface {
	begin(net.Conn) *tls.Conn
}

func (t *Terminator) begin(c net.Conn) *tls.Conn { return tls.Server(c, t.config) }

// allGroups are Go's default groups. If they are named, crypto/tls offers them all, but makes no key
// for P-384 in advance. A server that has lost ML-KEM takes X25519, or asks for another key.
var allGroups = []tls.CurveID{
	tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024, tls.CurveP384, tls.CurveP521, tls.X25519, tls.CurveP256,
}

func (i *Initiator) begin(c net.Conn) *tls.Conn {
	config := i.config
	if i.hybrid.Load() {
		config = config.Clone()
		config.CurvePreferences = allGroups
	}
	return tls.Client(c, config)
}

// noteGroup remembers the result of a handshake for the next one.
func (i *Initiator) noteGroup(c *tls.Conn, err error) {
	i.hybrid.Store(err == nil && c.ConnectionState().CurveID == tls.X25519MLKEM768)
}

// Connect is Start for a connection to a server.
func (h *Handshakes) Connect(fd int, i *Initiator, timeout time.Duration, done func(*Conn, Reason)) bool {
	return h.start(fd, i, timeout, nil, done)
}

// ConnectNoting is Connect, and fills in hello before it reports a failure to done.
func (h *Handshakes) ConnectNoting(fd int, i *Initiator, timeout time.Duration, hello *Hello, done func(*Conn, Reason)) bool {
	return h.start(fd, i, timeout, hello, done)
}
