package access

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/redact"
)

func (c *Commands) userTokenCommand() *cobra.Command {
	lasts := session.Lifetime(30 * 24 * time.Hour)
	cmd := &cobra.Command{
		Use: "token NAME", Annotations: session.Recorded,
		Short: "Create a token for a program, with the rights of a user",
		Long: `Create a token with which a program can use the admin port, with the rights of the user. The token is shown once, and expires.

    skein user token ci --for 90d -o name > token
    skein status --address https://lb1:7943 --token-file token --ca-file ca.crt

Other programs send it as "Authorization: Bearer TOKEN". It stays valid when the user gets another password. "skein user revoke" revokes it.`,
		Args:              session.Args("NAME"),
		ValidArgsFunction: c.Complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			t, err := c.Agent().NewUserToken(ctx, a[0], time.Duration(lasts))
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: t,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s\n\nThis is token %s of %s, until %s. Treat it like a password: it is not shown again.\n", t.Token, t.ID, t.User, t.Ends.Format("2006-01-02 15:04:05"))
				},
				Names: func() []string { return []string{t.Token} },
			})
		},
	}
	cmd.Flags().Var(&lasts, "for", "how long it is valid, at most 366d")
	return cmd
}

// userTokens is what `skein user tokens -o json` prints.
type userTokens struct {
	AsOf   document.AsOf `json:"as_of"`
	Tokens []userToken   `json:"tokens"`
}

type userToken struct {
	User string `json:"user"`
	document.UserToken
}

func (c *Commands) userTokensCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "tokens [NAME]",
		Short:             "List the tokens and client certificates, and when they expire",
		Args:              session.Args("[NAME]"),
		ValidArgsFunction: c.Complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			l, err := c.Agent().Users(ctx)
			if err != nil {
				return err
			}
			all, known := userTokens{AsOf: l.AsOf, Tokens: []userToken{}}, len(a) == 0
			for _, u := range l.Users {
				if len(a) > 0 && u.Name != a[0] {
					continue
				}
				known = true
				for _, t := range u.Tokens {
					all.Tokens = append(all.Tokens, userToken{u.Name, t})
				}
			}
			if !known {
				return advice.Errorf("`skein user list` shows all", "there is no user %q", a[0])
			}
			return c.Present(term.View{
				Doc:   all,
				Draw:  func(bool) { c.draw.DrawList(c.tokenTable(all.Tokens), all.AsOf, "there are no tokens") },
				Names: func() []string { return term.Names(all.Tokens, func(t userToken) string { return t.ID }) },
			})
		},
	}
}

func (c *Commands) tokenTable(tokens []userToken) *term.Table {
	t := term.NewTable("TOKEN", "USER", "ENDS", "MADE", "BY")
	for _, k := range tokens {
		ends := term.Cell{Text: k.Ends.Format("2006-01-02 15:04:05")}
		if !k.Ends.After(c.Now()) {
			ends = term.Toned(term.Warn, "expired")
		}
		t.Row(k.ID, k.User, ends, draw.Since(c.Ago(k.At)), term.Clean(k.By))
	}
	return t
}

func (c *Commands) userRevokeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revoke NAME TOKEN", Annotations: session.Recorded,
		Short: "Revoke a token or a client certificate on every node at once",
		Long: `Revoke a token or a client certificate on every node at once. TOKEN is its ID in "skein user tokens", or the token itself. The token
names its user, so NAME can be left out then.`,
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) == 1 && redact.Contains(given[0]) {
				return nil
			}
			return session.Args("NAME", "TOKEN")(cmd, given)
		},
		ValidArgsFunction: func(cmd *cobra.Command, given []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 1 {
				return c.Complete(2, func(ctx context.Context) []string { return c.tokensOf(ctx, given[0]) })(cmd, given, typed)
			}
			return c.Complete(1, c.userNames)(cmd, given, typed)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			if user, id, ok := redact.UserToken(strings.Join(a, " ")); ok { // An older agent would log the token.
				a = []string{user, id}
			} else if redact.Contains(strings.Join(a, " ")) {
				return term.Usagef("`skein cluster token revoke` revokes a join token", "this is not the token of a user; nothing was revoked")
			}
			t, err := c.Agent().RevokeUserToken(ctx, a[0], a[1])
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   t,
				Draw:  func(bool) { fmt.Fprintf(c.Out, "token %s of %s is revoked\n", t.ID, a[0]) },
				Names: func() []string { return []string{t.ID} },
			})
		},
	}
}

func (c *Commands) tokensOf(ctx context.Context, user string) (ids []string) {
	l, err := c.Agent().Users(ctx)
	if err != nil {
		return nil
	}
	for _, u := range l.Users {
		for _, t := range u.Tokens {
			if u.Name == user {
				ids = append(ids, t.ID)
			}
		}
	}
	return ids
}
