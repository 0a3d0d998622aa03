package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// byResponse converts a change of a response header whose condition or value depends on the
// response. It returns nil for any other line.
func (t *site) byResponse(l line) []draft.Rule {
	if l.word(0) != "http-response" {
		return nil
	}
	t.responding = true
	when, err := t.when(l.words)
	t.responding = false
	args := l.from(2)
	if i := slices.IndexFunc(args, func(w string) bool { return w == "if" || w == "unless" }); i >= 0 {
		args = args[:i]
	}
	edits, ok := responseEdits(l.word(1), args)
	if err != nil || !ok || !when.IsWritable() {
		return nil
	}
	return one("", draft.Always, draft.Change{Response: draft.Headers{Then: []draft.Stage{{When: when, Headers: edits}}}})
}

var requestFetch = draft.Pattern(`^(req\.)?(path|pathq|url|urlp|base|query|f?hdr|cook)(_\w+)?([(,]|$)`)

// hasForgotten reports whether a rule for responses tests a part of the request. A variable keeps
// its value, but its source has taken its place in words. So the line counts as it was written.
func (t *site) hasForgotten(l line, words []string) bool {
	rule := t.now.word(0)
	responds := rule == "http-response" || rule == "http-after-response" || strings.HasPrefix(rule, "rsp")
	// Without its `cache-store`, skein would still cache. So that line stays a decision.
	if !responds || t.now.word(1) == "cache-store" || len(words) == 0 || !requestFetch().MatchString(words[0]) {
		return false
	}
	unquoted := strings.NewReplacer(`"`, "", "'", "").Replace(l.raw)
	return slices.Contains(strings.Fields(unquoted), words[0])
}

func responseEdits(action string, args []string) (h draft.Headers, ok bool) {
	switch action {
	case "del-header":
		return draft.Headers{Remove: args}, len(args) == 1
	case "replace-header", "replace-value":
		r, err := replacement(action, args)
		return draft.Headers{Replace: []draft.Replacement{r}}, err == nil
	}
	if len(args) != 2 {
		return h, false
	}
	f, ok := draft.Field{Name: args[0]}, true
	eachItem(args[1], func(s string) { f.Value = append(f.Value, draft.Plain(s)...) }, func(flags, item string) {
		v := responseValue(item)
		f.Value, ok = append(f.Value, draft.Piece{Value: v}), ok && v != "" && flags == ""
	})
	if action == "set-header" {
		return draft.Headers{Set: []draft.Field{f}}, ok
	}
	return draft.Headers{Add: []draft.Field{f}}, ok && action == "add-header"
}

var responseHeaderFetch = draft.Pattern(`^(?:res\.f?hdr|shdr)(?:_(beg|end|sub|dir|dom|reg|cnt))?\(([\w-]+)\)$`)

// responseTest converts a comparison of the status or of a header of the response.
func responseTest(name string, p pattern) (c draft.Cond, is bool, err error) {
	if name == "status" {
		c, err = statusTest(p)
		return c, true, err
	}
	m := responseHeaderFetch().FindStringSubmatch(name)
	if m == nil {
		return c, false, nil
	}
	p.how = orElse(m[1], p.how)
	c, err = compare("response_header["+draft.Quote(m[2])+"]", p)
	return c, true, err
}

// statusTest reads numbers and ranges. An operator applies to all numbers behind it.
func statusTest(p pattern) (draft.Cond, error) {
	if p.how != "" && p.how != "int" {
		return compare("status", p)
	}
	from := func(n int) draft.Cond { return draft.AtLeast("status", n) }
	all, operator := draft.Never, "eq"
	for _, v := range p.values {
		if slices.Contains([]string{"eq", "ge", "gt", "le", "lt"}, v) {
			operator = v
			continue
		}
		first, last, isRange := strings.Cut(strings.Replace(v, "-", ":", 1), ":")
		n, okFirst := number(orElse(first, "0"))
		m, okLast := number(orElse(last, "999"))
		switch {
		case !okFirst || !okLast:
			return all, &impossible{v + " is no status", ""}
		case isRange:
			all = draft.Or(all, draft.And(from(n), draft.Not(from(m+1))))
		default:
			all = draft.Or(all, map[string]draft.Cond{
				"eq": draft.Equal("status", v), "ge": from(n), "gt": from(n + 1), "le": draft.Not(from(n + 1)), "lt": draft.Not(from(n)),
			}[operator])
		}
	}
	return all, nil
}
