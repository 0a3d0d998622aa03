package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

var (
	// backendWords are the words of a backend, which a site and its routes can have too.
	backendWords = backendSettings.without(notInSite).words()
	matcherWords = []string{"host", "path", "method", "header", "query", "cookie"}
	actionWords  = []string{"backend", "split", "redirect", "respond", "drop"}

	// restWords are those of a site that need a route of their own.
	restWords = []string{"split", "redirect", "status", "respond", "drop", "rewrite"}

	// No long form has these words.
	shortRouteWords = slices.Concat(backendWords, []string{"allow", "deny"})
	shortSiteWords  = slices.Concat(shortRouteWords, restWords, []string{"vip", "bind"})
)

// siteRoutes expands what one site does with its requests.
type siteRoutes struct {
	*expansion
	site      *hclsyntax.Block // It is the long form.
	frontends []string
	names     map[string]bool // Its routes have these.
	backends  []*hclsyntax.Block
}

// expand takes the short words out of the site, and makes routes and backends of them.
func (s *siteRoutes) expand(written *hclsyntax.Block) {
	c, what := s.site, s.origins[s.site]
	routes := s.block(c, what, "site")
	moveWords(routes, c, "route")
	for _, r := range routes.Body.Blocks {
		s.names[strings.Join(r.Labels, " ")] = true
	}
	timeouts := s.block(c, what, "site")
	if slices.ContainsFunc(routes.Body.Blocks, hasServers) {
		moveWords(timeouts, c, "timeouts")
	}
	s.describe(c.Labels[0], what)
	s.backend(c, written, timeouts, c.Labels[0])
	s.restrict(c, "denied")
	rest := s.block(c, what, "route", s.freeName("default"))
	moveWords(rest, c, restWords...)
	copyWords(rest, c, "backend")
	for _, r := range routes.Body.Blocks {
		s.route(r, rest, timeouts)
	}
	if hasWord(rest, restWords...) {
		takeValue(c, "backend")
		s.add(rest)
	}
}

// route adds the long form of a route. Without an action it has that of rest.
func (s *siteRoutes) route(written, rest, timeouts *hclsyntax.Block) {
	if len(written.Labels) != 1 {
		s.site.Body.Blocks = append(s.site.Body.Blocks, written) // The parser reports it.
		return
	}
	label := written.Labels[0]
	r := s.copyOf(written, s.origins[s.site]+" route "+quote(label), label)
	if strings.HasPrefix(label, "/") {
		if e := valueOf(r, "path"); e != nil {
			s.errorf(e.Range(), `give the route a name, as in route "api", and list all paths in path`, "route %q has a second path", label)
		}
		r.Labels[0] = s.freeName(label)
		setWord(r, "path", s.quoted(text{label, r.LabelRanges[0]}))
	}
	s.backend(r, written, timeouts, asName(s.site.Labels[0]+"."+r.Labels[0]))
	s.restrict(r, r.Labels[0]+"-denied")
	if !hasWord(r, actionWords...) {
		s.onlySettings[s.site.Labels[0]+"."+r.Labels[0]] = hasSettings(r)
		copyWords(r, rest, append(slices.Clone(restWords), "backend")...)
	}
	s.add(r)
}

// hasSettings reports whether a route has more than its conditions.
func hasSettings(r *hclsyntax.Block) bool {
	for word := range r.Body.Attributes {
		if word != "when" && !slices.Contains(matcherWords, word) {
			return true
		}
	}
	return len(r.Body.Blocks) > 0
}

func (s *siteRoutes) add(r *hclsyntax.Block) {
	s.site.Body.Blocks = append(s.site.Body.Blocks, r)
	s.describe(s.site.Labels[0]+"."+r.Labels[0], s.origins[r])
}

// describe notes how the route of that full name is written.
func (s *siteRoutes) describe(route, what string) {
	for _, f := range s.frontends {
		s.writtenAs[routeObject(f, route)] = what
	}
}

// freeName returns a name like text that no route of the site has.
func (s *siteRoutes) freeName(text string) string {
	if text == "/" {
		text = "root"
	}
	name := asName(text)
	for n := 2; s.names[name]; n++ {
		name = asName(fmt.Sprint(text, " ", n))
	}
	s.names[name] = true
	return name
}

func hasServers(c *hclsyntax.Block) bool { return hasWord(c, "servers", "server") }

