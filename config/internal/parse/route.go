package parse

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxBody bounds the fixed body of a respond block: it lives in memory once per plan and travels in one write.
const maxBody = limits.BodyBytes

func (p *Parser) route(f *config.Frontend, c *hclsyntax.Block, names map[string]hcl.Range) {
	r := &config.Route{Name: p.Name(c, "api"), Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("route %q of frontend %q", r.Name, f.Name))
	p.ranges[r] = b.Header
	p.onlyRoute(f, c, r.Name, names)
	if p.Origins[c] != "" {
		b.Short = expand.ShortRouteWords
	}

	p.matchers(b, r)
	p.action(b, r)
	if r.Drop != config.Answered {
		p.dropsAll(b)
		b.Done()
		f.Routes = append(f.Routes, r)
		return
	}
	r.RequestHeaders = p.headerEdits(b, "request_headers")
	r.ResponseHeaders = p.headerEdits(b, "response_headers")
	r.ServerCookies = p.serverCookies(b)
	answers := b.Has("redirect") || len(b.All("respond")) > 0
	if answers {
		b.Each("server_cookies", func(rng hcl.Range) {
			p.Errorf(rng, "delete it: no server sets a cookie here", `"server_cookies" has no effect in a route without a backend`)
		})
		b.Each("request_headers", func(rng hcl.Range) {
			p.Errorf(rng, "no server gets the request", `"request_headers" has no effect in a route without a backend`)
		})
		b.Each("priority", func(rng hcl.Range) {
			p.Errorf(rng, "delete it: only requests to servers wait in a queue", `"priority" has no effect in a route without a backend`)
		})
		b.Each("bandwidth", func(rng hcl.Range) {
			p.Errorf(rng, "delete it: it limits only responses of servers and files", `"bandwidth" has no effect in a route without a backend`)
		})
		for _, word := range []string{"compression", "compression_types", "compression_minimum"} {
			b.Each(word, func(rng hcl.Range) {
				p.Errorf(rng, "delete it: only responses of servers and files are compressed", "%q has no effect in a route without a backend", word)
			})
		}
	}
	r.Limits = p.limits(b)
	r.Priority = p.priority(b, f.Priority)
	r.Bandwidth = p.bandwidth(b, f.Bandwidth)
	r.NeedsCertificate = p.wantsCertificate(b, f)
	r.Pages = p.pages(b, nil)
	r.Compression = p.compression(b, f.Compression)
	if answers {
		p.noCacheIn(b)
		b.Silent = append(b.Silent, "cache")
	} else {
		r.Cache = p.cache(b, f.Cache)
	}
	r.Auth, config.NotesOfRoute(r).Sets = p.auth(b), singleValuesOf(b)
	settings.RouteSettings.Read(b, r)
	b.Misplaced("list", "a route has no list", `write when = in_list(client, "NAME")`)
	r.Rewrite = p.rewrite(b)
	if r.Internal {
		p.validateInternalRoute(b, r)
	}
	b.Misplaced("timeouts", `"timeouts" cannot be set for a route`, "set them in a rule, in the frontend or in the backend")
	b.Done()
	f.Routes = append(f.Routes, r)
}

// validateInternalRoute checks a route to which only servers can send requests.
func (p *Parser) validateInternalRoute(b *syntax.Body, r *config.Route) {
	if r.Backend == "" {
		p.Errorf(b.ValueRange("internal"), `write backend = "NAME"`, "an internal route needs one backend")
	}
	for _, word := range []string{"auth", "limit", "client_certificate"} {
		b.Each(word, func(rng hcl.Range) {
			p.Errorf(rng, "write it in the route of the server that sends X-Accel-Redirect", "%q has no effect in an internal route", word)
		})
	}
}

