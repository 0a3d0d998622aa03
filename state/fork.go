package state

import (
	"slices"

	"github.com/skeinlb/skein/state/sticky"
)

// maxTickMarks bounds a tickLog. It has every tick of several minutes, and ever fewer older ones.
const maxTickMarks = 1024

// tickLog relates the indexes that this process has applied to log time. It is no part of the
// replicated state.
type tickLog []tickMark

type tickMark struct{ index, logTime uint64 }

func (l *tickLog) add(index, logTime uint64) {
	if len(*l) == maxTickMarks {
		for i := range maxTickMarks / 2 {
			(*l)[i] = (*l)[2*i]
		}
		*l = (*l)[:maxTickMarks/2]
	}
	*l = append(*l, tickMark{index, logTime})
}

// cut forgets the ticks after an index. It returns the last known log time up to that index, or 0,
// and whether there were later ticks.
func (l *tickLog) cut(index uint64) (logTime uint64, wentOn bool) {
	all := len(*l)
	*l = slices.DeleteFunc(*l, func(m tickMark) bool { return m.index > index })
	if n := len(*l); n > 0 {
		logTime = (*l)[n-1].logTime
	}
	return logTime, len(*l) < all
}

// forkWith returns the index after which the histories of v and other have nothing in common, if a
// takeover has parted them.
func (v *View) forkWith(other *View) (index uint64, parted bool) {
	for _, t := range slices.Concat(v.Takeovers, other.Takeovers) {
		shared := slices.Contains(v.Takeovers, t) && slices.Contains(other.Takeovers, t)
		forgotten := len(other.Takeovers) == maxTakeovers && t.Index < other.Takeovers[0].Index
		if !shared && !forgotten && (!parted || t.After < index) {
			index, parted = t.After, true
		}
	}
	return index, parted
}

// rescueSticky keeps the sticky entries that this node's history has got since it parted from the
// one that replaces it. A node that was merely off or behind has none.
func (m *Machine) rescueSticky(next *View, tables *sticky.Loaded, logTime uint64) {
	if fork, parted := m.view.forkWith(next); parted {
		if since, wentOn := m.ticks.cut(fork); wentOn {
			m.tables.Rescue(tables, logTime, since)
		}
	}
}
