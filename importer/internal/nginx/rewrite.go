package nginx

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// direct reads what is done before anybody asks who may come: `return`, `rewrite`, and `if` with one of them.
func (s *site) direct(d directive, when draft.Cond, l location) (rules []draft.Rule) {
	for n, i := range d.inner {
		switch i.name() {
		case "if":
			if d.last("fastcgi_pass").name() != "" && missingProgram(i) {
				s.r.note(i, draft.Changed, "the FastCGI server looks for the program, and responds with 404 if there is none", "")
				continue
			}
			c, err := s.r.condition(l, i.words[1:])
			if err == nil {
				at := l
				at.directive = l.with(i)
				if made := s.direct(directive{no: i.no, file: i.file, words: i.words, inner: i.inner}, draft.And(when, c), at); len(made) > 0 {
					made[0].Above = append(slices.Clone(i.above), made[0].Above...)
					rules = append(rules, made...)
					continue
				}
				if l.path != "" && changes(i) {
					continue
				}
			}
			if closed := s.unknownIf(i, when); closed != nil {
				return append(rules, closed...)
			}
		case "include":
			return append(rules, draft.Closed(place(i), when))
		case "return":
			if there, is := s.jump(i, l, when); is {
				return append(rules, there...)
			}
			if do, ok := s.answer(i, l); ok {
				return append(rules, draft.Rule{Place: place(i), Above: i.above, Name: routeName(l.path, do), When: when, Do: do, With: s.headed(l, do)})
			}
			return append(rules, draft.Closed(place(i), when))
		case "rewrite":
			if !outside(i) && i.arg(3) == "" && slices.ContainsFunc(d.inner[n+1:], endsRequests) {
				s.r.note(i, draft.Decide, "a later `return` or `if` also applies to the new path"+untilDecided, "write the `rewrite` behind it, and import again")
				rules = append(rules, draft.Closed(place(i), draft.And(when, matchingAtMost(i.arg(1)))))
				continue
			}
			if !outside(i) {
				rules = slices.Concat(rules, l.withoutSlash(i, when), s.chained(i, d.inner[n+1:], when))
				if _, err := s.made(i); err != nil || !l.alone(i) {
					rules = append(rules, s.again(i, when, l)...)
				}
				continue
			}
			if do, whole, ok := s.moved(i); ok {
				c := when
				if !whole {
					expr, _ := draft.Expression(draft.EscapedExpression(i.arg(1)))
					c = draft.And(when, draft.Matches("path", expr))
				}
				rules = append(rules, draft.Rule{Place: place(i), Above: i.above, Name: "redirect", When: c, Do: do, With: s.headed(l, do)})
				if whole {
					return rules
				}
			} else {
				rules = append(rules, draft.Closed(place(i), draft.And(when, matchingAtMost(i.arg(1)))))
			}
		}
	}
	return rules
}

// chained closes the requests whose new path a later line changes again, because w has no flag.
func (s *site) chained(w directive, later []directive, when draft.Cond) (rules []draft.Rule) {
	const why, way = "skein changes a path only once, and a later `rewrite` may match the new path", "write one `rewrite` that does both"
	for _, next := range later {
		if w.arg(3) != "" || next.name() != "rewrite" {
			continue
		}
		c, err := test{matches, next.arg(1)}.after(w)
		if err == nil && c.IsAlways() {
			s.r.note(w, draft.Decide, why+untilDecided, way)
		} else if err != nil {
			s.r.note(w, draft.Changed, why, way)
		} else if !c.IsNever() {
			s.r.note(w, draft.Changed, why+": such a request gets 503", way)
		}
		if !c.IsNever() {
			rules = append(rules, draft.Closed(place(w), draft.And(when, matchingAtMost(w.arg(1)), c)))
		}
	}
	return rules
}

var stripsName = draft.Pattern(`^(\^/[\w/-]*\w)\(\.\*\)\$? \$1 break$`)

