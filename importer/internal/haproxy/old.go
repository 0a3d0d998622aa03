package haproxy

import (
	"regexp"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// old reads the rules that haproxy had before 2.1: they change the lines of a head by expressions.
func (t *site) old(word string, l line, when draft.Cond) ([]draft.Rule, error) {
	expr := l.word(1)
	switch word {
	case "reqadd", "rspadd":
		name, value, ok := strings.Cut(expr, ":")
		if !ok {
			return nil, &impossible{"it adds no header", ""}
		}
		f := draft.Field{Name: name, Value: draft.Plain(strings.TrimSpace(value))}
		if word == "rspadd" {
			return one("", when, draft.Change{Response: draft.Headers{Add: []draft.Field{f}}}), nil
		}
		return one("", when, draft.Change{Request: draft.Headers{Add: []draft.Field{f}}}), nil
	case "reqdel", "reqidel", "rspdel", "rspidel":
		name, ok := headerOf(expr)
		if !ok || strings.HasSuffix(name, "-") {
			return nil, whyPattern
		}
		h := draft.Headers{Remove: []string{name}}
		removal := one("", when, draft.Change{Request: h})
		if strings.HasPrefix(word, "rsp") {
			removal = one("", when, draft.Change{Response: h})
		}
		if strings.Contains(expr, ":") {
			return removal, nil
		}
		t.r.note(l, draft.Decide, "skein removes only "+name+", and no header whose name begins with that; until you decide, these requests get 503",
			"write a colon after the name if no other header is meant, and import again")
		return append(removal, draft.Closed(place(l), when)), nil
	case "reqrep", "reqirep":
		if args, ok := headerLine(l, word == "reqirep"); ok {
			return t.requestHeader(l, "replace-header", args, when)
		}
		t.noteQuery(l, expr, false)
		return replaced(l, when)
	case "rsprep", "rspirep":
		if args, ok := headerLine(l, word == "rspirep"); ok {
			return answered("replace-header", args, when)
		}
	case "reqtarpit", "reqitarpit":
		if rest, ok := requestLine(expr); ok {
			return one("tarpit", draft.And(when, matchesTarget(l, rest)), draft.Respond{Status: 500, Delay: t.tarpit()}), nil
		}
	case "reqdeny", "reqideny":
		if rest, ok := requestLine(expr); ok {
			return one("deny", draft.And(when, matchesTarget(l, rest)), draft.Respond{Status: 403}), nil
		}
	}
	return nil, &impossible{"skein cannot change the whole head by an expression", "write it as `request_headers`, `response_headers`, or a route"}
}

// folding returns the flag for the expression of a rule that ignores the letter case.
func folding(l line) string {
	if strings.HasPrefix(strings.ToLower(l.words[0]), "reqi") {
		return "(?i)"
	}
	return ""
}

// matchesTarget compares the path, and with it the query if the expression can reach that.
func matchesTarget(l line, expr string) draft.Cond {
	if strings.ContainsAny(expr, "?*+") {
		return draft.Matches("uri", folding(l)+expr)
	}
	return draft.Matches("path", folding(l)+expr)
}

// headerOf is the header that an expression such as ^Server:.* is about.
func headerOf(expr string) (string, bool) {
	m := regexp.MustCompile(`^\^?([A-Za-z0-9_-]+):?(\.\*|\\ \.\*| \.\*)?\$?$`).FindStringSubmatch(expr)
	if m == nil {
		return "", false
	}
	return m[1], true
}

// beforePath is what expressions for the first line of a request begin with: the method and a blank.
var beforePath = draft.Pattern(`^\^?(\(\[\^\\? :?\]\*\)|\(\[\^ :\]\*\)|\(\.\*\)|\[\^ :\]\*|\(GET\|POST\)|\(\\w\+\))\\?[ ]`)

// intoPath is an expression whose first group has the method, the blank and the beginning of the path.
var intoPath = draft.Pattern(`^\^\(\[\^ :?\]\* (/[^()]*)\)(.*)$`)

// requestLine takes the method away from an expression for the first line of a request, so that one for the path is left.
func requestLine(expr string) (string, bool) {
	expr = strings.ReplaceAll(expr, `\ `, " ")
	loc := beforePath().FindStringIndex(expr)
	if loc == nil {
		return "", false
	}
	rest := expr[loc[1]:]
	if strings.HasPrefix(rest, "/") || strings.HasPrefix(rest, `\/`) {
		rest = "^" + rest
	}
	// What follows a blank is about the version of HTTP.
	return rest, !strings.Contains(characterClass().ReplaceAllString(rest, ""), " ")
}

// replaced reads `reqrep SEARCH REPLACE` for the host and the path, which is what it is used for.
func replaced(l line, when draft.Cond) ([]draft.Rule, error) {
	search, with := l.word(1), l.word(2)
	if name, _, _ := strings.Cut(strings.TrimPrefix(search, "^"), ":"); strings.EqualFold(name, "host") {
		_, host, ok := strings.Cut(with, ":")
		if host = strings.TrimSpace(host); ok && host != "" && !strings.Contains(host, `\`) {
			return one("", when, change("host", draft.Quote(host))), nil
		}
	}
	if m := intoPath().FindStringSubmatch(strings.ReplaceAll(search, `\ `, " ")); m != nil && strings.HasPrefix(with, `\1`) {
		return one("", when, replacing(folding(l)+"^("+m[1]+")"+m[2], draft.Plain(with))), nil
	}
	path, ok := requestLine(search)
	with, grouped := strings.CutPrefix(strings.ReplaceAll(with, `\ `, " "), `\1 `)
	if !ok || !grouped {
		return nil, &impossible{"skein cannot change the whole head by an expression", "write `rewrite` or `request_headers` in a route"}
	}
	for from, to := range []string{`\0`, `\0`, `\1`, `\2`, `\3`, `\4`, `\5`, `\6`, `\7`, `\8`} { // the method was the first group
		if from > 1 {
			with = strings.ReplaceAll(with, `\`+string(rune('0'+from)), to)
		}
	}
	return one("", when, replacing(folding(l)+path, draft.Plain(with))), nil
}
