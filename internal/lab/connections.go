package lab

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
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
	err    error // It is set before ended is closed.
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
	conn, err := h.Dial(ctx, "tcp", target.String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	_ = conn.(*net.TCPConn).SetKeepAlive(false) // A silent client must learn of a failure without it.
	r := bufio.NewReader(conn)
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

// Close closes the connection.
func (c *Connection) Close() { c.conn.Close() }