// withoutSlash refuses the requests of which `rewrite ^/app(.*) $1 break` leaves no valid path.
// skein would add the slash, and /appadmin would then bypass the location for /app/admin.
func (l location) withoutSlash(w directive, when draft.Cond) []draft.Rule {
	m := stripsName().FindStringSubmatch(w.args())
	if pass := l.last("proxy_pass").arg(1); m == nil || pass == "" || strings.Contains(pass, "$") || strings.HasPrefix(l.path, m[1][1:]+"/") {
		return nil
	}
	// A refusal also covers its path with a final slash, which is valid here.
	empty := draft.And(draft.Equal("path", m[1][1:]), draft.Not(draft.Matches("raw_path", "/$")))
	return []draft.Rule{{Place: place(w), Name: "no-path", When: draft.And(when, draft.Or(empty, draft.Matches("path", m[1]+"[^/]"))), Do: draft.Respond{Status: 500}}}
}

// endsRequests reports whether d is a `return`, or an `if` that keeps requests from their servers.
func endsRequests(d directive) bool {
	return d.name() == "return" || d.name() == "if" && refusing(d) && !missingProgram(d)
}

// matchingAtMost is true for every path that an expression may match.
func matchingAtMost(expr string) draft.Cond {
	if wider, ok := draft.Wider(draft.EscapedExpression(expr)); ok {
		return draft.Matches("path", wider)
	}
	return draft.Always
}

// missingProgram reports whether an `if` answers 404 where the file of a program is not there.
func missingProgram(d directive) bool {
	test := strings.Trim(d.args(), "() ")
	return len(d.inner) == 1 && d.last("return").args() == "404" && (strings.HasPrefix(test, "!-f ") || strings.HasPrefix(test, "!-e ")) &&
		(strings.HasSuffix(test, "$fastcgi_script_name") || strings.HasSuffix(test, " $request_filename"))
}

// outside reports whether a `rewrite` sends clients elsewhere.
func outside(d directive) bool {
	return d.arg(3) == "permanent" || d.arg(3) == "redirect" || strings.HasPrefix(d.arg(2), "http://") || strings.HasPrefix(d.arg(2), "https://") || strings.HasPrefix(d.arg(2), "$scheme")
}

// headed are the headers that `add_header` has for an answer of nginx's own: those of errors need the word `always`.
func (s *site) headed(l location, do draft.Action) draft.Change {
	status := 0
	switch do := do.(type) {
	case draft.Respond:
		status = do.Status
	case draft.Redirect:
		status = do.Status
	default:
		return draft.Change{}
	}
	all := slices.DeleteFunc(slices.Clone(s.nearest(l, "add_header")), func(d directive) bool {
		return d.arg(3) != "always" && !slices.Contains([]int{200, 201, 204, 206, 301, 302, 303, 304, 307, 308}, status) || strings.EqualFold(d.arg(1), "Content-Type")
	})
	added := s.added(all)
	if status < 400 {
		added = append(s.expiry(l), added...)
	}
	set := s.moreHeaders(l)
	if len(set) == 0 && !slices.ContainsFunc(added, func(f draft.Field) bool { return f.Always }) {
		for i := range added { // Only a block with `always` can meet another status.
			added[i].NotOnErrors = false
		}
	}
	return draft.Change{Response: draft.Headers{Set: set, Add: added}}
}

func routeName(path string, do draft.Action) string {
	if name := strings.Trim(path, "/^$~*. "); name != "" {
		return name
	}
	if _, is := do.(draft.Redirect); is {
		return "redirect"
	}
	return "answer"
}