// matchers reads what a request must have for the route to take it.
func (p *Parser) matchers(b *syntax.Body, r *config.Route) {
	if e := b.Attr("host"); e != nil {
		for _, t := range p.Strs(e, `"host"`) {
			if h, ok := p.host(t); ok {
				r.Hosts = append(r.Hosts, h)
			}
		}
	}
	if e := b.Attr("path"); e != nil {
		for _, t := range p.Strs(e, `"path"`) {
			if v, ok := p.path(t); ok {
				r.Paths = append(r.Paths, v)
			}
		}
	}
	if e := b.Attr("method"); e != nil {
		for _, t := range p.Strs(e, `"method"`) {
			if p.method(t) {
				r.Methods = append(r.Methods, t.Value)
			}
		}
	}
	for _, m := range []struct {
		word string
		to   *[]config.Pair
	}{{"header", &r.Headers}, {"query", &r.Queries}, {"cookie", &r.Cookies}} {
		e := b.Attr(m.word)
		if e == nil {
			continue
		}
		seen := map[string]bool{}
		for _, kv := range p.confidentialMap(e, fmt.Sprintf("%q", m.word), fieldSecret) {
			name := kv.Key.Value
			if m.word == "header" {
				if !p.headerOperand(kv.Key) || !p.HeaderValue(kv.Value) {
					continue
				}
				name = strings.ToLower(name)
			}
			if m.word == "cookie" && !p.cookieName(kv.Key) {
				continue
			}
			if seen[name] {
				p.Errorf(kv.Key.Range, "to match one of several values, write a condition: when = one_of("+m.word+"[\""+name+"\"], [\"a\", \"b\"])",
					"%q is written twice, and one request cannot match both", kv.Key.Value)
				continue
			}
			p.Seen(kv.Value)
			seen[name] = true
			*m.to = append(*m.to, config.Pair{Name: name, Value: kv.Value.Value})
		}
	}
	if e := b.Attr("when"); e != nil {
		r.When = p.condition(e)
	}
}

// host reads a host to match.
func (p *Parser) host(t syntax.Text) (string, bool) {
	h, wrong, hint := config.ReadHost(t.Value)
	if wrong != "" {
		p.Errorf(t.Range, hint, "%s", wrong)
	}
	return h, wrong == ""
}

// path reads a path to match, as clients send it.
func (p *Parser) path(t syntax.Text) (string, bool) {
	v, wrong, hint := config.ReadPath(t.Value)
	if wrong != "" {
		p.Errorf(t.Range, hint, "%s", wrong)
		return "", false
	}
	p.Seen(t)
	return v, true
}

func (p *Parser) method(t syntax.Text) bool {
	v := config.Tidy(t.Value)
	if !syntax.IsToken(t.Value) || strings.ToUpper(t.Value) != t.Value {
		hint := methodHint(v)
		if up := strings.ToUpper(v); hint == "" && syntax.IsToken(up) {
			hint = fmt.Sprintf("methods are case-sensitive: write %q", up)
		}
		p.Errorf(t.Range, hint, "%q is not a method", t.Value)
		return false
	}
	if hint := methodHint(v); hint != "" {
		p.never(t.Range, hint, "%q is not a method of HTTP", t.Value)
	}
	return true
}

// methodHint says how to write several methods, or all of them; "" when v is one. Methods may have other characters than letters, digits, "-"
// and "_", but none has.
func methodHint(v string) string {
	if v == "*" || strings.EqualFold(v, "any") || strings.EqualFold(v, "all") {
		return "delete method: then every method matches"
	}
	odd := func(r rune) bool { return !syntax.WordByte(byte(r)) || r >= 0x80 }
	if strings.IndexFunc(v, odd) < 0 {
		return ""
	}
	words := strings.FieldsFunc(strings.ToUpper(v), odd)
	if len(words) == 0 || len(words) > 16 {
		return `for example: ["GET", "POST"]`
	}
	return "write " + config.QuoteAll(words)
}

// headerOperand checks the name of a header to match.
func (p *Parser) headerOperand(t syntax.Text) bool {
	if !p.HeaderName(t) {
		return false
	}
	if strings.EqualFold(t.Value, "host") {
		p.Errorf(t.Range, `match it with host = "www.example.com", or with host in a condition`, "the host cannot be matched as a header")
		return false
	}
	return true
}

func (p *Parser) cookieName(t syntax.Text) bool {
	if !syntax.IsToken(t.Value) {
		p.Errorf(t.Range, "a name has letters, digits, and !#$%&'*+-.^_`|~", "%q cannot be the name of a cookie", t.Value)
		return false
	}
	return true
}

// action reads what is done with a request: exactly one of backend, split, redirect, respond and drop.
func (p *Parser) action(b *syntax.Body, r *config.Route) {
	r.Backend, r.Map = p.destination(b)
	r.Split = p.split(b)
	redirect, status := b.Attr("redirect"), b.Attr("status")
	if redirect != nil {
		r.Redirect, r.Location = p.redirect(redirect, status)
	} else if status != nil {
		p.Errorf(b.NameRange("status"), `in a route, "status" is that of a redirect; for a response write respond { status = 404 }`, `"status" needs a redirect`)
	}
	respond := b.Plain("respond")
	if respond != nil {
		r.Respond, r.Body = p.respond(respond)
	}
	r.Drop = p.dropped(b)
	var said []string
	var at hcl.Range
	for _, a := range []struct {
		word string
		is   bool
		rng  hcl.Range
	}{{"backend", b.Has("backend"), b.NameRange("backend")}, {"split", b.Has("split"), b.NameRange("split")}, {"redirect", redirect != nil, b.NameRange("redirect")}, {"drop", b.Has("drop"), b.NameRange("drop")}, {"respond", respond != nil, b.Header}} {
		if !a.is {
			continue
		}
		if a.word == "respond" {
			a.rng = respond.Header
		}
		said = append(said, a.word)
		at = a.rng
	}
	switch {
	case len(said) == 0:
		b.Lacks([]string{"backend", "redirect", "respond"}, `write backend = "NAME", redirect = "/new" or respond { status = 404 }`, "%s has no action", b.What)
	case len(said) > 1:
		p.Errorf(at, "write only one of them", "%s has both %s", b.What, strings.Join(said, " and "))
	}
}

