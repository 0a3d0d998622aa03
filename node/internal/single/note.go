package single

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/state"
)

// leaseNote is the part of a frame that renews leases. It travels in the guards' heartbeats, with
// its fields in this order and big-endian.
type leaseNote struct {
	Sent, Echo stamp
	Summary    summary
}

// summary stands for all that a node knows of choices. An echo extends a lease only between nodes
// with the same digest.
type summary struct {
	Digest uint64 // It covers each backend's epoch. A node that cannot vouch sends 0.
	Newest state.Epoch
	Seat   seat
}

// echoedNote is the summary that a peer had when it echoed the note which this process sent then.
type echoedNote struct {
	summary
	echoed time.Time
}

func summarize(own seat, gates map[string]*gate) summary {
	s := summary{Seat: own}
	h := fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		known := gates[name].Known
		fmt.Fprintln(h, name, known.Generation, known.Index)
		if known.Compare(s.Newest) > 0 {
			s.Newest = known
		}
	}
	s.Digest = h.Sum64() | 1
	return s
}

// sendNotes asks these nodes for a new echo, about once in a tick.
func (s *Switch) sendNotes(nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	after := time.Since(s.started)
	if s.opts.Notes == nil || after-s.noted.After < tick/2 {
		return
	}
	s.noted = stamp{s.started.UnixNano(), after}
	for _, node := range nodes {
		s.sendNote(node)
	}
}

// sendNote is called with s.mu held, so that echo and summary agree.
func (s *Switch) sendNote(node string) {
	l := leaseNote{Sent: s.noted, Summary: s.own.Get().summary}
	if p := s.peers[node]; p != nil {
		l.Echo = p.noteSent
	}
	var n note.Note
	_, _ = binary.Encode(n[:], binary.BigEndian, l) // It fits exactly.
	s.opts.Notes.SendNote(node, n)
}

// receiveNote echoes a new stamp at once. So a lease is at most one tick old when packets begin to
// be lost, and is renewed within one round trip afterwards.
func (s *Switch) receiveNote(node string, n note.Note) {
	var l leaseNote
	_, _ = binary.Decode(n[:], binary.BigEndian, &l) // Any bytes of that length are valid.
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peer(node)
	if l.Sent != p.noteSent {
		p.noteSent, p.heard = l.Sent, time.Now()
		s.sendNote(node)
	}
	if l.Echo.Started == s.started.UnixNano() {
		wasSilent := time.Since(p.note.echoed) > lease/2
		p.note = echoedNote{l.Summary, s.started.Add(l.Echo.After)}
		if wasSilent {
			s.heard.Set(struct{}{})
		}
	}
}