// answer reads `return 301 URL`, `return 200 TEXT` and `return URL`.
func (s *site) answer(d directive, l location) (draft.Action, bool) {
	code, err := strconv.Atoi(d.arg(1))
	body := d.arg(2)
	if err != nil {
		code, body = 302, d.arg(1)
	}
	t, err := s.text(body)
	if err != nil && code >= 400 {
		s.r.note(d, draft.Changed, err.Error()+": the response has no text", "")
	} else if err != nil {
		s.r.note(d, draft.Decide, err.Error()+untilDecided, "")
		return nil, false
	}
	if slices.Contains([]int{301, 302, 303, 307, 308}, code) {
		return draft.Redirect{To: t, Status: code}, true
	}
	if code == 444 {
		return draft.Drop{}, true
	}
	do := draft.Respond{Status: min(max(code, 200), 599), Body: t}
	if len(t) > 0 {
		do.ContentType = s.contentType(l)
	}
	return do, true
}

// contentType is what a location says of the type of what it answers by itself; "": nothing, or what packages write for all.
func (s *site) contentType(l location) string {
	for _, h := range s.nearest(l, "add_header") {
		if strings.EqualFold(h.arg(1), "Content-Type") && !strings.Contains(h.arg(2), "$") {
			return h.arg(2)
		}
	}
	for _, d := range l.all("default_type") {
		s.r.done[d.id()] = true
	}
	// nginx looks up the ending of the request's path first.
	if kind := textTypes[path.Ext(strings.TrimSuffix(l.path, "$"))]; kind != "" && len(l.all("types")) == 0 {
		return kind
	}
	if all := s.nearest(l, "default_type"); len(all) > 0 && all[0].arg(1) != "application/octet-stream" && all[0].arg(1) != "text/plain" {
		return all[0].arg(1)
	}
	return ""
}

// moved reads `rewrite` that sends clients elsewhere. whole says that it is for every path.
func (s *site) moved(d directive) (do draft.Action, whole, ok bool) {
	status := map[string]int{"permanent": 301, "redirect": 302}[d.arg(3)]
	to := d.arg(2)
	if strings.Contains(to, "://") && status == 0 {
		status = 302
	}
	if status == 0 {
		return nil, false, false
	}
	whole = slices.Contains([]string{"^", "^/", "^/(.*)", "^/(.*)$", "^(.*)$", "^(.*)", "^.*", "^.*$", "/(.*)", "(.*)"}, d.arg(1))
	query := !strings.HasSuffix(to, "?")
	to = strings.TrimSuffix(to, "?")
	var last draft.Text
	if before, ends := strings.CutSuffix(to, "$1"); whole && ends && !group().MatchString(before) {
		switch {
		case strings.Contains(d.arg(1), "/(") && !strings.HasSuffix(before, "/") && !onlyHost().MatchString(before):
			to, last = before, draft.Value(`replace(path, "^/", "")`)
		case query && !strings.Contains(to, "?"):
			to, query = strings.TrimSuffix(before, "/")+"$request_uri", false
		default:
			to = strings.TrimSuffix(before, "/") + "$uri"
		}
	}
	if regexp.MustCompile(`\$[0-9]`).MatchString(to) {
		return s.movedPart(d, to, status, query)
	}
	t, err := s.text(to)
	if err != nil {
		s.r.note(d, draft.Decide, err.Error(), "")
		return nil, false, false
	}
	if t = append(t, last...); query && !strings.Contains(to, "$request_uri") {
		t = append(t, queryAfter(to))
	}
	return draft.Redirect{To: t, Status: status}, whole, true
}

var (
	onlyHost = draft.Pattern(`^(?:[^/]*//[^/?]*)?$`)

	// restOfPath matches an expression of which only the last group can reach into a query.
	restOfPath = draft.Pattern(`^\^?(?:[\w/()|?:+-]|\\[./dw-])*\(\.\*\)\$?$`)
)

// queryAfter is the client's query as nginx appends it to an address, which may have one of its own.
func queryAfter(to string) draft.Piece {
	if strings.Contains(to, "?") {
		return draft.Piece{Value: `replace(query, "^(.)", "&$1")`}
	}
	return draft.Piece{Value: `replace(query, "^(.)", "?$1")`}
}

