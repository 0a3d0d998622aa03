package state

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
)

// unserved returns the backends behind u of which a node finds no server up. A node of 0.4.0 names
// only servers.
func (u *unit) unserved(v *View, h NodeHealth) (backends []*config.Backend) {
	if len(h.Down)+len(h.Unserved) == 0 || v.Config == nil {
		return nil
	}
	for _, name := range u.vips {
		for _, b := range v.Config.BackendsBehind(name) {
			up := func(s *config.Server) bool { return !slices.Contains(h.Down, b.Name+"/"+s.Name) }
			none := slices.Contains(h.Unserved, b.Name) || len(b.Servers) > 0 && !slices.ContainsFunc(b.Servers, up)
			if none && !slices.Contains(backends, b) {
				backends = append(backends, b)
			}
		}
	}
	return backends
}

// servesLess reports whether a node finds no server of a backend behind u that another one serves.
func (u *unit) servesLess(v *View, h, other NodeHealth) bool {
	shared := u.unserved(v, other)
	return slices.ContainsFunc(u.unserved(v, h), func(b *config.Backend) bool { return !slices.Contains(shared, b) })
}

// servedOnlyBy returns a backend behind u that a candidate serves and the holder does not, or "".
// Servers that die or return do so for all nodes, so the difference must outlast their checks.
func (u *unit) servedOnlyBy(v *View, candidate, holder NodeHealth) string {
	if !candidate.UnservedKnown || candidate.Runs != holder.Runs || u.byDefects(candidate, holder) > 0 {
		return ""
	}
	steady := min(candidate.UnservedFor, holder.UnservedFor, candidate.Well)
	for _, b := range u.unserved(v, NodeHealth{Unserved: holder.Unserved}) {
		if b.Check != nil && !slices.Contains(candidate.Unserved, b.Name) && steady >= verdictTime(b.Check)+spreads {
			return b.Name
		}
	}
	return ""
}

// verdictTime is the longest that a check needs to notice that a server has died or returned. After
// the first result against its verdict, it probes four times as often.
func verdictTime(c *config.Check) time.Duration {
	probes := time.Duration(max(c.Rise, c.Fall))
	return max(c.Interval, c.IntervalDown) + c.Grace + probes*max(c.Timeout, c.Interval/4)
}
