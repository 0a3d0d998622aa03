package forwarding

import (
	"maps"
	"time"

	"github.com/skeinlb/skein/internal/network/director/forward"
)

// alarmFor is how long an alarm outlasts the last flow that has caused it.
const alarmFor = time.Minute

// census is what a sweep has counted. It is immutable.
type census struct {
	at      forward.Time
	known   int // It includes the copies of other nodes' connections.
	servers map[forward.CounterKey]serverCensus
	retired map[uint64]forward.Counters // By frontend, it has the counters of removed servers.
}

type serverCensus struct {
	counters forward.Counters // They were read before the connections.
	open     int64

	overflowed time.Time
}

// next returns the census after a sweep.
func (c *census) next(counters map[forward.CounterKey]forward.Counters, open map[forward.CounterKey]int64, removed []forward.CounterKey, now time.Time) *census {
	next := &census{servers: map[forward.CounterKey]serverCensus{}, retired: map[uint64]forward.Counters{}}
	maps.Copy(next.retired, c.retired)
	for key, n := range counters {
		s := c.servers[key]
		if n.Overflows != s.counters.Overflows {
			s.overflowed = now
		}
		s.counters, s.open = n, open[key]
		next.servers[key] = s
	}
	for _, key := range removed {
		sum := next.retired[key.Frontend]
		sum.Add(counters[key])
		next.retired[key.Frontend] = sum
		delete(next.servers, key)
	}
	return next
}

// open returns the number of open connections, given the counters of this moment.
func (c *census) open(key forward.CounterKey, now forward.Counters) int64 {
	s := c.servers[key]
	return max(0, s.open+int64(now.Opened-s.counters.Opened)-int64(now.Closed-s.counters.Closed))
}
