package lab

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"
)

// ServeVia starts a TCP and a UDP echo server that shows which balancer a flow has come through.
// Before the echo it sends one line with the address of its client. It ends with the host.
func (h *Host) ServeVia(port uint16) (netip.AddrPort, error) {
	addr := netip.AddrPortFrom(h.Addr, port)
	l, err := h.Listen("tcp", addr.String())
	if err != nil {
		return addr, fmt.Errorf("echo server on %s: %w", h.Name, err)
	}
	datagrams, err := h.ListenPacket("udp", addr.String())
	if err != nil {
		return addr, fmt.Errorf("echo server on %s: %w", h.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	h.closeLater(closerFunc(func() error { cancel(); return datagrams.Close() }))
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer context.AfterFunc(ctx, func() { c.Close() })()
				defer c.Close()
				fmt.Fprintln(c, c.RemoteAddr())
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	go func() {
		for buf := make([]byte, 1<<16); ; {
			n, from, err := datagrams.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = datagrams.WriteTo(fmt.Appendf(nil, "%v\n%s", from, buf[:n]), from)
		}
	}()
	return addr, nil
}

// Connection is a long TCP connection to a server of ServeVia.
type Connection struct {
	Via string // It is the name of the host that the server sees as its client.

	conn   net.Conn
	echoed atomic.Int64
	sent   atomic.Int64
	ended  chan struct{}

	// These are set before ended is closed.
	err     error
	endedAt time.Time
}

// HostAt returns the name of the host with an address of ServeVia's first line, or the line.
func (w *World) HostAt(line string) string {
	at, _ := netip.ParseAddrPort(strings.TrimSpace(line))
	for _, h := range w.Hosts() {
		if h.Addr == at.Addr() {
			return h.Name
		}
	}
	return line
}

// Connect opens a Connection from h. It is closed when ctx ends.
func (h *Host) Connect(ctx context.Context, target netip.AddrPort) (*Connection, error) {
	return h.openConnection(ctx, target, func(net.Conn, *bufio.Reader) error { return nil })
}

// ConnectWebSocket is Connect for the path /websocket of a WebServer.
func (h *Host) ConnectWebSocket(ctx context.Context, target netip.AddrPort) (*Connection, error) {
	return h.openConnection(ctx, target, func(conn net.Conn, r *bufio.Reader) error {
		_, err := fmt.Fprintf(conn, "GET /websocket HTTP/1.1\r\nHost: %v\r\n%sSec-WebSocket-Version: 13\r\n"+
			"Sec-WebSocket-Key: %s\r\n\r\n", target, upgradeHeaders, webSocketKey)
		if err != nil {
			return err
		}
		response, err := http.ReadResponse(r, nil)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusSwitchingProtocols {
			return fmt.Errorf("the response is %s", response.Status)
		}
		return nil
	})
}

// The key and its answer are the example of RFC 6455, section 1.3.
const (
	upgradeHeaders  = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	webSocketKey    = "dGhlIHNhbXBsZSBub25jZQ=="
	webSocketAccept = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
)

// serveWebSocket accepts ConnectWebSocket, and then does what ServeVia does. It sends no frames,
// because proxies do not read them.
func serveWebSocket(rw http.ResponseWriter, _ *http.Request) {
	c, buffered, err := http.NewResponseController(rw).Hijack()
	if err != nil {
		http.Error(rw, err.Error(), http.StatusInternalServerError)
		return
	}
	defer c.Close()
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\n%sSec-WebSocket-Accept: %s\r\n\r\n%v\n",
		upgradeHeaders, webSocketAccept, c.RemoteAddr())
	_, _ = io.Copy(c, buffered)
}

func (h *Host) openConnection(ctx context.Context, target netip.AddrPort, handshake func(net.Conn, *bufio.Reader) error) (*Connection, error) {
	conn, err := h.Dial(ctx, "tcp", target.String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	_ = conn.(*net.TCPConn).SetKeepAlive(false) // A silent client must learn of a failure without it.
	r := bufio.NewReader(conn)
	if err := handshake(conn, r); err != nil {
		return nil, fmt.Errorf("handshake with %v: %w", target, err)
	}
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("read the first line from %v: %w", target, err)
	}
	c := &Connection{Via: h.world.HostAt(line), conn: conn, ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		for c.err == nil {
			if _, c.err = r.ReadByte(); c.err == nil {
				c.echoed.Add(1)
			}
		}
		c.endedAt = time.Now()
	}()
	return c, nil
}

// Send sends n bytes, and does not wait for their echo.
func (c *Connection) Send(n int) {
	c.sent.Add(int64(n))
	_, _ = c.conn.Write(make([]byte, n)) // The reader sees a failure too.
}

// Await waits for the echo of all that was sent. It returns why the connection has ended, or nil.
func (c *Connection) Await(ctx context.Context) error {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for sent := c.sent.Load(); c.echoed.Load() < sent; {
		select {
		case <-c.ended:
			return c.err
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
	return nil
}

// Ended is closed when the client has learned that the connection is over.
func (c *Connection) Ended() <-chan struct{} { return c.ended }

// EndedAt returns when the client learned that, or the zero time.
func (c *Connection) EndedAt() time.Time {
	select {
	case <-c.ended:
		return c.endedAt
	default:
		return time.Time{}
	}
}

// Close closes the connection.
func (c *Connection) Close() { c.conn.Close() }
