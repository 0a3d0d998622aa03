package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/cluster/internal/raftnet"
)

// The protocols that share the one port. TLS picks one (ALPN) before a byte of it is spoken.
const (
	ALPNForward = "skein-forward"
	ALPNGossip  = "skein-gossip"
	ALPNAPI     = "skein-api"
	ALPNFlows   = "skein-flows"
	ALPNJoin    = "skein-join" // Only this and alpnRoster need no client certificate.

	// alpnComparedRaft carries Raft's messages after a comparison of the histories.
	alpnComparedRaft = "skein-raft-2"
	alpnSingle       = "skein-single"
)

// feeds are the protocols by which a node subscribes to observed state of another. See
// Cluster.Feed.
var feeds = []string{"skein-connections", "skein-limits", "skein-notify", "skein-probes", alpnSingle, "skein-spread"}

const (
	handshakeTime = 5 * time.Second
	// maxHandshakes bounds the strangers that are served at once; what comes beyond is closed. Members need a handful.
	maxHandshakes = 128
	// maxJoins bounds those who have done their handshake and have nothing to prove but a token; what comes beyond is closed, and asks again.
	maxJoins = 32
)

// mux is the one port: it accepts, authenticates, and hands each connection to the protocol that it asks for. It also dials, with
// the same certificates and the same rules.
type mux struct {
	// Immutable.
	log      *slog.Logger
	network  Network
	identity *atomic.Pointer[identity]
	keys     keyring
	clock    func() time.Time
	handlers map[string]func(*tls.Conn, peer) // one per protocol; it owns the connection

	// These may be nil; see relocation.go.
	claim       func(*identity) string
	checkCaller func(peer) error

	handshakes chan struct{}
	wg         sync.WaitGroup

	mu sync.Mutex
	// mu guards the following.
	conns  map[*trackedConn]bool // the open ones
	closed bool
}

func newMux(log *slog.Logger, network Network, id *atomic.Pointer[identity], keys keyring, clock func() time.Time) *mux {
	return &mux{
		log: log, network: network, identity: id, keys: keys, clock: clock,
		handshakes: make(chan struct{}, maxHandshakes),
		conns:      map[*trackedConn]bool{},
	}
}

// handle says who serves which protocol. It comes before serve.
func (m *mux) handle(c *Cluster, raftQueue *queue, gossip *gossipTransport) {
	acceptRaft := func(conn *tls.Conn, p peer) { c.reunion.accept(conn, p, raftQueue) }
	m.handlers = map[string]func(*tls.Conn, peer){
		alpnComparedRaft: acceptRaft,
		ALPNGossip:       func(conn *tls.Conn, _ peer) { gossip.put(conn) },
		ALPNAPI:          func(conn *tls.Conn, _ peer) { c.api.put(conn) },
		ALPNFlows:        func(conn *tls.Conn, p peer) { c.flows.put(&PeerConn{Conn: conn, Node: p.name}) },
		ALPNForward:      c.serveForward,
		ALPNJoin:         c.serveJoin,
		alpnRoster:       c.enroller.serve,
	}
	for alpn, q := range c.feeds {
		m.handlers[alpn] = func(conn *tls.Conn, p peer) { q.put(&PeerConn{Conn: conn, Node: p.name}) }
	}
}

// trackedConn is the bare connection below TLS. It leaves the table when it is closed, by whomever.
type trackedConn struct {
	net.Conn
	m *mux

	// m.mu guards the following.
	peer     peer      // zero before the handshake has ended, and for a host that joins
	own      string    // the fingerprint of the key that this node has shown
	unwanted time.Time // since when; see drop
}

func (c *trackedConn) Close() error {
	c.m.mu.Lock()
	delete(c.m.conns, c)
	c.m.mu.Unlock()
	return c.Conn.Close()
}

// track takes a connection into the table. It returns false when the mux is closed.
func (m *mux) track(c net.Conn) (*trackedConn, bool) {
	t := &trackedConn{Conn: c, m: m}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, false
	}
	m.conns[t] = true
	return t, true
}

func (m *mux) identify(c *trackedConn, p peer, own *identity) {
	m.mu.Lock()
	c.peer, c.own = p, own.fingerprint
	m.mu.Unlock()
}

// peerOf returns the other end of a connection that dial has opened.
func (m *mux) peerOf(c *tls.Conn) peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return c.NetConn().(*trackedConn).peer
}

func forNewcomers(alpn string) bool { return alpn == ALPNJoin || alpn == alpnRoster }

func (m *mux) admits(p peer, alpn string, dialed bool) bool {
	return m.keys.admits == nil || m.keys.admits(p, alpn, dialed)
}

// connected reports whether a connection to such a peer is open.
func (m *mux) connected(such func(peer) bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.conns {
		if such(c.peer) {
			return true
		}
	}
	return false
}

// serve accepts until the listener is closed, and returns after the last handshake has ended.
func (m *mux) serve(l net.Listener) {
	defer m.wg.Wait()
	for {
		c, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			m.log.Warn("cannot accept a cluster connection", "err", err)
			time.Sleep(50 * time.Millisecond) // out of descriptors: they come back, but not by trying harder
			m.mu.Lock()
			closed := m.closed
			m.mu.Unlock()
			if closed {
				return
			}
			continue
		}
		t, ok := m.track(c)
		if !ok {
			c.Close()
			return
		}
		select {
		case m.handshakes <- struct{}{}:
		default:
			t.Close()
			continue
		}
		m.wg.Go(func() { m.accept(t) })
	}
}

