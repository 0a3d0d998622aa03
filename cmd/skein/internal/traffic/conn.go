package traffic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) ConnCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "conn",
		Short:   "Client connections: list, close",
		GroupID: session.GroupObjects,
		Long:    `Open connections of clients to the nodes, and flows of UDP datagrams. They include those of previous agents.`,
	}
	noun.AddCommand(c.connListCommand(), c.connCloseCommand())
	return noun
}

// connFilter adds the flags that choose connections.
func (c *Commands) connFilter(cmd *cobra.Command, f *document.ConnectionFilter, older *time.Duration) {
	flags := cmd.Flags()
	flags.StringVar(&f.Node, "node", "", "connections to this node")
	flags.StringVar(&f.Client, "client", "", "connections from this address or network, as in 192.0.2.0/24")
	flags.StringVar(&f.Frontend, "frontend", "", "connections to this frontend")
	flags.StringVar(&f.Backend, "backend", "", "connections with an open request or session on this backend")
	flags.StringVar(&f.Server, "server", "", "connections with an open request or session on this server: SERVER or BACKEND/SERVER")
	flags.DurationVar(older, "older", 0, "connections that have been open for at least this time, as in 1h")
	for flag, names := range map[string]func(context.Context) []string{
		"node": c.NodeNames, "backend": c.BackendNames, "server": c.ServerNames, "frontend": c.frontendNames,
	} {
		if err := cmd.RegisterFlagCompletionFunc(flag, c.Complete(0, names)); err != nil {
			panic(err) // there is no such flag
		}
	}
}

// connChosen completes f with what the flags could not say by themselves.
func connChosen(f *document.ConnectionFilter, older time.Duration) error {
	f.OlderSeconds = older.Seconds()
	f.Backend = session.PlainServerName(f.Backend)
	if !strings.Contains(f.Server, "/") {
		return nil
	}
	backend, server, _ := strings.Cut(session.PlainServerName(f.Server), "/")
	if f.Backend != "" && f.Backend != backend {
		return term.Usagef("leave --backend out", "server %s is not one of backend %q", f.Server, f.Backend)
	}
	f.Backend, f.Server = backend, server
	return nil
}

func (c *Commands) frontendNames(ctx context.Context) []string {
	st, err := c.Agent().StatusOf(ctx, document.Selection{})
	if err != nil {
		return nil
	}
	var all []string
	for _, n := range st.Nodes {
		if n.Report == nil {
			continue
		}
		for _, f := range n.Report.Frontends {
			if !slices.Contains(all, f.Name) {
				all = append(all, f.Name)
			}
		}
	}
	return all
}

