package servers

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) ListCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "list",
		Short:   "Address lists: show, add, remove, clear",
		GroupID: session.GroupObjects,
		Long: `Change address lists at run time. A change applies on every node at once, survives restarts, and takes precedence over the
configuration until you clear it. Connections that a change denies are reset.

Write a network as 198.51.100.0/24, and an address as 198.51.100.7. If networks overlap, the smallest one decides.`,
	}
	noun.AddCommand(
		c.listShowCommand(),
		propose.AddStrict(c.listChangeCommand("add", "Add networks to a list", func(r *document.ListRequest, nets []string) { r.Add = nets })),
		propose.AddStrict(c.listChangeCommand("remove", "Remove networks from a list, also those of the configuration",
			func(r *document.ListRequest, nets []string) { r.Remove = nets })),
		propose.AddStrict(c.listClearCommand()),
	)
	return noun
}

func (c *Commands) listShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "show [LIST]",
		Short:             "Show the entries of the lists, and who added them",
		Args:              session.Args("[LIST]"),
		ValidArgsFunction: c.Complete(1, c.listNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			l, err := c.Agent().Lists(ctx)
			if err != nil {
				return err
			}
			if len(a) == 1 {
				all := l.Lists
				l.Lists = slices.DeleteFunc(slices.Clone(all), func(o document.AddressList) bool { return o.Name != a[0] })
				if len(l.Lists) == 0 {
					hint := "write it into the configuration first: list \"" + a[0] + "\" {}"
					if len(all) > 0 {
						hint = "there are " + term.List(term.Names(all, listName))
					}
					return advice.Errorf(hint, "there is no list %q", a[0])
				}
			}
			return c.Present(term.View{
				Doc:   l,
				Draw:  func(bool) { c.draw.DrawList(c.listTable(l.Lists), l.AsOf, "no list is configured") },
				Names: func() []string { return term.Names(l.Lists, listName) },
			})
		},
	}
}

func listName(l document.AddressList) string { return l.Name }

func (c *Commands) listNames(ctx context.Context) []string {
	l, err := c.Agent().Lists(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Lists, listName)
}

// listTable has a row for each network.
func (c *Commands) listTable(lists []document.AddressList) *term.Table {
	t := term.NewTable("LIST", "NETWORK", "STATE", "WHY", "USED BY")
	for _, l := range lists {
		users := strings.Join(l.UsedBy, ", ")
		if l.Source != "" {
			t.Row(l.Name, "(source)", "in", term.Clean(l.Source), users)
		} else if len(l.Networks) == 0 {
			t.Row(l.Name, "", "", "", users)
		}
		for _, n := range l.Networks {
			state := term.Cell{Text: "in"}
			if !n.In {
				state = term.Toned(term.Warn, "out")
			}
			why := "file"
			if n.Set {
				why = "set"
				if n.By != "" {
					why += " by " + n.By
				}
				if !n.At.IsZero() {
					why += ", " + draw.Since(c.Ago(n.At))
				}
				if !n.Until.IsZero() {
					why += ", expires in " + term.Span(n.Until.Sub(c.Now()))
				}
				if n.File && !n.In {
					why += ", overrides the file"
				}
			}
			t.Row(l.Name, n.Network, state, term.Clean(why), users)
		}
	}
	return t
}

func (c *Commands) listChangeCommand(verb, short string, set func(*document.ListRequest, []string)) *cobra.Command {
	var lasts session.Lifetime
	cmd := &cobra.Command{
		Use: verb + " LIST NETWORK...", Annotations: session.Recorded,
		Short:             short,
		Args:              session.Args("LIST", "NETWORK..."),
		ValidArgsFunction: c.Complete(1, c.listNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			req := document.ListRequest{ExpiresSeconds: int64(time.Duration(lasts) / time.Second)}
			if cmd.Flags().Changed("for") && req.ExpiresSeconds < 1 {
				return term.Usagef("use a time from 1s to 366d", "--for %s is not valid", &lasts)
			}
			set(&req, a[1:])
			return c.setList(cmd, a[0], req)
		},
	}
	cmd.Flags().Var(&lasts, "for", "return to the file after this time, as in 1h or 7d (default: never)")
	cmd.Flag("for").DefValue = ""
	return cmd
}

func (c *Commands) listClearCommand() *cobra.Command {
	return &cobra.Command{
		Use: "clear LIST [NETWORK...]", Annotations: session.Recorded,
		Short:             "Remove all runtime changes, restoring the configured list",
		Args:              session.Args("LIST", "[NETWORK...]"),
		ValidArgsFunction: c.Complete(1, c.listNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			return c.setList(cmd, a[0], document.ListRequest{Clear: a[1:], ClearAll: len(a) == 1})
		},
	}
}

// setList changes a list and shows it as it is then.
func (c *Commands) setList(cmd *cobra.Command, name string, req document.ListRequest) error {
	l, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.AddressList, error) { return c.Agent().SetList(ctx, name, req) })
	if err != nil {
		return err
	}
	return c.Present(term.View{
		IsState: true,
		Doc:     l,
		Draw:    func(bool) { c.DrawTable(c.listTable([]document.AddressList{*l})) },
		Names:   func() []string { return []string{l.Name} },
	})
}
