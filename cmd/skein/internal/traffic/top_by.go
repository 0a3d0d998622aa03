package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/pasttime"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// topBy is `skein top` with any of its flags: it shows the count of outcomes.
type topBy struct {
	*Commands
	query        document.TrafficQuery
	since, until string
}

const timeForms = `90m, 1w, "1 hour ago", yesterday, 03:10, "03:10 UTC" or "2026-03-01 03:10"`

func (t *topBy) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&t.query.By, "by", "", "a row for each `key`: site, route, path, client, server, backend, frontend, node, status or cause")
	f.StringVar(&t.query.Site, "site", "", "only the traffic of this `site`")
	f.StringVar(&t.since, "since", "", "from this `time` on: "+timeForms)
	f.StringVar(&t.until, "until", "", "up to this `time` (default: now); a time of day is the first after --since")
	f.StringVar(&t.query.Sort, "sort", "", "the `order`: requests (default), failed or time")
	f.IntVarP(&t.query.Most, "rows", "n", 0, "number of rows to show (default 20)")
}

func (t *topBy) chosen() bool {
	return t.query != document.TrafficQuery{} || t.since != "" || t.until != ""
}

func (t *topBy) run(cmd *cobra.Command) error {
	var badSince, badUntil error
	t.query.Since, badSince = pastTime("since", t.since, t.Now(), time.Time{})
	t.query.Until, badUntil = pastTime("until", t.until, t.Now(), t.query.Since)
	if err := cmp.Or(badSince, badUntil); err != nil {
		return err
	}
	if t.until != "" && t.since == "" {
		return term.Usagef("add --since", "--until requires a start time")
	}
	ctx, cancel := session.Bounded(cmd)
	defer cancel()
	v, err := t.page(ctx)
	if err != nil {
		return err
	}
	if t.OutTTY && !t.Machine() && t.since == "" {
		return t.Redraw(cmd.Context(), t.page)
	}
	return t.Present(v)
}

func (t *topBy) page(ctx context.Context) (term.View, error) {
	doc, err := t.Agent().Traffic(ctx, t.query)
	return term.View{
		Doc:   doc,
		Draw:  func(bool) { t.drawRows(doc) },
		Names: func() []string { return term.Names(doc.Rows, func(r document.TrafficRow) string { return r.Name }) },
	}, err
}

const shownGaps = 10

func (t *topBy) drawRows(doc *document.Traffic) {
	fmt.Fprintf(t.Out, "%s: %s, %d failed\n\n", spanWords(doc.From, doc.To), term.Count(int(doc.Total.Requests), "request"), doc.Total.Failed)
	head := []string{strings.ToUpper(doc.By), "REQUESTS", "REQ/S", "FAILED", "REFUSED", "CLIENT FAULT", "CLIENTS", "P50", "P99"}
	withSite := doc.By != "site" && slices.ContainsFunc(doc.Rows, func(r document.TrafficRow) bool { return r.Site != "" })
	if withSite {
		head = append(head, "SITE")
	}
	rows := term.NewTable(head...)
	for _, r := range doc.Rows {
		failed := term.Cell{Text: fmt.Sprint(r.Failed)}
		if r.Failed > 0 {
			failed.Tone = term.Warn
		}
		perSecond := float64(r.Requests) / max(doc.To.Sub(doc.From).Seconds(), 1)
		cells := []any{term.Clean(r.Name), r.Requests, draw.Rate(perSecond), failed, r.Refused, r.ClientFault, r.Clients, draw.Duration(r.P50Ms), draw.Duration(r.P99Ms)}
		if withSite {
			cells = append(cells, term.Clean(cmp.Or(r.Site, "(several)")))
		}
		rows.Row(cells...)
	}
	t.draw.DrawList(rows, doc.AsOf, "no such traffic is recorded")
	for _, g := range doc.Gaps[max(0, len(doc.Gaps)-shownGaps):] {
		fmt.Fprintf(t.Out, "gap: %s has no traffic history for %s: %s\n", g.Node, spanWords(g.From, g.To), term.Clean(g.Why))
	}
	if more := len(doc.Gaps) - shownGaps; more > 0 {
		fmt.Fprintf(t.Out, "and %s, which -o json lists\n", term.Count(more, "further gap"))
	}
	draw.DrawMissing(t.draw, doc.Missing)
}

// spanWords writes two times. to is zero for a span that goes on.
func spanWords(from, to time.Time) string {
	from, to = from.Local(), to.Local()
	if to.IsZero() {
		return "since " + from.Format(time.DateTime)
	}
	return from.Format(time.DateTime) + " to " + strings.TrimPrefix(to.Format(time.DateTime), from.Format(time.DateOnly)+" ")
}

// pastTime reads the value of a flag in one of timeForms. since is zero unless it is --until.
func pastTime(flag, text string, now, since time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if t, ok := pasttime.Parse(text, now.Local(), since); ok {
		return t, nil
	}
	return time.Time{}, term.Usagef("write "+timeForms, "--%s %s is not a time", flag, text)
}
