package lease

import (
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// Shorter silences are the jitter of a busy host, and longer ones are outages.
const minPause, maxPause = 150 * ms, int64(time.Minute)

// pauseMeter measures the times in which a peer was silent or stalled, and then went on. No
// decision depends on it.
type pauseMeter struct {
	began   int64  // when the peer was last heard before the present or the next pause
	boot    uint64 // The peer's guard had this boot number then.
	missed  int64  // for how long this guard has stood still since then
	checked int64  // the time of the last step
	away    bool

	count         int
	length, ended int64 // of the last one
}

// measurePause updates the pauses of p. A guard that stands still misses all heartbeats, so a
// silence counts only if this guard has run for most of it. It runs at least once in an interval.
func (m *Machine) measurePause(now int64, p *peer) {
	w := &p.pauses
	if gap := now - w.checked; gap > m.prof.interval+minPause/2 {
		w.missed += gap
	}
	w.checked = now

	away := p.ever && (p.suspect || p.flags&flagStalled != 0)
	if w.away && !away {
		length := now - w.began
		wentOn := p.boot == w.boot && p.flags&flagAgent != 0
		observed := 2*w.missed < length
		if wentOn && observed && minPause <= length && length <= maxPause {
			w.count, w.length, w.ended = w.count+1, length, now
			m.report()
		}
	}
	if lasts := w.away && away; !lasts && w.began != p.heard {
		w.began, w.boot, w.missed = p.heard, p.boot, 0
	}
	w.away = away
}

func (w *pauseMeter) last(now int64) model.Pause {
	if w.count == 0 {
		return model.Pause{}
	}
	return model.Pause{Number: w.count, Length: time.Duration(w.length), Ago: time.Duration(now - w.ended)}
}
