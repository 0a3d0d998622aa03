package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file is about the requests that a location with files hands on: which these are, and what
// they meet in the location that gets them.

// tryFiles returns the `try_files` of l. That of a server counts only where no location matches.
func (s *site) tryFiles(l location) directive {
	if d := l.last("try_files"); d.name() != "" || l.name() == "location" && len(l.words) > 1 {
		return d
	}
	return s.last("try_files")
}

// triesDirectories reports whether a directory can answer in l.
func (s *site) triesDirectories(l location) bool {
	try := s.tryFiles(l)
	return try.name() == "" || slices.ContainsFunc(try.words, func(name string) bool { return strings.HasSuffix(name, "/") })
}

// indexNames returns the names of all `index` directives that count for l.
func (s *site) indexNames(l location) (names []string) {
	for _, d := range s.nearest(l, "index") {
		names = append(names, d.words[1:]...)
	}
	return names
}

// stopAt writes that nginx refuses a request for what exists, and does not try the next name.
// handsOn reports that the files f have `otherwise`.
func (s *site) stopAt(l location, f *draft.Block, handsOn bool) {
	var kinds []string
	if handsOn {
		kinds = []string{"files"}
	}
	try := s.tryFiles(l)
	at := slices.Index(try.words, "$uri/")
	followed := at > 0 && at+1 < len(try.words) && !strings.HasPrefix(try.words[at+1], "=")
	switch {
	case slices.ContainsFunc(s.indexNames(l), func(name string) bool { return strings.HasPrefix(name, "/") }):
		// Every directory has this index.
	case followed && at > 2:
		s.r.note(try, draft.Changed, "a directory without an `index` gets the next name, and not 403",
			"write `stop_at = [\"files\", \"directories\"]` if no file has the name of a directory")
	case followed, handsOn && s.triesDirectories(l):
		kinds = append(kinds, "directories")
	}
	if kinds != nil {
		f.Set("stop_at", draft.OneOrList(kinds))
	}
}

// fallbacks returns the locations that a request without a file passes after l, in their order.
func (s *site) fallbacks(l location) (all []location) {
	try := s.tryFiles(l)
	if _, _, files := s.serves(l); !files || try.name() == "" {
		return nil
	}
	last := try.words[len(try.words)-1]
	for _, d := range s.all("location") {
		if strings.HasPrefix(last, "@") && d.arg(1) == last {
			all, last = append(all, location{directive: d, path: "/"}), d.last("rewrite").arg(2)
		}
	}
	if path := programOf(last); strings.HasPrefix(path, "/") {
		if strings.HasPrefix(last, path+"$uri") && !strings.Contains(path, programEnding) {
			path += "/"
		}
		if found, _ := s.landings("", path); place(found[0].directive) != place(l.directive) || found[0].args() != l.args() {
			all = append(all, found[0].location)
		}
	}
	return all
}

// fallbackRefusals returns the rules for each `if` with a `return` in the fallbacks of l. A route
// is chosen before the file is looked for, so they apply to files too.
func (s *site) fallbackRefusals(l location, when draft.Cond) (rules []draft.Rule) {
	for _, to := range s.fallbacks(l) {
		for _, d := range to.all("if") {
			// The path there is the program's, whose own route has this rule.
			ofProgram := !strings.HasPrefix(to.arg(1), "@") && (strings.Contains(d.args(), "$uri") || strings.Contains(d.args(), "$fastcgi_"))
			if endsRequests(d) && !ofProgram {
				s.r.note(d, draft.Changed, "it also applies to the files of a location whose `try_files` leads here", "write a route for the paths of the files")
				rules = append(rules, s.direct(directive{inner: []directive{d}, words: []string{"if"}}, when, to)...)
			}
		}
	}
	return append(rules, s.indexRefusals(l, when)...)
}

