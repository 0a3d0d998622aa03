package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// replacement reads `replace-header NAME SEARCH FORMAT` and its kin: the format takes the place of the whole value.
func replacement(action string, args []string) (r draft.Replacement, err error) {
	if len(args) < 3 {
		return r, &impossible{"it has no expression or no replacement", ""}
	}
	name := strings.TrimSuffix(args[0], ":")
	if action == "replace-value" && slices.Contains(lists, strings.ToLower(name)) {
		return r, &impossible{"skein matches the whole header, not each of its values", "write `replace` with an expression for the whole header"}
	}
	expr, ok := draft.Expression(args[1])
	if !ok {
		return r, &impossible{"skein's regular expressions (RE2) do not support " + args[1], "write it without look-around and back references"}
	}
	with, err := text(args[2])
	for i := range with {
		with[i].Plain = groups(with[i].Plain)
	}
	return draft.Replacement{Name: name, Expr: draft.Whole(expr), With: with}, err
}

// addsAttributes is a replacement that keeps a cookie as it is, with more behind it.
var addsAttributes = draft.Pattern(`^(?:\\[01]|\\1\\2);\s*(.*)$`)

// answered reads a replacement in a header of an answer, which may ask before whether that is there.
func answered(action string, args []string, when draft.Cond) ([]draft.Rule, error) {
	r, err := replacement(action, args)
	if err != nil {
		return nil, err
	}
	cookie := strings.EqualFold(r.Name, "Set-Cookie")
	if !when.AsksOnlyFor(draft.Answered, strings.ToLower(r.Name)) {
		return nil, &impossible{"this condition on the response was not converted", "write `when` in `response_headers`"}
	}
	if m := addsAttributes().FindStringSubmatch(args[2]); m != nil && cookie {
		var names []string
		if found := regexp.MustCompile(`^\^?\(([A-Za-z0-9_-]+)=`).FindStringSubmatch(args[1]); found != nil {
			names = []string{found[1]}
		}
		all, _ := regexp.MatchString(r.Expr, "a=b; Path=/; path=/") // replacement has checked it.
		if b, rest := draft.Cookies(names, strings.Split(m[1], ";")); b != nil && len(rest) == 0 && (all || names != nil) {
			return one("", when.Anyway(), draft.Change{Cookies: []*draft.Block{b}}), nil
		}
	}
	// A replacement needs its header anyway. Other conditions on it are left to byResponse.
	when = when.Known(draft.Equal(draft.Answered, strings.ToLower(r.Name)).String(), true)
	return one("", when, draft.Change{Response: draft.Headers{Replace: []draft.Replacement{r}}}), nil
}

// replacedHost has servers asked for another host where the client's has something in it.
func replacedHost(args []string, when draft.Cond) ([]draft.Rule, error) {
	if len(args) < 3 {
		return nil, &impossible{"it has no expression or no replacement", ""}
	}
	expr, ok := draft.Expression(args[1])
	if !ok {
		return nil, &impossible{"skein's regular expressions (RE2) do not support " + args[1], "write it without look-around and back references"}
	}
	if !strings.Contains(args[2], `\`) {
		to, err := text(args[2])
		host := "host"
		if strings.Contains(strings.ReplaceAll(expr, "(?:", ""), ":") { // It is about the port too.
			host = `header["host"]`
		}
		return one("", draft.And(when, draft.Matches(host, expr)), change("host", to.String())), err
	}
	if strings.Contains(args[2], "%[") {
		return nil, &impossible{"a host cannot be composed like this", "write `rewrite { host = ... }` in the route"}
	}
	value := `replace(header["host"], ` + draft.Quote(draft.Whole(expr)) + ", " + draft.Quote(groups(args[2])) + ")"
	return one("", when, change("host", draft.Value(value).String())), nil
}

// headerLine reads what the words before 2.1 have for a whole line, `^Location:\ http://(.*)` and `Location:\ https://\1`, as a name, an expression for the
// value and what comes in its place.
func headerLine(l line, fold bool) (args []string, ok bool) {
	begin := regexp.MustCompile(`^\^?(\()?([A-Za-z0-9-]+):[ ]?`)
	search, with := strings.ReplaceAll(l.word(1), `\ `, " "), strings.ReplaceAll(l.word(2), `\ `, " ")
	m := begin.FindStringSubmatch(search)
	if m == nil || strings.EqualFold(m[2], "host") && !strings.Contains(with, `\`) && strings.Trim(search[len(m[0]):], "(.*+)$") == "" {
		return nil, false
	}
	rest := search[len(m[0]):]
	if m[1] != "" { // the name is in the first group, and comes with it
		if !strings.HasPrefix(with, `\1`) {
			return nil, false
		}
		rest = "(" + rest
	} else {
		name, value, is := strings.Cut(with, ":")
		if !is || !strings.EqualFold(strings.TrimSpace(name), m[2]) {
			return nil, false
		}
		with = strings.TrimLeft(value, " ")
	}
	if rest = "^" + rest; fold {
		rest = "(?i)" + rest
	}
	return []string{m[2], rest, with}, true
}

const overTLS = "%[ssl_fc]"

// byScheme makes two rules of one whose header has overTLS in it: texts of skein have no value that is 0 or 1.
func (t *site) byScheme(l line, when draft.Cond) ([]draft.Rule, error) {
	with := func(value string, when draft.Cond) ([]draft.Rule, error) {
		one := l
		one.words = slices.Clone(l.words)
		one.words[3] = strings.ReplaceAll(l.words[3], overTLS, value)
		return t.rule(one, when)
	}
	secure := draft.Equal("scheme", "https")
	plain := draft.And(when, draft.Not(secure))
	if when.IsAlways() && strings.EqualFold(l.word(1), "set-header") {
		plain = when // the second rule replaces the value, and no third route is needed
	}
	first, err := with("0", plain)
	if err != nil {
		return nil, err
	}
	second, err := with("1", draft.And(when, secure))
	return append(first, second...), err
}
