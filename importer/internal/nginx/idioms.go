package nginx

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// plainIdioms replaces combinations of `rewrite` lines that applications recommend by simpler
// directives with the same effect.
func (r *reader) plainIdioms(all []directive) []directive {
	for i := range all {
		r.plainIdioms(all[i].inner)
		switch all[i].name() {
		case "location":
			keepEscapes(&all[i])
		case "server":
			r.fallBackToRoot(&all[i])
		}
	}
	return all
}

var (
	takesRest = draft.Pattern(`^\^.*\(/?\.\*\)\$?$`)
	passesURI = draft.Pattern(`^(\w+://[^/$]+)\$uri$`)
)

// keepEscapes removes the detour by which nginx changes a path without decoding it, since skein
// never decodes one:
//
//	rewrite ^ $request_uri;
//	rewrite ^/app(/.*) $1 break;
//	proxy_pass http://app$uri;
//
// The query is then part of the path, so the last group has to take it along.
func keepEscapes(l *directive) {
	lines, pass := every(*l, "rewrite"), passesURI().FindStringSubmatch(l.last("proxy_pass").arg(1))
	if pass == nil || len(lines) != 2 || len(l.all("if"))+len(l.all("location")) > 0 || lines[0].args() != "^ $request_uri" {
		return
	}
	expr, to := lines[1].arg(1), lines[1].arg(2)
	re, err := regexp.Compile(expr)
	if err != nil || draft.EscapedExpression(expr) != expr || lines[1].arg(3) != "break" || !takesRest().MatchString(expr) || !strings.HasSuffix(to, fmt.Sprint("$", re.NumSubexp())) {
		return
	}
	l.inner = slices.DeleteFunc(slices.Clone(l.inner), func(d directive) bool { return d.id() == lines[0].id() })
	for i, d := range l.inner {
		if d.name() == "proxy_pass" {
			l.inner[i].words, l.inner[i].written = []string{d.name(), pass[1]}, strings.Join(d.words, " ")
		}
	}
}

var (
	wholePath    = draft.Pattern(`^\^?\(\.\*\)\$? /\$1 last$`)
	singleSlash  = draft.Pattern(`^\^/\w[^|]*$`)
	passesAsSent = draft.Pattern(`^\w+://[^/$]+$`)
)

// fallBackToRoot converts `if (!-f $request_filename) { rewrite (.*) /$1 last; }` to `try_files`.
// The new path begins with two slashes, so only `location /` matches it, unless an expression does.
func (r *reader) fallBackToRoot(server *directive) {
	all := within(*server, nil)
	at := slices.IndexFunc(all, func(l location) bool { return l.path == "/" && l.how == "" })
	if at < 0 || slices.ContainsFunc(all, func(l location) bool { return l.byExpression() && !singleSlash().MatchString(l.path) }) {
		return
	}
	named := all[at].directive
	if !passesAsSent().MatchString(named.last("proxy_pass").arg(1)) || len(every(named, "rewrite"))+len(named.all("location")) > 0 {
		return
	}
	named.words = []string{"location", "@/ again"}
	for _, l := range server.all("location") {
		i := slices.IndexFunc(l.inner, func(d directive) bool {
			return d.name() == "if" && strings.Trim(d.args(), "() ") == "!-f $request_filename" &&
				len(d.inner) == 1+len(d.all("break")) && wholePath().MatchString(d.inner[0].args())
		})
		if i < 0 || slices.ContainsFunc(l.inner, func(d directive) bool { return d.name() == "try_files" || slices.Contains(handlers, d.name()) }) {
			continue
		}
		r.caveat(l.inner[i].inner[0], draft.SingleSlash)
		l.inner[i].words, l.inner[i].inner = []string{"try_files", "$uri", named.arg(1)}, nil
		server.inner = append(server.inner, named)
	}
}
