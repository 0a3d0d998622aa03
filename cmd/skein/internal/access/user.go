package access

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/plaintext"
)

func (c *Commands) UserCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "user",
		Short:   "Users of the admin port: add, list, remove, password, role, token, cert, revoke",
		GroupID: session.GroupObjects,
		Long: `Users of the admin port, and their rights. A user can log in on every node, and has one of these roles:

  viewer    sees the state of the cluster, and plans configurations
  operator  also reads the configuration, drains and enables servers and nodes, moves addresses, changes lists and maps, renews certificates
  admin     also applies configurations, and changes certificates, secrets, nodes and users

Root on a node needs no user: it may do everything through the agent's socket.`,
	}
	ls := draw.ListCommandOf(c.draw, "List the users and their roles", (*client.Client).Users, func(l *document.UserList) term.View {
		return term.View{
			Doc: l,
			Draw: func(bool) {
				c.draw.DrawList(c.userTable(l.Users), l.AsOf, "there are no users: `skein user add NAME --role admin` adds one")
			},
			Names: func() []string { return term.Names(l.Users, userName) },
		}
	})
	noun.AddCommand(c.userAddCommand(), ls, c.userRoleCommand(), c.userPasswordCommand(), c.userRemoveCommand(), c.userTokenCommand(), c.userCertCommand(), c.userTokensCommand(), c.userRevokeCommand())
	return noun
}

func userName(u document.User) string { return u.Name }

func (c *Commands) userNames(ctx context.Context) []string {
	l, err := c.Agent().Users(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Users, userName)
}

func userRoles(context.Context) []string { return []string{"viewer", "operator", "admin"} }

func (c *Commands) userTable(users []document.User) *term.Table {
	t := term.NewTable("USER", "ROLE", "CHANGED", "BY")
	for _, u := range users {
		t.Row(u.Name, u.Role, draw.Since(c.Ago(u.At)), term.Clean(u.By))
	}
	return t
}

const passwordHelp = `The command asks for the password and does not show it. Without a terminal it reads the first line of standard input. A password has 8 to 72 bytes.`

func (c *Commands) userAddCommand() *cobra.Command {
	var role string
	cmd := &cobra.Command{
		Use: "add NAME --role ROLE", Annotations: session.Recorded,
		Short: "Add a user",
		Long:  "Add a user. " + passwordHelp,
		Args:  session.ArgsBeforeSecret("password", "NAME"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if role == "" {
				return term.Usagef("add --role viewer, operator or admin", "`skein user add` needs a role for %s", a[0])
			}
			password, err := c.NewPassword(a[0])
			if err != nil {
				return err
			}
			return c.changeUser(cmd, "%s is added, with the role %s", func(ctx context.Context) (*document.User, error) {
				return c.Agent().AddUser(ctx, a[0], document.UserRequest{Role: role, Password: password})
			})
		},
	}
	cmd.Flags().StringVar(&role, "role", "", "viewer, operator or admin")
	_ = cmd.RegisterFlagCompletionFunc("role", c.Complete(0, userRoles))
	return cmd
}

func (c *Commands) userRoleCommand() *cobra.Command {
	return &cobra.Command{
		Use: "role NAME ROLE", Annotations: session.Recorded,
		Short: "Change a user's role. The user has to log in again",
		Args:  session.Args("NAME", "ROLE"),
		ValidArgsFunction: func(cmd *cobra.Command, given []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 1 {
				return c.Complete(2, userRoles)(cmd, given, typed)
			}
			return c.Complete(1, c.userNames)(cmd, given, typed)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			return c.changeUser(cmd, "%s has the role %s", func(ctx context.Context) (*document.User, error) {
				return c.Agent().ChangeUser(ctx, a[0], document.UserRequest{Role: a[1]})
			})
		},
	}
}

func (c *Commands) userPasswordCommand() *cobra.Command {
	return &cobra.Command{
		Use: "password NAME", Annotations: session.Recorded,
		Short:             "Change a user's password. The user has to log in again",
		Long:              "Change a user's password, and log the user out everywhere. " + passwordHelp,
		Args:              session.ArgsBeforeSecret("password", "NAME"),
		ValidArgsFunction: c.Complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			password, err := c.NewPassword(a[0])
			if err != nil {
				return err
			}
			return c.changeUser(cmd, "the password of %s (%s) is changed", func(ctx context.Context) (*document.User, error) {
				return c.Agent().ChangeUser(ctx, a[0], document.UserRequest{Password: password})
			})
		},
	}
}

func (c *Commands) userRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Annotations: session.Recorded,
		Short:             "Remove a user and end all sessions of the user",
		Args:              session.Args("NAME"),
		ValidArgsFunction: c.Complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			return c.changeUser(cmd, "%s (%s) is removed", func(ctx context.Context) (*document.User, error) { return c.Agent().RemoveUser(ctx, a[0]) })
		},
	}
}

// changeUser carries out one change and says with done, which takes the name and the role, what has become of the user.
func (c *Commands) changeUser(cmd *cobra.Command, done string, change func(context.Context) (*document.User, error)) error {
	ctx, cancel := session.Bounded(cmd)
	defer cancel()
	u, err := change(ctx)
	if err != nil {
		return err
	}
	return c.Present(term.View{
		Doc:   u,
		Draw:  func(bool) { fmt.Fprintf(c.Out, done+"\n", u.Name, u.Role) },
		Names: func() []string { return []string{u.Name} },
	})
}

// NewPassword asks for the password of a user twice, or reads it from standard input where nobody can be asked.
func (c *Commands) NewPassword(user string) (string, error) {
	if _, terminal := c.In.(*os.File); terminal && c.InTTY {
		password, err := c.AskSecret("password of " + user + ": ")
		if err != nil {
			return "", err
		}
		again, err := c.AskSecret("repeat: ")
		if err == nil && again != password {
			err = advice.Errorf("", "the two passwords differ; nothing was changed")
		}
		return password, err
	}
	in := bufio.NewReader(io.LimitReader(c.In, 4096))
	text, err := in.ReadBytes('\n')
	if err != nil && err != io.EOF {
		return "", advice.Explain(fmt.Errorf("read the password: %w", err))
	}
	rest, _ := in.Peek(in.Buffered()) // half a line end, in UTF-16
	text = append(text, rest...)
	if err := plaintext.CheckMark(text); err != nil {
		return "", advice.Errorf("", "the password %v", err)
	}
	line := session.FirstLine(text)
	if line == "" {
		return "", advice.Errorf("write it there, as in `skein user password "+user+" < FILE`", "a password is needed, and standard input is empty")
	}
	return line, nil
}
