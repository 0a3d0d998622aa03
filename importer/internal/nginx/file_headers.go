package nginx

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// nginx searches a location again for the index of a directory, and for the last name of
// `try_files`. The response has the headers of that location, and none of the first. A route is
// chosen before any file is looked for, so a rule for the file's path exchanges them.

// redirectedFile is the files of a location that also answer the requests of other locations.
type redirectedFile struct {
	location
	name   string          // It is that of the first of them.
	paths  []string        // These are single files.
	index  draft.Cond      // It is true for the index files that its expression matches.
	others []draft.Headers // The routes of those requests have these.
}

// ownHeaders gives the requests that l hands on the response headers of the location that gets
// them. other is the backend for those without a file, if any, and indexes are the locations of
// l's index programs. It reports false if some requests keep the headers of l.
func (s *site) ownHeaders(l location, do *draft.Change, other string, indexes []location) bool {
	own, converted := do.Response, true
	programs := indexes
	if fallbacks := s.fallbacks(l); len(fallbacks) > 0 {
		try, to := s.tryFiles(l), fallbacks[len(fallbacks)-1]
		if _, _, files := s.serves(to); files {
			converted = s.redirectFile(own.OnFiles(), to, programOf(try.arg(len(try.words)-1)), draft.Never)
		} else {
			programs = append([]location{to}, indexes...)
		}
	}
	converted = s.redirectIndexes(l, own.OnFiles()) && converted
	if len(programs) == 0 {
		return converted
	}
	theirs := s.responseHeaders(programs[0])
	if other != "" {
		do.Response = own.Unless(other, theirs)
		do.Response.Replace = own.Replace
	} else {
		theirs = own
	}
	return converted && !slices.ContainsFunc(programs, func(to location) bool { return theirs.Differences(s.responseHeaders(to)) != nil })
}

// redirectIndexes records the locations of the index files of l's directories.
func (s *site) redirectIndexes(l location, own draft.Headers) (converted bool) {
	names := s.indexNames(l)
	if names == nil {
		names = []string{"index.html"}
	}
	converted = true
	for _, name := range names {
		if !s.triesDirectories(l) || strings.ContainsAny(name, "/$") || strings.HasSuffix(name, programEnding) {
			continue
		}
		for _, found := range s.indexLandings(name) {
			directory, _ := s.landings("", strings.TrimSuffix(found.example, name))
			anyDirectory := !found.index.IsNever() && !l.byExpression() && l.how != "=" && l.indexLeadsTo(found.location)
			if anyDirectory || directory[0].how == l.how && directory[0].path == l.path {
				converted = s.redirectFile(own, found.location, found.example, found.index) && converted
			}
		}
		if l.how == "=" && strings.HasSuffix(l.path, "/") {
			to, _ := s.landings("", l.path+name)
			converted = s.redirectFile(own, to[0].location, l.path+name, draft.Never) && converted
		}
	}
	return converted
}

// indexLanding is a location that gets index files, but not the requests for their directories.
type indexLanding struct {
	location
	example string     // It is the path of one such file.
	index   draft.Cond // It is true for all of them, or Never if there is only this one.
}

// indexLandings returns the locations that single out index files of that name.
func (s *site) indexLandings(name string) []indexLanding {
	all, _ := remembered(s, "index "+name, func() (all []indexLanding, _ bool) {
		for i, o := range s.found {
			if !o.byExpression() && strings.HasSuffix(o.path, "/"+name) {
				to, _ := s.landings("", o.path)
				all = append(all, indexLanding{to[0].location, o.path, draft.Never})
			} else if example := o.indexExample(name); example != "" {
				all = append(all, indexLanding{o, example, indexCondition(name, o, s.found[:i])})
			}
		}
		return all, true
	})
	return all
}

// indexExample returns a path with that last segment which l's expression matches, and whose
// directory it does not match. It returns "" if it finds none.
func (l location) indexExample(name string) string {
	expr, fits := l.expression()
	re, err := regexp.Compile(expr)
	if !l.byExpression() || !fits || err != nil {
		return ""
	}
	for _, example := range append([]string{"/"}, standin.Examples(expr)...) {
		directory := "/" + strings.TrimPrefix(example[:strings.LastIndexByte(example, '/')+1], "/")
		if re.MatchString(directory+name) && !re.MatchString(directory) {
			return directory + name
		}
	}
	return ""
}

