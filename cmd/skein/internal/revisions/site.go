package revisions

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// siteList is the output of `skein site list`.
type siteList struct {
	AsOf    document.AsOf          `json:"as_of"`
	Sites   []listedSite           `json:"sites"`
	Missing []document.MissingPart `json:"missing,omitempty"` // nodes whose traffic is not counted
}

type listedSite struct {
	problems.Site
	Traffic *document.Outcomes `json:"traffic,omitempty"`
}

func (c *Commands) SiteCommand() *cobra.Command {
	noun := &cobra.Command{Use: "site", Short: "Sites: their health, traffic and certificates", GroupID: session.GroupObjects}
	const about = "List the sites with their health, their certificates and their traffic of 15 minutes"
	noun.AddCommand(draw.ListCommandOf(c.draw, about, listSites, func(l *siteList) term.View {
		return term.View{
			Doc:   l,
			Draw:  func(bool) { c.drawSites(l) },
			Names: func() []string { return term.Names(l.Sites, func(s listedSite) string { return s.Name }) },
		}
	}), c.siteShowCommand())
	return noun
}

func listSites(node *client.Client, ctx context.Context) (*siteList, error) {
	sites, err := node.Sites(ctx)
	if err != nil {
		return nil, err
	}
	status, err := node.Overview(ctx)
	if err != nil {
		return nil, err
	}
	since := status.AsOf.At.Add(-15 * time.Minute)
	traffic, err := node.Traffic(ctx, document.TrafficQuery{By: "site", Since: since, Most: math.MaxInt32})
	if err != nil {
		return nil, err
	}
	byName := map[string]document.Outcomes{}
	for _, row := range traffic.Rows {
		byName[row.Name] = row.Outcomes
	}
	l := &siteList{AsOf: status.AsOf, Sites: []listedSite{}, Missing: traffic.Missing}
	for i, site := range problems.Sites(status, sites.Sites) {
		one := listedSite{Site: site}
		if name := cmp.Or(sites.Sites[i].TrafficName, site.Host); name != "" {
			one.Traffic = new(byName[name])
		}
		l.Sites = append(l.Sites, one)
	}
	return l, nil
}

func (c *Commands) drawSites(l *siteList) {
	t := term.NewTable("SITE", "STATE", "SERVERS", "CERTIFICATE", "REQUESTS (15m)", "FAILED")
	for _, site := range l.Sites {
		requests, failed := "", ""
		if o := site.Traffic; o != nil {
			requests, failed = fmt.Sprint(o.Requests), fmt.Sprint(o.Failed)
		}
		state, servers, certificate := draw.HealthCells(site.Site)
		t.Row(site.DisplayName(), state, servers, certificate, requests, failed)
	}
	c.draw.DrawList(t, l.AsOf, "no site is configured; `skein backend list` shows the backends of frontends")
	for _, m := range l.Missing {
		fmt.Fprintf(c.Out, "The traffic of %s is missing: %s.\n", m.Node, term.Clean(m.Why))
	}
}