// backend moves the words of a backend out of a site or route c, and makes c name that backend.
// Servers without timeouts of their own get those in timeouts.
func (s *siteRoutes) backend(c, written, timeouts *hclsyntax.Block, name string) {
	what := s.origins[c]
	be := s.block(c, what, "backend", name)
	moveWords(be, c, backendWords...)
	if !hasServers(be) && !hasWord(be, "files") {
		b := s.read(be, what)
		for _, word := range backendWords {
			b.each(word, func(at hcl.Range) {
				s.errorf(at, "write it where the servers are", "%q is for servers, and %s has none of its own", word, what)
			})
		}
		return
	}
	if i := slices.IndexFunc(actionWords, func(w string) bool { return hasWord(c, w) }); i >= 0 {
		s.errorf(s.read(c, what).wordRange(actionWords[i]), "write a route for one of them", "%s has servers or files, and also %q", what, actionWords[i])
		return
	}
	use := func(be *hclsyntax.Block) {
		s.backends = append(s.backends, be)
		s.setStrings(c, "backend", be.Labels[0])
		s.writtenAs["backend "+quote(be.Labels[0])] = what
	}
	use(be)
	if !hasServers(be) {
		return
	}
	s.owners[name] = written
	copyWords(be, timeouts, "timeouts")
	if !s.checked && !hasWord(be, "check") {
		s.nest(be, "check", "tcp")
	}
	s.servers(be)
	if i := slices.IndexFunc(be.Body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == "files" }); i >= 0 {
		first := s.block(c, what, "backend", asName(name+".files"))
		files, from := s.nest(first, "files"), be.Body.Blocks[i]
		s.setStrings(files, "otherwise", name)
		for word, a := range from.Body.Attributes {
			files.Body.Attributes[word] = a
		}
		files.Body.Blocks = from.Body.Blocks
		be.Body.Blocks = slices.Delete(be.Body.Blocks, i, i+1)
		use(first)
	}
}

// servers replaces the list of servers in be by a block for each.
func (s *siteRoutes) servers(be *hclsyntax.Block) {
	if e := takeValue(be, "servers"); e != nil {
		all, secure := s.strs(e, `"servers"`), 0
		for _, t := range all {
			address, https := withoutScheme(t.string)
			if https {
				secure++
			}
			server := s.nest(be, "server", ServerName(address))
			server.TypeRange, server.LabelRanges = t.rng, []hcl.Range{t.rng}
			setWord(server, "address", s.quoted(text{address, t.rng}))
		}
		if secure > 0 && secure < len(all) {
			s.errorf(e.Range(), `write "https://" before all, or before none`, "only some servers of %s have TLS", s.origins[be])
		}
		if secure > 0 && !hasWord(be, "tls") {
			s.nest(be, "tls")
		}
	}
	for _, c := range be.Body.Blocks {
		if (c.Type == "server" || c.Type == "servers") && len(c.Labels) == 1 {
			server := " server " + quote(c.Labels[0])
			s.writtenAs["backend "+quote(be.Labels[0])+server] = s.origins[be] + server
		}
	}
}

// restrict replaces allow and deny of a site or route by a route that refuses the other clients.
func (s *siteRoutes) restrict(c *hclsyntax.Block, name string) {
	refused, word := s.clients(c, "deny"), "deny"
	if allowed := s.clients(c, "allow"); allowed != nil {
		refused, word = s.joined(refused, "||", s.not(allowed)), "allow"
	}
	if refused == nil {
		return
	}
	r := s.block(c, s.origins[c]+" "+word, "route", s.freeName(name))
	r.TypeRange, r.LabelRanges = refused.Range(), []hcl.Range{refused.Range()}
	if c != s.site {
		copyWords(r, c, matcherWords...)
		refused = s.joined(valueOf(c, "when"), "&&", refused)
	}
	setWord(r, "when", refused)
	hasLogin := func(f string) bool {
		return s.expansion.frontends[f] != nil && hasWord(s.expansion.frontends[f], "auth")
	}
	if hasWord(s.site, "auth") && !slices.ContainsFunc(s.frontends, hasLogin) {
		s.setStrings(r, "auth", noUsers) // Otherwise refused clients could try passwords.
	}
	respond := s.nest(r, "respond")
	s.setNumber(respond, "status", 403)
	s.setBool(respond, "page", true)
	s.add(r)
}

// clients takes networks and names of lists out of c, and returns the condition that a client is
// in one of them. It returns nil if c lacks the word.
func (s *siteRoutes) clients(c *hclsyntax.Block, word string) (in hclsyntax.Expression) {
	e := takeValue(c, word)
	if e == nil {
		return nil
	}
	var networks []text
	for _, t := range s.strs(e, quote(word)) {
		if goodName(t.string) && strings.Trim(t.string, "0123456789.") != "" {
			in = s.joined(in, "||", s.clientIn("in_list", s.quoted(t)))
		} else {
			networks = append(networks, t)
		}
	}
	if networks != nil {
		in = s.joined(in, "||", s.clientIn("in_cidr", s.list(networks, e.Range())))
	}
	return in
}
