package lease

import (
	"encoding/binary"

	"github.com/skeinlb/skein/vip/internal/model"
)

// In format 3 a heartbeat is sent in parts, so that no datagram needs IP fragments. Each part has
// the head, links, views and tag of format 2, and byte 5 counts the entries of this part. After the
// views come:
//
//	entries of the whole heartbeat (2), position of this part's first entry (1)
//	entries: vip (8), flags (1), form (1), index (signed varint), then, if the form announces them:
//	         node (8), generation (varint), MAC (6)
//
// The low six bits of the form name the node: a position in the views, formSender, or formNode. The
// index is the difference from that of the entry before in this part. Generation and MAC are those
// of the entry before unless they are given. A usual entry takes 11 or 12 bytes.
//
// A heartbeat counts when all of its parts have arrived, so the rules for leases know no parts.
const (
	formatParts = 3

	partMax      = 1200 // bytes; fits the smallest MTU of IPv6, 1280, with the headers
	partEntryMax = 8 + 1 + 1 + 2*binary.MaxVarintLen64 + 8 + 6

	formSender     = 62
	formNode       = 63
	formGeneration = 1 << 6
	formMAC        = 1 << 7
)

// Incomplete is the result of Unpack for a part of a heartbeat whose other parts are still missing.
const Incomplete = "incomplete"

// packPart appends to the head in b as many entries from first on as fit, and returns the position
// of the next one.
func packPart(b []byte, m *Message, first int) (_ []byte, next int) {
	be := binary.BigEndian
	b = append(be.AppendUint16(b, uint16(m.nentries)), byte(first))
	var last entry
	for next = first; next < m.nentries && len(b)+partEntryMax+m.tailSize()+wireTag <= partMax; next++ {
		e := &m.entries[next]
		node := m.formOf(e.node)
		form := node
		if e.epoch.Generation != last.epoch.Generation {
			form |= formGeneration
		}
		if e.mac != last.mac {
			form |= formMAC
		}
		b = append(be.AppendUint64(b, uint64(e.vip)), byte(e.flags), form)
		b = binary.AppendVarint(b, int64(e.epoch.Index-last.epoch.Index))
		if node == formNode {
			b = be.AppendUint64(b, uint64(e.node))
		}
		if form&formGeneration != 0 {
			b = binary.AppendUvarint(b, e.epoch.Generation)
		}
		if form&formMAC != 0 {
			b = append(b, e.mac[:]...)
		}
		last = *e
	}
	return b, next
}

// formOf returns how an entry of m names a node.
func (m *Message) formOf(node model.NodeID) byte {
	if node == m.from {
		return formSender
	}
	for i := range m.nviews {
		if m.views[i].node == node {
			return byte(i)
		}
	}
	return formNode
}

// unpackPart reads the n entries of a part whose head is in m already. It returns "" when m is a
// whole heartbeat.
func (c *Codec) unpackPart(b []byte, m *Message, n int) string {
	if len(b) < 3 {
		return wrongLength
	}
	total, first := int(binary.BigEndian.Uint16(b)), int(b[2])
	if total > model.MaxVIPs || first+n > total || !m.readEntries(b[3:], m.entries[first:first+n]) {
		return wrongLength
	}
	if m.nentries = total; n == total {
		return ""
	}
	a := c.assemblyOf(m)
	wasWhole := a.have == total
	for i := first; i < first+n; i++ {
		if !a.seen.has(i) {
			a.seen.add(i)
			a.entries[i] = m.entries[i]
			a.have++
		}
	}
	// The copy of a heartbeat on another link counts once, with its last part.
	if a.have < total || wasWhole && first+n < total {
		return Incomplete
	}
	copy(m.entries[:total], a.entries[:])
	return ""
}

// readEntries fills entries and the tail from b, and reports whether b has them all.
func (m *Message) readEntries(b []byte, entries []entry) bool {
	be := binary.BigEndian
	var e entry
	for i := range entries {
		if len(b) < 10 {
			return false
		}
		e.vip, e.flags = model.VIPID(be.Uint64(b)), entryFlags(b[8])
		form := b[9]
		step, size := binary.Varint(b[10:])
		if size <= 0 {
			return false
		}
		e.epoch.Index += uint64(step)
		b = b[10+size:]
		switch node := int(form & formNode); {
		case node == formSender:
			e.node = m.from
		case node == formNode && len(b) >= 8:
			e.node, b = model.NodeID(be.Uint64(b)), b[8:]
		case node < m.nviews:
			e.node = m.views[node].node
		default:
			return false
		}
		if form&formGeneration != 0 {
			if e.epoch.Generation, size = binary.Uvarint(b); size <= 0 {
				return false
			}
			b = b[size:]
		}
		if form&formMAC != 0 {
			if len(b) < 6 {
				return false
			}
			e.mac, b = [6]byte(b), b[6:]
		}
		entries[i] = e
	}
	m.readTail(b)
	return true
}

// assembly collects the entries of one heartbeat.
type assembly struct {
	boot, seq   uint64
	total, have int
	seen        vipSet
	entries     [model.MaxVIPs]entry
}

// assemblies are the newest heartbeats of one sender. There are several, because a network may
// mix the parts of a heartbeat with those of the next ones.
type assemblies struct {
	ring [3]assembly
	next int
}

// assemblyOf returns the assembly for the heartbeat that m is a part of. A new one replaces the
// sender's oldest.
func (c *Codec) assemblyOf(m *Message) *assembly {
	s := c.senders[m.from]
	if s == nil {
		if len(c.senders) > model.MaxPeers {
			clear(c.senders)
		}
		s = new(assemblies)
		Again(&c.senders)[m.from] = s
	}
	for i := range s.ring {
		if a := &s.ring[i]; a.boot == m.boot && a.seq == m.seq && a.total == m.nentries {
			return a
		}
	}
	a := &s.ring[s.next]
	s.next = (s.next + 1) % len(s.ring)
	a.boot, a.seq, a.total, a.have, a.seen = m.boot, m.seq, m.nentries, 0, vipSet{}
	return a
}
