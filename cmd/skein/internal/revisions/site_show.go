package revisions

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// These bound the lists of a site, so that it fits on a screen. -o wide lifts them.
const mostRows, mostPast = 8, 3

// shownSite is the output of `skein site show`.
type shownSite struct {
	*document.SiteDetails
	Traffic   document.Outcomes      `json:"traffic"` // of the last 15 minutes
	Changes   []document.Past        `json:"changes"`
	Incidents []document.Incident    `json:"incidents"`
	Missing   []document.MissingPart `json:"missing,omitempty"` // nodes whose traffic is not counted
}

func (c *Commands) siteShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show SITE",
		Short: "Show one site: its state, routes, servers, traffic, and last changes and incidents",
		Long: `Show one site: whether it is served, where it is written, its certificates, routes and servers, its traffic of 15 minutes, its
open problems, what commands have set, and its last changes and incidents. SITE is its name or one of its hosts. Long lists are
cut; -o wide shows them whole.`,
		Args:              session.Args("SITE"),
		ValidArgsFunction: c.Complete(1, c.SiteNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			site, err := showSite(ctx, c.Agent(), a[0])
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc:   site,
				Draw:  func(wide bool) { c.drawSite(site, wide) },
				Names: func() []string { return []string{site.Name} },
			})
		},
	}
}

func showSite(ctx context.Context, node *client.Client, name string) (*shownSite, error) {
	details, err := node.Site(ctx, name)
	if err != nil {
		return nil, err
	}
	since := details.AsOf.At.Add(-15 * time.Minute)
	traffic, err := node.Traffic(ctx, document.TrafficQuery{By: "site", Name: cmp.Or(details.TrafficName, details.Host), Since: since, Most: 1})
	if err != nil {
		return nil, err
	}
	history, err := node.HistoryOf(ctx, details.Name)
	if err != nil {
		return nil, err
	}
	incidents, err := node.IncidentsOf(ctx, details.Name, time.Time{})
	if err != nil {
		return nil, err
	}
	return &shownSite{details, traffic.Total, history.Changes, incidents.Incidents, traffic.Missing}, nil
}

func (c *Commands) drawSite(s *shownSite, wide bool) {
	p := term.Painter(c.Color(c.OutTTY))
	state, _, _ := draw.HealthCells(problems.Site{State: problems.State(s.State)})
	fmt.Fprintf(c.Out, "%s: %s\n", term.Clean(cmp.Or(s.Label, s.Name)), p.Paint(state.Tone, state.Text))
	c.drawSiteFacts(s)
	if len(s.Problems) > 0 {
		fmt.Fprintln(c.Out)
		c.draw.DrawProblemList(s.Problems, p, wide)
	}
	routes, servers := term.NewTable("REQUESTS", "GO TO", "WRITTEN IN"), term.NewTable("SERVER", "STATE", "REQ/S", "FAILED/S")
	for _, r := range first(s.Routes, mostRows, wide) {
		routes.Row(term.Clean(r.Match), term.Clean(c.Display(r.Action)), term.Clean(decision.Place(r.File, r.Line)))
	}
	noteMore(routes, len(s.Routes), wide)
	all := c.serversOf(s)
	for _, server := range first(all, mostRows, wide) {
		failed := server.Pace.Failed + server.Pace.Responses.Status5xx
		servers.Row(term.Clean(c.Display(server.Backend+"/"+server.Name)), draw.ServerCell(server.State), draw.Rate(server.Pace.Requests), draw.Rate(failed))
		if server.IsNotable() {
			servers.Note(c.draw.ServerWords(server))
		}
	}
	noteMore(servers, len(all), wide)
	entries := term.NewTable("SET BY COMMAND", "WHAT", "WHO", "WHEN")
	for _, e := range first(s.Runtime, mostRows, wide) {
		when := ""
		if !e.At.IsZero() {
			when = draw.Since(c.Ago(e.At))
		}
		entries.Row(term.Clean(c.Display(e.Object)), term.Clean(e.What), term.Clean(e.By), when)
	}
	noteMore(entries, len(s.Runtime), wide)
	changes, incidents := c.historyTable(first(s.Changes, mostPast, wide), wide), draw.IncidentTable(first(s.Incidents, mostPast, wide))
	for _, t := range []*term.Table{routes, servers, entries, changes, incidents} {
		if t.Len() > 0 {
			fmt.Fprintln(c.Out)
			c.DrawTable(t)
		}
	}
	draw.DrawMissing(c.draw, s.Missing)
	c.draw.DrawStale(s.AsOf)
}

func (c *Commands) drawSiteFacts(s *shownSite) {
	fact := func(name, words string) { fmt.Fprintf(c.Out, "  %-12s %s\n", name, term.Clean(words)) }
	if s.Line > 0 {
		fact("written in", decision.Place(s.File, s.Line))
	}
	fact("hosts", cmp.Or(draw.Few(s.Hosts, mostRows), "all that no other site has"))
	fact("listens on", draw.Few(s.Listeners, mostRows))
	for _, one := range s.Shown {
		left := "not issued yet"
		if len(one.Chains) > 0 {
			left = term.Count(one.DaysLeft, "day") + " left"
		}
		if len(one.Chains) > 0 && one.NotAfter.Before(s.AsOf.At) {
			left = "expired"
		}
		fact("certificate", one.Name+" ("+left+")")
	}
	if s.Uncertified {
		fact("certificate", "none fits one of its hosts")
	}
	t := s.Traffic
	words := []string{term.Count(int(t.Requests), "request") + " in 15 minutes"}
	if t.Requests > 0 {
		words = append(words, fmt.Sprint(t.Failed, " failed"), fmt.Sprint(t.Refused, " refused"))
	}
	if t.P99Ms > 0 {
		words = append(words, "p99 "+draw.Duration(t.P99Ms)+" ms")
	}
	fact("traffic", strings.Join(words, ", "))
}

// serversOf returns those that need attention first.
func (c *Commands) serversOf(s *shownSite) []*document.ServerStatus {
	var notable, others []*document.ServerStatus
	for _, b := range s.Servers {
		for i := range b.Servers {
			if server := &b.Servers[i]; server.IsNotable() {
				notable = append(notable, server)
			} else {
				others = append(others, server)
			}
		}
	}
	return append(notable, others...)
}

// first returns the rows of a list that are shown.
func first[T any](all []T, most int, wide bool) []T {
	if wide {
		return all
	}
	return all[:min(len(all), most)]
}

// noteMore says how many of so many rows a table lacks.
func noteMore(t *term.Table, rows int, wide bool) {
	if !wide && rows > mostRows {
		t.Note(term.Plain, fmt.Sprintf("and %d more; -o wide shows all", rows-mostRows))
	}
}