// accept authenticates one connection and hands it on.
func (m *mux) accept(t *trackedConn) {
	var p peer
	id := m.identity.Load()
	c := tls.Server(t, m.serverConfig(id, &p))
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTime)
	err := c.HandshakeContext(ctx)
	cancel()
	<-m.handshakes
	if err != nil {
		t.Close()
		m.log.Debug("handshake refused", "peer", t.RemoteAddr(), "err", err)
		return
	}
	alpn := c.ConnectionState().NegotiatedProtocol
	h := m.handlers[alpn]
	if h == nil {
		c.Close()
		return
	}
	if m.checkCaller != nil {
		if err := m.checkCaller(p); err != nil {
			m.log.Debug("connection refused", "peer", t.RemoteAddr(), "name", p.name, "err", err)
			refuseCaller(c, err)
			return
		}
	}
	m.identify(t, p, id)
	if p.fingerprint != "" && (m.keys.removed(p.fingerprint) || !m.admits(p, alpn, false)) {
		m.log.Debug("connection refused", "peer", t.RemoteAddr(), "name", p.name, "err", errStranger)
		c.Close()
		return
	}
	h(c, p)
}

// serverConfig lets a client without a certificate speak the protocols of newcomers and nothing else.
func (m *mux) serverConfig(id *identity, p *peer) *tls.Config {
	base := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{id.cert},
		SessionTicketsDisabled: true, // a ticket would outlive a removal
	}
	base.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c := base.Clone()
		c.GetConfigForClient = nil
		if asked := hello.SupportedProtos; len(asked) == 1 && forNewcomers(asked[0]) && m.handlers[asked[0]] != nil {
			c.NextProtos = asked
			return c, nil
		}
		c.NextProtos = append([]string{alpnComparedRaft, ALPNForward, ALPNGossip, ALPNAPI, ALPNFlows}, feeds...)
		c.ClientAuth = tls.RequireAnyClientCert
		c.VerifyConnection = func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol == "" {
				return errors.New("the connection names no protocol")
			}
			var err error
			*p, err = verify(id.ca, id.cluster, cs.PeerCertificates, m.clock(), m.keys)
			p.claim = parseClaim(hello.SupportedProtos)
			return err
		}
		return c, nil
	}
	return base
}

// dial opens a connection to the node of that name and speaks alpn on it. The certificate at the other end must be that node's.
func (m *mux) dial(ctx context.Context, addr netip.AddrPort, name, alpn string) (*tls.Conn, error) {
	raw, err := raftnet.DialTCP(ctx, m.network.Dial, addr)
	if err != nil {
		return nil, err
	}
	if alpn == alpnComparedRaft {
		raw = raftnet.WithProgressDeadlines(raw)
	}
	t, ok := m.track(raw)
	if !ok {
		raw.Close()
		return nil, net.ErrClosed
	}
	var p peer
	id := m.identity.Load()
	conf := clientConfig(id, name, alpn, m.clock, m.keys, &p)
	if m.claim != nil {
		conf.NextProtos = append(conf.NextProtos, m.claim(id))
	}
	c := tls.Client(t, conf)
	err = c.HandshakeContext(ctx)
	if err == nil && !m.admits(p, alpn, true) {
		err = errStranger
	}
	if err != nil {
		t.Close()
		return nil, fmt.Errorf("node %s at %v: %w", name, addr, err)
	}
	m.identify(t, p, id)
	return c, nil
}

// clientConfig is for a connection to a member; name "" takes any.
func clientConfig(id *identity, name, alpn string, clock func() time.Time, keys keyring, p *peer) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{id.cert},
		NextProtos:             []string{alpn},
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // VerifyConnection does it: by node name and cluster, not by host name
		VerifyConnection: func(cs tls.ConnectionState) error {
			got, err := verify(id.ca, id.cluster, cs.PeerCertificates, clock(), keys)
			if err != nil {
				return err
			}
			if name != "" && got.name != name {
				return fmt.Errorf("%w: node %s answers where %s was expected", ErrForeign, got.name, name)
			}
			if cs.NegotiatedProtocol != alpn {
				return fmt.Errorf("the other node does not support the protocol %s", alpn)
			}
			*p = got
			return nil
		},
	}
}

// drop closes the connections of nodes that have been unwanted for dropAfter.
func (m *mux) drop(now time.Time, unwanted func(*trackedConn) bool) {
	m.mu.Lock()
	var gone []*trackedConn
	for c := range m.conns {
		switch {
		case c.peer.fingerprint == "" || !unwanted(c):
			c.unwanted = time.Time{}
		case c.unwanted.IsZero():
			c.unwanted = now
		case now.Sub(c.unwanted) >= dropAfter:
			gone = append(gone, c)
		}
	}
	m.mu.Unlock()
	for _, c := range gone {
		c.Close()
	}
}

// close closes every connection, the handshakes under way included. The caller closes the listener.
func (m *mux) close() {
	m.mu.Lock()
	m.closed = true
	var all []*trackedConn
	for c := range m.conns {
		all = append(all, c)
	}
	m.mu.Unlock()
	for _, c := range all {
		c.Close()
	}
}

// queue is a net.Listener fed by the mux.
type queue struct {
	addr net.Addr
	ch   chan net.Conn
	done chan struct{}
	once sync.Once
}

func newQueue(addr netip.AddrPort) *queue {
	return &queue{addr: net.TCPAddrFromAddrPort(addr), ch: make(chan net.Conn), done: make(chan struct{})}
}

// put hands a connection to whoever accepts; a connection that nobody takes within the time of a handshake is closed.
func (q *queue) put(c net.Conn) {
	t := time.NewTimer(handshakeTime)
	defer t.Stop()
	select {
	case q.ch <- c:
	case <-q.done:
		c.Close()
	case <-t.C:
		c.Close()
	}
}

func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.ch:
		return c, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

func (q *queue) Close() error {
	q.once.Do(func() { close(q.done) })
	return nil
}

func (q *queue) Addr() net.Addr { return q.addr }
