package status

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// leaderOf returns who leads. The node that was asked may be the only one that does not hear of it:
// then the one that says so of itself does, and of two the newer one.
func leaderOf(f Input, own *document.NodeReport) string {
	if own.Raft.Leader != "" {
		return own.Raft.Leader
	}
	leader, term := "", uint64(0)
	for _, n := range f.View.Nodes {
		if r := f.Answers[n.Name].Report; r != nil && r.Raft.Quorum && r.Raft.Leader == n.Name && r.Raft.Term >= term {
			leader, term = n.Name, r.Raft.Term
		}
	}
	return leader
}

func clusterOf(f Input, nodes []document.NodeStatus) document.ClusterStatus {
	c := document.ClusterStatus{ID: f.View.Cluster.ID, Level: f.View.Level()}
	for _, n := range nodes {
		if !n.Voter {
			continue
		}
		c.Voters++
		if n.Alive {
			c.Alive++
		}
	}
	if c.Voters > 0 {
		c.Needed = c.Voters/2 + 1
	}
	return c
}

func withoutMajority(v *state.View) string {
	if v.ServesWithoutMajority() {
		return string(config.Serve)
	}
	return string(config.Stop)
}

func (s *summary) judgeQuorum() {
	switch {
	case s.AsOf.Quorum:
		s.judgeFollowers()
	case s.AsOf.Leader != "":
		s.raise(fact.LeaderNotReachable, s.AsOf.Node, fmt.Sprintf("%s; until then, run commands on %s", s.replicationHint(), s.AsOf.Leader),
			"%s does not receive changes from the leader, %s: its configuration may be out of date", s.AsOf.Node, s.AsOf.Leader).
			briefly("%s does not receive changes from the leader, %s", s.AsOf.Node, s.AsOf.Leader)
	case s.onlyLog() != "":
		const what = "a node has lost its Raft log: the configuration is read-only"
		s.raise(fact.PairVoterDown, "", "run `skein cluster takeover` on "+s.onlyLog(), what)
	case s.Cluster.TakesOver: // The other host has its own alarm.
	case absentVoter(s.Nodes) != "":
		kind, what := fact.NoQuorum, "the configuration is read-only and VIPs cannot fail over"
		if s.Cluster.Pair != nil || s.servesAlone() || s.servesBesideSickHost() {
			kind, what = fact.PairVoterDown, "the configuration is read-only"
		}
		away := absentVoter(s.Nodes)
		absence := s.AsOf.Node + " cannot reach " + away
		hint := "check that skein runs on " + away + ", and the network and firewall between the nodes"
		if isDown(s.Nodes, away) {
			absence, hint = away+" is down", "start "+away+" again. "+TakeoverHint(s.Cluster.Level)
		}
		if s.broadcastsOnly(away) {
			hint = reconnectHint(away)
		}
		s.raise(kind, "", hint, "%s: %s", absence, what).
			briefly("%s: the configuration is read-only", absence)
	case len(s.Nodes) != 2 && s.Cluster.Voters > 0 && s.Cluster.Alive < s.Cluster.Needed:
		what := "no quorum: the configuration is read-only and VIPs cannot fail over"
		if s.servesAlone() {
			what = "no quorum: the configuration is read-only"
		}
		s.raise(fact.NoQuorum, "", "start the nodes that are down; `skein node list` shows them. "+TakeoverHint(s.Cluster.Level), "%s", what).
			briefly("no quorum: %d of %d voters up, %d required", s.Cluster.Alive, s.Cluster.Voters, s.Cluster.Needed)
	default:
		s.raise(fact.NoLeader, "", electionHint(s.Nodes), "no leader: the configuration is read-only").
			briefly("no leader")
	}
}

// isDown reports whether nothing is heard of a node: no report, gossip, heartbeat or hello.
func isDown(nodes []document.NodeStatus, node string) bool {
	return slices.ContainsFunc(nodes, func(n document.NodeStatus) bool { return n.Name == node && !n.Alive })
}

// holdsSilently reports whether only its guard is heard of a node with a VIP. Nobody knows then
// whether it serves.
func (s *summary) holdsSilently(node string) bool {
	return s.ReportOf(node) == nil && slices.ContainsFunc(s.VIPs, func(v document.VIPStatus) bool { return v.Holder == node })
}

