package speaker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/osrg/gobgp/v4/pkg/packet/bgp"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	connectMax            = 3 * time.Second
	openMax               = 10 * time.Second // Routers may delay their OPEN for some seconds.
	retryFirst, retryMost = 100 * time.Millisecond, 2 * time.Second
	farewellMax           = 200 * time.Millisecond // for a NOTIFICATION to be sent
	ceaseBFDDown          = 10                     // RFC 9384
	// maxTTL passes the TTL check of RFC 5082, and reaches a router several hops away.
	maxTTL = 255
	// networkControl is the traffic class CS6, which routers protect from congestion (RFC 4594).
	networkControl = 0xc0
)

// announcement is what a session should announce.
type announcement struct {
	name        string
	routes      []Route
	communities []config.Community
}

// session keeps a connection to one router. It is the active half of RFC 4271, section 8.
type session struct {
	Session
	wanted    watch.Value[announcement]
	status    watch.Value[PeerStatus]
	local     watch.Value[netip.Addr] // of the last connection
	noCarrier watch.Value[string]     // why packets cannot leave for the router; "" if they can
	changed   func()
	stop      context.CancelFunc
	done      chan struct{}
}

func startSession(settings Session, changed func()) *session {
	ctx, stop := context.WithCancel(context.Background())
	s := &session{Session: settings, changed: changed, stop: stop, done: make(chan struct{})}
	status := PeerStatus{Address: s.Address, ASN: s.ASN, Since: time.Now()}
	if s.BFD > 0 {
		status.BFD = "down"
	}
	s.status.Set(status)
	go s.run(ctx)
	return s
}

func (s *session) update(f func(*PeerStatus)) {
	s.status.Update(func(p PeerStatus) PeerStatus { f(&p); return p })
	s.changed()
}

func (s *session) run(ctx context.Context) {
	defer close(s.done)
	var path *bfdPath
	defer func() { path.close() }()
	for pause := retryFirst; ; pause = min(2*pause, retryMost) {
		begin := time.Now()
		path = s.renewBFD(path)
		err := s.connect(ctx, path)
		if ctx.Err() != nil {
			return
		}
		if time.Since(begin) > time.Minute {
			pause = retryFirst
		}
		if s.status.Get().Established { // Most routers end their BFD session with that of BGP.
			path.close()
		}
		s.update(func(p *PeerStatus) { p.ended(err) })
		if !watch.Next(ctx, time.After(jitter(pause))) {
			return
		}
	}
}

// ended notes why a connection or an attempt has ended.
func (p *PeerStatus) ended(err error) {
	m, refused := errors.AsType[*bgp.MessageError](err)
	if p.Established {
		p.Cut = refused && (m.TypeCode == bgp.BGP_ERROR_HOLD_TIMER_EXPIRED || m.TypeCode == bgp.BGP_ERROR_CEASE && m.SubTypeCode == ceaseBFDDown)
		p.Established, p.Since, p.Routes, p.Drops = false, time.Now(), 0, p.Drops+1
	}
	p.Error, p.Silent = err.Error(), false
	if n, ok := errors.AsType[notification](err); ok {
		p.Notification = string(n)
	}
	_, refusedThere := errors.AsType[openRefused](err)
	if refusedThere || refused && m.TypeCode == bgp.BGP_ERROR_OPEN_MESSAGE_ERROR {
		p.Mismatch = p.Error
	}
}

// jitter shortens d by up to a quarter (RFC 4271, section 10; RFC 5880, section 6.8.7).
func jitter(d time.Duration) time.Duration { return d - rand.N(d/4+1) }

// connect makes one connection, and returns why it has ended. path is nil without BFD.
func (s *session) connect(ctx context.Context, path *bfdPath) error {
	d := net.Dialer{Timeout: connectMax, KeepAlive: -1, Control: s.control}
	if s.Source.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: s.Source.AsSlice()}
	} else if path != nil && path.local.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: path.local.AsSlice()}
	}
	tcp, err := d.DialContext(ctx, "tcp", s.Address.String())
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return errors.New("connecting timed out: check the address, firewalls, and that both sides have the same password or none")
	} else if errors.Is(err, unix.EADDRNOTAVAIL) && s.Source.IsValid() {
		return fmt.Errorf("the source %v is not an address of this host", s.Source)
	} else if err != nil {
		return fmt.Errorf("connect: %w", cause(err))
	}
	c := &connection{session: s, tcp: tcp, in: bufio.NewReader(tcp), hold: openMax}
	c.local = tcp.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	s.local.Set(c.local)
	return c.run(ctx, path)
}

