package h3

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

// lossy is a client's socket that loses what arrives before a time.
type lossy struct {
	net.PacketConn
	until atomic.Int64
}

func (l *lossy) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := l.PacketConn.ReadFrom(b); err != nil || time.Now().UnixNano() > l.until.Load() {
			return n, from, err
		}
	}
}

// The listener leaves while the network loses the last response for longer than a second. The
// connection stays until the response has been sent again.
func TestALostResponseIsSentAgainBeforeTheConnectionEnds(t *testing.T) {
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	socket, begun := &lossy{PacketConn: udp}, make(chan struct{})
	l := listenWith(t, func(w http.ResponseWriter, _ *http.Request) {
		socket.until.Store(time.Now().Add(1200 * time.Millisecond).UnixNano())
		close(begun)
		io.WriteString(w, "the end")
	}, func(*Options) {})
	c, err := quic.Dial(t.Context(), socket, l.socket.Addr(), clientTLS(), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := c.OpenStream()
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(s, frameOf(frameHeaders, get))
	s.Close()
	<-begun
	l.Leave()
	if got, err := io.ReadAll(s); err != nil || len(got) < len("the end") {
		t.Errorf("got %q, %v", got, err)
	}
	var closed *quic.ApplicationError
	if _, err := c.AcceptStream(t.Context()); !errors.As(err, &closed) {
		t.Errorf("the connection ends with %v, want it closed", err)
	}
}

func TestOnlyListenersOfOneAddressShareTheKeyOfResets(t *testing.T) {
	shared := func(o *Options) { o.Key = make([]byte, 32) }
	a, b := listenWith(t, http.NotFound, shared), listenWith(t, http.NotFound, shared)
	if *a.transport.StatelessResetKey == *b.transport.StatelessResetKey {
		t.Error("listeners on two ports have one key")
	}
	if vip := netip.MustParseAddrPort("192.0.2.1:443"); resetScope(vip) != vip.String() {
		t.Errorf("the scope of a virtual address is %q, which its next holder does not have", resetScope(vip))
	}
}
