package lease

import (
	"encoding/binary"
	"fmt"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file is how guards of different versions understand one another. A guard runs until it is restarted, so two of them may be
// further apart than their agents, and what the log or gossip says of the agents says nothing of them: each says itself what it reads.
//
// What a later version adds:
//
//   - What an older one may overlook is a flag, or goes into the tail: an older reader skips both. The format stays.
//   - Everything else is a new format, and the version before it is read on: a guard reads two. To each peer it writes the newest that
//     both read.
//
// For ever, in every version: who is not heard gets the oldest (were it the newest to one of two, they might never meet). For ever, in
// every format: the bytes 0 and 1, from, to, what the sender reads, a head of at least wireHead, the tag; format 200 is a
// notice. So that even whoever is too far away can be named.

// has is whether a guard that reads f reads that one.
func has(f model.Formats, format byte) bool { return f.Oldest <= format && format <= f.Newest }

// readsOf is what the sender of b reads.
func readsOf(b []byte) model.Formats {
	if b[78] == 0 && b[79] == 0 { // it does not say
		return model.Formats{Oldest: b[0], Newest: b[0]}
	}
	return model.Formats{Newest: b[78], Oldest: b[79]}
}

// OtherFormat is said of an authentic heartbeat that this guard does not read.
const OtherFormat = "in another format"

// formatFor is the format for what is said to p: the newest that both read. Who is not heard may have been replaced by another version
// and gets our oldest. If any format is read by both, one's oldest is: that one is heard then, says what it reads, and is answered.
func (m *Machine) formatFor(p *peer, greeting bool) byte {
	its, heard := p.reads, p.ever && !p.suspect
	if greeting {
		its, heard = p.newReads, true
	}
	if !heard {
		// Format 2 would hide VIPs from a peer that hears us. A guard that reads nothing else also
		// writes it, so it is heard and then answered in it.
		if len(m.vips) > model.Format2VIPs && has(m.reads, formatParts) && !p.narrow() {
			return formatParts
		}
		return m.reads.Oldest
	}
	return max(m.reads.Oldest, min(m.reads.Newest, its.Newest))
}

// unread is what was heard of a peer that is not understood. The zero value: nothing.
type unread struct {
	at          int64
	reads, said model.Formats // said: what was told of already
}

// HearUnread takes an authentic heartbeat in another format. It returns who is too far away, and why, when that is news.
func (m *Machine) HearUnread(now int64, b []byte) (name, why string) {
	be := binary.BigEndian
	i := m.peerIndex(model.NodeID(be.Uint64(b[8:])))
	if i < 0 || model.NodeID(be.Uint64(b[16:])) != m.self {
		return "", ""
	}
	p := m.peers[i]
	p.unread.at, p.unread.reads = now, readsOf(b)
	why = m.unreadWhy(now, p)
	if why == "" || p.unread.said == p.unread.reads {
		return "", ""
	}
	p.unread.said = p.unread.reads
	m.report()
	return p.name, why
}

// unreadWhy is why p is not heard though it speaks; "" when there is nothing to say. Of a peer that is heard there is nothing: what can't
// be read may be a recording.
func (m *Machine) unreadWhy(now int64, p *peer) string {
	u := p.unread
	if u.at == 0 || now-u.at > linkSilent || p.ever && !p.suspect {
		return ""
	}
	const text = "its guard reads heartbeats in %v, the guard of this node reads %v: %s is too old"
	switch {
	case u.reads.Meet(m.reads): // they are about to hear each other
		return ""
	case u.reads.Newest < m.reads.Oldest:
		return fmt.Sprintf(text, u.reads, m.reads, "its guard")
	}
	return fmt.Sprintf(text, u.reads, m.reads, "the guard of this node")
}

// narrow reports whether p's guard is known to read no format with more than Format2VIPs entries.
func (p *peer) narrow() bool { return p.ever && p.reads.Newest < formatParts }

// lacks reports whether p's guard has no room for VIP j, and so can neither hold nor grant it.
func (m *Machine) lacks(p *peer, j int) bool {
	return len(m.vips) > model.Format2VIPs && p.narrow() && p.claims[j].seq != p.seq
}
