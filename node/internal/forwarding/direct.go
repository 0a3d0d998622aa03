package forwarding

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/director/forward"
)

// A handshake has failed if the client has sent neither an ACK nor a reset after waitedFor. Only
// those within recentFor are looked at.
const waitedFor, recentFor = time.Second, 8 * time.Second

// minCompleted is the number of handshakes that show that the other servers reach their clients.
const minCompleted = 10

// directSample has some of the TCP connections of the frontends with direct.
type directSample struct {
	known     map[forward.Address]bool // These clients have completed a handshake.
	waiting   map[forward.CounterKey][]forward.Entry
	completed map[forward.CounterKey]int          // recent handshakes
	last      map[forward.CounterKey]forward.Time // The newest of them has begun then.
}

func newDirectSample() *directSample {
	return &directSample{
		known: map[forward.Address]bool{}, waiting: map[forward.CounterKey][]forward.Entry{},
		completed: map[forward.CounterKey]int{}, last: map[forward.CounterKey]forward.Time{},
	}
}

func (w *watcher) sampleDirect() *directSample {
	s, now := newDirectSample(), forward.Now()
	w.sample(func(e forward.Entry) { s.add(e, now.Sub(e.Born)) })
	return s
}

func (s *directSample) add(e forward.Entry, age time.Duration) {
	if e.Method != forward.Direct || e.Flow.Protocol != unix.IPPROTO_TCP {
		return
	}
	if e.WasOpen {
		s.known[e.Flow.Source] = true
	}
	switch key := (forward.CounterKey{Frontend: e.Frontend, Server: e.Server}); {
	case age > recentFor:
	case e.WasOpen:
		s.completed[key]++
		s.last[key] = max(s.last[key], e.Born)
	case e.State == forward.Opening && age > waitedFor:
		s.waiting[key] = append(s.waiting[key], e)
	}
}

// waitingFor returns a real client of a server that has completed no handshake since. Scans and
// forged SYNs complete none either. So the clients must have connected before; or they repeat their
// SYNs, while nearly all handshakes of the other servers complete.
func (s *directSample) waitingFor(key forward.CounterKey) netip.Addr {
	if len(s.waiting[key]) < minStuck {
		return netip.Addr{}
	}
	completed, waiting := 0, 0
	for other, n := range s.completed {
		if other.Frontend == key.Frontend && other != key {
			completed, waiting = completed+n, waiting+len(s.waiting[other])
		}
	}
	othersWork := completed >= minCompleted && 10*waiting <= completed
	clients := slices.DeleteFunc(slices.Clone(s.waiting[key]), func(e forward.Entry) bool {
		return e.Born <= s.last[key] || !s.known[e.Flow.Source] && (!othersWork || e.BytesIn <= repeatedSYN)
	})
	if len(clients) < minStuck {
		return netip.Addr{}
	}
	return clients[0].Flow.Source.Addr()
}
