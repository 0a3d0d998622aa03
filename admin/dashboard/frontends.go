package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/internal/config"
)

type frontendRow struct {
	Name    string  `json:"name"`
	Mode    string  `json:"mode"`
	Listens string  `json:"listens"`
	Tone    tone    `json:"tone"`
	State   string  `json:"state"`
	Traffic traffic `json:"traffic"`
}

func (c *cluster) frontendRow(f *config.Frontend) frontendRow {
	r := frontendRow{Name: f.Name, Mode: f.Mode.String(), Traffic: c.traffic[object{frontendKind, f.Name}].rounded()}
	r.Tone, r.State = c.frontendState(f)
	if all := c.config.Listeners(f); len(all) > 0 {
		if r.Listens = all[0].Where(); len(all) > 1 {
			r.Listens += fmt.Sprintf(" and %d more", len(all)-1)
		}
	}
	return r
}

func (c *cluster) frontendState(f *config.Frontend) (tone, string) {
	if c.notOpen[f.Name] {
		return bad, "a port is not open"
	}
	if slices.ContainsFunc(f.VIPs, func(name string) bool { return c.vips[name] != nil && c.vips[name].Holder == "" }) {
		return bad, "VIP has no active node"
	}
	t, words := good, "ok"
	for _, name := range c.behind[f.Name] {
		switch b := c.backends[name]; {
		case b == nil:
		case b.Tone == bad:
			return bad, "a backend fails"
		case b.Tone == warn:
			t, words = warn, "a server fails"
		}
	}
	return t, words
}

// matchesFrontend searches the name and the addresses of f, and the hosts of its routes.
func (c *cluster) matchesFrontend(q query, f *config.Frontend) bool {
	return q.matches(f.Name) ||
		slices.ContainsFunc(c.config.Listeners(f), func(l config.Listener) bool { return q.matches(l.Where()) }) ||
		c.showRules && slices.ContainsFunc(f.Routes, func(r *config.Route) bool { return q.matches(r.Hosts...) })
}

func (c *cluster) frontendRows(q query) []frontendRow {
	var rows []frontendRow
	for _, f := range c.config.Frontends {
		if r := c.frontendRow(f); c.matchesFrontend(q, f) && (!q.onlyProblems || r.Tone != good) {
			rows = append(rows, r)
		}
	}
	sortRows(rows, q.order, func(r *frontendRow) sortKey { return sortKey{r.Name, r.Tone, &r.Traffic.Pace} })
	return rows
}

// address is a virtual address of a frontend, or an address of the hosts that it binds.
type address struct {
	VIP       string   `json:"vip,omitempty"`
	Holder    string   `json:"holder,omitempty"`
	Listeners []string `json:"listeners"`
}

// routeRow is a route in the picture of a frontend. The one without a name takes all other
// requests.
type routeRow struct {
	Name        string        `json:"name"`
	Passthrough bool          `json:"passthrough,omitempty"`
	Rules       []string      `json:"rules,omitempty"`
	Action      string        `json:"action,omitempty"`
	Backends    *page[target] `json:"backends"`
}

// target is a backend that a route leads to.
type target struct {
	Name    string `json:"name"`
	Tone    tone   `json:"tone"`
	Usable  int    `json:"usable"`
	Servers int    `json:"servers"`
	Share   string `json:"share,omitempty"` // of a split
}

func (c *cluster) frontendView(doc *pageData, q query) {
	i := slices.IndexFunc(c.config.Frontends, func(f *config.Frontend) bool { return f.Name == q.name })
	if doc.Missing = i < 0; doc.Missing {
		return
	}
	f := c.config.Frontends[i]
	doc.Frontend, doc.Addresses = new(c.frontendRow(f)), c.addresses(f)

	var routes []func() routeRow // in the order in which the engine tries them
	for _, p := range f.Passages {
		routes = append(routes, func() routeRow { return c.passthroughRow(p) })
	}
	for _, r := range f.Routes {
		routes = append(routes, func() routeRow { return c.routeRow(r) })
	}
	last := &config.Route{Backend: f.Backend}
	if f.Backend == "" && f.Mode == config.HTTP {
		last.Respond = &config.Respond{Status: 404}
	} else if f.Backend == "" {
		last.Drop = config.DropReset
	}
	routes = append(routes, func() routeRow { return c.routeRow(last) })
	doc.Routes = convert(pageOf(routes, q.page, pageSize), func(row func() routeRow) routeRow { return row() })
}

