package forwarding

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/internal/network/director/forward"
)

const (
	// maxSampled is how many entries of a table are read to find stuck clients.
	maxSampled = 4096
	// repeatedSYN is more bytes than one SYN has, and fewer than two.
	repeatedSYN = 100
	minStuck    = 3
	// stuckFor is how long the alarm outlasts the last such client.
	stuckFor = 15 * time.Second
)

// stuckClient is a client whose SYN a server has accepted, and that does not get the answer.
type stuckClient struct {
	addr     netip.Addr
	unrouted bool // This host has no route to it by the interface for its replies.
	seen     time.Time
}

// handshakeSample has some of the connections of a frontend at which no handshake completes.
type handshakeSample struct {
	opening  int
	repeated []forward.Entry
	known    map[forward.Address]bool // These clients have completed a handshake before.
}

func (s *handshakeSample) add(e forward.Entry, now forward.Time) {
	switch {
	case e.WasOpen:
		s.known[e.Flow.Source] = true
	case e.State == forward.Opening && e.Answered && now.Sub(e.Born) < handshakeAge:
		s.opening++
		if e.BytesIn > repeatedSYN {
			s.repeated = append(s.repeated, e)
		}
	}
}

// stuck returns a real client that does not get its answer. Forged SYNs complete no handshakes
// either. So a third of the SYNs must have been repeated, and the client must have connected
// before, or be one that this host cannot answer.
func (s *handshakeSample) stuck(h host) (c stuckClient, found bool) {
	if len(s.repeated) < minStuck || 3*len(s.repeated) < s.opening {
		return stuckClient{}, false
	}
	for _, e := range s.repeated[:min(len(s.repeated), maxExamined)] {
		c = stuckClient{addr: e.Flow.Source.Addr()}
		if c.unrouted = !h.leadsTo(int(e.ClientLink), c.addr); c.unrouted || s.known[e.Flow.Source] {
			return c, true
		}
	}
	return stuckClient{}, false
}

// findStuck looks at the frontends whose servers have accepted SYNs since the last round, without a
// handshake completing. Only NAT sees that.
func (w *watcher) findStuck(totals map[uint64]forward.Counters) {
	found, samples := map[uint64]stuckClient{}, map[uint64]*handshakeSample{}
	for id, n := range totals {
		before := w.totals[id]
		if n.Opened != before.Opened {
			continue
		}
		if c := w.stuck.Get()[id]; time.Since(c.seen) < stuckFor {
			found[id] = c
		}
		if n.Answered > n.Opened && n.Attempts != before.Attempts {
			samples[id] = &handshakeSample{known: map[forward.Address]bool{}}
		}
	}
	w.totals = totals
	if len(samples) > 0 {
		now, h := forward.Now(), &kernelHost{}
		w.sample(func(e forward.Entry) {
			if s := samples[e.Frontend]; s != nil {
				s.add(e, now)
			}
		})
		for id, s := range samples {
			if c, ok := s.stuck(h); ok {
				c.seen = time.Now()
				found[id] = c
			}
		}
	}
	w.stuck.Set(found)
}

// sample calls add for some of the entries in the kernel's tables.
func (w *watcher) sample(add func(forward.Entry)) {
	t := w.tables.Get()
	for _, each := range []func(func(forward.Entry) bool) error{t.EachTransient, t.EachOpen} {
		read := 0
		_ = each(func(e forward.Entry) bool { // The sweep logs the error.
			add(e)
			read++
			return read < maxSampled
		})
	}
}
