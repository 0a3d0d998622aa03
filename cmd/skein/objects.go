package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *cli) vipCommand() *cobra.Command {
	noun := &cobra.Command{Use: "vip", Short: "Virtual addresses", GroupID: groupObjects}
	ls := listCommandOf(c, "List the VIPs and their active nodes", (*client.Client).VIPs, func(l *document.VIPList) term.View {
		return term.View{
			Doc:   l,
			Draw:  func(wide bool) { c.drawList(c.vipTable(l.VIPs, wide), l.AsOf, "no virtual address is configured") },
			Names: func() []string { return term.Names(l.VIPs, func(v document.VIPStatus) string { return v.Name }) },
		}
	})
	explain := &cobra.Command{
		Use:               "explain VIP",
		Short:             "Explain why each node is or is not active for a VIP",
		Args:              args("VIP"),
		ValidArgsFunction: c.complete(1, c.vipNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			ex, err := c.node().ExplainVIP(ctx, a[0])
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc:   ex,
				Draw:  func(bool) { c.drawExplanation(ex) },
				Names: func() []string { return []string{ex.VIP.Name} },
			})
		},
	}
	noun.AddCommand(ls, c.vipShowCommand(), c.vipMoveCommand(), c.vipRehearseCommand(), explain)
	return noun
}

func (c *cli) drawExplanation(ex *document.Explanation) {
	p := term.Painter(c.Color(c.OutTTY))
	v := ex.VIP
	holder := p.Paint(term.Bad, "not active on any node")
	if v.VRRP.Standby() {
		holder = "not active on any node, " + v.Holder + " is the backup"
	} else if v.Holder != "" {
		holder = "active on " + p.Paint(term.Good, v.Holder)
		if s := c.ago(v.Since); s != "" {
			holder += " for " + s
		}
	}
	placed := "not assigned yet"
	if v.Placed != "" {
		placed = fmt.Sprintf("assigned to %s at epoch %s", v.Placed, v.Epoch)
	}
	switch {
	case v.Placed == "" || !ex.AsOf.Quorum:
	case ex.Next == "":
		placed += "; no other node can take it now"
	default:
		placed += "; " + ex.Next + " is next in line"
	}
	if v.Returns != nil {
		placed += "; fails back to " + returnWords(v.Returns)
	}
	fmt.Fprintf(c.Out, "%s (%s) is %s; %s\n", p.Paint(term.Strong, v.Name), strings.Join(v.Addresses, ", "), holder, placed)
	for _, n := range ex.Nodes {
		fmt.Fprintf(c.Out, "\n%s\n", p.Paint(term.Strong, n.Node))
		for _, l := range n.Lines {
			fmt.Fprintf(c.Out, "  %s\n", term.Clean(l))
		}
		if n.Error != "" {
			fmt.Fprintf(c.Out, "  %s\n", p.Paint(term.Bad, "cannot be reached: "+term.Clean(n.Error)))
		}
	}
	c.drawStale(ex.AsOf)
}

func (c *cli) backendCommand() *cobra.Command {
	noun := &cobra.Command{Use: "backend", Short: "Backends: groups of servers", GroupID: groupObjects}
	noun.AddCommand(listCommandOf(c, "List the backends, and which of their servers are usable", (*client.Client).Backends, func(l *document.BackendList) term.View {
		return term.View{
			Doc:  l,
			Draw: func(wide bool) { c.drawList(c.backendTable(l.Backends, wide), l.AsOf, "no backend is configured") },
			Names: func() []string {
				return term.Names(l.Backends, func(b document.BackendStatus) string { return b.Name })
			},
		}
	}))
	return noun
}

// listCommandOf is "list" of a noun: it asks for all objects, which page shows.
func listCommandOf[L any](c *cli, short string, ask func(*client.Client, context.Context) (*L, error), page func(*L) term.View) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: short,
		Args:  args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			l, err := ask(c.node(), ctx)
			if err != nil {
				return err
			}
			return c.show(page(l))
		},
	}
}

// drawList draws a table, or says that there is nothing to draw, and warns of an answer that may be old.
func (c *cli) drawList(t *term.Table, asOf document.AsOf, empty string) {
	if t.Len() == 0 {
		fmt.Fprintln(c.Out, empty)
	} else {
		c.DrawTable(t)
	}
	c.drawStale(asOf)
}

// drawStale marks an answer that was given without a quorum: it may be as old as its index.
func (c *cli) drawStale(a document.AsOf) {
	if a.Quorum {
		return
	}
	p := term.Painter(c.Color(c.OutTTY))
	fmt.Fprintf(c.Out, "\n%s\n", p.Paint(term.Warn, "other nodes are down or cut off; this is "+a.Node+"'s view"))
}
