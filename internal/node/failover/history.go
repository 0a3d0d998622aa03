package failover

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/state"
)

// A node that was lost flapLosses times within flapWindow is flapping: an address that moves to it
// is likely to move again. It is damped until the oldest of these losses leaves the window.
const (
	flapLosses = 3 // A stop, an upgrade or a drain is no loss.
	flapWindow = 10 * time.Minute
)

// history is what this node remembers of a node: since when it is well, and its recent losses.
type history struct {
	well    bool
	trouble trouble
	since   time.Time // since when it is well, with this trouble
	reach   map[string]state.Reach
	settled time.Time                 // when reach last changed
	gained  time.Time                 // when reach last grew
	counted bool                      // The current absence is losses[0].
	losses  [flapLosses + 1]time.Time // The newest is first, and may be taken back.

	unserved      []string
	unservedSince time.Time
}

// trouble is what a live and fit node cannot do for single VIPs, or with the newest revision. A
// change of it restarts the time for failback, as a loss does. Lasting trouble, such as a missing
// interface, does not hold back other VIPs.
type trouble struct {
	unable, short, blocked []string
	failed                 uint64
	host                   bool // A check of its host fails.
}

func (t trouble) equal(o trouble) bool {
	return slices.Equal(t.unable, o.unable) && slices.Equal(t.short, o.short) && slices.Equal(t.blocked, o.blocked) && t.failed == o.failed && t.host == o.host
}

// dampedUntil returns when the node stops flapping. It is zero or past if the node does not flap.
func (s history) dampedUntil() time.Time {
	if oldest := s.losses[flapLosses-1]; !oldest.IsZero() {
		return oldest.Add(flapWindow)
	}
	return time.Time{}
}

// next returns s after an observation at now. A loss does not count if the node is drained or stops
// on purpose. Gossip may report the stop after the loss.
func (s history) next(now time.Time, well bool, with trouble, p absence) history {
	if well && !with.equal(s.trouble) {
		s.since, s.trouble = now, with
	}
	switch {
	case well && !s.well:
		s.since, s.counted = now, false
	case !well && s.well && p == unplanned:
		copy(s.losses[1:], s.losses[:])
		s.losses[0], s.counted = now, true
	case !well && s.counted && p == stopping:
		copy(s.losses[:], s.losses[1:])
		s.losses[flapLosses], s.counted = time.Time{}, false
	}
	s.well = well
	return s
}

// absence is the reason why a node may be away.
type absence uint8

const (
	unplanned absence = iota
	drained           // An operator has taken it out of service.
	stopping          // Its gossip reports that it was asked to stop.
)

// absences returns the planned absences, by node.
func absences(v *state.View, members []cluster.Member) map[string]absence {
	ps := map[string]absence{}
	for name := range v.Drained {
		ps[name] = drained
	}
	for _, m := range members {
		if ReadSummary(m.Meta).Stopping {
			ps[m.Name] = stopping
		}
	}
	return ps
}

// histories has the history of every node that was ever seen. Each node keeps its own, so that a
// new leader has some. It belongs to one goroutine.
type histories map[string]history

// note records health at now, and adds the history to it. Nodes that health lacks are not changed.
// It returns when the next node stops flapping, or zero.
func (s histories) note(now time.Time, health map[string]state.NodeHealth, why map[string]absence) (again time.Time) {
	for name, h := range health {
		n := s[name].next(now, h.Alive && h.Fit, trouble{h.Unable, h.Short, h.Blocked, h.Failed, h.HostUnfit}, why[name])
		if n.settled.IsZero() || !maps.Equal(n.reach, h.Reach) {
			if reachesMore(n.reach, h.Reach) {
				n.gained = now
			}
			if lostOrRegained(n.reach, h.Reach) {
				n.since = now
			}
			n.reach, n.settled = h.Reach, now
		}
		if n.unservedSince.IsZero() || !slices.Equal(n.unserved, h.Unserved) {
			n.unserved, n.unservedSince = h.Unserved, now
		}
		s[name], h.UnservedFor = n, now.Sub(n.unservedSince)
		h.Settled, h.Kept = now.Sub(n.settled), now.Sub(n.gained)
		if n.well {
			h.Well = now.Sub(n.since)
		}
		if dampedUntil := n.dampedUntil(); now.Before(dampedUntil) {
			h.Flapping = true
			if again.IsZero() || dampedUntil.Before(again) {
				again = dampedUntil
			}
		}
		health[name] = h
	}
	return again
}

// reachesMore reports whether a node reaches more than before for some VIP. Hosts do not count,
// because both sides of a partition probe them.
func reachesMore(was, is map[string]state.Reach) bool {
	for name, r := range is {
		w := was[name]
		w.Hosts, r.Hosts = 0, 0
		if !w.Known || w.Less(r) {
			return true
		}
	}
	return false
}

// lostOrRegained reports whether a node has lost or regained a gateway or a VIP's whole network. An
// address with failback must not return at once then. A first report is no such change.
func lostOrRegained(was, is map[string]state.Reach) bool {
	for name, r := range is {
		if w := was[name]; w.Known && (w.Gateways != r.Gateways || (w.Nodes == 0) != (r.Nodes == 0)) {
			return true
		}
	}
	return false
}

// flapping returns the nodes that flap at now, and until when.
func (s histories) flapping(now time.Time) map[string]time.Time {
	var f map[string]time.Time
	for name, n := range s {
		if dampedUntil := n.dampedUntil(); now.Before(dampedUntil) {
			if f == nil {
				f = map[string]time.Time{}
			}
			f[name] = dampedUntil
		}
	}
	return f
}
