// Package sample keeps a bounded sample of the recent requests and connections of one event loop,
// so that a change of the configuration can be tried on them.
//
// Requests are grouped by frontend, host, route, method and first segment of the path. Each group
// is sampled at a rate of its own, so a small site beside a large one is not lost. The sample has
// no bodies, cookies or credentials, and stays in memory.
//
// It is not meant for other programs.
package sample

import (
	"hash/maphash"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/skeinlb/skein/internal/proto/h1"
)

const (
	// NodeBytes is the most memory of the samples of all loops of a node together.
	NodeBytes = 8 << 20
	// Window is the age up to which a record counts.
	Window = 30 * time.Minute

	// Failed is the status of a request or connection that has failed without a response.
	Failed = 599
	// Patience is the time after which a request counts as slow.
	Patience = 5 * time.Second

	groups      = 4096
	recordBytes = 128 // It is an upper bound of the size of a Record.
	textPerSlot = 384 // So much text is kept for each record, on average.

	// A group keeps its first requests, then ever fewer, but at least one in each interval.
	thinning = 16
	interval = int64(10 * time.Second)
)

// Record is one request or connection of the sample.
type Record struct {
	At          int64  // It is the time in nanoseconds since 1970.
	Weight      uint32 // It stands for so many: itself, and those of its group that were not kept.
	Status      uint16 // It is that of the response, or 0 while there is none. See Ring.Finish.
	Port        uint16 // It is the listener's.
	ProxiedPort uint16 // It is the destination in a PROXY header; 0: There is none.

	Frontend    string
	Peer        netip.Addr
	Destination netip.Addr // It is valid only if a route has looked at it.
	Client      uint32     // It is a hash of the true client, also behind a trusted proxy.

	TLS, QUIC   bool
	Certificate bool // The client has shown one.
	Request     bool // It is a request, not a connection.
	Slow        bool // It has ended after more than Patience.
	Cut         bool // It was a tunnel or a TCP session in use, and a timeout has ended it.

	group     uint16
	sni, head uint16 // These are the lengths of its texts.
	offset    uint64 // Its texts begin here, counted over all turns of the ring.
}

// group is the state of the requests that share a hash.
type group struct {
	kept    int64  // The last one was kept at this time.
	total   uint32 // So many have come since the configuration has changed.
	pending uint32 // So many have come since the last one that was kept.
	gap     uint32 // The next one is kept when pending exceeds this.
}

// Ring is the sample of one loop, which owns it. A nil Ring keeps nothing.
type Ring struct {
	seed    maphash.Seed
	groups  [groups]group
	slots   uint64 // records and text grow to the room for so many, in the first turn of the ring.
	records []Record
	text    []byte
	count   uint64 // So many records have been added.
	written uint64 // So many bytes of text have been added, skipped ones included.
	restart uint64 // So many records had been added when the configuration changed.
	scratch []byte
}

// NewRing returns the sample of one of so many loops.
func NewRing(loops int) *Ring {
	n := NodeBytes / loops / (recordBytes + textPerSlot)
	return &Ring{seed: maphash.MakeSeed(), slots: uint64(n), scratch: make([]byte, 0, 2*maxHead)}
}

// Restart samples every group densely again. It is called when the configuration has changed.
func (r *Ring) Restart() {
	slots := r.slots
	for n := r.count; n > r.restart && r.count-n < slots; n-- {
		rec := &r.records[(n-1)%slots]
		rec.Weight += r.groups[rec.group].pending
		r.groups[rec.group].pending = 0
	}
	clear(r.groups[:])
	r.restart = r.count
}

// Due counts a request, or a connection if q is nil, and reports whether it is to be kept. The
// caller then calls Add with the same group. name is that of its route, or its SNI.
func (r *Ring) Due(now int64, frontend, name string, q *h1.Request) (group uint16, due bool) {
	const prime = 0x9e3779b97f4a7c15
	sum := maphash.String(r.seed, frontend)*prime + maphash.String(r.seed, name)
	if q != nil {
		end := 1
		for end < len(q.Path) && end < 32 && q.Path[end] != '/' {
			end++
		}
		sum = (sum*prime+maphash.Bytes(r.seed, q.Host))*prime + maphash.Bytes(r.seed, q.Path[:min(end, len(q.Path))])
		sum += uint64(len(q.Method))<<8 | uint64(q.Method[0])
	}
	group = uint16(sum % groups)
	g := &r.groups[group]
	g.total = min(g.total+1, 1<<30)
	g.pending++
	return group, g.pending > g.gap || now-g.kept >= interval
}