// judgeFollowers names the other nodes that respond, but report that no leader reaches them.
func (s *summary) judgeFollowers() {
	for _, n := range s.Nodes {
		if r := n.Report; r == nil || r.Raft.Quorum || n.Leader || logTrouble(r) != "" {
			continue
		}
		what := fmt.Sprintf("%s does not receive changes from the leader, %s", n.Name, s.AsOf.Leader)
		hint := fmt.Sprintf("open %s on %s for the other nodes", firewallPort(&n, 0, "tcp"), n.Name)
		hint = s.unlessShortOfCPU(hint, n.Name, s.AsOf.Leader)
		s.raise(fact.LeaderNotReachable, n.Name, hint, "%s: its configuration may be out of date", what).
			briefly("%s", what)
	}
}

// survivorAcceptsChanges reports whether one of two hosts is down, and the other would take over
// with the operator's next change.
func (s *summary) survivorAcceptsChanges(v *state.View) bool {
	automatic := v.ServesWithoutMajority() && len(v.Scope.Singles) == 0 && v.Level() >= takeoverLevel
	return isDown(s.Nodes, absentVoter(s.Nodes)) && automatic && logTrouble(s.ReportOf(s.AsOf.Node)) == ""
}

// ownPort is the port at which the others reach the node that was asked.
func (s *summary) ownPort() string {
	for _, n := range s.Nodes {
		if n.Name == s.AsOf.Node {
			return firewallPort(&n, 0, "tcp")
		}
	}
	return "its port"
}

// servesAlone reports whether a node holds a VIP without a majority.
func (s *summary) servesAlone() bool {
	return slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool {
		if s.broadcastsOnly(n.Name) {
			return len(n.Holds) > 0
		}
		return n.Report != nil && slices.ContainsFunc(n.Report.VIPs, func(h document.HeldVIP) bool { return h.WithoutMajority })
	})
}

// takeoverLevel is the level of the log from which a node can take the cluster over.
const takeoverLevel = 7

// TakeoverHint names the command that lets a node without a majority accept changes.
func TakeoverHint(level int) string {
	if level < takeoverLevel {
		return "If the missing hosts are permanently lost, stop the agent here and run `skein cluster recover`"
	}
	return "If they are powered off, `skein cluster takeover` lets this node accept changes"
}

// judgeSize warns of clusters that cannot fail over. Two voters cannot elect: one death takes the
// majority.
func (s *summary) judgeSize(f Input) {
	balancers := 0
	for _, n := range f.View.Nodes {
		if n.Role != state.Witness {
			balancers++
		}
	}
	hint := s.addHostHint()
	switch {
	case len(f.View.Nodes) == 1 && f.View.Config != nil && len(f.View.Config.VIPs) == 0: // It is meant to stay alone.
	case len(f.View.Nodes) == 1:
		s.raise(fact.SingleNode, "", hint, "no redundancy: add a second node for failover").
			briefly("no redundancy: the cluster has only one node")
	case s.Cluster.Pair != nil:
	case len(f.View.Nodes) >= 3 && s.AsOf.Quorum && s.Cluster.Voters < 3:
		loss := "VIPs cannot fail over"
		if f.View.ServesWithoutMajority() {
			loss = "the configuration becomes read-only"
		}
		s.because(fact.TooFewVoters, "", "only %d of %d nodes are voters: if one of them fails, %s", s.Cluster.Voters, len(f.View.Nodes), loss)
	case f.View.Pair() && f.View.ServesWithoutMajority():
		s.judgeGateways()
	case len(f.View.Nodes) == 2:
		s.raise(fact.TwoNodes, "", hint+" (role = \"witness\" is enough)", "two nodes that stop without quorum have no failover: add a third, or apply %s", phrase.ServeSetting).
			briefly("two nodes have no failover")
	case balancers == 1:
		s.raise(fact.SingleBalancer, "", hint, "the other nodes are witnesses and cannot hold VIPs: add a second balancer").
			briefly("no redundancy: the cluster has only one balancer")
	}
}
