// Package decision puts into words what a configuration makes of a request, and why. It decides
// nothing: package admission does, as it does for the engine.
//
// It is not meant for other programs.
package decision

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Request is what is asked for.
type Request struct {
	Method   string
	URL      *url.URL
	Header   http.Header
	Client   netip.Addr
	Frontend string // that takes it; "": the one that listens there and has the host

	Runtime
	Cluster Cluster // It is nil if only the configuration is known.

	health *healthLog // It is nil for a test block, whose result must not depend on the moment.
}

// Decision is what becomes of a request.
type Decision struct {
	Frontend string   `json:"frontend"`
	Passed   []Passed `json:"passed"`          // routes before the one that takes it
	Route    string   `json:"route,omitempty"` // "": what the frontend does with the rest
	Line     int      `json:"line,omitempty"`  // of the route
	File     string   `json:"file,omitempty"`  // of the route, if the configuration is a directory

	Rules []AppliedRule `json:"rules,omitempty"`

	AlsoAt    []string  `json:"also_at,omitempty"`   // These frontends have the host too, on other addresses.
	Handshake Handshake `json:"handshake,omitempty"` // If it fails, the rest is for a client that gets past it.
	Health    []Health  `json:"health,omitempty"`    // The route depends on these backends.
	NoServer  bool      `json:"no_server,omitempty"` // Backend, or all of Split, has no usable server now.
	Unserved  []string  `json:"unserved,omitempty"`  // The others of Split take the share of these.

	RefusedBy *Refusal `json:"refused_by,omitempty"`

	Denied      bool     `json:"denied,omitempty"`      // by allow or deny of the frontend
	Passthrough bool     `json:"passthrough,omitempty"` // the route forwards the connection without ending TLS
	Unknown     []string `json:"unknown,omitempty"`     // routes that may decide otherwise: they compare with a secret

	UnknownLists   []string `json:"unknown_lists,omitempty"`   // The networks of their sources are missing.
	UnknownCountry bool     `json:"unknown_country,omitempty"` // This host cannot read the file of geoip.

	Reading string   `json:"reading,omitempty"` // A server could read the request so, which leads to Route.
	Causes  []string `json:"causes,omitempty"`  // These explain the rules of other readings that apply.

	NeedsCertificate bool `json:"needs_certificate,omitempty"` // of the client

	Auth     string   `json:"auth,omitempty"`
	AlsoAuth []string `json:"also_auth,omitempty"` // The request has to pass these logins too.
	Limits   []string `json:"limits,omitempty"`

	Files []BarredFile `json:"files,omitempty"` // If one of these answers, its own rule applies.

	Map     string   `json:"map,omitempty"`   // by which the route has found the backend
	Entry   string   `json:"entry,omitempty"` // of Map; "": its default
	Backend string   `json:"backend,omitempty"`
	Split   []string `json:"split,omitempty"`
	Servers []string `json:"servers,omitempty"`
	Asks    string   `json:"asks,omitempty"` // the first line of the request to a server, and its host

	Status   int    `json:"status,omitempty"` // of an answer without a server
	Location string `json:"location,omitempty"`
	Body     string `json:"body,omitempty"`
	Delay    string `json:"delay,omitempty"` // after which it comes
	Drop     string `json:"drop,omitempty"`  // how the connection ends without an answer
}

// AppliedRule is a rule that matches the request.
type AppliedRule struct {
	Rule    string   `json:"rule"` // It is named as in the text.
	Line    int      `json:"line"`
	File    string   `json:"file,omitempty"`
	Words   []string `json:"words"`
	Partial bool     `json:"partial,omitempty"` // It matches only some readings of the request.
	Refuses bool     `json:"refuses,omitempty"` // Its allow or deny keeps the client out.

	RefusedBy *Refusal `json:"refused_by,omitempty"` // It is nil unless named lists decide.
}

// BarredFile is a file or script that the path does not name, and that has an access rule.
type BarredFile struct {
	Name   string `json:"name"`
	Route  string `json:"route,omitempty"`  // It refuses the request; "": Auth does, without a login.
	Status int    `json:"status,omitempty"` // 0: The connection ends, or Auth decides.
	Auth   string `json:"auth,omitempty"`
}

// Passed is a route that does not take the request.
type Passed struct {
	Route string   `json:"route"`
	Line  int      `json:"line"`
	File  string   `json:"file,omitempty"`
	Lacks []string `json:"lacks"` // words of the route that do not match
}

// Of decides on a request.
func Of(c *config.Config, asked *Request) (*Decision, error) {
	r := new(*asked)
	r.health = &healthLog{cluster: r.Cluster}
	p, err := r.compile(c)
	if err != nil {
		return nil, err
	}
	d, err := decide(p, r, true)
	if err != nil {
		return nil, err
	}
	f := c.Frontends[slices.IndexFunc(c.Frontends, func(f *config.Frontend) bool { return f.Name == d.Frontend })]
	if !d.Denied && !d.Passthrough {
		d.Handshake = handshakeOf(c, f, r)
	}
	d.addServers(c, f, r.Cluster, r.Runtime)
	return d, nil
}

