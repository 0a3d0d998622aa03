// Package liveness decides whether the clients of a drain still answer a host that has a fault. It
// has no clock and does no I/O.
//
// The one rule: a silent client is never ended alone. It may be in a tunnel, and if the host is
// mute instead, no reset would reach it. Only the next holder can wake it, and does so when the
// drain ends.
package liveness

import "net/netip"

// These count looks, which are at least a second apart. So a pause of this host is no silence.
const (
	muteAfter   = 4  // without a remaining client that has answered
	silentAfter = 30 // since the last answer
	askEvery    = 5  // between probes, once a client has answered
)

const (
	// movesToAnswer is how often a connection has to move. A host that cannot send still receives
	// one message.
	movesToAnswer = 2
	// Misses is the number of unanswered probes or retransmissions after which a client is silent.
	Misses = 2
	// maxAsked bounds the clients that Look has probed.
	maxAsked = 256
)

// Conn identifies a client's connection to a VIP.
type Conn struct {
	Client, VIP netip.AddrPort
	QUIC        bool
}

// Sign is what one look shows of a connection.
type Sign struct {
	Moved      bool // The client has acknowledged or sent something new since the last look.
	Unanswered bool // It has missed so many probes or retransmissions of the kernel; see Misses.
}

// Tracker follows the connections of one VIP. The zero value is ready.
type Tracker struct {
	conns    map[Conn]history
	quiet    int // looks since the last answer
	unproven int // looks since the last one at which a client that has answered was present
	answered bool
	mute     bool
	silent   bool
}

type history struct {
	moves  int
	still  int  // looks since the last move
	asked  bool // No keep-alive of the kernel has moved it, so Look has it probed.
	misses int  // of those probes
}

// Look takes in the present connections, and returns those that the caller has to probe. They are
// the idle ones that the engine does not probe: those of HTTP/3, and of other programs.
//
// Such a probe of TCP has wrong sequence numbers, so a firewall may drop it. A miss counts only if
// the host is suspect, because its own packets to other machines get no response either. Otherwise
// the host is mute only if every client is known to be silent.
func (t *Tracker) Look(signs map[Conn]Sign, suspect bool) (probe []Conn) {
	next := make(map[Conn]history, len(signs))
	asked, silent, proven := 0, 0, false
	for c, sign := range signs {
		h, known := t.conns[c]
		if sign.Moved {
			h.moves, h.still, h.misses = h.moves+1, 0, 0
		} else if known {
			h.still++
		}
		if h.moves >= movesToAnswer {
			proven = true
			if sign.Moved {
				t.answered, t.quiet = true, 0
			}
		}
		if sign.Unanswered || h.misses >= Misses && (suspect || c.QUIC) {
			silent++
		}
		if h.asked {
			asked++
		}
		next[c] = h
	}
	if proven {
		t.unproven = 0
	}
	overdue := t.quiet >= silentAfter || t.unproven >= muteAfter
	t.mute = overdue && silent > 0 && (suspect || silent == len(signs))
	t.silent = silent > 0
	t.conns, t.quiet, t.unproven = next, t.quiet+1, t.unproven+1
	return t.choose(signs, maxAsked-asked)
}

// choose returns the connections whose probe is due. At most room further ones begin to be probed.
func (t *Tracker) choose(signs map[Conn]Sign, room int) (probe []Conn) {
	for c, h := range t.conns {
		// A client must be able to prove itself before the drain ends for want of a proof.
		urgent := t.unproven > 1 || !t.answered
		idle := h.still > askEvery || urgent && h.still > 0
		begins := !h.asked && idle && room > 0 && !signs[c].Unanswered
		if begins {
			h.asked = true
			room--
		}
		if begins || h.asked && (urgent || h.still%askEvery == askEvery-1) {
			h.misses++
			probe = append(probe, c)
		}
		t.conns[c] = h
	}
	return probe
}

// Answered reports whether a client has answered, or none is left. A reset from this host would
// then reach the clients, so single sessions may be ended.
func (t *Tracker) Answered() bool { return t.answered || len(t.conns) == 0 }

// Mute reports whether no client is left that answers, so that the drain has to end.
func (t *Tracker) Mute() bool { return t.mute }

// AnySilent reports whether at least one client does not answer.
func (t *Tracker) AnySilent() bool { return t.silent }