func (c *cluster) addresses(f *config.Frontend) *page[address] {
	vips := f.VIPs
	if len(vips) == 0 {
		vips = []string{""}
	}
	return convert(pageOf(vips, 1, few), func(vip string) address {
		a, part := address{VIP: vip, Listeners: []string{}}, *f
		if v := c.vips[vip]; v != nil {
			a.Holder, part.VIPs = v.Holder, []string{vip}
		}
		for _, l := range c.config.Listeners(&part) {
			if l.TLS {
				a.Listeners = append(a.Listeners, l.Where()+" TLS")
			} else {
				a.Listeners = append(a.Listeners, l.Where())
			}
		}
		a.Listeners = shorten(a.Listeners)
		return a
	})
}

func (c *cluster) passthroughRow(p *config.Passage) routeRow {
	row := routeRow{Name: p.Name, Passthrough: true, Backends: c.targets(p.Backends(), nil)}
	c.addRule(&row, "sni", p.SNI...)
	c.addRule(&row, "alpn", p.ALPN...)
	c.addRule(&row, "protocol", p.Protocols...)
	for _, prefix := range p.Prefixes {
		c.addRule(&row, "prefix", strconv.Quote(prefix))
	}
	if p.Map != "" {
		row.Action = "by map " + p.Map
	}
	return row
}

func (c *cluster) routeRow(r *config.Route) routeRow {
	row := routeRow{Name: r.Name, Backends: c.targets(r.Backends(), c.view.SharesOf(r))}
	c.addRule(&row, "host", r.Hosts...)
	c.addRule(&row, "path", r.Paths...)
	c.addRule(&row, "method", r.Methods...)
	// Values and conditions are left out: they may be credentials, and the page may be on a wall.
	c.addRule(&row, "header", names(r.Headers)...)
	c.addRule(&row, "query", names(r.Queries)...)
	c.addRule(&row, "cookie", names(r.Cookies)...)
	if r.When != nil {
		c.addRule(&row, "when", "a condition matches")
	}
	switch {
	case r.Redirect != nil:
		row.Action = fmt.Sprintf("redirect %d", r.Redirect.Status)
	case r.Respond != nil:
		row.Action = fmt.Sprintf("respond %d", r.Respond.Status)
	case r.Drop != config.Answered:
		row.Action = "drop"
	case r.Map != "":
		row.Action = "by map " + r.Map
	}
	return row
}

func names(pairs []config.Pair) (all []string) {
	for _, p := range pairs {
		all = append(all, p.Name)
	}
	return all
}

func (c *cluster) addRule(row *routeRow, word string, values ...string) {
	if c.showRules && len(values) > 0 {
		row.Rules = append(row.Rules, word+" "+strings.Join(shorten(values), ", "))
	}
}

// targets returns the first backends of a route, those with problems before the others.
func (c *cluster) targets(backends []string, split []config.Share) *page[target] {
	total, weights := 0, map[string]int{}
	for _, s := range split {
		total, weights[s.Backend] = total+s.Weight, s.Weight
	}
	var all []target
	for _, name := range slices.Compact(slices.Sorted(slices.Values(backends))) {
		b := cmp.Or(c.backends[name], &backendRow{Tone: good}) // The status may be older than the configuration.
		t := target{Name: name, Tone: b.Tone, Usable: b.Usable, Servers: b.Servers}
		if total > 0 {
			t.Share = fmt.Sprintf("%.3g %%", 100*float64(weights[name])/float64(total))
		}
		all = append(all, t)
	}
	slices.SortStableFunc(all, func(a, b target) int {
		return cmp.Or(b.Tone.urgency()-a.Tone.urgency(), weights[b.Name]-weights[a.Name])
	})
	return pageOf(all, 1, 2*preview)
}
