package main

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// bans is `skein ban`.
type bans struct{ *cli }

func banCommand(c *cli) *cobra.Command {
	noun := &cobra.Command{
		Use:     "ban",
		Short:   "Banned clients: list, add, remove",
		GroupID: groupObjects,
		Long: `Ban clients at all frontends, without a list in the configuration. A ban applies on every node at once, and survives restarts.
The client's connections are reset. Behind a trusted proxy, its requests get 403.

"list" and "remove" also cover the bans that a limit has made.`,
	}
	b := bans{c}
	noun.AddCommand(b.listing(), addStrict(b.adding()), b.removing())
	return noun
}

func (b bans) listing() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "Show who is banned, by whom, and for how long",
		Args:  args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			doc, err := b.node().Bans(ctx)
			if err != nil {
				return err
			}
			return b.show(b.view(doc))
		},
	}
}

func (b bans) adding() *cobra.Command {
	var lasts lifetime
	cmd := &cobra.Command{
		Use: "add NETWORK...", Annotations: recorded,
		Short: "Ban addresses or networks",
		Args:  args("NETWORK..."),
		RunE: func(cmd *cobra.Command, a []string) error {
			req := document.BanRequest{Add: a, ExpiresSeconds: int64(time.Duration(lasts) / time.Second)}
			if cmd.Flags().Changed("for") && req.ExpiresSeconds < 1 {
				return term.Usagef("use a time from 1s to 366d", "--for %s is not valid", &lasts)
			}
			return b.set(cmd, req)
		},
	}
	cmd.Flags().Var(&lasts, "for", "lift the ban after this time, e.g. 1h or 7d (default: never)")
	cmd.Flag("for").DefValue = ""
	return cmd
}

func (b bans) removing() *cobra.Command {
	return &cobra.Command{
		Use: "remove NETWORK...", Annotations: recorded,
		Short: "Lift all bans within these addresses or networks",
		Args:  args("NETWORK..."),
		RunE:  func(cmd *cobra.Command, a []string) error { return b.set(cmd, document.BanRequest{Remove: a}) },
	}
}

func (b bans) set(cmd *cobra.Command, req document.BanRequest) error {
	doc, err := change(b.cli, cmd, changeTimeout, func(ctx context.Context) (*document.Bans, error) { return b.node().SetBans(ctx, req) })
	if err != nil {
		return err
	}
	v := b.view(doc)
	v.IsState = true
	return b.show(v)
}

func (b bans) view(doc *document.Bans) term.View {
	draw := func(bool) {
		t := term.NewTable("CLIENT", "ENDS", "BY")
		for _, ban := range doc.Bans {
			ends, by := "never", "limit "+ban.Limit
			if !ban.Until.IsZero() {
				ends = "in " + term.Span(ban.Until.Sub(b.now()))
			}
			if ban.Limit == "" {
				by = ban.By + ", " + since(b.ago(ban.At))
			}
			t.Row(cmp.Or(ban.Client, "(not known)"), ends, term.Clean(by))
		}
		b.drawList(t, doc.AsOf, "no client is banned")
		drawMissing(b.cli, doc.Missing)
	}
	return term.View{Doc: doc, Draw: draw, Names: func() []string { return term.Names(doc.Bans, func(ban document.Ban) string { return ban.Client }) }}
}

// entries returns the bans of operators. An older agent, which fails the request, has none.
func (b bans) entries(ctx context.Context) (all []config.ListEntry) {
	doc, err := b.node().Bans(ctx)
	if err != nil {
		return nil
	}
	for _, ban := range doc.Bans {
		p, _ := netip.ParsePrefix(ban.Client)
		if a, err := netip.ParseAddr(ban.Client); err == nil {
			p = netip.PrefixFrom(a, a.BitLen())
		}
		if ban.Limit == "" {
			all = append(all, config.ListEntry{Prefix: p, In: true})
		}
	}
	return all
}