func (c *Commands) connListCommand() *cobra.Command {
	var f document.ConnectionFilter
	var older time.Duration
	var most int
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List client connections",
		Long: `List the connections of clients to all nodes, or to one, the newest first. IDLE is the time since the last byte. REQUEST is the open
request without its query; of several on an HTTP/2 connection, the oldest. If the access log is off, it is the request as the server gets it, and only until
the response begins.

SERVER is the one that has the open request or session. --backend and --server select by this, so they do not find idle connections.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if most < 1 || most > 5000 {
				return term.Usagef("use a number from 1 to 5000", "--limit %d is not valid", most)
			}
			if err := connChosen(&f, older); err != nil {
				return err
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			l, err := c.Agent().Connections(ctx, f, most)
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   l,
				Draw:  func(wide bool) { c.drawConnections(l, wide) },
				Names: func() []string { return term.Names(l.Connections, func(n document.Connection) string { return n.ID }) },
			})
		},
	}
	c.connFilter(cmd, &f, &older)
	cmd.Flags().IntVar(&most, "limit", 100, "the maximum number of connections")
	return cmd
}

func (c *Commands) drawConnections(l *document.ConnectionList, wide bool) {
	if len(l.Connections) > 0 {
		head := []string{"ID", "CLIENT", "FRONTEND", "STATE", "AGE", "IDLE", "SERVER", "REQUEST"}
		if wide {
			head = slices.Insert(head, 7, "PROTOCOL", "TLS", "STREAMS", "IN", "OUT", "FOR")
		}
		t := term.NewTable(head...)
		for _, n := range l.Connections {
			server := n.Backend
			if n.Server != "" {
				server += "/" + n.Server
			}
			cells := []any{n.ID, n.Client, n.Frontend, n.State, term.Span(draw.Seconds(n.AgeSeconds)), term.Span(draw.Seconds(n.IdleSeconds)), server}
			if wide {
				streams := ""
				if n.Protocol == "http/2" || n.Protocol == "http/3" {
					streams = strconv.Itoa(n.Streams)
				}
				cells = append(cells, n.Protocol, n.TLS, streams, size(float64(n.BytesIn)), size(float64(n.BytesOut)), n.For)
			}
			t.Row(append(cells, term.Clean(strings.TrimSpace(n.Method+" "+n.Host+n.Path)))...)
		}
		c.DrawTable(t)
	}
	switch more := l.Count - len(l.Connections); {
	case l.Count == 0:
		fmt.Fprintln(c.Out, "no connection matches")
	case more > 0:
		fmt.Fprintf(c.Out, "and %d more\n", more)
	}
	for _, n := range l.Nodes {
		if n.Error != "" {
			fmt.Fprintf(c.ErrOut, "%s: %s\n", n.Node, term.Clean(n.Error))
		}
	}
}

func (c *Commands) connCloseCommand() *cobra.Command {
	var f document.ConnectionFilter
	var older time.Duration
	var yes bool
	cmd := &cobra.Command{
		Use:   "close [ID...]",
		Short: "Close connections immediately",
		Long: `Close connections by ID, or all that the flags select. A client in the middle of a request sees a reset. If the flags select more than one
connection, the command asks first. Clients can connect again: to prevent that, use "skein list" or a limit.`,
		Args:              session.Args("[ID...]"),
		ValidArgsFunction: c.Complete(0, c.connectionIDs),
		RunE: func(cmd *cobra.Command, a []string) error {
			f.IDs = a
			for _, flag := range []string{"node", "client", "frontend", "backend", "server"} {
				if value := cmd.Flag(flag).Value.String(); cmd.Flags().Changed(flag) && (value == "" || strings.HasSuffix(value, "/")) {
					return term.Usagef("give it a value, or leave it out", "--%s %q is incomplete; nothing was closed", flag, value)
				}
			}
			if err := connChosen(&f, older); err != nil {
				return err
			}
			if f.Words() == "" {
				return term.Usagef("give an ID of `skein conn list`, or select with --client, --frontend, --backend, --server, --node or --older",
					"`skein conn close` needs an ID or a flag that selects connections")
			}
			if len(a) == 0 && !yes {
				if err := c.confirmClose(cmd, f); err != nil {
					return err
				}
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			done, err := c.Agent().CloseConnections(ctx, f)
			if err != nil {
				return err
			}
			c.draw.PrintWarnings(done.Warnings)
			return c.showClosed(done)
		},
	}
	c.connFilter(cmd, &f, &older)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// confirmClose asks before more than one connection is ended.
func (c *Commands) confirmClose(cmd *cobra.Command, f document.ConnectionFilter) error {
	ctx, cancel := session.Bounded(cmd)
	defer cancel()
	l, err := c.Agent().Connections(ctx, f, 1)
	if err != nil || l.Count < 2 {
		return err
	}
	return c.Confirm(cmd.Context(), fmt.Sprintf("Close %s?", term.Count(l.Count, "connection")))
}

func (c *Commands) showClosed(done *document.ConnectionsClosed) error {
	t, missing := term.NewTable("NODE", "CLOSED", "PROBLEM"), 0
	for _, n := range done.Nodes {
		closed := strconv.Itoa(n.Count)
		if n.Error != "" {
			closed = "?"
			missing++
		}
		t.Row(n.Node, closed, term.Clean(n.Error))
	}
	err := c.Present(term.View{
		Doc:  done,
		Draw: func(bool) { c.DrawTable(t) },
		Names: func() []string {
			return term.Names(done.Nodes, func(n document.NodeConnections) string { return n.Node })
		},
	})
	if err == nil && missing > 0 {
		return advice.Errorf("try again when they respond; connections of a node that has failed are closed already", "%d of %d nodes may still have the connections", missing, len(done.Nodes))
	}
	return err
}

func (c *Commands) connectionIDs(ctx context.Context) []string {
	l, err := c.Agent().Connections(ctx, document.ConnectionFilter{}, 0)
	if err != nil {
		return nil
	}
	return term.Names(l.Connections, func(n document.Connection) string { return n.ID })
}