func (s *session) control(_, _ string, raw syscall.RawConn) error {
	return withFD(raw, func(fd int) error {
		if err := markPackets(fd, s.Address.Addr()); err != nil || s.Password == "" {
			return err
		}
		// Data begins with the port. In IPv6 the flow label follows, and then the address.
		sig := unix.TCPMD5Sig{Keylen: uint16(len(s.Password))}
		copy(sig.Key[:], s.Password)
		if a := s.Address.Addr(); a.Is4() {
			sig.Addr.Family = unix.AF_INET
			copy(sig.Addr.Data[2:], a.AsSlice())
		} else {
			sig.Addr.Family = unix.AF_INET6
			copy(sig.Addr.Data[6:], a.AsSlice())
		}
		if err := unix.SetsockoptTCPMD5Sig(fd, unix.IPPROTO_TCP, unix.TCP_MD5SIG, &sig); err != nil {
			return fmt.Errorf("the kernel refuses the MD5 password: %v", err)
		}
		return nil
	})
}

func withFD(raw syscall.RawConn, f func(fd int) error) (err error) {
	failed := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(failed, err)
}

// markPackets sets the TTL and the traffic class of a socket for packets to a router.
func markPackets(fd int, to netip.Addr) error {
	level, ttl, class := unix.IPPROTO_IP, unix.IP_TTL, unix.IP_TOS
	if to.Is6() {
		level, ttl, class = unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS, unix.IPV6_TCLASS
	}
	return errors.Join(unix.SetsockoptInt(fd, level, ttl, maxTTL), unix.SetsockoptInt(fd, level, class, networkControl))
}

// connection is one TCP connection of a session.
type connection struct {
	*session
	tcp   net.Conn
	local netip.Addr

	in     *bufio.Reader
	buf    [bgp.BGP_MAX_MESSAGE_LENGTH]byte
	silent bool // Half of the hold time has passed without a message.

	// These do not change after the OPEN.
	hold time.Duration // 0: the router wants no keepalives
	as4  bool          // The router reads 4-byte AS numbers.
}

// notification is a NOTIFICATION of the router, as text.
type notification string

func (n notification) Error() string { return "the router sent " + string(n) }

// openRefused is a NOTIFICATION with which the router has refused this node's OPEN.
type openRefused struct{ notification }

func (o openRefused) Unwrap() error { return o.notification }

// refuse returns an error that the router is told of by a NOTIFICATION.
func refuse(code, subcode uint8, format string, args ...any) error {
	return bgp.NewMessageError(code, subcode, nil, fmt.Sprintf(format, args...))
}

func (c *connection) run(ctx context.Context, path *bfdPath) (err error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer c.tcp.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	// A blocked read or write ends soon after ctx does.
	context.AfterFunc(ctx, func() { time.AfterFunc(farewellMax, func() { c.tcp.Close() }) })
	if err = c.open(); err == nil {
		c.update(func(p *PeerStatus) { p.Established, p.Since, p.Cut, p.Mismatch = true, time.Now(), false, "" })
		refresh := make(chan struct{}, 1)
		wg.Go(func() { fail(c.discardUpdates(refresh)) })
		if path != nil {
			wg.Go(func() { fail(path.wait(ctx)) })
		}
		fail(c.announce(ctx, refresh))
		err = context.Cause(ctx)
	}
	fail(err)
	if errors.Is(err, context.Canceled) {
		err = refuse(bgp.BGP_ERROR_CEASE, bgp.BGP_ERROR_SUB_ADMINISTRATIVE_SHUTDOWN, "stopped")
	}
	if m, ok := errors.AsType[*bgp.MessageError](err); ok {
		_ = c.send(bgp.NewBGPNotificationMessage(m.TypeCode, m.SubTypeCode, m.Data)) // The end says it too.
	}
	return err
}

func (c *connection) family() bgp.Family {
	if c.local.Is4() {
		return bgp.RF_IPv4_UC
	}
	return bgp.RF_IPv6_UC
}

