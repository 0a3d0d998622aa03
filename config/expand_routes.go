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
		if hasSettings(written) {
			s.likeRules[s.site.Labels[0]+"."+r.Labels[0]] = label
		}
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
			hint := "write it where the servers are"
			if word == "timeouts" && c != s.site {
				hint = fmt.Sprintf("write it in a rule: rule %q { timeouts { ... } }", written.Labels[0])
			}
			b.each(word, func(at hcl.Range) {
				s.errorf(at, hint, "%q is for servers, and %s has none of its own", word, what)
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
	s.defaultTunnel(be, slices.ContainsFunc(s.frontends, func(f string) bool { return s.frontendHas(f, boundsTunnels) }))
	s.refuseClientTimeouts(be)
	s.defaultCheck(be)
	s.listServers(be, s.passesThrough(c))
	s.describeServers(be)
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

// siteTunnel is how long a WebSocket of a site may be idle, unless the text has a timeout for that.
const siteTunnel = "1h"

// boundsTunnels reports whether a block has a timeout that ends idle WebSockets.
func boundsTunnels(c *hclsyntax.Block) bool {
	return slices.ContainsFunc(c.Body.Blocks, func(t *hclsyntax.Block) bool {
		return t.Type == "timeouts" && hasWord(t, "tunnel", "server", "client")
	})
}

func (s *siteRoutes) refuseClientTimeouts(be *hclsyntax.Block) {
	if !hasWord(be, "timeouts") {
		return
	}
	t := s.editable(be, "timeouts")
	for _, word := range []string{"headers", "client", "handshake"} {
		if e := takeValue(t, word); e != nil {
			s.errorf(e.Range(), sharedHint(fmt.Sprintf("timeouts { %s = %s }", word, s.textOf(e))), "the timeout %q is the same for all sites of a port", word)
		}
	}
}

// describeServers notes how the servers of be are written.
func (s *siteRoutes) describeServers(be *hclsyntax.Block) {
	for _, c := range be.Body.Blocks {
		if (c.Type == "server" || c.Type == "servers") && len(c.Labels) == 1 {
			server := " server " + quote(c.Labels[0])
			s.writtenAs["backend "+quote(be.Labels[0])+server] = s.origins[be] + server
		}
	}
}

// restrict replaces allow and deny of a site or route by a route that refuses the other clients.
func (s *siteRoutes) restrict(c *hclsyntax.Block, name string) {
	word := "deny"
	if hasWord(c, "allow") {
		word = "allow"
	}
	refused := s.refusedClients(takeValue(c, "allow"), takeValue(c, "deny"))
	if refused == nil {
		return
	}
	r := s.block(c, s.origins[c]+" "+word, "route", s.freeName(name))
	r.TypeRange, r.LabelRanges = refused.Range(), []hcl.Range{refused.Range()}
	if c != s.site {
		copyWords(r, c, matcherWords...)
		copyWords(r, c, "page")
		for _, headers := range s.read(c, "").all("response_headers") {
			if s.isTrue(valueOf(headers, "always"), "always") {
				r.Body.Blocks = append(r.Body.Blocks, headers)
			}
		}
		refused = s.joined(valueOf(c, "when"), "&&", refused)
	}
	setWord(r, "when", refused)
	hasLogin := func(f string) bool { return s.frontendHas(f, having("auth")) }
	if hasWord(s.site, "auth") && !slices.ContainsFunc(s.frontends, hasLogin) {
		s.setStrings(r, "auth", noUsers) // Otherwise refused clients could try passwords.
	}
	respond := s.nest(r, "respond")
	s.setNumber(respond, "status", 403)
	s.setBool(respond, "page", true)
	s.add(r)
}

// refusedClients returns the condition that allow or deny keeps a client out. Either may be nil,
// and the result is nil if both are.
func (m *syntaxMaker) refusedClients(allow, deny hclsyntax.Expression) hclsyntax.Expression {
	refused := m.clients(deny, "deny")
	if allowed := m.clients(allow, "allow"); allowed != nil {
		return m.joined(refused, "||", m.not(allowed))
	}
	return refused
}

// clients returns the condition that a client is in one of the networks and lists of e, or nil.
func (m *syntaxMaker) clients(e hclsyntax.Expression, word string) (in hclsyntax.Expression) {
	if e == nil {
		return nil
	}
	lists, networks := m.listsAndNetworks(e, word)
	if word == "allow" && networks == nil {
		m.allowLists = append(m.allowLists, lists)
	}
	for _, t := range lists {
		in = m.joined(in, "||", m.clientIn("in_list", m.quoted(t)))
	}
	if networks != nil {
		in = m.joined(in, "||", m.clientIn("in_cidr", m.list(networks, e.Range())))
	}
	return in
}

func (m *syntaxMaker) listsAndNetworks(e hclsyntax.Expression, word string) (lists, networks []text) {
	for _, t := range m.strs(e, quote(word)) {
		if goodName(t.string) && strings.Trim(t.string, "0123456789.") != "" {
			lists = append(lists, t)
		} else {
			networks = append(networks, t)
		}
	}
	return lists, networks
}
