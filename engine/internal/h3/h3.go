// Package h3 speaks HTTP/3 with clients.
//
// quic-go provides QUIC, in goroutines of its own. Each connection sends its requests on as HTTP/2,
// over a stream that the owner of the listener opens (link). So an event loop treats them like all
// other requests. The package knows neither configurations nor routes.
package h3

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/engine/internal/budget"
)

// Bounds of a listener and of its connections.
const (
	maxUnproven = 256 // handshakes at once; then clients first have to prove that their address is theirs

	// QUIC's idle timeout cannot tell a silent client from one that waits for a slow server. So
	// PINGs keep a connection alive, and the loop ends it when it has no requests. Clients' own
	// timeouts are 30 s and more.
	keepAlive  = 10 * time.Second
	minSilence = 30 * time.Second
)

// Client is who has connected.
type Client struct {
	Addr, At netip.AddrPort // theirs, and the one that they have connected to
	TLS      tls.ConnectionState
}

// Limits bound a connection.
type Limits struct {
	Head     int  // bytes of a request's head
	Requests int  // at once
	Narrow   bool // Memory is short, so the windows of request bodies are small.

	Handshake time.Duration
	Idle      time.Duration // without a request
	Client    time.Duration // for a client that sends and takes nothing
}

// Options of a Listener.
type Options struct {
	TLS    func(*tls.ClientHelloInfo) (*tls.Config, error) // for each handshake
	Admits func(netip.Addr) bool                           // before anything is done for a client
	Dial   func(Client) (io.ReadWriteCloser, error)        // connects a client with a loop, for requests in HTTP/2
	Limits func() Limits                                   // It is called for each connection and each wait.

	Memory *budget.State // Grown windows count against it.

	Mark [MarkLength]byte // with which connection IDs begin

	// Key is what nodes have in common that may serve the same clients one after the other: a client who speaks to one that does not know its connection
	// is told so at once, and connects anew. Nil: clients find that out by a time-out.
	Key []byte
}

// Listener takes connections on one socket.
type Listener struct {
	o         Options
	transport *quic.Transport
	socket    *quic.Listener
	unproven  atomic.Int64

	// lastWindow is that of the latest config. quic-go asks for a connection's config and then for
	// its context, from one goroutine.
	lastWindow atomic.Int64

	leaving context.Context // done: connections are asked to end
	leave   context.CancelFunc
	once    sync.Once
	done    chan struct{} // closed: the socket is
	conns   sync.WaitGroup

	mu    sync.Mutex
	open  map[*conn]bool // connections that have not ended
	ended sync.Cond      // It signals that one has.
}

func init() {
	// It would write to the process's log about net.core.rmem_max for each socket. The manual says what to do about that.
	os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true")
}

// Listen takes connections on udp, which is the listener's from now on, even if it fails.
func Listen(udp *net.UDPConn, o Options) (*Listener, error) {
	l := &Listener{o: o, done: make(chan struct{}), open: map[*conn]bool{}}
	l.ended.L = &l.mu
	l.leaving, l.leave = context.WithCancel(context.Background())
	l.transport = &quic.Transport{
		Conn: &socket{UDPConn: udp}, ConnectionIDGenerator: ids(o.Mark),
		ConnContext:         l.arrives,
		VerifySourceAddress: func(net.Addr) bool { return l.unproven.Load() > maxUnproven },
	}
	if o.Key != nil {
		reset, err := hkdf.Key(sha256.New, o.Key, nil, "skein QUIC stateless reset "+resetScope(addrPort(udp.LocalAddr())), len(quic.StatelessResetKey{}))
		if err == nil {
			l.transport.StatelessResetKey = (*quic.StatelessResetKey)(reset)
			reset, err = hkdf.Key(sha256.New, o.Key, nil, "skein QUIC address token", len(quic.TokenGeneratorKey{}))
		}
		if err != nil {
			udp.Close()
			return nil, fmt.Errorf("derive a key: %w", err)
		}
		l.transport.TokenGeneratorKey = (*quic.TokenGeneratorKey)(reset)
	}
	var err error
	config := l.config()
	config.GetConfigForClient = func(*quic.ClientInfo) (*quic.Config, error) { return l.config(), nil }
	l.socket, err = l.transport.Listen(http3.ConfigureTLSConfig(&tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: o.TLS}), config)
	if err != nil {
		l.transport.Close()
		udp.Close()
		return nil, fmt.Errorf("listen for QUIC: %w", err)
	}
	l.conns.Go(l.accept) // as one of them: who waits for all has them counted first
	return l, nil
}

