package traffic

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/state"
)

// Record is what one node knows of the outcomes of its clients.
type Record interface {
	Query(context.Context, outcome.Query) (outcome.Answer, error)
	// Incidents returns what it can, also with an error.
	Incidents(context.Context) ([]outcome.Incident, error)
}

const (
	defaultTrafficRows = 20
	maxTrafficPoints   = 1000
)

var trafficOrders = map[string]func(*outcome.Row) uint64{
	"requests": (*outcome.Row).Attempts,
	"failed":   (*outcome.Row).Failures,
	"time":     func(r *outcome.Row) uint64 { return uint64(r.Times.Quantile(0.99)) },
}

var TrafficParameters = []handler.Parameter{
	{Name: "by", About: "site (default), route, path, client, server, backend, frontend, node, status or cause. client needs the role operator"},
	{Name: "site", About: "only the traffic of this site"},
	{Name: "name", About: "only the rows with this name"},
	{Name: "since", About: "a time as in RFC 3339, or an age such as 90m. Default: the last 10 to 20 seconds"},
	{Name: "until", About: "the same for the end. Default: now"},
	{Name: "sort", About: "requests (default), failed or time"},
	{Name: "most", About: "the number of rows. Default: 20"},
	{Name: "step", About: "with since: also return a point for each such time, a multiple of 10s"},
}

// seesClients reports whether the caller may read the addresses of clients.
func seesClients(r *http.Request) bool {
	p, atAdminPort := handler.PersonOf(r)
	return !atAdminPort || p.User.Role != state.Viewer
}

// timeParameter reads a time or an age. It returns the zero time if the parameter is absent.
func timeParameter(r *http.Request, name string) (time.Time, error) {
	text := r.URL.Query().Get(name)
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return time.Now().Add(-age), nil
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil && text != "" {
		return t, document.Errorf(document.CodeBadRequest, "for example: 2026-03-01T03:10:00Z or 90m", "%s=%s is not a time", name, text)
	}
	return t, nil
}

func readTrafficQuery(r *http.Request) (q document.TrafficQuery, err error) {
	v := r.URL.Query()
	q = document.TrafficQuery{By: cmp.Or(v.Get("by"), "site"), Site: v.Get("site"), Name: v.Get("name"), Sort: cmp.Or(v.Get("sort"), "requests")}
	var badSince, badUntil, badMost, badStep error
	q.Since, badSince = timeParameter(r, "since")
	q.Until, badUntil = timeParameter(r, "until")
	q.Most, badMost = strconv.Atoi(cmp.Or(v.Get("most"), strconv.Itoa(defaultTrafficRows)))
	q.Step, badStep = time.ParseDuration(cmp.Or(v.Get("step"), "0"))
	by, known := outcome.DimensionNamed(q.By)
	span := cmp.Or(q.Until, time.Now()).Sub(q.Since)
	switch {
	case badSince != nil || badUntil != nil:
		err = cmp.Or(badSince, badUntil)
	case !known:
		err = document.Errorf(document.CodeBadRequest, "use site, route, path, client, server, backend, frontend, node, status or cause", "traffic is not counted by %q", q.By)
	case by == outcome.ByClient && !seesClients(r):
		err = document.Errorf(document.CodeDenied, "", "the addresses of clients need the role operator")
	case q.Site != "" && by < outcome.BySite:
		err = document.Errorf(document.CodeBadRequest, "", "the traffic by %s cannot be limited to a site", q.By)
	case trafficOrders[q.Sort] == nil:
		err = document.Errorf(document.CodeBadRequest, "use requests, failed or time", "traffic cannot be sorted by %q", q.Sort)
	case badMost != nil || q.Most < 1:
		err = document.Errorf(document.CodeBadRequest, "", "%s is not a number of rows", v.Get("most"))
	case span <= 0 || q.Since.IsZero() && !q.Until.IsZero():
		err = document.Errorf(document.CodeBadRequest, "", "the span is empty: since must be in the past, and before until")
	case badStep != nil || q.Step < 0 || q.Step%(10*time.Second) != 0:
		err = document.Errorf(document.CodeBadRequest, "", "step=%s is not a multiple of 10s", v.Get("step"))
	case q.Step > 0 && span/q.Step > maxTrafficPoints:
		err = document.Errorf(document.CodeBadRequest, "", "step needs since, and a span of at most %d steps", maxTrafficPoints)
	}
	return q, err
}

func (s *Handlers) GetNodeTraffic(w http.ResponseWriter, r *http.Request) error {
	q, err := readTrafficQuery(r)
	if err != nil {
		return err
	}
	return handler.Answer(w, s.ownTraffic(r.Context(), q))
}

