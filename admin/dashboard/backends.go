package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// backendRow is a backend without its servers.
type backendRow struct {
	Name    string  `json:"name"`
	Tone    tone    `json:"tone"`
	Note    string  `json:"note,omitempty"`
	About   string  `json:"about"`
	Servers int     `json:"servers"`
	Usable  int     `json:"usable"`
	Failing int     `json:"failing"`
	Resting int     `json:"resting"`
	Waiting int64   `json:"waiting"`
	Traffic traffic `json:"traffic"`

	status *document.BackendStatus
}

func newBackendRow(b *document.BackendStatus, t traffic) *backendRow {
	r := &backendRow{Name: b.Name, Tone: good, Servers: len(b.Servers), Traffic: t.rounded(), status: b}
	for i := range b.Servers {
		s := &b.Servers[i]
		if s.Usable() || s.PartlyUsable() {
			r.Usable++
		}
		switch serverTone(s) {
		case warn, bad:
			r.Failing++
		case rest:
			r.Resting++
		}
		r.Waiting = s.Waiting // All servers share the queue of their backend.
	}
	r.About = strings.ReplaceAll(b.Balance, "_", " ")
	if b.Sticky != "" {
		r.About += " · sticky " + b.Sticky
	}
	if b.Check != "" {
		r.About += " · checked by " + b.Check
	} else {
		r.About += " · not checked"
	}
	for _, s := range b.Removed[:min(len(b.Removed), few)] {
		r.About += fmt.Sprintf(" · %s removed by %s", s.Name, s.By)
	}
	switch {
	case len(b.CircuitOpen) > 0:
		r.Tone, r.Note = bad, "its circuit breaker is open on "+strings.Join(b.CircuitOpen, ", ")
	case len(b.Panic) > 0:
		r.Tone, r.Note = bad, "too few are healthy, so requests go to all of them on "+strings.Join(b.Panic, ", ")
	case r.Usable == 0 && r.Servers > 0:
		r.Tone = bad
	case r.Failing > 0:
		r.Tone, r.Note = warn, fmt.Sprintf("%d failing", r.Failing)
	}
	return r
}

func (c *cluster) backendRows(q query) []backendRow {
	var rows []backendRow
	for _, b := range c.Backends {
		if r := c.backends[b.Name]; q.matches(r.Name, q.labels[r.Name]) && (!q.onlyProblems || r.Tone != good) {
			rows = append(rows, *r)
		}
	}
	sortRows(rows, q.order, func(r *backendRow) sortKey { return sortKey{r.Name, r.Tone, &r.Traffic.Pace} })
	return rows
}

func (c *cluster) backendView(doc *pageData, q query) {
	b := c.backends[q.name]
	if doc.Missing = b == nil; doc.Missing {
		return
	}
	doc.Backend, doc.UsedBy = b, pageOf(b.status.UsedBy, 1, few)
	doc.Sites = pageOf(c.siteRows(c.sitesOf(b.Name)), 1, few)
	doc.Servers = c.serverPage([]document.BackendStatus{*b.status}, q)
}

// serverRow is a server without what each node reports of it.
type serverRow struct {
	Backend        string               `json:"backend"`
	Name           string               `json:"name"`
	Address        string               `json:"address"`
	Source         string               `json:"source,omitempty"`
	State          document.ServerState `json:"state"`
	Tone           tone                 `json:"tone"`
	Why            string               `json:"why,omitempty"`
	DownSince      time.Time            `json:"down_since,omitzero"`
	Chosen         bool                 `json:"chosen,omitempty"`
	Admin          string               `json:"admin"`
	AdminBy        string               `json:"admin_by,omitempty"`
	AdminAt        time.Time            `json:"admin_at,omitzero"`
	AddedBy        string               `json:"added_by,omitempty"`
	AddedAt        time.Time            `json:"added_at,omitzero"`
	Weight         int                  `json:"weight"`
	FileWeight     int                  `json:"file_weight"`
	WeightSet      bool                 `json:"weight_set,omitempty"`
	Placeholder    bool                 `json:"placeholder,omitempty"` // It stands for a source that has no servers.
	Backup         bool                 `json:"backup,omitempty"`
	MaxConnections int                  `json:"max_connections,omitempty"`
	Waiting        int64                `json:"waiting,omitempty"`
	QueueLength    int                  `json:"queue_length,omitempty"`
	Traffic        traffic              `json:"traffic"`
}