// config returns the settings of a new connection. Its window has room for those of all requests,
// so that bodies which a server does not take block no others.
func (l *Listener) config() *quic.Config {
	limits := l.o.Limits()
	room := min((&budget.Account{State: l.o.Memory}).Room(), maxGrowth)
	first, last := uint64(firstWindow), uint64(largestWindow(room))
	total := uint64(limits.Requests+1)*freeWindow + uint64(room)
	if limits.Narrow {
		first, last, total = narrowWindow, narrowWindow, freeWindow
	}
	l.lastWindow.Store(int64(last))
	return &quic.Config{
		HandshakeIdleTimeout: limits.Handshake, MaxIdleTimeout: max(limits.Client, minSilence), KeepAlivePeriod: keepAlive,
		MaxIncomingStreams: int64(limits.Requests), RequireStreamCreditRelease: true,
		InitialStreamReceiveWindow: first, MaxStreamReceiveWindow: last,
		InitialConnectionReceiveWindow: total, MaxConnectionReceiveWindow: total,
	}
}

// resetScope returns what distinguishes the stateless resets of a listener. One that does not know
// a connection hands its token to anybody, so only the listeners that take over from each other
// may share a key (RFC 9000 21.11). These have the same address, unless it is a wildcard.
func resetScope(at netip.AddrPort) string {
	if !at.Addr().IsUnspecified() {
		return at.String()
	}
	host, _ := os.Hostname()
	return at.String() + " " + host
}

var errNotAdmitted = errors.New("not admitted")

// arrives decides about a client that has said a first word.
func (l *Listener) arrives(ctx context.Context, who *quic.ClientInfo) (context.Context, error) {
	if l.leaving.Err() != nil || !l.o.Admits(addrPort(who.RemoteAddr).Addr()) {
		return nil, errNotAdmitted
	}
	h := &handshake{l: l, lastWindow: int(l.lastWindow.Load())}
	l.unproven.Add(1)
	context.AfterFunc(ctx, h.over)
	return context.WithValue(ctx, handshakeKey{}, h), nil
}

// handshake is one that counts as under way until it is over, however it ends.
type handshake struct {
	l          *Listener
	lastWindow int
	once       sync.Once
}

type handshakeKey struct{}

func (h *handshake) over() { h.once.Do(func() { h.l.unproven.Add(-1) }) }

func (l *Listener) accept() {
	for {
		c, err := l.socket.Accept(context.Background())
		if err != nil {
			return // closed
		}
		if h, ok := c.Context().Value(handshakeKey{}).(*handshake); ok {
			h.over()
		}
		l.conns.Go(func() { l.serve(c) })
	}
}

// Leave asks the connections to end, and refuses new ones, so that their clients use TCP at once.
// It returns at once; Done reports when the last connection has ended.
func (l *Listener) Leave() {
	l.once.Do(func() {
		l.leave()
		go func() {
			l.mu.Lock()
			for len(l.open) > 0 {
				l.ended.Wait()
			}
			l.mu.Unlock()
			_ = l.socket.Close() // From now on, handshakes get no answer.
			l.conns.Wait()
			l.end()
		}()
	})
}

// The GOAWAY frames of a listener that leaves are spread in time, so that its clients do not all connect anew at once.
const (
	goAwayGap    = 10 * time.Millisecond  // on average, between two
	goAwaySpread = 250 * time.Millisecond // from the first to the last; noticeTime and the last acknowledgements follow, and a drain may have only a second
)

// goAwayDelay draws how long one connection waits for its GOAWAY.
func (l *Listener) goAwayDelay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return rand.N(min(time.Duration(len(l.open))*goAwayGap, goAwaySpread) + 1)
}

// Done is closed when the socket is.
func (l *Listener) Done() <-chan struct{} { return l.done }

// Close ends all connections, and returns when the socket is closed.
func (l *Listener) Close() {
	l.Leave()
	_ = l.transport.Close()
	<-l.done
}

// Peers returns the addresses of the clients that are connected.
func (l *Listener) Peers() (ps []netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		ps = append(ps, addrPort(c.RemoteAddr()))
	}
	return ps
}

// Abort ends all connections that there are. Clients may connect anew.
func (l *Listener) Abort() {
	l.mu.Lock()
	open := slices.Collect(maps.Keys(l.open))
	l.mu.Unlock()
	for _, c := range open {
		l.conns.Go(func() { c.abort(http3.ErrCodeNoError) })
	}
}

func (l *Listener) end() {
	_ = l.transport.Close()
	_ = l.transport.Conn.Close()
	close(l.done)
}

func addrPort(a net.Addr) netip.AddrPort {
	u, ok := a.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	at := u.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