// onlyExtensions matches an expression that depends on nothing but the extension of a file.
var onlyExtensions = draft.Pattern(`^(\.[*+])?\\\.(\w+\??|\((\?:)?[\w|?]+\))\$$`)

// indexCondition is true for the files of that name which nginx serves in l. It tries the earlier
// locations first.
func indexCondition(name string, l location, earlier []location) draft.Cond {
	takes := func(o location) draft.Cond {
		when, ok := o.when()
		switch {
		case !ok, o.how == "=" && !strings.HasSuffix(o.path, "/"+name):
			return draft.Never
		case o.byExpression() && onlyExtensions().MatchString(o.path) && o.indexExample(name) == "":
			return draft.Never
		case o.byExpression() && onlyExtensions().MatchString(o.path):
			return o.within
		}
		return when
	}
	all := draft.And(draft.Matches("path", "/"+regexp.QuoteMeta(name)+"$"), takes(l))
	for _, o := range earlier {
		if o.last("deny").arg(1) != "all" || o.last("allow").name() != "" { // Otherwise it serves no file.
			all = draft.And(all, draft.Not(takes(o)))
		}
	}
	return all
}

// redirectFile records that a route with the headers own serves files of the location to: the one
// at file, or all for which index is true. It reports false if no rule can give them their headers.
func (s *site) redirectFile(own draft.Headers, to location, file string, index draft.Cond) bool {
	if _, _, files := s.serves(to); !files {
		return true // Another note is about that.
	}
	if slices.ContainsFunc(to.all("if"), changes) {
		return false // Its headers depend on the request.
	}
	if s.responseHeaders(to).OnFiles().Differences(own) == nil {
		return true
	}
	if to.last("return").name() != "" || strings.HasSuffix(file, "/") || strings.Contains(file, "$") {
		return false
	}
	i := slices.IndexFunc(s.redirected, func(f redirectedFile) bool { return f.how == to.how && f.path == to.path && f.around == to.around })
	if i < 0 {
		i, s.redirected = len(s.redirected), append(s.redirected, redirectedFile{location: to, name: path.Base(file), index: draft.Never})
	}
	f := &s.redirected[i]
	f.others, f.index = append(f.others, own), draft.Or(f.index, index)
	if index.IsNever() {
		standin.Add(&f.paths, file)
	}
	return true
}

// fileRules returns the rules for the files that routes of the server have recorded. The route of
// an exact location needs no headers that such a rule has.
func (s *site) fileRules(routes []draft.Rule, host draft.Cond) (rules []draft.FileRule) {
	responds := slices.ContainsFunc(s.inner, func(d directive) bool {
		return endsRequests(d) || d.name() == "if" && d.last("return").name() != "" || d.name() == "rewrite" && outside(d)
	})
	for _, f := range s.redirected {
		paths := slices.DeleteFunc(f.paths, func(p string) bool { return f.index.Given("path", p).IsAlways() })
		rule := draft.FileRule{Place: place(f.directive), Name: f.name, OnlyFiles: responds,
			When:     draft.And(host, draft.Or(draft.Equal("path", paths...), f.index)),
			Response: s.responseHeaders(f.location).OnFiles().Instead(f.others)}
		for i, r := range routes {
			own, _ := r.When.Take("path")
			if f.how == "=" && r.Place == rule.Place && slices.Equal(own, []string{f.path}) {
				routes[i].With.Response = r.With.Response.Without(rule.Response)
			}
		}
		if s.findsDirectly(f.name) {
			s.r.note(f.directive, draft.Changed, "it also applies where `try_files` finds "+f.name+" before its last name; nginx sends the headers of the first location then", "")
		}
		if len(rule.Response.Set)+len(rule.Response.Remove) > 0 {
			rules = append(rules, rule)
		}
	}
	s.redirected = nil
	return rules
}

// findsDirectly reports whether a `try_files` of the server may serve a file of that name without
// another search for a location.
func (s *site) findsDirectly(name string) bool {
	return slices.ContainsFunc(every(s.directive, "try_files"), func(d directive) bool {
		return slices.ContainsFunc(d.words[:len(d.words)-1], func(w string) bool { return path.Base(w) == name || w == "$uri"+path.Ext(name) && path.Ext(name) != "" })
	})
}