func (c *cluster) serverRow(s *document.ServerStatus) serverRow {
	return serverRow{
		Placeholder: c.isPlaceholder(s),
		Backend:     s.Backend, Name: s.Name, Address: s.Address, Source: s.Source, State: s.State, Tone: serverTone(s), Why: serverReason(s),
		Admin: s.Admin, AdminBy: s.AdminBy, AdminAt: s.AdminAt, Weight: s.Weight, FileWeight: s.FileWeight, WeightSet: s.WeightSet,
		Backup: s.Backup, MaxConnections: s.MaxConnections, Waiting: s.Waiting, QueueLength: s.QueueLength,
		Traffic: traffic{s.Pace, s.Active}.rounded(), DownSince: downSince(s), Chosen: s.Chosen != nil, AddedBy: s.AddedBy, AddedAt: s.AddedAt,
	}
}

func (c *cluster) isPlaceholder(s *document.ServerStatus) bool {
	b := c.config.Backend(s.Backend)
	return b != nil && slices.ContainsFunc(b.Servers, func(block *config.Server) bool { return block.Size > 0 && block.Name == s.Name })
}

// downSince returns when the first of the nodes that find a server down has begun to, or zero.
func downSince(s *document.ServerStatus) (first time.Time) {
	for _, n := range s.Seen {
		if !n.Up && (first.IsZero() || !n.Since.IsZero() && n.Since.Before(first)) {
			first = n.Since
		}
	}
	return first
}

func ejected(s document.Seen) bool { return !s.EjectedUntil.IsZero() }

func serverTone(s *document.ServerStatus) tone {
	switch s.State {
	case document.ServerDrain, document.ServerDisabled:
		return rest
	case document.ServerDown:
		return bad
	case document.ServerPartly, document.ServerUnknown:
		return warn
	}
	if s.Failing() != "" || slices.ContainsFunc(s.Seen, ejected) {
		return warn
	}
	if s.Weight == 0 {
		return rest
	}
	return good
}

// serverReason explains the state of a server. Nodes that give the same reason are named together.
func serverReason(s *document.ServerStatus) string {
	if serverTone(s) == rest {
		return s.Draining
	}
	var reasons []string
	nodes := map[string][]string{}
	for _, n := range s.Seen {
		reason := cmp.Or(n.Why, "no reason given")
		if n.Up && !ejected(n) {
			continue
		} else if n.Up {
			reason = "ejected after failed requests"
		}
		if nodes[reason] == nil {
			reasons = append(reasons, reason)
		}
		nodes[reason] = append(nodes[reason], n.Node)
	}
	for i, reason := range reasons {
		if len(nodes[reason]) < len(s.Seen) {
			reasons[i] += " (" + strings.Join(nodes[reason], ", ") + ")"
		}
	}
	if failing := s.Failing(); failing != "" {
		reasons = append(reasons, failing)
	}
	return strings.Join(reasons, "; ")
}

func (q query) matchesServer(s *document.ServerStatus) bool {
	return q.text == "" || q.matches(s.Backend+"/"+s.Name, q.labels[s.Backend]+"/"+s.Name, s.Address, s.Source)
}

func (c *cluster) serverPage(backends []document.BackendStatus, q query) *page[serverRow] {
	type entry struct {
		*document.ServerStatus
		tone tone
	}
	var all []entry
	for _, b := range backends {
		for i := range b.Servers {
			s := &b.Servers[i]
			if t := serverTone(s); q.matchesServer(s) && (!q.onlyProblems || t != good) {
				all = append(all, entry{s, t})
			}
		}
	}
	sortRows(all, q.order, func(e *entry) sortKey { return sortKey{e.Name, e.tone, &e.Pace} })
	return convert(pageOf(all, q.page, pageSize), func(e entry) serverRow { return c.serverRow(e.ServerStatus) })
}

func (c *cluster) serverView(doc *pageData, q query) {
	if b := c.backends[q.name]; b != nil {
		if i := slices.IndexFunc(b.status.Servers, func(s document.ServerStatus) bool { return s.Name == q.server }); i >= 0 {
			doc.Details = &b.status.Servers[i]
			doc.Server = new(c.serverRow(doc.Details))
			doc.Sites = pageOf(c.siteRows(c.sitesOf(b.Name)), 1, few)
			doc.Problems = c.problemsWhere(func(p *document.Problem) bool { return slices.Contains(p.Servers, doc.Details.Address) })
		}
	}
	doc.Missing = doc.Server == nil
}
