package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// deadlineTimeout is longer than a node waits for its previous agents.
const deadlineTimeout = 30 * time.Second

// setDeadlines gives the deadline of o to the previous agents of the nodes that were not upgraded
// now. Another upgrade would do that too, but would also end the sessions of the running agent.
func (c *Cluster) setDeadlines(ctx context.Context, done *Upgraded, o UpgradeOptions) error {
	todo := slices.DeleteFunc(slices.Clone(done.Before), func(n document.NodeStatus) bool {
		upgraded := slices.ContainsFunc(done.Nodes, func(s document.Successor) bool { return s.Node == n.Name })
		return upgraded || !outlasts(n.Report, o.Drain)
	})
	if o.Drain == 0 || len(todo) == 0 {
		return nil
	}
	if len(done.Nodes) == 0 && !o.Yes {
		names := term.Names(todo, func(n document.NodeStatus) string { return n.Name })
		if err := c.Confirm(ctx, fmt.Sprintf("close the connections of the previous agents on %s after %v?", term.List(names), o.Drain)); err != nil {
			return err
		}
	}
	for _, n := range todo {
		ask, cancel := context.WithTimeout(ctx, deadlineTimeout)
		deadline, err := c.Agent.SetDeadline(ask, n.Name, document.DeadlineRequest{DrainSeconds: o.Drain.Seconds()})
		cancel()
		if err != nil {
			return advice.Errorf(fmt.Sprintf("`skein node upgrade %s --drain %v` sets it for all sessions of that node", n.Name, o.Drain),
				"the previous agents of %s have no deadline: %v", n.Name, err)
		}
		done.Deadlines = append(done.Deadlines, *deadline)
	}
	return nil
}

// outlasts reports whether a previous agent of a node may serve for longer than drain.
func outlasts(r *document.NodeReport, drain time.Duration) bool {
	return slices.ContainsFunc(r.FormerAgents, func(f document.FormerAgent) bool {
		return f.Until.IsZero() || f.Until.After(r.At.Add(drain))
	})
}
