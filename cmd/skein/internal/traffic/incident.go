package traffic

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// incidents is `skein incident`.
type incidents struct{ *Commands }

func (c *Commands) IncidentCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "incident",
		Short:   "Outages and slowdowns: list, show",
		GroupID: session.GroupFirst,
		Long: `An incident is a period in which clients failed or waited unusually long, for one cause. Each node keeps its incidents for 30 days.
Times are those of this host's time zone.`,
	}
	noun.AddCommand(incidents{c}.listing(), incidents{c}.showing())
	return noun
}

func (c incidents) listing() *cobra.Command {
	var from, site string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show the incidents, the newest first",
		Args:  session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			start, err := pastTime("since", from, c.Now(), time.Time{})
			if err != nil {
				return err
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			doc, err := c.Agent().IncidentsOf(ctx, site, start)
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   doc,
				Draw:  func(bool) { c.drawAll(doc) },
				Names: func() []string { return term.Names(doc.Incidents, func(in document.Incident) string { return in.ID }) },
			})
		},
	}
	cmd.Flags().StringVar(&from, "since", "", "only from this `time` on: "+timeForms)
	c.SiteFlag(cmd, &site)
	return cmd
}

func (c incidents) drawAll(doc *document.Incidents) {
	c.draw.DrawList(draw.IncidentTable(doc.Incidents), doc.AsOf, "no incident is recorded")
	draw.DrawMissing(c.draw, doc.Missing)
}

func (c incidents) showing() *cobra.Command {
	return &cobra.Command{
		Use:   "show [ID]",
		Short: "Show an incident and what happened around it; without an ID, the newest",
		Args:  session.Args("[ID]"),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			doc, err := c.Agent().Incident(ctx, cmp.Or(cmp.Or(a...), "last"))
			if err != nil {
				return err
			}
			return c.Present(term.View{Doc: doc, Draw: func(bool) { c.drawOne(doc) }, Names: func() []string { return []string{doc.ID} }})
		},
	}
}

func (c incidents) drawOne(doc *document.IncidentDocument) {
	fmt.Fprintf(c.Out, "%s, %s: %s\n  %s\n\n", spanWords(doc.Began, doc.Ended), term.Clean(draw.IncidentPlace(&doc.Incident)), doc.Extent, term.Clean(c.Display(doc.Explanation)))
	shares := func(title string, all []document.IncidentShare) {
		if len(all) > 0 {
			parts := term.Names(all, func(s document.IncidentShare) string { return fmt.Sprintf("%s (%d)", s.Name, s.Affected) })
			fmt.Fprintf(c.Out, "  %-8s  %s\n", title, term.Clean(c.Display(strings.Join(parts, ", "))))
		}
	}
	if len(doc.Places) > 1 {
		fmt.Fprintf(c.Out, "  %-8s  %s\n", "sites", term.Clean(strings.Join(doc.Places, ", ")))
	}
	shares("causes", doc.Causes)
	shares("errors", doc.Errors)
	shares("statuses", doc.Statuses)
	shares("methods", doc.Methods)
	shares("paths", doc.Paths)
	shares("servers", doc.Servers)
	fmt.Fprintf(c.Out, "  %-8s  %s\n\n", "nodes", strings.Join(doc.Nodes, ", "))
	for i, e := range doc.Timeline {
		if e.Elsewhere && !doc.Timeline[i-1].Elsewhere { // The beginning of the incident comes before.
			fmt.Fprintln(c.Out, "\n  Meanwhile, at other sites:")
		}
		fmt.Fprintf(c.Out, "  %s  %s\n", e.At.Local().Format(time.TimeOnly), term.Clean(c.Display(e.What)))
	}
	draw.DrawMissing(c.draw, doc.Missing)
}
