package spread

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

const (
	// beat is the time between two reports of a node, and between two rounds of probes.
	beat = 400 * time.Millisecond
	// fastBeat is that time while a path is untested.
	fastBeat = 50 * time.Millisecond
	// deadAfter is the least time for which a peer has to be silent until its connections are given
	// up. It is longer than beat, so a peer whose guard alone has failed keeps them.
	deadAfter = 500 * time.Millisecond
	// wakeDelay is the time from then until its clients are woken. By then no other node still drops
	// their answers.
	wakeDelay = 100 * time.Millisecond
	// settleTime is how long the reports of a peer that was cut off may be from before the cut.
	settleTime = time.Second
	// maxMisses is the number of lost rounds of probes after which a path counts as broken.
	maxMisses = 3
)

// liveness follows whether one peer is alive. The guards notice a failure within milliseconds,
// and the peer's own reports show when they are wrong.
type liveness struct {
	lost   time.Time // The guards have missed the peer since then; zero if they do not.
	silent bool
	buried bool      // Its clients are to be woken.
	stale  bool      // Its reports are overdue, so it may not want new flows any more.
	dead   time.Time // The reports up to this time are from before its death.
}

// step updates the state for the time of the peer's last report. It returns when it has to be
// called again, or zero.
func (l *liveness) step(now time.Time, guard vip.State, name string, reported time.Time, grace time.Duration) (again time.Time) {
	p := guard.Peers[name]
	l.stale = now.Sub(reported) > 3*beat
	// It is enough that this node cannot reach the peer, whatever a majority sees.
	if !vipstate.Gone(p) && !p.SuspectsUs && (p.Alive || p.Age < 0) {
		l.lost, l.silent, l.buried = time.Time{}, false, false
		return time.Time{}
	}
	if l.lost.IsZero() {
		l.lost = now
	}
	since := l.lost
	if reported.After(l.lost) {
		since = reported.Add(2 * beat)
	}
	patience := max(deadAfter, grace)
	if exited := p.Age >= 0 && !p.AgentAlive && !p.Stalled; exited {
		patience = deadAfter
	}
	wakeAfter := patience + wakeDelay
	switch l.silent, l.buried = !now.Before(since), now.Sub(since) >= wakeAfter; {
	case !l.silent:
		return since
	case now.Sub(since) < patience:
		return since.Add(patience)
	}
	if l.dead = reported; !l.buried {
		return since.Add(wakeAfter)
	}
	return time.Time{}
}

// path is the result of a peer's probes.
type path uint8

const (
	pathUntested path = iota
	pathWorks
	pathBroken
)

// pathTest compares the probes that a peer has sent with those that have arrived. It counts rounds
// and not time, so a peer that stalls or is upgraded does not seem to have a broken path.
type pathTest struct {
	result path
	round  uint64
	counts []uint64
	misses int

	returned time.Time // The peer came back then, and is not used yet; otherwise zero.
}

// step takes the number of the peer's last round, and the counts of each kind of its probes.
func (t *pathTest) step(round uint64, counts []uint64) {
	if len(t.counts) != len(counts) {
		t.counts = make([]uint64, len(counts))
	}
	arrived := true
	for i := range counts {
		arrived = arrived && counts[i] != t.counts[i]
	}
	switch {
	case arrived:
		t.result, t.misses, t.counts = pathWorks, 0, slices.Clone(counts)
	case round != t.round:
		if t.misses++; t.misses > maxMisses {
			t.result = pathBroken
		}
	}
	t.round = round
}

// admit reports whether a peer counts as the member that it claims to be. One that was cut off has
// given the others up too, and would reset their connections until its table has them again.
func (t *pathTest) admit(now time.Time, p peer, f *facts) bool {
	lacks := func(o peer) bool {
		return o.name != p.name && o.Member && !o.silent && !slices.Contains(p.Table, o.name)
	}
	complete := slices.Contains(p.Table, f.holder) && !slices.ContainsFunc(f.peers, lacks)
	if !p.Member || p.name == f.holder || complete && now.Sub(t.returned) >= settleTime {
		t.returned = time.Time{}
	}
	return t.returned.IsZero()
}
