package sticky

import (
	"encoding/binary"
	"slices"
)

// Rescue puts the entries that were learned or refreshed from the log time since on into the
// backlog, from where they reach the log again. It precedes an Adopt of l, whose history parted
// from that of these tables at that time. logTime is that of l.
//
// An entry that l has learned since then stays, and no live entry of l has to make room. If not all
// entries fit, the newest are rescued.
func (ts *Tables) Rescue(l *Loaded, logTime, since uint64) {
	for _, own := range ts.set.Load().order {
		next := l.set.byID[own.id]
		if next == nil {
			continue
		}
		entries := own.lostTo(next, logTime, since)
		slices.Reverse(entries)
		for chunk := range slices.Chunk(entries, MaxBatch) {
			batch := binary.LittleEndian.AppendUint64([]byte{batchVersion}, own.id)
			batch = binary.LittleEndian.AppendUint16(batch, uint16(len(chunk)))
			for _, e := range chunk {
				batch = appendRecord(batch, &record{key: e.key, server: e.server})
			}
			ts.backlog.Add(batch)
		}
	}
}

// lostTo returns the entries of t that Rescue keeps beside those of next, the newest first.
func (t *table) lostTo(next *table, nextTime, since uint64) (entries []*entry) {
	room := int64(next.spec.Load().Size) - next.count.Load()
	for pos := next.head; pos != none && next.at(pos).expires <= nextTime; pos = next.at(pos).next {
		room++
	}
	if waiting := t.owner.backlog.kept.set.Load().byID[t.id]; waiting != nil {
		room -= waiting.count.Load()
	}
	now := t.owner.now()
	for pos := t.tail; pos != none; pos = t.at(pos).prev {
		e := t.at(pos)
		if e.expires <= now || !t.touchedSince(e, since) {
			continue
		}
		h := t.owner.hash(&e.key)
		other := next.find(next.shard(h), &e.key, h)
		switch known := other != none && next.at(other).expires > nextTime; {
		case known && !next.touchedSince(next.at(other), since):
			entries = append(entries, e)
		case !known && room > 0:
			entries = append(entries, e)
			room--
		}
	}
	return entries
}

// touchedSince reports whether e was learned, moved or refreshed at that log time or later.
func (t *table) touchedSince(e *entry, logTime uint64) bool {
	return e.expires >= logTime+t.spec.Load().ttlMs()
}
