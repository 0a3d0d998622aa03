package forwarding

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/network/rawip"
)

const (
	// An idle client is asked after firstQuestion, and again whenever its idle time has grown by
	// the factor questionBackoff.
	firstQuestion   = 5 * time.Second
	questionBackoff = 4
	maxQuestions    = 8192 // in one sweep
)

// mayBeReset reports whether a connection's client is due to be asked whether it is still there.
// With direct, a server's reset goes straight to the client, and no packet shows this host the end.
// last is the time of the sweep before.
func mayBeReset(e forward.Entry, last, now forward.Time) bool {
	if e.Method != forward.Direct || e.Flow.Protocol != unix.IPPROTO_TCP {
		return false
	}
	for idle := firstQuestion; idle <= now.Sub(e.Seen); idle *= questionBackoff {
		if idle > last.Sub(e.Seen) {
			return true
		}
	}
	return false
}

// askClients sends each client a SYN-ACK. A client that still has the connection answers with an
// ACK, and any other with a reset, which ends the entry (RFC 9293, section 3.10.7). Unlike a plain
// ACK, the segment makes no entry in this host's connection tracking.
func askClients(t *forward.Tables, flows []forward.Flow) {
	var raw rawip.Sockets
	defer raw.Close()
	for _, flow := range flows {
		t.Asked(flow)
		client, own := flow.From().AddrPort(), flow.To().AddrPort()
		question := rawip.Packet(unix.IPPROTO_TCP, own.Addr(), client.Addr(), rawip.Segment(own, client, rawip.SYN|rawip.ACK, 0))
		_ = raw.SendVia(question, client.Addr()) // Without an answer, the idle time ends the entry.
	}
}
