package api

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/internal/fact"
)

// outOfLog has the alarms that explain why a node takes no part in the log, with what they are
// about. Its Raft then answers nobody, which looks like a closed port.
var outOfLog = map[string]string{"disk_hangs": "disk", "log_diverged": "data", "log_empty": "data", "node_superseded": "data"}

// logTrouble returns what keeps a node out of the log: its "version", "disk" or "data"; or "".
func (r *NodeReport) logTrouble() string {
	switch {
	case r == nil:
		return ""
	case r.Outdated != "":
		return "version"
	case r.Disk.Error != "", r.Disk.Hangs:
		return "disk"
	}
	for _, a := range r.Alarms {
		if what := outOfLog[a.Code]; what != "" {
			return what
		}
	}
	return ""
}

// isSymptom reports whether an alarm only follows from a cause that has an alarm of its own.
func (s *Status) isSymptom(a Alarm) bool {
	switch a.Code {
	case "peer_unreachable":
		return s.reportOf(a.Node).logTrouble() != "" || s.reportOf(a.Subject).logTrouble() != ""
	case "guard_down", "no_configuration": // Without a log, the guard has no members.
		r := s.reportOf(cmp.Or(a.Node, s.AsOf.Node))
		return r != nil && slices.ContainsFunc(r.Alarms, func(o Alarm) bool { return o.Code == fact.LogEmpty.Code })
	case "disk_unwritable":
		r := s.reportOf(a.Node)
		return r != nil && r.Disk.Error != ""
	case "disk_slow":
		r := s.reportOf(a.Node)
		return r != nil && slices.ContainsFunc(r.Alarms, func(o Alarm) bool { return o.Code == fact.DiskHangs.Code })
	}
	return false
}

// toReceive is what to do for the node that was asked to receive changes again.
func (s *Status) toReceive() string {
	if what := s.reportOf(s.AsOf.Node).logTrouble(); what != "" {
		return fmt.Sprintf("see the alarm about the %s of %s", what, s.AsOf.Node)
	}
	if what := s.reportOf(s.AsOf.Leader).logTrouble(); what != "" {
		return fmt.Sprintf("see the alarm about the %s of %s", what, s.AsOf.Leader)
	}
	return fmt.Sprintf("open %s on %s for the other nodes", s.ownPort(), s.AsOf.Node)
}

// toElect is what to do when a majority runs, and has no leader.
func (s *Status) toElect() string {
	for _, n := range s.Nodes {
		if what := n.Report.logTrouble(); what != "" && n.Voter {
			return fmt.Sprintf("see the alarm about the %s of %s", what, n.Name)
		}
	}
	return "an election takes about a second. If the alarm stays, read the agents' logs: `journalctl -u skein`"
}