// movedPart is a redirect with parts of the path in it.
func (s *site) movedPart(d directive, to string, status int, query bool) (do draft.Action, whole, ok bool) {
	expr, fits := draft.Expression(draft.EscapedExpression(d.arg(1)))
	scheme, rest, named := strings.Cut(to, "://")
	host := ""
	if named {
		at := strings.IndexByte(rest+"/", '/')
		host, to = scheme+"://"+rest[:at], rest[at:]
	}
	t, err := s.text(host)
	if !fits || err != nil || regexp.MustCompile(`\$[^0-9]`).MatchString(to) || strings.Contains(host, "$1") {
		s.r.note(d, draft.Decide, "a redirect cannot contain this", "`redirect = \"https://example.com${replace(path, \"^/old/(.*)\", \"/new/$1\")}\"` uses a part of the path")
		return nil, false, false
	}
	of := "path"
	if query && !strings.Contains(to, "?") && restOfPath().MatchString(expr) && strings.HasSuffix(to, "$"+strconv.Itoa(strings.Count(expr, "(")-strings.Count(expr, "(?"))) {
		of, query = "uri", false // the last part has the query with it
	}
	t = append(t, draft.Piece{Value: "replace(" + of + ", " + draft.Quote(draft.Whole(expr)) + ", " + draft.Quote(to) + ")"})
	if query {
		t = append(t, queryAfter(to))
	}
	return draft.Redirect{To: t, Status: status}, false, true
}

// onward is what a `rewrite` has made of a path.
type onward struct {
	expr string
	to   draft.Text
}

// everyPath are the usual expressions that match all paths.
var everyPath = []string{"^", "^.*$", "^(.*)$", "^/(.*)$", "^/.*$", "^/(.*)", "^(.*)", ".*", "(.*)"}

// again is what becomes of requests whose path a `rewrite` changes: nginx looks for their location anew, unless it says `break`.
func (s *site) again(w directive, when draft.Cond, l location) (rules []draft.Rule) {
	to, err := s.made(w)
	if err != nil {
		s.r.note(w, draft.Decide, err.Error()+untilDecided, "write a route with a `rewrite`")
		return []draft.Rule{draft.Closed(place(w), draft.And(when, matchingAtMost(w.arg(1))))}
	}
	if !slices.Contains(everyPath, w.arg(1)) && !l.beginsAs(w.arg(1)) {
		when = draft.And(when, draft.Matches("path", to.expr))
	}
	goals, sure := []landing{{l, draft.Always}}, true
	swap, swaps := swapOf(w)
	if l.path == "" || w.arg(3) != "break" {
		if goals, sure = s.landings(w.arg(1), w.arg(2)); swaps {
			goals, sure = s.swapped(swap)
		}
	}
	if l.path == "" && !s.apart {
		rules = s.access(location{}, when)
		if ended(rules, when) {
			return rules
		}
	}
	if !sure {
		s.r.note(w, draft.Decide, "skein cannot tell which location has the new path"+untilDecided, "write a route with a `rewrite` for each location")
		return append(rules, draft.Closed(place(w), when))
	}
	for _, g := range goals {
		there := draft.And(when, g.when)
		twice := g.path != l.path && slices.ContainsFunc(g.inner, rewrites)
		if swaps && w.arg(3) != "break" || twice {
			// Only the paths that a rewrite of that location matches would change again.
			again := draft.Never
			for _, next := range g.rewritesWithin() {
				c, exact := swap.before(matchingAtMost(next.arg(1)))
				if !swaps || !exact {
					c = draft.Always
				}
				again = draft.Or(again, c)
			}
			if !again.IsNever() {
				kind, why := draft.Decide, "skein changes a path only once, and the location of the new path has a `rewrite`"+untilDecided
				if !twice && !again.IsAlways() {
					kind, why = draft.Changed, "skein changes a path only once: a request whose new path would change again gets 503"
				}
				s.r.note(w, kind, why, "write a route with one `rewrite` that does both")
				if rules = append(rules, draft.Closed(place(w), draft.And(there, again))); again.IsAlways() {
					continue
				}
			}
		}
		g.onward = to
		if l.path != "" && w.arg(3) == "break" {
			g.stays = true
			g.inner = slices.DeleteFunc(slices.Clone(g.inner), func(d directive) bool { return l.skips(w, d) })
		} else if cut := g.replacedPrefix(); cut != "" && (len(to.to) == 0 || !strings.HasPrefix(to.to[0].Plain, cut)) {
			if !swaps || strings.Contains(w.arg(2), "?") {
				s.r.note(w, draft.Decide, "skein changes a path only once, and "+g.path+" replaces the beginning of the new path"+untilDecided, "write a route with one `rewrite` that does both")
				rules = append(rules, draft.Closed(place(w), there))
				continue
			}
			g.onward = swap.below(cut)
		}
		if !g.stays {
			g.cameBy = &w
		}
		g.inner = slices.DeleteFunc(slices.Clone(g.inner), func(d directive) bool { return rewrites(d) || d.name() == "internal" })
		made, passed := s.serve(g.location, there), []location{g.location}
		if l.path != "" {
			passed = append(passed, l)
		}
		for i := range made {
			made[i].With.MaxBody = smallerSize(made[i].With.MaxBody, s.maxBody(passed...))
		}
		if len(made) > 0 {
			made[0].Above = append(slices.Clone(w.above), made[0].Above...)
		}
		rules = append(rules, made...)
	}
	return rules
}

