package sample

import (
	"cmp"
	"slices"
	"time"
)

// A new process continues with the sample of the previous one, or a watch would have nothing to
// compare with. Entries travel as JSON between versions, so the names of their fields must stay.

// Entries returns the entries of some samples that another process can use, as many of the newest as
// fit into NodeBytes. A request that has just begun is left out, because nothing would finish it.
func Entries(samples []*Snapshot, now time.Time) (all []Entry) {
	for _, s := range samples {
		for e := range s.Since(now.Add(-Window)) {
			if e.Status != 0 || now.Sub(time.Unix(0, e.At)) > Patience {
				all = append(all, *e)
			}
		}
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(b.At, a.At) })
	size := 0
	for i, e := range all {
		size += recordBytes + len(e.SNI) + len(e.Head)
		if size > NodeBytes {
			return all[:i]
		}
	}
	return all
}

// SnapshotOf returns a sample with the result of Entries.
func SnapshotOf(entries []Entry) *Snapshot {
	s := &Snapshot{}
	r := &s.ring
	// A ring has the entries of previous configurations first. Loops change over at different moments.
	for _, current := range []bool{false, true} {
		r.restart = uint64(len(r.records))
		for _, e := range slices.Backward(entries) {
			if e.Current != current {
				continue
			}
			e.sni, e.head, e.offset = uint16(len(e.SNI)), uint16(len(e.Head)), uint64(len(r.text))
			r.records, r.text = append(r.records, e.Record), append(append(r.text, e.SNI...), e.Head...)
		}
	}
	r.count, r.written = uint64(len(r.records)), uint64(len(r.text))
	r.text = append(r.text, 0) // An empty text at the end must not wrap around.
	return s
}

// Outdated returns s after a change of the configuration. s may be nil.
func (s *Snapshot) Outdated() *Snapshot {
	if s == nil {
		return nil
	}
	next := *s
	next.ring.restart = next.ring.count
	return &next
}