// open exchanges OPEN and KEEPALIVE. It offers graceful restart without a family, which means as a
// receiver only (RFC 4724, section 3). So a router that restarts waits for this node's routes before
// it changes its forwarding, and no router keeps the routes to a dead node.
func (c *connection) open() error {
	short := uint16(bgp.AS_TRANS)
	if c.LocalASN <= math.MaxUint16 {
		short = uint16(c.LocalASN)
	}
	ours, err := bgp.NewBGPOpenMessage(short, uint16(c.HoldTime/time.Second), c.RouterID, []bgp.OptionParameterInterface{
		bgp.NewOptionParameterCapability([]bgp.ParameterCapabilityInterface{
			bgp.NewCapMultiProtocol(c.family()), bgp.NewCapRouteRefresh(), bgp.NewCapFourOctetASNumber(c.LocalASN),
			bgp.NewCapGracefulRestart(false, false, 0, nil),
		}),
	})
	if err != nil {
		return err
	}
	if err := c.send(ours); err != nil {
		return err
	}
	m, err := c.receive()
	if err != nil {
		return err
	}
	theirs, ok := m.Body.(*bgp.BGPOpen)
	if !ok {
		return refuse(bgp.BGP_ERROR_FSM_ERROR, 1, "the router did not begin with an OPEN")
	}
	if err := c.negotiate(theirs); err != nil {
		return err
	}
	if err := c.send(bgp.NewBGPKeepAliveMessage()); err != nil {
		return err
	}
	if m, err = c.receive(); err == nil && m.Header.Type != bgp.BGP_MSG_KEEPALIVE {
		return refuse(bgp.BGP_ERROR_FSM_ERROR, 2, "the router did not confirm the OPEN")
	}
	return err
}

func (c *connection) negotiate(open *bgp.BGPOpen) error {
	asn, err := bgp.ValidateOpenMsg(open, 0, c.LocalASN, c.RouterID)
	if err != nil {
		return err
	}
	if asn != c.ASN {
		return refuse(bgp.BGP_ERROR_OPEN_MESSAGE_ERROR, bgp.BGP_ERROR_SUB_BAD_PEER_AS, "the router is in AS %d, and its peer block has asn = %d", asn, c.ASN)
	}
	families := map[bgp.Family]bool{}
	for _, p := range open.OptParams {
		if p, ok := p.(*bgp.OptionParameterCapability); ok {
			for _, capability := range p.Capability {
				switch capability := capability.(type) {
				case *bgp.CapMultiProtocol:
					families[capability.CapValue] = true
				case *bgp.CapFourOctetASNumber:
					c.as4 = true
				}
			}
		}
	}
	if len(families) == 0 { // A router without RFC 4760 carries IPv4.
		families[bgp.RF_IPv4_UC] = true
	}
	switch {
	case !families[c.family()]:
		return refuse(bgp.BGP_ERROR_OPEN_MESSAGE_ERROR, bgp.BGP_ERROR_SUB_UNSUPPORTED_CAPABILITY, "the router has not activated %v for this node", c.family())
	case !c.as4 && c.LocalASN > math.MaxUint16:
		return refuse(bgp.BGP_ERROR_OPEN_MESSAGE_ERROR, bgp.BGP_ERROR_SUB_UNSUPPORTED_CAPABILITY, "the router does not support 4-byte AS numbers such as %d", c.LocalASN)
	}
	c.hold = min(c.HoldTime, time.Duration(open.HoldTime)*time.Second)
	return nil
}

func (c *connection) deadline() time.Time {
	if c.hold == 0 {
		return time.Time{}
	}
	return time.Now().Add(c.hold)
}

// send fails if the router reads nothing for the hold time (RFC 9687).
func (c *connection) send(m *bgp.BGPMessage) error {
	b, err := m.Serialize()
	if err != nil {
		return err
	}
	c.tcp.SetWriteDeadline(c.deadline())
	if _, err := c.tcp.Write(b); err != nil {
		return lost(err)
	}
	return nil
}

// awaitMessage reports a router as silent after half of the hold time. The sessions of all nodes with
// a router that hangs are silent before the first one expires, because keepalives come three times
// in the hold time.
func (c *connection) awaitMessage() {
	if c.hold == 0 || c.in.Buffered() > 0 {
		return
	}
	c.tcp.SetReadDeadline(time.Now().Add(c.hold / 2))
	if _, err := c.in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		c.silent = true
		c.update(func(p *PeerStatus) { p.Silent = true })
	}
}