// rewritesWithin returns each `rewrite` of a location and of its `if` blocks.
func (l location) rewritesWithin() (all []directive) {
	for _, d := range l.inner {
		if d.name() == "rewrite" {
			all = append(all, d)
		} else if rewrites(d) {
			all = append(all, every(d, "rewrite")...)
		}
	}
	return all
}

// rewrites reports whether d is a `rewrite`, or an `if` with one that looks for a location again.
func rewrites(d directive) bool {
	return d.name() == "rewrite" || d.name() == "if" && slices.ContainsFunc(every(d, "rewrite"), func(w directive) bool { return !outside(w) })
}

// made reads what a `rewrite` makes of a path: a new one in the place of all of it, with the query behind what it has of its own.
func (s *site) made(w directive) (*onward, error) {
	expr, ok := draft.Expression(draft.EscapedExpression(w.arg(1)))
	if !ok {
		return nil, fmt.Errorf("skein's regular expressions (RE2) do not support %s", w.arg(1))
	}
	v, more := w.arg(2), false
	if path, query, asks := strings.Cut(v, "?"); asks && query != "" {
		if rest, alone := strings.CutSuffix(query, "?"); alone {
			v = path + "?" + rest
		} else if !strings.HasSuffix(query, "$args") && !strings.HasSuffix(query, "$query_string") {
			more = true
		}
	}
	if expr == "^" {
		expr = "^.*$"
	}
	to, err := s.template(v)
	if more {
		to = append(to, draft.Piece{Value: `replace(query, "^(.)", "&$1")`})
	}
	return &onward{expr, to}, err
}

var group = draft.Pattern(`\$[0-9]`)

// template is a text in which groups of an expression stand.
func (s *site) template(v string) (t draft.Text, err error) {
	for {
		at := group().FindStringIndex(v)
		if at == nil {
			at = []int{len(v), len(v)}
		}
		part, err := s.text(v[:at[0]])
		if err != nil {
			return nil, err
		}
		if strings.Contains(part.String(), `${map(`) {
			return nil, errors.New("a replacement cannot use a map")
		}
		for _, p := range append(part, draft.Piece{Plain: v[at[0]:at[1]]}) {
			if n := len(t); n > 0 && t[n-1].Value == "" && p.Value == "" {
				t[n-1].Plain += p.Plain
			} else if p != (draft.Piece{}) {
				t = append(t, p)
			}
		}
		if v = v[at[1]:]; v == "" {
			return t, nil
		}
	}
}

