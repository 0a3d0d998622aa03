package rollout

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// One of two nodes passes its vote on when it is drained. The command looks so often for that.
const voteLooks, voteLook = 50, 100 * time.Millisecond

// StopObstacle returns why a drained node must not be stopped yet, or "".
func (c *Cluster) StopObstacle(ctx context.Context, node string) (string, error) {
	for look := 1; ; look++ {
		s, err := c.Agent.StatusOf(ctx, document.Selection{})
		if err != nil {
			return "", err
		}
		if look == voteLooks || !passesVote(s, node) {
			return s.StopObstacle(node), nil
		}
		select {
		case <-time.After(voteLook):
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// passesVote reports whether a node still has the vote that the other one of two is about to get.
func passesVote(s *document.Status, node string) bool {
	k := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == node })
	if k < 0 || len(s.Nodes) != 2 || s.Cluster.WithoutMajority == "" {
		return false
	}
	other := &s.Nodes[1-k]
	return s.Nodes[k].Voter && other.Report != nil && other.Drained == nil && other.Role == s.Nodes[k].Role
}
