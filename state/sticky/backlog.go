package sticky

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"
)

// Backlog has the entries that this node has learned while the log took none. They are in tables of
// their own with the same sizes and lifetimes, so the committed ones stay a function of the log.
// Lookup prefers them to committed entries, and they outlast Adopt. Any goroutine may use it.
type Backlog struct {
	owner *Tables
	kept  *Tables // Its time is the sum of all calls of Elapse.

	// stalledMs is how long log time has stood still. Committed entries age by it on this node.
	stalledMs atomic.Uint64

	mu sync.Mutex
	// mu guards the following. Its holder is the applying goroutine of kept.
	configured *tableSet // of the owner, when kept got its specs
}

// stallMs is how long log time may stand still before Lookup counts by itself. Below that a refresh
// would be proposed earlier than Apply accepts it.
const stallMs = 3000

// Backlog returns the backlog of these tables.
func (ts *Tables) Backlog() *Backlog { return ts.backlog }

// now returns the time by which this node judges committed entries.
func (ts *Tables) now() uint64 {
	now := ts.logTime.Load() // Advance resets stalledMs first, so no stall counts twice.
	if stalled := ts.backlog.stalledMs.Load(); stalled > stallMs {
		now += stalled
	}
	return now
}

// Elapse lets time pass on this node, and removes some of what has expired.
func (b *Backlog) Elapse(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.Len() > 0 {
		b.configure()
	}
	ms := uint64(d.Milliseconds())
	b.stalledMs.Add(ms)
	b.kept.advance(b.kept.LogTime() + ms)
}

func (b *Backlog) configure() {
	if set := b.owner.set.Load(); set != b.configured {
		b.configured = set
		_ = b.kept.Configure(b.owner.Specs()) // The owner has accepted them.
	}
}

// Len returns the number of entries.
func (b *Backlog) Len() (n int) {
	for _, t := range b.kept.set.Load().order {
		n += int(t.count.Load())
	}
	return n
}

// Add takes a batch of Drain in place of the log, which frees its room in the rings.
func (b *Backlog) Add(batch []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.configure()
	if _, err := b.kept.Apply(batch, b.kept.LogTime()); err == nil {
		b.owner.forgetSent(batch, 0)
	}
}

// Oldest returns up to most entries of one table as a batch for the log, or nil. They stay until
// Remove. Each is a move away from the committed server, because its client is on this one now.
func (b *Backlog) Oldest(most int) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.kept.set.Load().order {
		count := min(most, MaxBatch, int(t.count.Load()))
		if count <= 0 {
			continue
		}
		batch := binary.LittleEndian.AppendUint64([]byte{batchVersion}, t.id)
		batch = binary.LittleEndian.AppendUint16(batch, uint16(count))
		for pos := t.head; count > 0; count-- {
			e := t.at(pos)
			committed, _ := b.owner.stored(t.id, &e.key)
			batch = appendRecord(batch, &record{key: e.key, server: e.server, prev: committed, move: true})
			pos = e.next
		}
		return batch
	}
	return nil
}

// Remove forgets a batch of Oldest that the log has applied, except entries that have moved since.
func (b *Backlog) Remove(batch []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	set := b.kept.set.Load()
	_, _ = walk(batch, func(e *batchEntry) { // Oldest has made it, so it is well-formed.
		t := set.byID[e.table]
		if t == nil {
			return
		}
		h := b.kept.hash(&e.key)
		if pos := t.find(t.shard(h), &e.key, h); pos != none && t.at(pos).server == e.server {
			t.remove(pos)
		}
	})
	if b.Len() == 0 { // Tables keep their pages, so empty ones are dropped.
		b.configured = nil
		_ = b.kept.Configure(nil)
	}
}

// stored returns the server of an applied entry, and its remaining lifetime; 0 if there is none.
func (ts *Tables) stored(tableID uint64, key *Key) (server, leftMs uint64) {
	t := ts.set.Load().byID[tableID]
	if t == nil {
		return 0, 0
	}
	h := ts.hash(key)
	s := t.shard(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stored(t, key, h, ts.LogTime())
}