func (p *Parser) redirect(e, status hclsyntax.Expression) (*config.Redirect, *config.Text) {
	r := &config.Redirect{Status: 302}
	if status != nil {
		r.Status = cmp.Or(p.redirectStatus(status, `"status"`), r.Status)
	}
	v, t, ok := p.mappedText(e, `"redirect"`)
	if !ok {
		return r, nil
	}
	p.Seen(syntax.Text{Value: v, Range: e.Range()})
	p.warnPlaceholders(v, t, e.Range(), groupsAreMistakes)
	to := ""
	if t == nil {
		v = syntax.AsciiURL(v)
		to = v
	} else {
		for variant := range t.Variants() {
			for i := range variant.Parts {
				variant.Parts[i].Literal = syntax.AsciiURL(variant.Parts[i].Literal)
			}
			addScheme(variant)
			if t.Map != nil && sampleText(variant) != "" && !isTarget(sampleTarget(variant), true) {
				p.Warnf(e.Range(), targetHint, "with an entry of map %q, the target is %s, which is neither a path nor a URL", t.Map.Name, variant)
			} else if t.Map != nil && t.Parts[0].Literal != "/" && lacksScheme(variant) {
				p.Warnf(e.Range(), `begin the target with "https://", or with one slash for a path`,
					"with an entry of map %q, the target is %s, which skein sends as a path on the same host", t.Map.Name, variant)
			}
		}
		v = strings.Trim(t.String(), `"`)
		to = sampleTarget(t)
	}
	r.Location = v
	if v == "https" {
		p.Errorf(e.Range(), `write it in the frontend, for all requests to its http ports. In a route, write the whole URL: `+
			`redirect = "https://${host}${uri}"`, `redirect = "https" does not work in a route`)
		return r, t
	}
	if !isTarget(to, t != nil) {
		p.Errorf(e.Range(), targetHint, "%q is not a target for a redirect", v)
	}
	return r, t
}

const targetHint = `write a path as in "/new", or a URL as in "https://www.example.com/"`