func (s *Handlers) ownTraffic(ctx context.Context, q document.TrafficQuery) document.NodeTraffic {
	by, _ := outcome.DimensionNamed(q.By)
	if by == outcome.Total && q.Name == s.opts.Self { // A node's own total has no name.
		q.Name = ""
	}
	if s.opts.Record == nil {
		return document.NodeTraffic{}
	}
	a, err := s.opts.Record.Query(ctx, outcome.Query{By: by, Only: outcome.Key{Site: q.Site, Name: q.Name}, From: q.Since, To: cmp.Or(q.Until, time.Now()), Step: q.Step})
	own := document.NodeTraffic{From: a.From, To: a.To, Table: a.Table.Encode(nil), Gaps: describeGaps(s.opts.Self, a.Gaps)}
	if err != nil {
		own.Problem = err.Error()
	} else if a.Damaged {
		own.Problem = "part of its traffic history is corrupt"
	}
	for _, p := range a.Points {
		own.Points = append(own.Points, document.NodePoint{At: p.Start, Seconds: int64(p.Length.Seconds()), Table: outcome.Table{{}: &p.Row}.Encode(nil)})
	}
	return own
}

func problemOf(text string) error {
	if text == "" {
		return nil
	}
	return errors.New(text)
}

// sum asks all nodes.
func (s *Handlers) sum(ctx context.Context, q document.TrafficQuery) (sum outcome.Answer, gaps []document.Gap, missing []document.MissingPart) {
	sum.Table = outcome.Table{}
	own := func() document.NodeTraffic { return s.ownTraffic(ctx, q) }
	missing = peers.Gather(ctx, s.peers, http.MethodGet, "/v1/node/traffic?"+q.Query(), nil, own, func(node string, part document.NodeTraffic) error {
		gaps = append(gaps, part.Gaps...)
		return addTraffic(&sum, node, part)
	})
	return sum, gaps, missing
}

func (s *Handlers) GetTraffic(w http.ResponseWriter, r *http.Request) error {
	q, err := readTrafficQuery(r)
	if err != nil {
		return err
	}
	q.Site = s.siteNamed(q.Site)
	sum, gaps, missing := s.sum(r.Context(), q)
	doc := document.Traffic{AsOf: s.peers.AsOf(), By: q.By, Rows: []document.TrafficRow{}, Gaps: gaps, Missing: missing}
	doc.From, doc.To = cmp.Or(sum.From, q.Since, doc.AsOf.At), cmp.Or(sum.To, q.Until, doc.AsOf.At)
	if doc.To.After(doc.AsOf.At) {
		doc.To = doc.AsOf.At
	}
	var total outcome.Row
	for _, row := range sum.Table {
		total.Merge(row)
	}
	doc.Total = outcomesOf(&total)
	delete(sum.Table, outcome.Other)
	if q.By != "route" && q.By != "path" {
		sum.Table = acrossSites(sum.Table)
	}
	for _, k := range sum.Table.Ranked(trafficOrders[q.Sort])[:min(q.Most, len(sum.Table))] {
		doc.Rows = append(doc.Rows, document.TrafficRow{Name: k.Name, Site: k.Site, Outcomes: outcomesOf(sum.Table[k])})
	}
	for _, p := range sum.Points {
		doc.Points = append(doc.Points, document.TrafficPoint{At: p.Start, Seconds: p.Length.Seconds(), Outcomes: outcomesOf(&p.Row)})
	}
	return handler.Answer(w, doc)
}

// siteNamed returns the key of the site that has this name, label or host, or else the name itself.
func (s *Handlers) siteNamed(name string) string {
	if c := s.opts.Views.Get().Config; c != nil && name != "" {
		if site, found := c.SiteNamed(name); found {
			return site.TrafficName
		}
	}
	return name
}

func addTraffic(sum *outcome.Answer, node string, part document.NodeTraffic) error {
	if !part.From.IsZero() {
		sum.Widen(part.From, part.To)
	}
	err := sum.Table.Decode(part.Table, outcome.Key{})
	if total := sum.Table[outcome.Key{}]; total != nil {
		delete(sum.Table, outcome.Key{})
		sum.Table[outcome.Key{Name: node}] = total
	}
	for _, p := range part.Points {
		one := outcome.Table{}
		err = cmp.Or(err, one.Decode(p.Table, outcome.Key{}))
		sum.AddPoint(outcome.Point{Start: p.At, Length: time.Duration(p.Seconds) * time.Second, Row: *one.Row(outcome.Key{})})
	}
	return cmp.Or(err, problemOf(part.Problem))
}

// acrossSites joins the rows that have the same name at several sites.
func acrossSites(t outcome.Table) outcome.Table {
	sites, joined := map[string]int{}, outcome.Table{}
	for k := range t {
		sites[k.Name]++
	}
	for k, row := range t {
		if sites[k.Name] > 1 {
			k.Site = ""
		}
		joined.Row(k).Merge(row)
	}
	return joined
}

func outcomesOf(r *outcome.Row) document.Outcomes {
	ms := func(q float64) float64 { return float64(r.Times.Quantile(q).Microseconds()) / 1000 }
	return document.Outcomes{
		Requests: r.Attempts(), Served: r.Counts[outcome.Served], Refused: r.Counts[outcome.Refused],
		ClientFault: r.Counts[outcome.ClientFault], Failed: r.Counts[outcome.Failed],
		Clients: r.Clients.Count(), P50Ms: ms(0.5), P99Ms: ms(0.99),
	}
}

// RecentClients returns the traffic of each client in the last seconds, over all nodes and sites.
func (s *Handlers) RecentClients(ctx context.Context) outcome.Table {
	sum, _, _ := s.sum(ctx, document.TrafficQuery{By: outcome.ByClient.String()})
	return acrossSites(sum.Table)
}
