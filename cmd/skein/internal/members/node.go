package members

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) NodeCommand() *cobra.Command {
	noun := &cobra.Command{Use: "node", Short: "Members of the cluster", GroupID: session.GroupObjects}
	ls := draw.ListCommandOf(c.draw, "List the members and their state", (*client.Client).Nodes, func(l *document.NodeList) term.View {
		return term.View{
			Doc:   l,
			Draw:  func(wide bool) { c.draw.DrawList(c.draw.NodeTable(l.Nodes, wide), l.AsOf, "there is no cluster yet") },
			Names: func() []string { return term.Names(l.Nodes, func(n document.NodeStatus) string { return n.Name }) },
		}
	})
	noun.AddCommand(ls, c.nodeShowCommand(), c.nodeDrainCommand(), c.nodeEnableCommand(), c.nodeUpgradeCommand(), c.nodeRunAsCommand(), c.nodeRemoveCommand())
	return noun
}

func (c *Commands) nodeRemoveCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "remove NODE", Annotations: session.Recorded,
		Short: "Remove a node from the cluster permanently",
		Long: `Remove a node from the cluster permanently. Its VIPs move to other nodes, its certificate is refused from then on, and the
cluster uses new keys for gossip and heartbeats. To come back, the host has to join again with an empty data_dir.`,
		Args:              session.Args("NODE"),
		ValidArgsFunction: c.Complete(1, c.NodeNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			s, err := c.Agent().StatusOf(ctx, document.Selection{})
			if err != nil {
				return err
			}
			// An unknown name is refused by the API, which knows the near ones.
			if i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == a[0] }); i >= 0 && !yes {
				for _, l := range removalEffect(s, &s.Nodes[i]) {
					fmt.Fprintln(c.ErrOut, l)
				}
				if err := c.Confirm(cmd.Context(), "remove "+a[0]+"?"); err != nil {
					return err
				}
			}
			r, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.Removed, error) {
				defer c.Progress("waiting for the cluster to remove " + a[0]).Stop()
				return c.Agent().RemoveNode(ctx, a[0])
			})
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: r,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s is removed. Stop its agent, and delete it from members if node.hcl lists it.\n"+
						"To bring the host back, move the cluster directory in its data_dir away there.\n"+
						"A host in members then joins when it starts; for any other: skein cluster token\n", r.Node)
					c.drawRemovedDisk(r)
				},
				Names: func() []string { return []string{r.Node} },
			})
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// removalEffect says what the removal of n does, line by line.
func removalEffect(s *document.Status, n *document.NodeStatus) []string {
	what := "dead"
	if n.Alive {
		what = "alive"
	}
	lines := []string{fmt.Sprintf("%s (%s, %s) leaves the cluster permanently; its certificate is rejected from then on.", n.Name, n.Role, what)}
	if len(n.Holds) > 0 {
		lines = append(lines, fmt.Sprintf("It holds %s, which will move to another node.", term.List(n.Holds)))
	}
	return append(lines, votersLeft(s, n)...)
}

// votersLeft says who still votes without n. Of two nodes that are no pair only one does.
func votersLeft(s *document.Status, n *document.NodeStatus) []string {
	switch left := len(s.Nodes) - 1; {
	case left == 1:
		return []string{"One node is left: there is no failover."}
	case left == 2 && s.Cluster.Pair == nil && s.Cluster.WithoutMajority != "serve":
		return []string{"Two nodes are left, and only one of them votes. That is not enough for failover: if it fails, VIPs cannot fail over."}
	case left < 3 || !n.Voter:
		return nil
	}
	voters, alive := s.Cluster.Voters-1, s.Cluster.Alive
	if n.Alive {
		alive--
	}
	return []string{fmt.Sprintf("%s are left, and %d of them run; %d are needed.", term.Count(voters, "voter"), alive, voters/2+1)}
}
