// Package status derives the status of a cluster from its replicated state and the reports of its
// nodes. It is the only place that decides whether a cluster is healthy.
//
// Summarize is the entry point. The other exported functions describe one part of the state, for
// routes that need no reports. None of them does I/O or reads a clock.
package status

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/state"
)

// Input is everything that a status is derived from.
type Input struct {
	Self    string // the node that computes the status
	At      time.Time
	View    *state.View
	Members []Member
	Answers map[string]Answer // by node, including Self
}

// Answer is a node's report, or the reason why there is none.
type Answer struct {
	Report *document.NodeReport
	Error  string
	Silent bool          // The node has neither responded in time nor refused the connection.
	Ahead  time.Duration // Its clock is at least so far ahead of ours; negative means behind.
}

// Member is a node as gossip and Raft see it.
type Member struct {
	Name  string
	Voter bool
	Alive bool
}

// summary is a status under construction. Its judge methods add reasons and alarms.
type summary struct {
	document.Status
	unreached map[string]map[string]bool // by sick node, the backends that it cannot judge
}

// reporting returns the nodes whose reports have arrived.
func reporting(nodes []document.NodeStatus) []document.NodeStatus {
	return slices.DeleteFunc(slices.Clone(nodes), func(n document.NodeStatus) bool { return n.Report == nil })
}

// Summarize describes the nodes, VIPs, backends and certificates, and then judges their health.
func Summarize(f Input) document.Status {
	s := describe(f, anyBackend)
	s.Verdict, s.Certificates = document.OK, Certificates(f.View, f.At)
	s.Shifts = shiftsOf(f.View, f.At)
	s.judge(f)
	s.Verdict, s.Reasons = s.verdict(), s.reasons()
	for i, a := range s.Alarms {
		s.Alarms[i].Impact = s.impactOf(a).String()
	}
	s.Problems = problems.List(&s.Status, f.View.Config)
	return s.Status
}

// Describe returns the selected part of what Summarize does. A verdict needs all servers, so it
// judges nothing.
func Describe(f Input, part document.Selection) document.Status {
	s := describe(f, part.HasBackend())
	s.Reasons, s.Problems, s.Certificates = []string{}, []document.Problem{}, []document.CertificateStatus{}
	s.Confirmation = Confirmation(f.View)
	return s.Status
}

func describe(f Input, hasBackend func(name string) bool) *summary {
	s := &summary{Status: document.Status{Findings: []document.Finding{}, Alarms: []document.Alarm{}}}
	own := f.Answers[f.Self].Report
	s.AsOf = document.AsOf{Node: f.Self, Index: f.View.Index, At: f.At}
	if own != nil {
		s.AsOf.Leader, s.AsOf.Quorum = leaderOf(f, own), own.Raft.Quorum
		if own.Raft.AppliedIndex > s.AsOf.Index {
			s.AsOf.Index = own.Raft.AppliedIndex
		}
	}
	s.Revision = Revision(f.View)
	s.Nodes = nodesOf(f, s.AsOf.Leader)
	s.Cluster = clusterOf(f, s.Nodes)
	s.Cluster.Pair = pairOf(f, s.AsOf.Leader)
	s.Cluster.WithoutMajority = withoutMajority(f.View)
	if c := f.View.Config; c != nil {
		s.Cluster.FailoverAfterMs = c.FailoverAfter.Milliseconds()
	}
	s.Cluster.TakesOver = s.survivorAcceptsChanges(f.View)
	if s.Cluster.TakesOver && s.Cluster.Pair != nil {
		s.Cluster.Pair.ReadOnly = false
	}
	s.VIPs = vipsOf(f, s.Nodes)
	s.Backends = backendsOf(f, s.Nodes, hasBackend)
	return s
}

// judge fills in the findings and the alarms. The order of the checks is the order in
// which an operator wants to read them: what costs traffic first.
func (s *summary) judge(f Input) {
	if !s.judgeMembership(f) || !s.judgeOwnLog(f) {
		return // All else is old, and its next steps would be wrong here.
	}
	s.judgeSickHosts(f.View)
	s.judgeQuorum()
	s.judgePair()
	s.judgePrefer(f)
	s.judgeVIPs(f)
	s.judgeBackends(f.View)
	s.judgeBlocked()
	s.judgeAbsent()
	s.judgeMinimumServers()
	s.judgeCopies()
	s.judgePartitions()
	s.judgeNodes(f)
	s.judgeServers()
	s.judgeCertificates(f.View.Config)
	s.judgeCertificateNames(f.View.Certified())
	s.judgeClientCertificates(f.View)
	s.judgeLocalRoot(f.View)
	s.judgeCredentials(f.View)
	s.judgeRotation(f.View)
	s.judgeClocks(f)
	s.judgeConfig(f)
	s.judgeConfirmation(f)
	s.judgeSize(f)
	s.collectAlarms()
	s.pointAtSickHosts()
	s.protectLoadedFiles()
	s.judgeFailover(f)
}
