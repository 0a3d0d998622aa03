package forwarding

import (
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/node/internal/mute"
)

// This file decides whether a server fails the connections that the kernel forwards to it. Counters
// only raise a suspicion, because clients can forge SYNs. A probe on the same path decides. No
// probe can test the way from a direct server to its clients, so there real clients decide.

// These are the pauses between the probes of a suspect server and of a faulty one.
const suspectPause, faultyPause = 5 * time.Second, 2 * time.Second

// path is the way of a frontend's packets to one server.
type path struct {
	key      forward.CounterKey
	method   forward.Method
	protocol uint8

	listener, server netip.AddrPort
	own              netip.Addr // This host sends to the server from this address.
	checked          bool       // The backend has a health check.
	replies          bool       // The frontend expects a reply to each datagram.
	byClient         bool       // Each client has its server, so one client can be all of its traffic.
}

// cause is why a server fails.
type cause int

const (
	healthy       cause = iota
	refuses             // It refuses the forwarded packets.
	unreachable         // It responds to nothing.
	ignoresRoute        // It responds at its own address to this host's, but not to forwarded packets.
	noReplies           // It does not reply to datagrams, and the other servers do.
	missesClients       // It responds to the probes, but its SYN-ACKs do not reach clients.
)

// fault is the reason why a server gets no new flows of a frontend.
type fault struct {
	cause cause
	why   string // It follows the server's name.
	since time.Time

	proxyHelps bool // The server accepts a connection from this host's own address.
}

// evidence is what is known of one path.
type evidence struct {
	fault                      // The probes have found it.
	base      forward.Counters // It is from when the path last worked, or was probed.
	probed    time.Time
	wasSilent bool // No probe of the last examination was answered.
	replies   mute.Server
}

// verdict returns the path's fault, which may be the zero one.
func (e *evidence) verdict() fault {
	if since := e.replies.Since; !since.IsZero() {
		return fault{cause: noReplies, why: mute.Why, since: since}
	}
	return e.fault
}

// worked reports whether the server has responded to a client between two readings.
func (p path) worked(before, now forward.Counters) bool {
	switch {
	case p.protocol == unix.IPPROTO_UDP:
		return now.BytesOut != before.BytesOut
	case p.method == forward.NAT:
		return now.Answered != before.Answered
	}
	return now.Opened != before.Opened
}

// observe takes the counters of a path, and reports whether a probe is due. siblings is the group
// of the frontend's servers.
func (e *evidence) observe(p path, n forward.Counters, siblings *mute.Group, now time.Time) (due bool) {
	udp := p.protocol == unix.IPPROTO_UDP
	if p.worked(e.base, n) {
		e.base = n
		// A flow from before may go on, but a new handshake shows that the fault is over.
		if !udp {
			e.fault = fault{}
		}
	}
	if e.cause == missesClients { // Only new clients can show that the cause is gone.
		return now.Sub(e.probed) >= mute.For
	}
	if e.cause != healthy {
		e.replies = mute.Server{} // The probes will also show when the cause is gone.
		return now.Sub(e.probed) >= faultyPause
	}
	if !udp {
		return n.Attempts != e.base.Attempts && now.Sub(e.probed) >= suspectPause
	}
	if !p.byClient {
		siblings.Step(&e.replies, mute.Counts{Flows: n.Attempts, Answered: n.Answered, Bytes: n.BytesOut}, now)
	}
	return n.Refused != e.base.Refused || n.BytesIn != e.base.BytesIn && now.Sub(e.probed) >= suspectPause
}

// examination has the probes of one path. Those that it does not need are nil.
type examination struct {
	syn      *probe // It is like a forwarded SYN.
	control  *probe // It goes from this host's address to the server's own.
	datagram *probe // It is like a forwarded datagram.

	absent bool // The server's address is not answered in ARP or neighbour discovery.

	waiting netip.Addr // With direct, this real client has got no response to its SYN.
}

// examine returns the probes for a path with these counters.
func (e *evidence) examine(p path, n forward.Counters) (x examination) {
	forwarded := func(protocol uint8) *probe {
		if p.method == forward.Direct {
			return &probe{protocol: protocol, from: p.own, to: p.listener, via: p.server.Addr()}
		}
		return &probe{protocol: protocol, from: p.listener.Addr(), to: p.server, via: p.server.Addr()}
	}
	// A SYN also shows whether a UDP server has the frontend's address, or a route to it.
	if p.protocol == unix.IPPROTO_TCP || p.method == forward.Direct || p.replies {
		x.syn = forwarded(unix.IPPROTO_TCP)
		x.control = &probe{protocol: unix.IPPROTO_TCP, from: p.own, to: p.server, via: p.server.Addr()}
	}
	// The service reads a datagram, so it gets one only if nothing else can show its state.
	blind := p.method == forward.Direct && !p.checked
	if p.protocol == unix.IPPROTO_UDP && (blind || e.cause != healthy || n.Refused != e.base.Refused) {
		x.datagram = forwarded(unix.IPPROTO_UDP)
	}
	return x
}

func (x examination) unanswered() bool {
	return max(x.syn.got(), x.control.got(), x.datagram.got()) <= silent
}

func (p *probe) got() response {
	if p == nil {
		return notSent
	}
	return p.response
}

// judge takes the result of the probes, and the counters from after them.
func (e *evidence) judge(p path, x examination, n forward.Counters, now time.Time) {
	found := fault{since: now, proxyHelps: x.control.got() == accepted}
	at := p.server
	if p.method == forward.Direct {
		at = p.listener
	}
	tcp := p.protocol == unix.IPPROTO_TCP
	switch {
	case p.worked(e.base, n) && (tcp || e.cause == healthy):
	case tcp && x.syn.got() == refused:
		found.cause, found.why = refuses, fmt.Sprintf("refuses connections to %v", at)
	// A host sends only about one ICMP error a second, so the clients may have got the probe's.
	case x.datagram.got() == refused, !tcp && n.Refused-e.base.Refused >= 2:
		found.cause, found.why = refuses, fmt.Sprintf("refuses datagrams to %v", at)
	case x.syn.got() == silent && x.control.got() > silent:
		found.cause, found.proxyHelps = ignoresRoute, found.proxyHelps || !tcp
		found.why = fmt.Sprintf("answers this host, but not %v: it has no route to that address, or has the address itself, or filters it", p.listener.Addr())
		if p.method == forward.Direct {
			found.why = fmt.Sprintf("answers at its own address, but not at %v: it lacks that address, or filters it", p.listener.Addr())
		}
	case x.syn.got() == accepted && x.waiting.IsValid():
		// The way to the clients may be down for this host too.
		found.cause, found.proxyHelps = missesClients, false
		found.why = fmt.Sprintf("responds to this host, but not to clients such as %v: it has no route to them, or a filter on that route drops the address %v", x.waiting, p.listener.Addr())
	case tcp && x.syn.got() == silent, x.absent && e.wasSilent:
		found.cause, found.why = unreachable, "does not respond"
	}
	if found.cause == e.cause {
		found.since = e.since
	}
	e.base = n
	e.fault, e.probed, e.wasSilent = found, now, x.unanswered()
}
