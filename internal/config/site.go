package config

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// Site is a site on one of its frontends. Its routes are among those of the frontend, and have the
// settings that they inherit from it, except for the changes of headers.
type Site struct {
	Name         string
	Label        string   // Its first address as written, such as ":8080"; "": Name shows that.
	Hosts        []string // nil: It has all hosts that no other site has.
	Certificates []string // Its hosts get these first.
	Plain        bool     // The frontend's redirect to https leaves it out.
	Passthrough  string   // This backend gets its TLS connections undecrypted; "": skein terminates TLS.

	// These apply after the frontend's, and before those of a route.
	RequestHeaders, ResponseHeaders HeaderEdits

	// IdentityScope is the value of identity_headers: "site", "frontend", or "" if it is not written.
	IdentityScope string
	// Withheld are the identity headers that no client can send to its hosts, in lower case.
	Withheld []string

	Pages []*Page // Its routes have them too.

	Log       *Log   // Its requests go there, and not to Config.Log; nil: It has none of its own.
	NamedLogs []*Log // See Config.LogsOf.
	NoLog     bool
	setsLog   bool

	trafficName string // See SeparateTraffic; "": Its traffic has the usual name.

	Pos Pos
}

// DisplayName returns the name under which messages and tables show the site.
func (s *Site) DisplayName() string { return cmp.Or(s.Label, s.Name) }

// Sites returns the sites of f, in the order in which they match.
func (f *Frontend) Sites() (all []*Site) {
	for _, r := range f.Routes {
		if r.Site != nil && (all == nil || all[len(all)-1] != r.Site) {
			all = append(all, r.Site)
		}
	}
	return all
}

// HeaderEdits returns what frontend, site and route change in the heads of r, in this order.
func (f *Frontend) HeaderEdits(r *Route) (request, response []HeaderEdits) {
	if s := r.Site; s != nil {
		return []HeaderEdits{f.RequestHeaders, s.RequestHeaders, r.RequestHeaders},
			[]HeaderEdits{f.ResponseHeaders, s.ResponseHeaders, r.ResponseHeaders}
	}
	return []HeaderEdits{f.RequestHeaders, r.RequestHeaders}, []HeaderEdits{f.ResponseHeaders, r.ResponseHeaders}
}

// SiteIndex finds the site of a host. The zero value has no sites.
type SiteIndex struct {
	byHost map[string]*Site // A wildcard is there without its star.
}

// IndexSites returns the index of sites. Of two with the same host, the first has it.
func IndexSites(sites []*Site) SiteIndex {
	x := SiteIndex{map[string]*Site{}}
	for _, s := range slices.Backward(sites) {
		if s.Hosts == nil {
			x.byHost[""] = s
		}
		for _, host := range s.Hosts {
			x.byHost[strings.TrimPrefix(host, "*")] = s
		}
	}
	return x
}

// Of returns the site of a host in lower case, or nil. It allocates nothing.
func (x SiteIndex) Of(host []byte) *Site {
	if len(host) > 0 && host[0] != '.' {
		if s := x.byHost[string(host)]; s != nil {
			return s
		}
	}
	for len(host) > 0 {
		dot := bytes.IndexByte(host[1:], '.')
		if dot < 0 {
			break
		}
		host = host[1+dot:]
		if s := x.byHost[string(host)]; s != nil {
			return s
		}
	}
	return x.byHost[""]
}

// DescribeRoute names a route of a frontend for a message, in the words of the configuration.
func (c *Config) DescribeRoute(frontend string, r *Route) string {
	if what := c.WrittenAs[RouteObject(frontend, r.Name)]; what != "" {
		return what
	}
	for _, f := range c.Frontends {
		if f.Name != frontend {
			continue
		}
		if i := slices.IndexFunc(f.Rules, func(rule *Rule) bool { return rule.Name == r.Name }); i >= 0 {
			return f.Rules[i].Title
		}
	}
	return "route " + Quote(r.Name)
}

func RouteObject(frontend, route string) string {
	return "frontend " + Quote(frontend) + " route " + Quote(route)
}

// NoteOwnLog records that the text of s has a setting for its log.
func NoteOwnLog(s *Site) { s.setsLog = true }

// HasOwnLog reports whether the text of s has a setting for its log.
func HasOwnLog(s *Site) bool { return s.setsLog }

// IdentityHeaders returns the headers in which a login and these changes tell servers who a client
// is, in lower case. Authorization and Cookie are none, because servers verify them themselves.
func (c *Config) IdentityHeaders(auth string, edits ...HeaderEdits) (names []string) {
	for _, a := range c.ForwardAuths {
		if a.Name == auth {
			names = append(names, a.CopyHeaders...)
		}
	}
	for _, e := range edits {
		for _, h := range slices.Concat(e.SetText, e.AddText) {
			if h.Text.Tells(FieldCertificate) || h.Text.Tells(FieldUser) {
				names = append(names, h.Name)
			}
		}
	}
	for i := range names {
		names[i] = strings.ToLower(names[i])
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "authorization" || name == "cookie" })
}

// Union returns the names of all lists, sorted and each once.
func Union(lists ...[]string) []string {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

func TestsClient(when *Cond, negated bool) bool {
	for c, not := range when.Comparisons() {
		if c.Left.Field == FieldClient && not == negated {
			return true
		}
	}
	return false
}
