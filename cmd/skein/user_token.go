package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/redact"
)

// lifetime is a flag for times that people count in days.
type lifetime time.Duration

func (l *lifetime) String() string {
	d := time.Duration(*l)
	if d > 0 && d%(24*time.Hour) == 0 {
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	}
	return d.String()
}

func (l *lifetime) Set(text string) error {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 16)
		*l = lifetime(time.Duration(n) * 24 * time.Hour)
		if err != nil {
			return fmt.Errorf("use a time, as in 30d or 12h")
		}
		return nil
	}
	d, err := time.ParseDuration(text)
	*l = lifetime(d)
	if err != nil {
		return fmt.Errorf("use a time, as in 30d or 12h")
	}
	return nil
}

func (*lifetime) Type() string { return "time" }

func (c *cli) userTokenCommand() *cobra.Command {
	lasts := lifetime(30 * 24 * time.Hour)
	cmd := &cobra.Command{
		Use: "token NAME", Annotations: recorded,
		Short: "Create a token for a program, with the rights of a user",
		Long: `Create a token with which a program can use the admin port, with the rights of the user. The token is shown once, and expires.

    skein user token ci --for 90d -o name > token
    skein status --address https://lb1:7943 --token-file token --ca-file ca.crt

Other programs send it as "Authorization: Bearer TOKEN". It stays valid when the user gets another password. "skein user revoke" revokes it.`,
		Args:              args("NAME"),
		ValidArgsFunction: c.complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			t, err := c.node().NewUserToken(ctx, a[0], time.Duration(lasts))
			if err != nil {
				return err
			}
			return c.show(term.View{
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

func (c *cli) userTokensCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "tokens [NAME]",
		Short:             "List the tokens and client certificates, and when they expire",
		Args:              args("[NAME]"),
		ValidArgsFunction: c.complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			l, err := c.node().Users(ctx)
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
			return c.show(term.View{
				Doc:   all,
				Draw:  func(bool) { c.drawList(c.tokenTable(all.Tokens), all.AsOf, "there are no tokens") },
				Names: func() []string { return term.Names(all.Tokens, func(t userToken) string { return t.ID }) },
			})
		},
	}
}

func (c *cli) tokenTable(tokens []userToken) *term.Table {
	t := term.NewTable("TOKEN", "USER", "ENDS", "MADE", "BY")
	for _, k := range tokens {
		ends := term.Cell{Text: k.Ends.Format("2006-01-02 15:04:05")}
		if !k.Ends.After(c.now()) {
			ends = term.Toned(term.Warn, "expired")
		}
		t.Row(k.ID, k.User, ends, since(c.ago(k.At)), term.Clean(k.By))
	}
	return t
}

func (c *cli) userRevokeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revoke NAME TOKEN", Annotations: recorded,
		Short: "Revoke a token or a client certificate on every node at once",
		Long: `Revoke a token or a client certificate on every node at once. TOKEN is its ID in "skein user tokens", or the token itself. The token
names its user, so NAME can be left out then.`,
		Args: func(cmd *cobra.Command, given []string) error {
			if len(given) == 1 && redact.Contains(given[0]) {
				return nil
			}
			return args("NAME", "TOKEN")(cmd, given)
		},
		ValidArgsFunction: func(cmd *cobra.Command, given []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 1 {
				return c.complete(2, func(ctx context.Context) []string { return c.tokensOf(ctx, given[0]) })(cmd, given, typed)
			}
			return c.complete(1, c.userNames)(cmd, given, typed)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := bounded(cmd)
			defer cancel()
			if user, id, ok := redact.UserToken(strings.Join(a, " ")); ok { // An older agent would log the token.
				a = []string{user, id}
			} else if redact.Contains(strings.Join(a, " ")) {
				return term.Usagef("`skein cluster token revoke` revokes a join token", "this is not the token of a user; nothing was revoked")
			}
			t, err := c.node().RevokeUserToken(ctx, a[0], a[1])
			if err != nil {
				return err
			}
			return c.show(term.View{
				Doc:   t,
				Draw:  func(bool) { fmt.Fprintf(c.Out, "token %s of %s is revoked\n", t.ID, a[0]) },
				Names: func() []string { return []string{t.ID} },
			})
		},
	}
}

func (c *cli) tokensOf(ctx context.Context, user string) (ids []string) {
	l, err := c.node().Users(ctx)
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