// skips reports whether the `break` of the rewrite w keeps nginx from running the line d of l.
func (l location) skips(w, d directive) bool {
	at := func(d directive) int {
		return slices.IndexFunc(l.inner, func(i directive) bool { return i.id() == d.id() })
	}
	return d.name() == "return" || (d.name() == "if" || d.name() == "rewrite") && at(d) > at(w)
}

// takesAll reports whether the rewrite w surely matches each path of a location with a prefix.
func (l location) takesAll(w directive) bool {
	matches, _ := regexp.MatchString(w.arg(1), l.path) // What does not compile is not sure.
	return matches && (l.how == "=" || !strings.Contains(strings.TrimSuffix(w.arg(1), ".*)$"), "$"))
}

// alone reports whether w is all that changes the path of l, and leaves the request there: then the route says it with all else.
func (l location) alone(w directive) bool {
	n := 0
	for _, d := range l.all("rewrite") {
		if !outside(d) {
			n++
		}
	}
	if n != 1 || l.replacedPrefix() != "" && !l.takesAll(w) || slices.ContainsFunc(l.inner, func(d directive) bool { return l.skips(w, d) }) {
		return false
	}
	return w.arg(3) == "break" && l.path != "" && l.onward == nil && slices.ContainsFunc(l.inner, func(d directive) bool { return d.name() == "rewrite" && d.no == w.no && d.file == w.file })
}

// rewritten is what servers are asked for: what a `rewrite` has made of the path, and put in the place of its beginning cut.
func (s *site) rewritten(l location, cut, put string) []draft.Item {
	if l.onward == nil {
		for _, w := range l.all("rewrite") {
			if !outside(w) && l.alone(w) {
				if to, err := s.made(w); err == nil {
					return to.items("", "")
				}
			}
		}
		if cut == put {
			return nil
		}
		return prefix(cut, put)
	}
	if l.stays { // nginx ignores the path of `proxy_pass` then.
		cut, put = "", ""
	}
	return l.onward.items(cut, put)
}

func (o *onward) items(cut, put string) []draft.Item {
	to := slices.Clone(o.to)
	if len(to) > 0 && cut != "" {
		if rest, is := strings.CutPrefix(to[0].Plain, cut); is {
			to[0].Plain = put + rest
		}
	}
	return []draft.Item{{Word: "replace", Value: "[" + draft.Quote(draft.Whole(o.expr)) + ", " + to.String() + "]"}}
}

// prefix has one beginning of a path in the place of another.
func prefix(from, to string) []draft.Item {
	if to == "/" && strings.HasSuffix(from, "/") && len(from) > 1 {
		return []draft.Item{{Word: "strip", Value: draft.Quote(strings.TrimSuffix(from, "/"))}}
	}
	if from == to {
		return nil
	}
	return []draft.Item{{Word: "replace", Value: draft.List([]string{"^" + regexp.QuoteMeta(from), to})}}
}

// directoryAndRest matches an expression for all paths below a directory. Its group is the beginning.
var directoryAndRest = draft.Pattern(`^(\^/[\w/-]*/)\(\.\*\)\$?$`)

// beginsAs reports whether an expression matches every path of a location that has one itself. No
// route is needed for the other paths then.
func (l location) beginsAs(expr string) bool {
	m := directoryAndRest().FindStringSubmatch(expr)
	if m == nil || l.how != "~" || l.onward != nil {
		return false
	}
	rest, begins := strings.CutPrefix(l.path, m[1])
	for innerGroup().MatchString(rest) {
		rest = innerGroup().ReplaceAllString(rest, ".")
	}
	return begins && !strings.Contains(rest, "|") && strings.IndexAny(rest, "*?{") != 0
}
