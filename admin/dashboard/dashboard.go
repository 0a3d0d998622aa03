// Package dashboard makes the data of the web page: one document for each view.
//
// It asks no node and changes nothing: it selects from the status that the API has observed. The
// one rule: the size of a document does not grow with the configuration. Every list is cut into
// pages.
//
// It is not meant for other programs.
package dashboard

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// Dashboard implements api.Dashboard. The zero value is ready, and any goroutine may use it.
type Dashboard struct{}

// Lengths of lists.
const (
	pageSize = 50
	preview  = 3  // of the lists of the overview
	few      = 12 // of a list inside a row or a card
)

// pageData is what one view shows. Only the banner is in every view.
type pageData struct {
	Banner  banner `json:"banner"`
	Missing bool   `json:"missing,omitempty"` // The view names an object that does not exist.

	// Labels grows with the configuration, so a page gets it only once for each revision.
	Labels *labels `json:"labels,omitempty"`

	Counts  map[string]count `json:"counts,omitempty"`
	Traffic *traffic         `json:"traffic,omitempty"`

	Problems     *page[problem]            `json:"problems,omitempty"`
	Sites        *page[siteRow]            `json:"sites,omitempty"`
	Frontends    *page[frontendRow]        `json:"frontends,omitempty"`
	Backends     *page[backendRow]         `json:"backends,omitempty"`
	Servers      *page[serverRow]          `json:"servers,omitempty"`
	Routes       *page[routeRow]           `json:"routes,omitempty"`
	Certificates *page[certificateRow]     `json:"certificates,omitempty"`
	Results      *page[result]             `json:"results,omitempty"`
	Nodes        []nodeCard                `json:"nodes,omitempty"`
	VIPs         *page[document.VIPStatus] `json:"vips,omitempty"`
	Splits       *page[document.Split]     `json:"splits,omitempty"`

	Site      *siteDetails           `json:"site,omitempty"`
	Frontend  *frontendRow           `json:"frontend,omitempty"`
	Addresses *page[address]         `json:"addresses,omitempty"`
	Backend   *backendRow            `json:"backend,omitempty"`
	UsedBy    *page[string]          `json:"used_by,omitempty"`
	Server    *serverRow             `json:"server,omitempty"`
	Details   *document.ServerStatus `json:"details,omitempty"`

	// These are for dialogs.
	Move  *movePreview  `json:"move,omitempty"`
	Drain *drainPreview `json:"drain,omitempty"`
}

// page is a part of a list.
type page[T any] struct {
	Rows  []T `json:"rows"`
	First int `json:"first"` // the index of Rows[0] in the list
	Size  int `json:"size"`  // of a full page
	Total int `json:"total"`
}

// pageOf returns a page of all, counted from 1. A number out of range gives the nearest page.
func pageOf[T any](all []T, number, size int) *page[T] {
	first := min(max(number, 1)-1, max(len(all)-1, 0)/size) * size
	rows := append([]T{}, all[first:min(first+size, len(all))]...)
	return &page[T]{Rows: rows, First: first, Size: size, Total: len(all)}
}

// convert makes the rows of a page, so that rows of other pages cost nothing.
func convert[T, R any](p *page[T], row func(T) R) *page[R] {
	out := &page[R]{Rows: make([]R, len(p.Rows)), First: p.First, Size: p.Size, Total: p.Total}
	for i, item := range p.Rows {
		out.Rows[i] = row(item)
	}
	return out
}

// query is what the page asks for.
type query struct {
	view, name, server string
	text               string // to search for, in lower case
	order              string
	onlyProblems       bool
	page               int

	labels map[string]string // The text also finds a backend by its label.
}

func parseQuery(v url.Values) query {
	number, _ := strconv.Atoi(v.Get("page")) // Anything but a number gives the first page.
	return query{
		view: v.Get("view"), name: v.Get("name"), server: v.Get("server"), order: v.Get("sort"), page: number,
		text: strings.ToLower(strings.TrimSpace(v.Get("q"))), onlyProblems: v.Get("only") == "problems",
	}
}

func (q query) matches(texts ...string) bool {
	return q.text == "" || slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(strings.ToLower(t), q.text) })
}

// cluster is a status with the indexes that the views need.
type cluster struct {
	*document.Status
	view      *state.View
	config    *config.Config
	showRules bool // The user may read the configuration.
	traffic   map[object]traffic
	backends  map[string]*backendRow
	vips      map[string]*document.VIPStatus
	behind    map[string][]string    // the backends of each frontend
	notOpen   map[string]bool        // frontends with a listener that some node cannot open
	sites     func() []document.Site // It builds the list at its first call.
}