// decide is Of for a compiled configuration. Only with explain does it list all routes that do not
// match, which takes long if they are many.
func decide(p *plan.Plan, r *Request, explain bool) (*Decision, error) {
	port, err := portOf(r.URL)
	if err != nil {
		return nil, err
	}
	frontends, err := frontendsOf(p, r, port)
	if err != nil {
		return nil, err
	}
	d, err := decideAt(p, frontends[0], port, r, explain)
	if err != nil {
		return nil, err
	}
	for _, f := range frontends[1:] {
		d.AlsoAt = append(d.AlsoAt, f.Name)
	}
	return d, nil
}

// decideAt is decide for a request that has arrived at f.
func decideAt(p *plan.Plan, f *config.Frontend, port uint16, r *Request, explain bool) (*Decision, error) {
	c, health := p.Config, cmp.Or(r.health, &healthLog{})
	health.frontend, health.asked = f.Name, nil
	q, err := parse(r)
	if err != nil {
		return nil, err
	}
	front, conn := p.Frontend(f.Name), connection(c, f, r, port)
	d := &Decision{Frontend: f.Name}
	d.addUnknownSources(c, f)
	if front.Denies(conn.Peer) {
		d.Denied, d.Drop = true, cmp.Or(f.Drop, config.DropReset).String()
		d.RefusedBy = refusalAt(p, f, conn.Peer)
		return d, nil
	}
	if d.passThrough(p, f, conn) {
		d.Health = health.asked
		return d, nil
	}
	var v admission.Verdict
	admission.Decide(front, conn, q, &v)
	d.Health = health.asked
	if v.Reason == admission.NeedsTLS {
		d.Status, d.Location = v.Status, string(v.Location)
		return d, nil
	}
	if front.Trusted != nil && front.Blocks(v.Client) {
		d.RefusedBy = refusalAt(p, f, v.Client)
		return d, d.act(q, &v)
	}
	own, missesHost := slices.Index(f.Routes, v.Action.Route), missedHosts(c, f, v.Site, r, conn)
	for i, o := range f.Routes {
		switch {
		case own >= 0 && i > own, v.Action.Rule != nil:
		case i == own:
			d.Route, d.Line, d.File = o.Name, o.Pos.Line, fileOf(c, o.Pos)
			if usesSecret(c, o) {
				d.Unknown = append(d.Unknown, o.Name)
			}
		case explain || usesSecret(c, o):
			d.pass(c, p, o, lacks(c, f, o, r, conn, missesHost), &v.Scratch)
		}
	}
	for _, m := range v.Rules {
		applied := AppliedRule{m.Title, m.Pos.Line, fileOf(c, m.Pos), m.Words(), m.Partial, m.Rule == v.Action.Rule, nil}
		if applied.Refuses {
			applied.RefusedBy = refusalByRule(p, m.Rule, v.Client)
		}
		d.Rules = append(d.Rules, applied)
	}
	for _, rule := range f.Rules {
		if rule.Covers(v.Site) && usesSecret(c, &rule.Route) && !slices.ContainsFunc(lacks(c, f, &rule.Route, r, conn, missesHost), plain) {
			d.Unknown = append(d.Unknown, rule.Name)
		}
	}
	d.addRules(f, q, &v)
	return d, d.act(q, &v)
}

// connection describes the connection over which a client sends r.
func connection(c *config.Config, f *config.Frontend, r *Request, port uint16) *admission.Connection {
	conn := &admission.Connection{Peer: r.Client.Unmap(), Port: port, Destination: destination(c, f, r)}
	if r.URL.Scheme == "https" {
		conn.TLS, conn.SNI = true, strings.ToLower(r.URL.Hostname())
	}
	return conn
}

// destination is the address that the client connects to: that of the URL, or for a name the frontend's first.
func destination(c *config.Config, f *config.Frontend, r *Request) netip.Addr {
	addr, err := netip.ParseAddr(r.URL.Hostname())
	if all := c.Listeners(f); err != nil && len(all) > 0 {
		return all[0].Addr.Addr()
	}
	return addr
}

// parse makes the request as a client would send it.
func parse(r *Request) (*h1.Request, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\n", r.Method, r.URL.RequestURI())
	if r.Header.Values("Host") == nil {
		fmt.Fprintf(&b, "Host: %s\r\n", r.URL.Host)
	}
	if err := r.Header.Write(&b); err != nil {
		return nil, err
	}
	b.WriteString("\r\n")
	q := new(h1.Request)
	if e := q.Parse(b.Bytes(), h1.Limits{}); e != h1.OK || q.N == 0 {
		return nil, fmt.Errorf("skein refuses this request: %s", e.Meaning())
	}
	return q, nil
}

