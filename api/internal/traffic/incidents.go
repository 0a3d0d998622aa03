package traffic

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/outcome"
)

const (
	mostShares = 5
	// notesAfter is how long after an incident events still belong to it. They are noticed late.
	notesAfter = 10 * time.Second
)

func (s *Handlers) GetNodeIncidents(w http.ResponseWriter, r *http.Request) error {
	return handler.Answer(w, s.ownIncidents(r.Context()))
}

func (s *Handlers) ownIncidents(ctx context.Context) (own document.NodeIncidents) {
	var all []outcome.Incident
	var unread, err error
	if s.opts.Record != nil {
		all, unread = s.opts.Record.Incidents(ctx)
	}
	if record, ok := s.opts.Record.(gapRecord); ok && unread == nil {
		var gaps []outcome.Gap
		gaps, unread = record.Gaps(ctx)
		own.Gaps = describeGaps(s.opts.Self, gaps)
	}
	own.Incidents, err = json.Marshal(all)
	if err := cmp.Or(unread, err); err != nil {
		own.Problem = err.Error()
	}
	return own
}

// incidents returns those of all nodes, the newest first.
func (s *Handlers) incidents(ctx context.Context, sites *siteScopes) (_ []*outcome.Joined, missing []document.MissingPart) {
	var parts []*outcome.Joined
	var nodes []string
	var gaps [][]outcome.Gap
	own := func() document.NodeIncidents { return s.ownIncidents(ctx) }
	missing = peers.Gather(ctx, s.peers, http.MethodGet, "/v1/node/incidents", nil, own, func(node string, part document.NodeIncidents) error {
		var found []outcome.Incident
		err := json.Unmarshal(part.Incidents, &found)
		for _, in := range found {
			parts = append(parts, outcome.PartOf(node, in))
		}
		nodes, gaps = append(nodes, node), append(gaps, readGaps(part.Gaps))
		return cmp.Or(problemOf(part.Problem), err)
	})
	unserved := events.Incidents(s.opts.Journal().All(), time.Now(), sites.trafficNames)
	if len(missing) == 0 { // A node that does not respond may have served.
		unserved = append(unserved, outcome.Blackouts(gaps)...)
	}
	for _, in := range unserved {
		part := outcome.PartOf("", in)
		part.Nodes = nodes
		parts = append(parts, part)
	}
	return outcome.Join(parts), missing
}

func describeIncident(in *outcome.Joined) document.Incident {
	ranked := func(s outcome.Shares) []document.IncidentShare {
		shares := []document.IncidentShare{}
		for _, name := range s.Ranked()[:min(len(s), mostShares)] {
			shares = append(shares, document.IncidentShare{Name: name, Affected: s[name]})
		}
		return shares
	}
	doc := document.Incident{
		ID: in.ID(), Kind: "failed", Frontend: in.Frontend, Nodes: in.Nodes, Places: in.Places, Began: in.Began,
		Requests: in.Attempts, Affected: in.Affected, Clients: in.AffectedClients(), Extent: in.Extent(), Explanation: in.Explanation(),
		Causes: ranked(in.Causes), Paths: ranked(in.Paths), Servers: ranked(in.Servers),
		Errors: ranked(in.Errors), Statuses: ranked(in.Statuses), Methods: ranked(in.Methods),
	}
	doc.Sites, doc.Parts = in.Sites, slices.DeleteFunc(outcome.Union(in.IDs, nil), func(id string) bool { return id == doc.ID })
	if in.Slow {
		doc.Kind = "slow"
	}
	switch {
	case in.Alarm != "":
		doc.Kind = "alarm"
	case in.Unserved != "":
		doc.Kind = "unserved"
	case in.Site != in.Frontend:
		doc.Site = in.Site
	}
	if !in.Ongoing {
		doc.Ended = in.Last
	}
	return doc
}

func (s *Handlers) GetIncidents(w http.ResponseWriter, r *http.Request) error {
	since, err := timeParameter(r, "since")
	if err != nil {
		return err
	}
	v := s.opts.Views.Get()
	wanted := func(*outcome.Joined) bool { return true }
	if name := r.PathValue("site"); name != "" {
		site, err := status.ScopeOfSite(v, name)
		if err != nil {
			return err
		}
		wanted = func(in *outcome.Joined) bool { return hasHit(in, site) }
	}
	all, missing := s.incidents(r.Context(), &siteScopes{view: v})
	doc := document.Incidents{AsOf: s.peers.AsOf(), Incidents: []document.Incident{}, Missing: missing}
	for _, in := range all {
		if (in.Ongoing || !in.Last.Before(since)) && wanted(in) {
			doc.Incidents = append(doc.Incidents, describeIncident(in))
		}
	}
	return handler.Answer(w, doc)
}

func (s *Handlers) GetIncident(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("incident")
	sites := &siteScopes{view: s.opts.Views.Get()}
	all, missing := s.incidents(r.Context(), sites)
	if s.opts.Reported != nil {
		if in, known := s.opts.Reported(id); known { // It comes last, because the traffic history has more.
			all, id = append(all, outcome.PartOf(s.opts.Self, in)), in.ID()
		}
	}
	i := slices.IndexFunc(all, func(in *outcome.Joined) bool { return id == "last" || slices.Contains(in.IDs, id) })
	if i < 0 {
		if len(missing) > 0 {
			return document.Errorf(document.CodeNotFound, "try again when that node is back",
				"no data from %s (%s), and no other node has incident %q", missing[0].Node, missing[0].Why, id)
		}
		if id == "last" {
			return document.Errorf(document.CodeNotFound, "", "no incident is recorded")
		}
		return document.Errorf(document.CodeNotFound, "`skein incident list` shows all", "there is no incident %q", id)
	}
	timeline := s.timeline(&all[i].Incident, sites.concerning(all[i]), seesClients(r))
	return handler.Answer(w, document.IncidentDocument{AsOf: s.peers.AsOf(), Incident: describeIncident(all[i]), Timeline: timeline, Missing: missing})
}

// timeline begins with the events that concern the incident, and continues with the others.
func (s *Handlers) timeline(in *outcome.Incident, concerns func(subject.Set) bool, addresses bool) (events []document.IncidentEvent) {
	var own, others []outcome.Note
	for _, n := range slices.Concat(in.Notes, s.opts.Notes(in.Began.Add(-outcome.Lead), in.Last.Add(notesAfter))) {
		// A node's fault has no subject, and may concern any site. Notes of older versions have none.
		if n.About == "" || concerns(subject.Set(n.About)) {
			own = append(own, n)
		} else {
			others = append(others, n)
		}
	}
	for _, n := range outcome.NearestNotes(own, in.Began) {
		events = append(events, document.IncidentEvent{At: n.At, Kind: n.Kind, What: n.What})
	}
	for _, surge := range in.Surges {
		if !addresses {
			surge.Client = ""
		}
		events = append(events, document.IncidentEvent{At: surge.At, Kind: "client", What: surge.String()})
	}
	events = append(events, document.IncidentEvent{At: in.Began, Kind: "incident", What: "the incident began"})
	if !in.Ongoing {
		events = append(events, document.IncidentEvent{At: in.Last, Kind: "incident", What: "the incident ended"})
	}
	slices.SortStableFunc(events, func(a, b document.IncidentEvent) int { return a.At.Compare(b.At) })
	for _, n := range outcome.NearestNotes(others, in.Began) {
		events = append(events, document.IncidentEvent{At: n.At, Kind: n.Kind, What: n.What, Elsewhere: true})
	}
	return slices.Compact(events)
}