func newCluster(st *document.Status, v *state.View, role state.UserRole) *cluster {
	conf := cmp.Or(v.Config, &config.Config{})
	c := &cluster{
		Status: st, view: v, config: conf, showRules: role.Covers(state.Operator), traffic: trafficOf(st),
		backends: map[string]*backendRow{}, vips: map[string]*document.VIPStatus{}, notOpen: map[string]bool{},
		behind: map[string][]string{}, sites: sync.OnceValue(func() []document.Site { return problems.Configured(conf) }),
	}
	for i := range st.Backends {
		b := &st.Backends[i]
		c.backends[b.Name] = newBackendRow(b, c.traffic[object{backendKind, b.Name}])
		for _, frontend := range b.UsedBy {
			c.behind[frontend] = append(c.behind[frontend], b.Name)
		}
	}
	for i, v := range st.VIPs {
		c.vips[v.Name] = &st.VIPs[i]
	}
	for _, n := range st.Nodes {
		if n.Report != nil {
			for _, b := range n.Report.Blocked {
				c.notOpen[b.Frontend] = true
			}
		}
	}
	return c
}

// Record implements api.Dashboard. It keeps nothing, because the graphs come from /v1/traffic.
func (d *Dashboard) Record(*document.Status) {}

// View returns the document of a view. A view without data of its own gets only the banner.
func (d *Dashboard) View(st *document.Status, v *state.View, role state.UserRole, values url.Values) any {
	c, q := newCluster(st, v, role), parseQuery(values)
	doc := &pageData{Banner: c.banner(), Splits: c.splitsOf(q)}
	if revision := strconv.FormatUint(v.Revision.Number, 10); values.Get("labels") != revision {
		doc.Labels = &labels{revision, displayNames(c.config), c.sitesByTraffic()}
	}
	if q.text != "" {
		q.labels = displayNames(c.config)
	}
	showTraffic := func(o object) { doc.Traffic = new(c.traffic[o].rounded()) }
	switch one := q.name != ""; {
	case q.view == "overview":
		showTraffic(object{})
		doc.Problems, doc.Counts = c.problemPage(c.Problems, 1, preview), c.counts()
		doc.Sites = pageOf(c.siteRows(c.sites()), 1, preview+1)
		doc.Frontends = pageOf(c.frontendRows(query{order: "requests"}), 1, preview)
		doc.Nodes, doc.VIPs = c.nodeCards("", false), c.vipsByHolder(preview)
	case q.view == "problems":
		doc.Problems = c.problemPage(c.Problems, q.page, pageSize)
	case q.view == "sites" && one:
		c.siteView(doc, q)
	case q.view == "sites":
		doc.Sites = pageOf(c.siteRows(c.sites()), q.page, pageSize)
	case q.view == "frontends" && one:
		showTraffic(object{frontendKind, q.name})
		c.frontendView(doc, q)
	case q.view == "frontends":
		doc.Frontends = pageOf(c.frontendRows(q), q.page, pageSize)
	case q.view == "backends" && one:
		showTraffic(object{backendKind, q.name})
		c.backendView(doc, q)
	case q.view == "backends":
		doc.Backends = pageOf(c.backendRows(q), q.page, pageSize)
	case q.view == "servers" && one:
		c.serverView(doc, q)
	case q.view == "servers":
		doc.Servers = c.serverPage(st.Backends, q)
	case q.view == "nodes" && one:
		if c.ReportOf(q.name) != nil { // Otherwise its traffic is unknown, and not zero.
			showTraffic(object{nodeKind, q.name})
		}
		c.nodeView(doc, q)
	case q.view == "nodes":
		doc.Nodes, doc.VIPs = c.nodeCards("", true), c.vipsByHolder(few)
	case q.view == "certificates":
		doc.Certificates = c.certificates(q)
	case q.view == "search":
		doc.Results = c.search(q)
	case q.view == "move":
		doc.Move = c.previewMove(q.name)
	case q.view == "drain":
		doc.Drain = &drainPreview{Stays: c.staying(q.name)}
	}
	return doc
}

// count is a tile of the overview.
type count struct {
	All     int `json:"all"`
	Failing int `json:"failing"`
	Resting int `json:"resting"` // drained or disabled
}

func (c *cluster) counts() map[string]count {
	var nodes, frontends, backends, servers count
	add := func(to *count, t tone) {
		to.All++
		switch t {
		case warn, bad:
			to.Failing++
		case rest:
			to.Resting++
		}
	}
	for i := range c.Nodes {
		t, _ := nodeState(&c.Nodes[i])
		add(&nodes, t)
	}
	for _, f := range c.frontendRows(query{}) {
		add(&frontends, f.Tone)
	}
	for _, b := range c.backends {
		add(&backends, b.Tone)
		servers = count{servers.All + b.Servers, servers.Failing + b.Failing, servers.Resting + b.Resting}
	}
	return map[string]count{"nodes": nodes, "frontends": frontends, "backends": backends, "servers": servers}
}

// shorten returns the first few names, and how many more there are.
func shorten(names []string) []string {
	if len(names) <= few {
		return names
	}
	return append(slices.Clone(names[:few]), strconv.Itoa(len(names)-few)+" more")
}

// link returns the address of a view.
func link(parts ...string) string {
	path := "#"
	for _, p := range parts {
		path += "/" + url.PathEscape(p)
	}
	return path
}
