package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// indexPrograms returns who runs the `index` of the directories of a location with files, and an
// expression for the paths of these programs. nginx runs one only if its path leads to a location
// with `fastcgi_pass`. If to is not empty, only the backend of that name counts. places are the
// locations of these programs.
func (s *site) indexPrograms(l location, to string) (p *program, paths string, places []location) {
	plain := l
	plain.inner = slices.DeleteFunc(slices.Clone(l.inner), func(d directive) bool { return d.name() == "fastcgi_index" })
	names := s.indexNames(l)
	if len(names) == 0 || l.how == "=" && !strings.HasSuffix(l.path, "/") {
		return nil, "", nil
	}
	if !s.triesDirectories(l) {
		return nil, "", nil
	}
	if to == "" && l.byExpression() {
		return nil, "", nil
	}
	if alias := l.last("alias"); alias.name() != "" {
		if s.indexOf(plain) != "" && len(every(l.directive, "fastcgi_pass")) > 0 {
			s.r.note(alias, draft.Changed, "the `index` program of a directory does not run below an alias", "write `otherwise` in the `files` block, to a backend with `fastcgi` and this root")
		}
		return nil, "", nil
	}
	var exprs []string
	for _, o := range s.programLocations() {
		if !l.indexLeadsTo(o) {
			continue
		}
		expr, fits := o.expression()
		if o.last("fastcgi_pass").name() == "" {
			if p == nil && (o.how != "=" || slices.Contains(names, o.path[strings.LastIndexByte(o.path, '/')+1:])) {
				s.r.note(o.directive, draft.Changed, "it may have programs that nginx does not run, so skein runs the `index` of no directory", "write `indexes` in the `programs` block")
				return nil, "", nil
			}
			continue
		}
		index := orElse(s.indexOf(o), "index.php")
		if _, always := s.programsIn(o); !fits || always != "" || !slices.Contains(names, index) ||
			o.how == "=" && !strings.HasSuffix(o.path, "/"+index) {
			continue
		}
		if (s.refusesMore(o, l) || o.last("internal").name() != "") && p == nil && to == "" {
			s.r.note(o.directive, draft.Changed, "it has access rules of its own, so its programs do not run as the `index` of a directory", "write a route for the path of each such directory")
			continue
		}
		if own := s.program(o); own != nil && (own == p || p == nil && (to == "" || to == own.Name)) {
			p, exprs, places = own, append(exprs, expr), append(places, o)
		}
	}
	for i, expr := range exprs {
		if strings.HasPrefix(expr, "(?i)") && len(exprs) > 1 {
			exprs[i] = "(?:" + expr + ")"
		}
	}
	return p, strings.Join(exprs, "|"), places
}

// programLocations returns those that take programs by their names, and do not refuse everybody.
func (s *site) programLocations() []location {
	all, _ := remembered(s, "programs", func() ([]location, bool) {
		return slices.DeleteFunc(slices.Clone(s.found), func(o location) bool {
			if o.last("fastcgi_pass").name() != "" {
				return !o.byExpression() && o.how != "=" || !s.runsScripts(o)
			}
			return !strings.Contains(strings.ToLower(o.path), "php") || !o.byExpression() && o.how != "=" ||
				o.last("return").name() != "" || o.last("internal").name() != "" ||
				o.last("deny").arg(1) == "all" && o.last("allow").name() == ""
		}), true
	})
	return all
}

// indexLeadsTo reports whether nginx tries the location o for the index of a directory of l.
func (l location) indexLeadsTo(o location) bool {
	switch {
	case o.how == "=":
		return l.byExpression() || strings.HasPrefix(o.path, l.path)
	case l.byExpression():
		return o.around == l.around && l.rank == o.rank
	case o.around == "":
		return l.rank != prefixAlone
	}
	return strings.HasPrefix(l.path, o.around)
}

func (l location) byExpression() bool { return l.how == "~" || l.how == "~*" }

// expression returns one for the paths of an exact location, or of one that has an expression.
func (l location) expression() (expr string, fits bool) {
	if l.how == "=" {
		return "^" + regexp.QuoteMeta(l.path) + "$", true
	}
	if expr, fits = draft.Expression(l.path); l.how == "~*" {
		expr = "(?i)" + expr
	}
	return expr, fits
}

// limitPrograms writes which programs may answer for the files f. front says that `try_files` leads
// to the front controller.
func limitPrograms(f *draft.Block, front bool, indexes string) {
	only := &draft.Block{Kind: "programs"}
	if !front || indexes == "" {
		only.Set("front_controller", map[bool]string{true: "true", false: "false"}[front])
	}
	if indexes != "" {
		only.Set("indexes", draft.Quote(indexes))
	}
	f.Add(only)
}

// runsPrograms reports whether the backend of that name runs scripts by FastCGI.
func (r *reader) runsPrograms(backend string) bool {
	for _, p := range r.programs {
		if p.Name == backend {
			return !p.block.Has("scripts")
		}
	}
	return false
}
