package observe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) EventsCommand() *cobra.Command {
	var follow bool
	var last int
	var site string
	cmd := &cobra.Command{
		Use:     "events",
		Short:   "List cluster events: failovers, nodes, servers, changes and alarms",
		GroupID: session.GroupDaily,
		Long: `List what happened in the cluster, the newest event last: failovers and switchovers with their causes, nodes and servers that went down or came up,
changes by operators, certificate orders, and alarms.

Every node lists the same events in the same order, also after a restart. What a node observes without a quorum is marked "only on NODE".
If events are missing, a line says so. With --follow the command prints new events until you interrupt it, also after a restart of the agent.
With -o json, each event is then one line.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if last < 0 {
				return term.Usagef(session.SeeHelp(cmd), "--last %d is not a number of events", last)
			}
			if follow {
				if !cmd.Flags().Changed("last") {
					last = 10
				}
				return c.follow(cmd.Context(), site, last)
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			e, err := c.Agent().EventsOf(ctx, site, "", last)
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: e,
				Draw: func(bool) {
					if len(e.Events) == 0 {
						fmt.Fprintln(c.Out, "there are no events yet")
					}
					for _, one := range e.Events {
						c.drawEvent(one)
					}
					c.draw.DrawStale(e.AsOf)
				},
				Names: func() []string { return term.Names(e.Events, func(e document.Event) string { return e.ID }) },
			})
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	cmd.Flags().IntVarP(&last, "last", "n", 1000, "how many past events to print; with --follow, 10 unless it is set")
	c.SiteFlag(cmd, &site)
	return cmd
}

// follow writes events as they happen until it is interrupted. An agent that goes away is said once, and waited for.
func (c *Commands) follow(ctx context.Context, site string, last int) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	id, said := "", ""
	var login session.Login
	for {
		var wrote error
		err := c.Agent().FollowOf(ctx, site, id, last, func(e document.Event) {
			id, said = e.ID, ""
			if wrote = cmp.Or(wrote, c.writeEvent(e)); wrote != nil {
				stop()
			}
		})
		if ctx.Err() != nil || wrote != nil {
			return wrote
		}
		refusal, refused := errors.AsType[*document.Error](err)
		if login.Refused(err) || refused && refusal.Code == document.CodeNotFound {
			return err
		}
		if err.Error() != said {
			said = err.Error()
			c.ExitCode(err)
		}
		select {
		case <-time.After(session.WatchEvery):
		case <-ctx.Done():
			return nil
		}
	}
}

// writeEvent writes one of many documents: for programs each is told from the next.
func (c *Commands) writeEvent(e document.Event) error {
	switch c.Output {
	case "json":
		enc := json.NewEncoder(c.Out)
		enc.SetEscapeHTML(false)
		return enc.Encode(e)
	case "yaml":
		if _, err := io.WriteString(c.Out, "---\n"); err != nil {
			return err
		}
		return c.WriteYAML(e)
	case "name":
		_, err := fmt.Fprintln(c.Out, e.ID)
		return err
	}
	c.drawEvent(e)
	return nil
}

// drawEvent is one line: when, what, why, and who wanted it.
func (c *Commands) drawEvent(e document.Event) {
	p := term.Painter(c.Color(c.OutTTY))
	t := term.Plain
	switch e.Severity {
	case document.Critical:
		t = term.Bad
	case document.Warning:
		t = term.Warn
	}
	line := p.Paint(t, term.Clean(c.Display(e.What)))
	if e.Why != "" {
		line += ": " + term.Clean(c.Display(e.Why))
	}
	if e.Revision > 0 {
		line += fmt.Sprintf(" (revision %d)", e.Revision)
	}
	if e.By != "" {
		line += p.Paint(term.Dim, ", by "+term.Clean(e.By))
	}
	if e.Local {
		line += p.Paint(term.Dim, " (seen by "+term.Clean(e.SeenBy)+")")
	}
	at := strings.Repeat(" ", len(time.DateTime))
	if !e.At.IsZero() {
		at = e.At.Local().Format(time.DateTime)
	}
	fmt.Fprintf(c.Out, "%s  %s\n", p.Paint(term.Dim, at), line)
}