// indexRefusals returns the rules for each `if` on $request_uri in the locations of l's index
// programs. The guards of an index see its own path, and nginx sees what the client has sent.
func (s *site) indexRefusals(l location, when draft.Cond) (rules []draft.Rule) {
	if _, _, files := s.serves(l); !files || !s.triesDirectories(l) || len(s.indexNames(l)) == 0 {
		return nil
	}
	for _, to := range s.programLocations() {
		for _, d := range to.all("if") {
			if l.indexLeadsTo(to) && endsRequests(d) && strings.Contains(d.args(), "$request_uri") {
				s.r.note(d, draft.Changed, "it also applies to all directories of a location whose `index` leads here", "write a route for the paths of the other directories")
				rules = append(rules, s.direct(directive{inner: []directive{d}, words: []string{"if"}}, draft.And(when, draft.Matches("path", "/$")), to)...)
			}
		}
	}
	return rules
}

var queryUse = draft.Pattern(`\$(args|query_string)\b`)

// handOn adds to the route of l's files the limits of its fallbacks, and of the locations of its
// index programs, and their headers. other is the backend for requests without a file, if any.
func (s *site) handOn(l location, do *draft.Change, other string, indexes []location) {
	fallbacks := s.fallbacks(l)
	for _, to := range fallbacks {
		if do.Limits == nil { // nginx counts a request only in its first location with a limit.
			if do.Limits = s.limits(to); do.Limits != nil {
				s.r.note(s.nearest(to, "limit_req")[0], draft.Changed, "it also counts the files of a location whose `try_files` leads here",
					"write a route without `limit` for the paths of the files")
			}
		} else if slices.ContainsFunc(s.limits(to), func(name string) bool { return !slices.Contains(do.Limits, name) }) {
			s.r.note(s.nearest(to, "limit_req")[0], draft.Changed, "it may also count requests that have passed the limit of a location whose `try_files` leads here",
				"give both locations the same `limit_req`")
		}
	}
	passed, headers, try := []location{l}, s.responseHeaders(l).String(), s.tryFiles(l)
	last := try.arg(len(try.words) - 1)
	dropsQuery := strings.HasPrefix(last, "/") && !strings.Contains(last, "$")
	apart := dropsQuery && strings.Contains(headers, "${")
	for _, d := range slices.Concat(s.all("if"), l.all("if")) {
		if !dropsQuery || !refusing(d) {
			continue
		}
		if c, _ := s.r.condition(location{}, d.words[1:]); strings.Contains(c.String(), "query[") || queryUse().MatchString(d.args()) {
			s.r.note(d, draft.Changed, "nginx may test this again without the query when it goes on to "+last+"; skein tests it once", "")
		}
	}
	if strings.HasPrefix(last, "/") && !strings.Contains(last, programEnding) && len(fallbacks) > 0 {
		own, _, _ := s.serves(l)
		if root, _, files := s.serves(fallbacks[0]); !files || root.args() != own.args() {
			s.r.note(try, draft.Decide, "skein looks for "+last+" in this location's directory, and nginx in another location",
				"write `otherwise` in the `files` block, with the name of a backend")
		}
	}
	for _, to := range slices.Concat(fallbacks, indexes) {
		if !strings.HasPrefix(to.arg(1), "@") { // nginx checks the size when it searches a location.
			passed = append(passed, to)
		}
	}
	if !s.ownHeaders(l, do, other, indexes) || apart {
		s.r.note(l.directive, draft.Changed, "requests without a file get the response headers of this location and of the original request",
			"write a route for the paths of the files")
	}
	if len(passed) > 1 {
		do.MaxBody = s.maxBody(passed...)
	}
}

// noteSkippedTries notes each block in which nginx goes on without the location's `try_files`.
func (r *reader) noteSkippedTries(all []directive) {
	for _, l := range all {
		r.noteSkippedTries(l.inner)
		if l.name() != "location" || l.last("try_files").name() == "" {
			continue
		}
		for _, d := range slices.Concat(l.all("if"), l.all("limit_except")) {
			if !refusing(d) && !rewrites(d) && (d.last("deny").arg(1) != "all" || len(d.inner) > 1) {
				r.note(d, draft.Changed, "nginx ignores `try_files` for the requests that this block applies to, and skein may not", "")
			}
		}
	}
}