// isTarget reports whether a redirect can lead there. Only a text with values may begin with "//".
func isTarget(to string, hasValues bool) bool {
	u, err := url.Parse(to)
	if err != nil || !config.Visible(to) {
		return false
	}
	absolute := (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	return absolute || strings.HasPrefix(to, "/") && (hasValues || !strings.HasPrefix(to, "//"))
}

// sampleTarget returns an example of t. A value at its beginning may be a whole path.
func sampleTarget(t *config.Text) string {
	if f := t.Parts[0].Value.Field; f == config.FieldHeader || f == config.FieldQuery || f == config.FieldCookie || f == config.FieldMap {
		return "/" + sampleText(t)
	}
	return sampleText(t)
}

// addScheme completes a target such as "//example.com${uri}". The engine takes leading slashes for
// a path, since a client may have sent them.
func addScheme(t *config.Text) {
	if len(t.Parts) < 2 {
		return
	}
	host, found := strings.CutPrefix(t.Parts[0].Literal, "//")
	if found && (strings.Trim(host, "/") != "" || t.Parts[1].Value.Field == config.FieldHost) {
		t.Parts[0].Literal = "://" + host
		t.Parts = slices.Insert(t.Parts, 0, config.TextPart{Value: config.Operand{Field: config.FieldScheme}})
	}
}

// lacksScheme reports whether t is a fixed target such as "//example.com/", which addScheme leaves.
func lacksScheme(t *config.Text) bool {
	return len(t.Parts) == 1 && strings.HasPrefix(t.Parts[0].Literal, "//") && strings.Trim(t.Parts[0].Literal, "/") != ""
}

// redirectStatus reads the status of a redirect; 0: it is none.
func (p *Parser) redirectStatus(e hclsyntax.Expression, what string) int {
	n, ok := p.Integer(e, what, 100, 599)
	switch {
	case !ok:
		return 0
	case n == 301, n == 302, n == 303, n == 307, n == 308:
		return n
	}
	p.Errorf(e.Range(), "one of 301, 302, 303, 307, 308", "%d is not the status of a redirect", n)
	return 0
}

func (p *Parser) respond(b *syntax.Body) (*config.Respond, *config.Text) {
	r := &config.Respond{}
	var t *config.Text
	if e := b.Attr("status"); e != nil {
		r.Status, _ = p.Integer(e, `"status"`, 200, 599)
	} else {
		p.Errorf(b.Header, "write status = 404", "%s has no status", b.What)
	}
	if e := b.Attr("body"); e != nil {
		r.Body, t, _ = p.mappedText(e, `"body"`)
		p.warnPlaceholdersInBody(r.Body, t, e.Range())
		if len(r.Body) > maxBody {
			p.Errorf(e.Range(), "use a server for long responses", "the body has %d bytes, more than %d", len(r.Body), maxBody)
		}
		if r.Body != "" && (r.Status == 204 || r.Status == 205 || r.Status == 304) {
			p.Errorf(e.Range(), "", "a response with status %d has no body", r.Status)
		}
		if r.Body != "" {
			r.ContentType = "text/plain; charset=utf-8"
		}
	}
	if e := b.Attr("page"); e != nil {
		r.Page, _ = p.Boolean(e, `"page"`)
		if r.Page && r.Status != 0 && r.Status < 400 {
			p.Errorf(e.Range(), "delete this line", "a page needs a status from 400 to 599, not %d", r.Status)
		}
	}
	r.Delay = p.delay(b)
	if e := b.Attr("content_type"); e != nil {
		if r.ContentType = p.contentType(e); !b.Has("body") {
			p.Errorf(b.NameRange("content_type"), "", `"content_type" needs a body`)
		}
	}
	b.Done()
	return r, t
}

var pathSteps = []string{
	string(config.PathAsSent), string(config.PathDecode), string(config.PathDecodeSlashes), string(config.PathDecodeBackslashes),
	string(config.PathDropParameters), string(config.PathMergeSlashes), string(config.PathResolveDots),
	string(config.PathRunScripts), string(config.PathIgnoreFinalSlash),
}

// readsPaths reads how the servers of be interpret paths.
func (p *Parser) readsPaths(b *syntax.Body, be *config.Backend) (steps []config.PathStep) {
	e := b.Attr("reads_paths")
	if e == nil {
		return nil
	}
	if be.FastCGI != nil {
		p.Errorf(e.Range(), "delete it", "%s uses FastCGI, so skein finds the script for a path itself", b.What)
		return nil
	}
	words := p.Strs(e, `"reads_paths"`)
	for _, t := range words {
		step := config.PathStep(t.Value)
		switch {
		case !slices.Contains(pathSteps, t.Value):
			p.Errorf(t.Range, syntax.DidYouMean(t.Value, pathSteps, "the steps are"), "unknown step %q", t.Value)
		case step == config.PathAsSent && len(words) > 1:
			p.Errorf(t.Range, "delete it", "%q disables all steps, so it must be the only value", t.Value)
		}
		steps = append(steps, step)
	}
	return steps
}

// maxShares bounds the backends of one split: a request looks for the one to which its client is bound.
const maxShares = limits.SplitBackends

// split reads which part of a route's requests goes to which backend.
func (p *Parser) split(b *syntax.Body) []config.Share {
	e := b.Attr("split")
	if e == nil {
		return nil
	}
	var all []config.Share
	sum, written := 0, 0
	p.EachOf(e, `"split"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
		written++
		n, ok := p.Integer(value, what, 0, limits.SplitWeight)
		if !ok {
			return
		}
		p.refer(toBackend, key, b.What)
		for _, s := range all {
			if s.Backend == key.Value {
				p.Errorf(key.Range, "write it once, with the sum of the weights", "%q is written twice", key.Value)
			}
		}
		all = append(all, config.Share{Backend: key.Value, Weight: n})
		sum += n
	})
	switch {
	case len(all) < written: // reported
	case len(all) == 1:
		p.Errorf(e.Range(), fmt.Sprintf("write backend = %q", all[0].Backend), `"split" has one backend`)
	case len(all) > maxShares:
		p.Errorf(e.Range(), "", `"split" has %d backends, more than %d`, len(all), maxShares)
	case len(all) > 0 && sum == 0:
		p.Errorf(e.Range(), "write split = { stable = 95, canary = 5 }", "all weights are 0")
	}
	return all
}
