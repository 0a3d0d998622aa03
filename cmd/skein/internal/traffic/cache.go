package traffic

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) CacheCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "cache",
		Short:   "Response cache: purge",
		GroupID: session.GroupObjects,
		Long: `Responses of servers that the nodes store in memory, if the configuration has a cache. Each node has its own cache.
The metrics have its hits and misses.`,
	}
	noun.AddCommand(c.cachePurgeCommand())
	return noun
}

func (c *Commands) cachePurgeCommand() *cobra.Command {
	var req document.PurgeRequest
	cmd := &cobra.Command{
		Use:   "purge",
		Short: "Remove responses from the cache of every node",
		Long: `Remove responses from the cache of every node, and print their number. The next requests go to the servers again.

You can combine --host with --path or --prefix. A path without a query includes all queries.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if req == (document.PurgeRequest{}) {
				return term.Usagef("use --host www.example.com, --path /news, --prefix /img/, or --all", "`skein cache purge` needs a flag that selects the responses")
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			done, err := c.Agent().PurgeCache(ctx, req)
			if err != nil {
				return err
			}
			t, missing := term.NewTable("NODE", "REMOVED", "PROBLEM"), 0
			for _, n := range done.Nodes {
				removed := strconv.Itoa(n.Objects)
				if n.Error != "" {
					removed = "?"
					missing++
				}
				t.Row(n.Node, removed, term.Clean(n.Error))
			}
			err = c.Present(term.View{
				Doc:   done,
				Draw:  func(bool) { c.DrawTable(t) },
				Names: func() []string { return term.Names(done.Nodes, func(n document.NodePurged) string { return n.Node }) },
			})
			if err == nil && missing > 0 {
				return advice.Errorf("purge again when they respond; a node that was restarted has an empty cache", "%d of %d nodes may still have the responses", missing, len(done.Nodes))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&req.Host, "host", "", "responses of this host")
	cmd.Flags().StringVar(&req.Path, "path", "", "responses of this path")
	cmd.Flags().StringVar(&req.Prefix, "prefix", "", "responses for all paths with this prefix")
	cmd.Flags().BoolVar(&req.All, "all", false, "all responses")
	return cmd
}
