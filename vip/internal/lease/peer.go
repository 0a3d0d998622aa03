package lease

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// peer is another node.
type peer struct {
	// Immutable until the next setup.
	id       model.NodeID
	name     string
	addrs    []netip.AddrPort // by link
	logVoter bool
	witness  bool

	// What it last said.
	boot        uint64
	reads       model.Formats
	format      byte   // of its newest message
	newBoot     uint64 // a life that has not proved yet to be the present one
	newSeq      uint64
	newReads    model.Formats
	seq         uint64
	window      uint64 // bit k: seq-k of its present life was heard
	heard       int64  // when; at first, when we learned of the peer
	ever        bool   // it was heard at all
	interval    int64  // between its heartbeats
	detect      int64  // after how long without a word we suspect it
	flags       msgFlags
	lateness    int64
	profile     uint8
	mac         [6]byte
	votersIndex uint64
	applied     uint64
	suspects    []model.NodeID // whom it suspects
	claims      []claim        // by our index of VIPs

	// What we make of it.
	voter     bool // It votes on leases, see chooseRules.
	suspect   bool
	vacant    bool  // It does not serve some VIP that is placed on it.
	wasFit    bool  // at some time in this guard's life
	confirmed bool  // a majority of voters suspects it, or it said itself that it is gone
	buried    bool  // a majority does, and has not heard it for so long that what it had parked is lost, too
	goneSince int64 // see failed
	pauses    pauseMeter
	unread    unread
	overdue   overdue
	rtt       minRTT
	echoed    uint64 // which message of ours gave the last round trip
	links     [model.MaxLinks]way

	notes        notes  // see note.go
	acknowledged answer // It is our newest message that it has echoed.
	told         int64  // Our detection time in that message.
	bidAt        int64  // Its last bid arrived then.
	biddingTo    int64  // That bid is valid until then.

	// See hello.go.
	presentSince int64 // Since then its heartbeats have arrived and promised hellos.
	helloAt      int64 // Its last hello arrived then, on any segment.
	canWrite     bool
	health       peerHealth

	// What we sent.
	seqOut    uint64
	answering bool // an answer is among the actions
	sent      [sentRing]sent
	leases    []lease // what it granted us, by our index of VIPs
}

// present reports whether the peer is heard.
func (p *peer) present() bool { return p.ever && !p.suspect }

// note remembers that message seq of the peer's present life was heard. False: it was before, or is too old to tell.
func (p *peer) note(seq uint64) bool {
	if seq > p.seq {
		p.window, p.seq = p.window<<(seq-p.seq)|1, seq
		return true
	}
	bit := uint64(1) << (p.seq - seq)
	fresh := bit != 0 && p.window&bit == 0
	p.window |= bit
	return fresh
}

// way is one of the links over which a peer is heard.
type way struct {
	seq   uint64 // the newest of the peer's present life that came over it
	heard int64
	up    bool // something was heard of late
	rtt   minRTT
	loss  lossCounter
}

// linkSilent is after how long without a word a link is down. That is nothing but an alarm while another one works, so it waits
// for longer than any detection time.
const linkSilent = maxPromise

// minRTT keeps the least round trip of the last five to ten seconds: one that took long, since somebody was late, says nothing of
// the distance, and must not become the least of late because the window has just begun.
type minRTT struct {
	cur, old int64
	n        int // samples in cur
	since    int64
	counted  int64 // when the last one was

	// floor is the round trip without a queue. It follows a longer path within half an hour.
	floor  int64
	queued uint64 // samples that have exceeded twice the floor by rttQueued
}

const (
	rttApart   = 5 * ms // samples that are closer count as one: a guard that was stopped reads what waited in one go, all of it late
	rttQueued  = 2 * ms
	rttWindow  = int64(5 * time.Second)
	rttSamples = 8 // that a window needs to count; the silence of a guard that starts lasts for six times as many
)

func (r *minRTT) add(now, d int64) {
	if d < 0 {
		return
	}
	if now-r.since >= rttWindow && r.n >= rttSamples {
		*r = minRTT{old: r.cur, since: now, floor: r.floor + (r.cur-r.floor)/256, queued: r.queued}
	}
	if now-r.counted >= rttApart {
		r.n, r.counted = r.n+1, now
		if r.floor > 0 && d > 2*r.floor+rttQueued {
			r.queued++
		}
	}
	if r.floor == 0 || d < r.floor {
		r.floor = max(d, 1)
	}
	if r.cur == 0 || d < r.cur {
		r.cur = max(d, 1)
	}
}

// least is 0 until enough was seen to say.
func (r *minRTT) least() int64 {
	switch {
	case r.n >= rttSamples && r.old > 0:
		return min(r.old, r.cur)
	case r.n >= rttSamples:
		return r.cur
	}
	return r.old
}

// sentRing is how many messages to a peer are remembered. At 20 ms and an answer to each of the peer's own they last for more
// than 600 ms, over ten leases; an older answer is worth nothing anyway.
const sentRing = 64

// sent is one message that an answer may refer to.
type sent struct {
	seq     uint64
	n       uint64 // machine.sends when it was sent
	at      int64
	lease   int64
	promise int64
	claimed vipSet // what it asked for
}

// reindex moves what is kept per VIP to the VIPs' new places. Messages under way refer to the old ones and are not counted.
func (p *peer) reindex(index []int) {
	claims, leases := make([]claim, len(index)), make([]lease, len(index))
	for i, j := range index {
		if j >= 0 && j < len(p.claims) {
			claims[i], leases[i] = p.claims[j], p.leases[j]
		}
	}
	p.claims, p.leases = claims, leases
	for i := range p.sent {
		p.sent[i].claimed = vipSet{}
	}
}