// Add keeps a record for which Due has returned true, and returns its number for Finish. q is nil
// for a connection. withheld are headers that were removed from q.
func (r *Ring) Add(rec Record, group uint16, now int64, sni string, q *h1.Request, withheld []h1.Field) uint64 {
	g := &r.groups[group]
	rec.group, rec.Weight, rec.Request = group, g.pending, q != nil
	g.kept, g.pending, g.gap = now, 0, rand.Uint32N(2*g.total/thinning+1)

	text := append(r.scratch[:0], sni[:min(len(sni), 255)]...)
	rec.sni = uint16(len(text))
	if q != nil {
		text = appendHead(text, q, withheld)
	}
	rec.head = uint16(len(text)) - rec.sni
	size := r.slots * textPerSlot
	if rest := size - r.written%size; rest < uint64(len(text)) {
		r.written += rest
	}
	r.text = grown(r.text, r.written+uint64(len(text)), size)
	r.records = grown(r.records, r.count+1, r.slots)
	rec.offset = r.written
	r.written += uint64(copy(r.text[r.written%size:], text))
	r.records[r.count%r.slots] = rec
	r.count++
	return r.count
}

// grown returns s with room for need elements, or with its full length.
func grown[T any](s []T, need, full uint64) []T {
	if uint64(len(s)) >= min(need, full) {
		return s
	}
	larger := make([]T, min(max(2*need, full/64), full))
	copy(larger, s)
	return larger
}

// Finish notes the status of the record with that number, if it is still there. A connection that
// has reached its server has 200, and whatever has failed without a response has Failed.
func (r *Ring) Finish(number uint64, status int, took time.Duration, cut bool) {
	if n := r.slots; number > 0 && r.count-number < n {
		rec := &r.records[(number-1)%n]
		rec.Status, rec.Slow, rec.Cut = uint16(status), took > Patience, cut
	}
}

// Snapshot is a copy of a Ring, which any goroutine may read.
type Snapshot struct{ ring Ring }

// NewSnapshot returns the room for a copy of the ring of one of so many loops.
func NewSnapshot(loops int) *Snapshot {
	r := NewRing(loops)
	r.records, r.text = make([]Record, r.slots), make([]byte, r.slots*textPerSlot)
	return &Snapshot{*r}
}

// CopyTo copies r. It allocates nothing.
func (r *Ring) CopyTo(s *Snapshot) {
	to := &s.ring
	to.groups, to.count, to.written, to.restart = r.groups, r.count, r.written, r.restart
	copy(to.records, r.records[:min(r.count, uint64(len(r.records)))])
	copy(to.text, r.text[:min(r.written, uint64(len(r.text)))])
}

// Entry is a Record with its texts.
type Entry struct {
	Record
	Current bool // The present configuration has served it.
	SNI     string
	Head    []byte // It is HTTP/1.1 text with Hidden for what is not kept; empty if that was too long.
}

// Since yields the entries from that time on, the newest first. Their weights add up to the number
// of requests and connections, if the ring reaches back so far.
func (s *Snapshot) Since(from time.Time) func(func(*Entry) bool) {
	return func(yield func(*Entry) bool) {
		r, pending := &s.ring, s.ring.groups
		size, slots := uint64(len(r.text)), uint64(len(r.records))
		var e Entry
		for n := r.count; n > 0 && r.count-n < slots; n-- {
			e.Record = r.records[(n-1)%slots]
			if e.At < from.UnixNano() || r.written-e.offset > size {
				return
			}
			text := r.text[e.offset%size:]
			e.SNI, e.Head = string(text[:e.sni]), text[e.sni:e.sni+e.head]
			e.Current = n > r.restart
			e.Weight += pending[e.group].pending
			pending[e.group].pending = 0
			if !yield(&e) {
				return
			}
		}
	}
}