// receive returns the next message. That of an UPDATE has no body, and a NOTIFICATION is an error.
func (c *connection) receive() (*bgp.BGPMessage, error) {
	deadline := c.deadline()
	if c.silent {
		deadline = deadline.Add(-c.hold / 2)
	}
	c.tcp.SetReadDeadline(deadline)
	var h bgp.BGPHeader
	if _, err := io.ReadFull(c.in, c.buf[:bgp.BGP_HEADER_LENGTH]); err != nil {
		return nil, lost(err)
	}
	if c.silent {
		c.silent = false
		c.update(func(p *PeerStatus) { p.Silent = false })
	}
	if err := h.DecodeFromBytes(c.buf[:bgp.BGP_HEADER_LENGTH]); err != nil {
		return nil, err
	}
	if int(h.Len) > len(c.buf) {
		return nil, refuse(bgp.BGP_ERROR_MESSAGE_HEADER_ERROR, bgp.BGP_ERROR_SUB_BAD_MESSAGE_LENGTH, "the router sent a message of %d bytes", h.Len)
	}
	body := c.buf[bgp.BGP_HEADER_LENGTH:h.Len]
	if _, err := io.ReadFull(c.in, body); err != nil {
		return nil, lost(err)
	}
	if h.Type == bgp.BGP_MSG_UPDATE {
		return &bgp.BGPMessage{Header: h}, nil
	}
	if h.Type == bgp.BGP_MSG_OPEN {
		open, err := parseOpen(body)
		return &bgp.BGPMessage{Header: h, Body: open}, err
	}
	m, err := bgp.ParseBGPBody(&h, body)
	if err != nil {
		return nil, err
	}
	if n, ok := m.Body.(*bgp.BGPNotification); ok {
		if n.ErrorCode == bgp.BGP_ERROR_OPEN_MESSAGE_ERROR {
			return nil, openRefused{describe(n)}
		}
		return nil, describe(n)
	}
	return m, nil
}

func lost(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return refuse(bgp.BGP_ERROR_HOLD_TIMER_EXPIRED, 0, "the router did not respond within the hold time")
	case errors.Is(err, io.EOF), errors.Is(err, unix.ECONNRESET), errors.Is(err, unix.EPIPE):
		return errors.New("the router closed the connection")
	}
	return cause(err)
}

// describe returns a NOTIFICATION as text, with the operator's message if it has one (RFC 9003).
func describe(n *bgp.BGPNotification) notification {
	text := "NOTIFICATION " + bgp.NewNotificationErrorCode(n.ErrorCode, n.ErrorSubcode).String()
	told := n.ErrorSubcode == bgp.BGP_ERROR_SUB_ADMINISTRATIVE_SHUTDOWN || n.ErrorSubcode == bgp.BGP_ERROR_SUB_ADMINISTRATIVE_RESET
	if d := n.Data; n.ErrorCode == bgp.BGP_ERROR_CEASE && told && len(d) > 1 && int(d[0]) < len(d) {
		text += fmt.Sprintf(": %q", strings.ToValidUTF8(string(d[1:1+int(d[0])]), "?"))
	}
	return notification(text)
}

// discardUpdates reads until the connection fails. So a full table costs no memory.
func (c *connection) discardUpdates(refresh chan<- struct{}) error {
	for {
		c.awaitMessage()
		m, err := c.receive()
		switch {
		case err != nil:
			return err
		case m.Header.Type == bgp.BGP_MSG_OPEN:
			return refuse(bgp.BGP_ERROR_FSM_ERROR, 3, "the router sent a second OPEN")
		case m.Header.Type == bgp.BGP_MSG_ROUTE_REFRESH:
			select {
			case refresh <- struct{}{}:
			default:
			}
		}
	}
}

// announce sends the wanted routes, their changes and keepalives, until ctx ends or a write fails.
func (c *connection) announce(ctx context.Context, refresh <-chan struct{}) error {
	var keepalive <-chan time.Time
	if c.hold > 0 {
		tick := time.NewTicker(jitter(c.hold / 3))
		defer tick.Stop()
		keepalive = tick.C
	}
	out := ribOut{family: c.family(), nextHop: c.local, asn: c.LocalASN, internal: c.ASN == c.LocalASN, as4: c.as4}
	wanted, changed := c.wanted.Watch()
	_, carrierChanged := c.noCarrier.Watch()
	messages := append(out.updates(wanted, false), bgp.NewEndOfRib(c.family()))
	for {
		for _, m := range messages {
			if err := c.send(m); err != nil {
				return err
			}
		}
		if c.status.Get().Routes != len(out.sent) {
			c.update(func(p *PeerStatus) { p.Routes = len(out.sent) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-keepalive:
			messages = []*bgp.BGPMessage{bgp.NewBGPKeepAliveMessage()}
		case <-carrierChanged: // A router that has dropped the session meanwhile answers with a reset.
			var lost string
			lost, carrierChanged = c.noCarrier.Watch()
			messages = nil
			if lost == "" {
				messages = append(messages, bgp.NewBGPKeepAliveMessage())
			}
		case <-refresh:
			messages = out.updates(wanted, true)
		case <-changed:
			wanted, changed = c.wanted.Watch()
			messages = out.updates(wanted, false)
		}
	}
}
