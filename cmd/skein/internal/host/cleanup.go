package host

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/network/leftover"
)

// leftoverDoc is one line of `skein cleanup`.
type leftoverDoc struct {
	Kind  string `json:"kind"` // program, route, table or tunnel
	Name  string `json:"name"`
	State string `json:"state"` // in_use, left or removed
}

func (c *Commands) CleanupCommand() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "cleanup",
		Short: "Remove what a killed process has left in the kernel",
		Long: `List skein's eBPF programs, nftables tables, routes and tunnels on this host, and remove those whose process has exited. What a running
process uses stays. It needs root, and no agent.`,
		GroupID: session.GroupNode,
		Args:    session.Args(),
		RunE: func(*cobra.Command, []string) error {
			items, err := leftover.List()
			if err != nil {
				return advice.Explain(err)
			}
			docs, t := []leftoverDoc{}, term.NewTable("KIND", "NAME", "STATE")
			for _, item := range items {
				doc := leftoverDoc{Kind: item.Kind, Name: item.Name, State: "left"}
				if item.InUse {
					doc.State = "in_use"
				} else if !dryRun && err == nil {
					if err = item.Remove(); err == nil {
						doc.State = "removed"
					}
				}
				docs = append(docs, doc)
				t.Row(doc.Kind, doc.Name, doc.State)
			}
			draw := func(bool) { c.DrawTable(t) }
			if len(docs) == 0 {
				draw = func(bool) { fmt.Fprintln(c.Out, "the kernel has no program, table, route or tunnel of skein") }
			}
			shown := c.Present(term.View{Doc: docs, Draw: draw, Names: func() []string { return term.Names(docs, func(d leftoverDoc) string { return d.Name }) }})
			if errors.Is(err, os.ErrPermission) {
				return advice.Errorf("run it as root", "%v", err)
			}
			if err != nil {
				return advice.Explain(err)
			}
			return shown
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list only; remove nothing")
	return cmd
}
