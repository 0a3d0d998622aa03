package lease

import (
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// A lease ends when no majority is heard in time, whoever is to blame: a hypervisor that pauses this machine once a minute, a full queue on the
// way, or the other guards. How late a guard wakes up shows only the first of these, and only for seconds. So each guard also notes when the
// heartbeats of a majority were late, and remembers it for longer. It tells nobody: a witness behind a slow line must not slow the others down.

const (
	// delayFrom is the least delay that counts: with it, the silence is as long as a lease of profile fast.
	delayFrom = 20 * ms
	// delayMemory is within what time a second delay makes the first one count, and for how long after the last one they do.
	delayMemory = int64(10 * time.Minute)
)

// delays are the times at which a majority of voters was late.
type delays struct {
	last     int64 // when the newest ended
	n        int   // how many, each within delayMemory of the one before
	cur, old int64 // the longest since `since`, and in the delayMemory before that
	since    int64
}

// add notes heartbeats that were due at from. Those that were late together are one delay.
func (d *delays) add(from, now int64) {
	switch {
	case d.n == 0 || now-d.last >= delayMemory:
		*d = delays{n: 1, since: now}
	case from > d.last:
		d.n++
	}
	if now-d.since >= delayMemory {
		d.old, d.cur, d.since = d.cur, 0, now
	}
	d.last, d.cur = now, max(d.cur, now-from)
}

// worst is the delay to be prepared for. A single one, as when a virtual machine is migrated, is no reason to fail over later from then on.
func (d *delays) worst(now int64) int64 {
	if d.n < 2 || now-d.last >= delayMemory {
		return 0
	}
	return max(d.cur, d.old)
}

func (d *delays) why(now int64) string {
	return fmt.Sprintf("heartbeats from a majority were late %d times, by up to %v; the detection time stays raised for another %v",
		d.n, span(d.worst(now)), time.Duration(d.last+delayMemory-now).Round(time.Second))
}

// due is by when a peer that is well sends its next message: a heartbeat is left out when an answer went less than half an interval before.
func (p *peer) due() int64 { return p.heard + p.interval*3/2 + Leeway }

// overdue is a message that was late while no majority was on time.
type overdue struct {
	seq   uint64
	since int64
}

// noteDelay looks at a message of p's present life before it is taken. A silence is a delay only if the message that was due comes in the end, if
// need be after later ones, and within the longest promise: no profile helps against a cut or a stop.
func (m *Machine) noteDelay(now int64, p *peer, seq uint64) {
	if p.voter && seq > p.seq && now-p.due() >= delayFrom {
		if since := max(p.due(), m.majorityDue()); now-since >= delayFrom {
			p.overdue = overdue{p.seq + 1, since}
		}
	}
	if o := p.overdue; seq == o.seq && now-o.since < maxPromise {
		p.overdue = overdue{}
		m.delays.add(o.since, now)
	}
}

// majorityDue is from when on the peers that are on time make no majority with this node. It has a peer that votes.
func (m *Machine) majorityDue() int64 {
	var dues [model.MaxPeers]int64
	n, need := 0, m.quorum()
	if m.selfVoter {
		need--
	}
	for _, p := range m.peers {
		if p.voter {
			dues[n] = p.due()
			n++
		}
	}
	slices.Sort(dues[:n])
	return dues[n-need]
}
