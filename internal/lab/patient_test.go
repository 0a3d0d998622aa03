package lab

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
)

func TestLookSaysWhatBecameOfAnIdleConnection(t *testing.T) {
	_, h := world(t, "client", "web")
	addr := netip.AddrPortFrom(h[1].Addr, 80)
	l, err := h[1].Listen("tcp", addr.String())
	must(t, err)
	for want, end := range map[string]func(*net.TCPConn){
		IdleClosed: func(c *net.TCPConn) { c.Close() },
		"reset":    func(c *net.TCPConn) { c.SetLinger(0); c.Close() },
	} {
		served := make(chan *net.TCPConn, 1)
		go func() {
			if c, err := l.Accept(); err == nil {
				http.ReadRequest(bufio.NewReader(c))
				io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
				served <- c.(*net.TCPConn)
			}
		}()
		i := &Idler{Target: addr}
		must(t, i.Open(h[0]))
		defer i.Close()
		if got := i.Look(); got != IdleOpen {
			t.Errorf("an open connection: %q", got)
		}
		end(<-served)
		within(t, "the end arrives", func() bool { return Readable(i.conn) })
		if got := i.Look(); got != want {
			t.Errorf("the first look after the end: %q, want %q", got, want)
		}
	}
}
