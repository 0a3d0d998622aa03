package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/fact"
)

// maxClockSkew is how far a node's clock may be off before it is named. Nothing in the cluster goes
// by it but certificates, which are lenient; logs of different hosts do not fit together any more,
// and neither does what clients are told.
const maxClockSkew = 5 * time.Second

// judgeClocks names the nodes whose clocks are off, by what most of them say. It costs no traffic,
// and changes no verdict.
func (s *summary) judgeClocks(f Input) {
	var all []time.Duration
	nodes := reporting(s.Nodes)
	for _, n := range nodes {
		all = append(all, f.Answers[n.Name].Ahead)
	}
	if len(all) < 2 {
		return
	}
	slices.Sort(all)
	const hint = "enable NTP, and check it with `timedatectl` on that host"
	if apart := all[len(all)-1] - all[0]; len(all) == 2 && apart > maxClockSkew {
		s.alarm(fact.ClocksApart, "", hint, "the clocks of %s and %s are %v apart", nodes[0].Name, nodes[1].Name, apart.Round(time.Second))
		return
	}
	most := all[len(all)/2]
	for _, n := range nodes {
		off, word := f.Answers[n.Name].Ahead-most, "ahead"
		if off < 0 {
			off, word = -off, "behind"
		}
		if off > maxClockSkew {
			s.alarm(fact.ClockOff, n.Name, hint, "%s", fmt.Sprintf("the clock of %s is %v %s", n.Name, off.Round(time.Second), word))
		}
	}
}
