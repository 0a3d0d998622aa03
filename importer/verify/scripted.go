package verify

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/importer/standin"
)

// State is what a scripted server does with checks. It serves clients in every state but Down, and
// keeps their open connections in all.
type State int

// The states from OtherRole on each fail another part of what the check expects. See States.
const (
	Healthy State = iota
	Down          // It refuses connections.
	Slow          // It responds after the delay of the pool's pace.
	Hung          // It does not respond.
	OtherRole
)

// States returns the number of states that the servers of a pool have.
func States(p standin.Pool) int { return int(OtherRole) + otherRoles(p.Check) }

// A client begins with clientHello, and a server's lines for it begin with servedBy.
const (
	clientHello = "GET /skein-client/"
	servedBy    = "served by "
)

// scripted is a server whose state a drill sets.
type scripted struct {
	bench     *Bench
	pool      *standin.Pool
	unit      time.Duration
	index     int
	addresses []netip.Addr
	listeners []net.Listener // They belong to the drill's goroutine.

	// mu guards the following.
	mu      sync.Mutex
	state   State
	sent    []string // The checks have sent this, each part once.
	clients []net.Conn
}

func (s *scripted) set(state State) error {
	s.mu.Lock()
	s.state = state
	s.mu.Unlock()
	if state == Down {
		for _, l := range s.listeners {
			l.Close()
		}
		s.listeners = nil
	}
	if state == Down || s.listeners != nil {
		return nil
	}
	return s.bench.host.Run(func() error {
		for _, a := range s.addresses {
			for _, port := range s.pool.Ports {
				l, err := net.ListenTCP("tcp4", net.TCPAddrFromAddrPort(netip.AddrPortFrom(a, port)))
				if err != nil {
					return err
				}
				s.listeners = append(s.listeners, l)
				go func() {
					for c, err := l.Accept(); err == nil; c, err = l.Accept() {
						go s.serve(c, port)
					}
				}()
			}
		}
		return nil
	})
}

// received returns what the checks have sent so far.
func (s *scripted) received() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(slices.Values(s.sent))
}

// dismiss sends a last line on the connections of clients, and closes them.
func (s *scripted) dismiss() {
	s.mu.Lock()
	clients := s.clients
	s.clients = nil
	s.mu.Unlock()
	for _, c := range clients {
		io.WriteString(c, "\n"+servedBy+"the same\n") // The client notices a failure.
		c.Close()
	}
}

// exchange is a connection to a scripted server.
type exchange struct {
	*peekedConn
	server  *scripted
	port    uint16
	state   State
	layers  string // It names the PROXY header and TLS, if the connection has them.
	version string // It is that of the PROXY header, which is compared for clients alone.
	delay   sync.Once
	greeted sync.WaitGroup // A client does not wait for a slow greeting, but other replies do.
}

func (s *scripted) serve(c net.Conn, port uint16) {
	s.mu.Lock()
	x := &exchange{peekedConn: &peekedConn{c, bufio.NewReaderSize(c, 512)}, server: s, port: port, state: s.state}
	s.mu.Unlock()
	greeting := x.greeting()
	if greeting != "" && s.pool.TLS { // Only silence shows that no handshake comes.
		c.SetReadDeadline(time.Now().Add(s.unit / 3))
	}
	if greeting == "" || s.pool.TLS {
		x.unwrap()
		c.SetReadDeadline(time.Time{})
	}
	if greeting != "" {
		conn := x.Conn
		x.greeted.Go(func() { x.replyOn(conn, greeting) })
		x.skipProxyHeader()
	}
	if x.begins(clientHello) {
		x.serveClient()
		return
	}
	defer c.Close()
	if strings.Contains(x.layers, "TLS") {
		x.note("")
	}
	if _, err := x.in.Peek(1); err == nil {
		x.serveCheck()
	}
}

func (x *exchange) skipProxyHeader() {
	if x.begins("PROXY ") {
		x.in.ReadString('\n')
		x.layers += "PROXY "
	} else if x.begins("\r\n\r\n\x00\r\nQUIT\n") {
		if head, err := x.in.Peek(16); err == nil {
			x.in.Discard(16 + int(binary.BigEndian.Uint16(head[14:])))
		}
		x.layers, x.version = x.layers+"PROXY ", "v2 "
	}
}

// unwrap reads a PROXY header and makes a TLS handshake, if the connection begins with them.
func (x *exchange) unwrap() {
	if x.skipProxyHeader(); !x.begins("\x16\x03") {
		return
	}
	x.SetReadDeadline(time.Time{})
	x.layers += "TLS "
	secure := tls.Server(x.peekedConn, x.server.bench.secure)
	if secure.Handshake() == nil && secure.ConnectionState().ServerName != "" {
		x.layers += "for " + secure.ConnectionState().ServerName + " "
	}
	x.peekedConn = &peekedConn{secure, bufio.NewReaderSize(secure, 512)}
}

func (x *exchange) serveClient() {
	for line := ""; line != "\r\n"; {
		var err error
		if line, err = x.in.ReadString('\n'); err != nil {
			x.Close()
			return
		}
	}
	s := x.server
	s.mu.Lock()
	s.clients = append(s.clients, x.Conn)
	s.mu.Unlock()
	fmt.Fprintf(x, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n\n%s%d %s\n", servedBy, s.index, strings.Replace(x.layers, "PROXY ", "PROXY "+x.version, 1))
}

// note records a part of what a check has sent.
func (x *exchange) note(text string) {
	s := x.server
	s.mu.Lock()
	defer s.mu.Unlock()
	standin.Add(&s.sent, strings.TrimSpace(x.layers+text))
}

// reply sends a text to a check, as late as the state demands.
func (x *exchange) reply(text string) {
	x.greeted.Wait()
	x.replyOn(x.Conn, text)
}

func (x *exchange) replyOn(c net.Conn, text string) {
	if x.state == Slow && x.isFirst() {
		x.delay.Do(func() { time.Sleep(x.server.pool.Check.Pace.Delay * x.server.unit) })
	}
	if x.state != Hung {
		io.WriteString(c, text) // A check may have given up.
	}
}
