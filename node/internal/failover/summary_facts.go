package failover

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
)

// Gossip has the same form for all versions, because a node sends one summary to all its peers. In
// it, the older facts have fields of their own, and the others travel by their codes. This file
// hides that difference: placement sees only a fact.Set.

// SetFacts sets the flags of s.
func (s *Summary) SetFacts(facts fact.Set) {
	s.DiskFailed = facts.Has(fact.DiskFailed)
	s.DiskHangs = facts.Has(fact.DiskHangs)
	s.HostUnfit = facts.Has(fact.HostUnfit)
}

// facts returns all facts in s, as a reader with these VIPs understands them.
func (s Summary) facts(vips []string) (facts fact.Set) {
	facts.Note(fact.Stopping, s.Stopping)
	facts.Note(fact.DiskFailed, s.DiskFailed)
	facts.Note(fact.DiskHangs, s.DiskHangs)
	facts.NoteFor(fact.ListenerBlocked, 1, s.Blocked)
	facts.NoteFor(fact.TooFewServers, 1, s.Short)
	if s.HostUnfit {
		facts = append(facts, fact.Fact{Kind: fact.HostUnfit, Stage: fact.Quiet, Level: s.Penalty})
	}
	return slices.Concat(facts, s.Checks.facts(vips), s.Rank.facts(vips))
}

// facts returns the failed checks for chosen VIPs. r may be nil.
func (r *checkReport) facts(vips []string) (facts fact.Set) {
	switch {
	case r == nil:
	case r.Of != checksum(vips): // One of the two nodes lacks the newest revision.
		facts.Suspect(fact.HostUnfit, fact.Standby)
	default:
		facts.NoteFor(fact.Standby, 1, fromBits(r.Standby, vips))
		for _, penalty := range slices.Sorted(maps.Keys(r.Unfit)) {
			facts.NoteFor(fact.HostUnfit, penalty, fromBits(r.Unfit[penalty], vips))
		}
	}
	return facts
}

// facts returns the facts that travel by their codes. A node whose summary had no room for them is
// suspected of each. r may be nil.
func (r *RankReport) facts(vips []string) (facts fact.Set) {
	reports, omitted := r.found(), r == nil || r.Found == nil
	for c := range fitness.Conditions {
		report, sent := reports[c.String()]
		hidden := !sent && omitted && c.Rule().Reported
		if !sent && !hidden {
			continue
		}
		kind := &fact.Kind{Fitness: c.Rule()} // Several kinds may share the rule that gossip names.
		otherVIPs := report.VIPs != nil && report.Of != checksum(vips)
		if hidden || otherVIPs || report.Doubtful {
			facts.Suspect(kind)
		}
		if !otherVIPs {
			facts.NoteFor(kind, report.Level, fromBits(report.VIPs, vips))
		}
	}
	return facts
}

// setFound stores the reports, which are by the codes of their conditions. It takes the map over.
func (r *RankReport) setFound(reports map[string]findingReport) {
	sources := reports[fitness.SourceFails.String()]
	r.Sources, r.Doubtful, r.Stale, r.Of = sources.Level, sources.Doubtful, sources.VIPs, sources.Of
	r.Ports = reports[fitness.PortClosed.String()]
	delete(reports, fitness.SourceFails.String())
	delete(reports, fitness.PortClosed.String())
	r.Found = reports
}

// found is the inverse of setFound.
func (r *RankReport) found() map[string]findingReport {
	if r == nil {
		return nil
	}
	reports := map[string]findingReport{
		fitness.PortClosed.String():  r.Ports,
		fitness.SourceFails.String(): {Level: r.Sources, Doubtful: r.Doubtful, VIPs: r.Stale, Of: r.Of},
	}
	maps.Copy(reports, r.Found)
	return reports
}
