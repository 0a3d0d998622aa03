package failover

import (
	"maps"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
)

// Released versions gossip some facts in fields of their own. This file translates them.

// SetFacts sets the flags of s.
func (s *Summary) SetFacts(facts fact.Set) {
	fields := facts.Fields()
	s.DiskFailed, s.DiskHangs = fields.DiskFailed, fields.DiskHangs
	s.HostUnfit = len(fields.HostUnfit) > 0
}

// diskFacts returns what the flags of s say about the node's disk.
func (s Summary) diskFacts() fact.Set {
	return fact.Fields{DiskFailed: s.DiskFailed, DiskHangs: s.DiskHangs}.Facts()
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
	reports := map[string]findingReport{
		fitness.PortClosed.String():  r.Ports,
		fitness.SourceFails.String(): {Level: r.Sources, Doubtful: r.Doubtful, VIPs: r.Stale, Of: r.Of},
	}
	maps.Copy(reports, r.Found)
	return reports
}