// counted returns the backends whose servers a condition counts.
func counted(c *config.Config, when *config.Cond) (all []*config.Backend) {
	if when == nil {
		return nil
	}
	if when.Op == config.HasServers {
		return []*config.Backend{c.Backend(when.Value)}
	}
	for _, arg := range when.Args {
		all = append(all, counted(c, arg)...)
	}
	return all
}

// misses reports whether a route with only the conditions of route would not take the request.
func misses(c *config.Config, f *config.Frontend, route config.Route, r *Request, conn *admission.Connection) bool {
	route.Name, route.Respond = "one", &config.Respond{Status: 204}
	front := *f
	front.Rules = nil
	front.Routes, front.Passages, front.Backend, front.Auth, front.Limits, front.Pages = []*config.Route{&route}, nil, "", "", nil, nil
	p, err := r.compile(&config.Config{Frontends: []*config.Frontend{&front}, Backends: counted(c, route.When), Lists: c.Lists, VIPs: c.VIPs, TextMaps: c.TextMaps})
	if err != nil {
		return false
	}
	q, err := parse(r)
	if err != nil {
		return false
	}
	p.Frontends[0].ToHTTPS = 0 // The request has got past the redirect.
	var v admission.Verdict
	admission.Decide(p.Frontends[0], conn, q, &v)
	return v.Action.Name != "one"
}

// missedHosts returns a function that reports whether the hosts of a route of f lack that of a
// request to site. Thousands of routes may belong to other sites, so they are first tried at once.
func missedHosts(c *config.Config, f *config.Frontend, site *config.Site, r *Request, conn *admission.Connection) func(*config.Route) bool {
	isForeign := func(o *config.Route) bool { return o.Site != nil && o.Site != site }
	missesAllForeign := sync.OnceValue(func() bool {
		var all config.Route
		for _, o := range f.Routes {
			if isForeign(o) {
				all.Hosts = append(all.Hosts, o.Hosts...)
			}
		}
		return misses(c, f, all, r, conn)
	})
	return func(o *config.Route) bool {
		return isForeign(o) && missesAllForeign() || misses(c, f, config.Route{Hosts: o.Hosts}, r, conn)
	}
}

// lacks finds what of a route does not match, by having routes decide that have one of its words each.
func lacks(c *config.Config, f *config.Frontend, o *config.Route, r *Request, conn *admission.Connection, missesHost func(*config.Route) bool) (words []string) {
	one := func(word string, route config.Route) {
		if misses(c, f, route, r, conn) {
			words = append(words, word)
		}
	}
	if len(o.Hosts) > 0 && missesHost(o) {
		words = append(words, "host")
	}
	if len(o.Paths) > 0 {
		one("path", config.Route{Paths: o.Paths})
	}
	if len(o.Methods) > 0 {
		one("method", config.Route{Methods: o.Methods})
	}
	for _, h := range o.Headers {
		one("header "+h.Name, config.Route{Headers: []config.Pair{h}})
	}
	for _, h := range o.Queries {
		one("query "+h.Name, config.Route{Queries: []config.Pair{h}})
	}
	for _, h := range o.Cookies {
		one("cookie "+h.Name, config.Route{Cookies: []config.Pair{h}})
	}
	if o.When != nil {
		one("when", config.Route{When: o.When})
	}
	return words
}

// plain reports whether a word of lacks is one that cannot have a secret.
func plain(word string) bool { return word == "host" || word == "path" || word == "method" }

// usesSecret reports whether a route compares with a secret.
func usesSecret(c *config.Config, o *config.Route) bool { return SecretOperands(c, o) != nil }

// SecretOperands returns the parts of a request that a route compares with a secret. Without its
// value, a configuration has there what was written.
func SecretOperands(c *config.Config, o *config.Route) (all []config.Operand) {
	add := func(left config.Operand, value string) {
		if slices.ContainsFunc(c.Secrets, func(u config.SecretUse) bool { return strings.Contains(value, u.String()) }) {
			all = append(all, left)
		}
	}
	var walk func(*config.Cond)
	walk = func(when *config.Cond) {
		add(when.Left, when.Value)
		for _, arg := range when.Args {
			walk(arg)
		}
	}
	if o.When != nil {
		walk(o.When)
	}
	for field, pairs := range map[config.Field][]config.Pair{config.FieldHeader: o.Headers, config.FieldQuery: o.Queries, config.FieldCookie: o.Cookies} {
		for _, p := range pairs {
			add(config.Operand{Field: field, Name: strings.ToLower(p.Name)}, p.Value)
		}
	}
	return all
}
