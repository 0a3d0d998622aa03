package nginx

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// constants puts what `set` says in the place of its variable, where a block sets that once, and under no condition.
func constants(all []directive) []directive {
	for i := range all {
		all[i].inner = constants(all[i].inner)
	}
	block := directive{inner: all}
	for _, s := range block.all("set") {
		name, value := strings.TrimPrefix(s.arg(1), "$"), s.arg(2)
		same := func(d directive) bool { return d.name() == "set" && d.arg(1) == s.arg(1) }
		if n := len(slices.DeleteFunc(every(block, "set"), func(d directive) bool { return !same(d) })); n != 1 || regexp.MustCompile(`\$[0-9]`).MatchString(value) || name == "" {
			continue
		}
		all = slices.DeleteFunc(slices.Clone(all), same)
		replace(all, regexp.MustCompile(`\$(?:`+regexp.QuoteMeta(name)+`\b|\{`+regexp.QuoteMeta(name)+`\})`), value)
		block.inner = all
	}
	return all
}

func replace(all []directive, variable *regexp.Regexp, value string) {
	for i := range all {
		for n, w := range all[i].words {
			if n > 0 && strings.Contains(w, "$") {
				all[i].words[n] = variable.ReplaceAllLiteralString(w, value)
			}
		}
		replace(all[i].inner, variable, value)
	}
}

// mapped is true when the variable of a `map` or `geo` has a value that matches takes.
func (r *reader) mapped(name string, matches func(string) bool) (draft.Cond, bool) {
	d, known := r.maps["$"+name]
	if !known {
		return draft.Never, false
	}
	operand := "client"
	if d.name() == "map" {
		t, err := text(d.arg(1))
		if err != nil || len(t) != 1 || t[0].Value == "" {
			return draft.Never, false
		}
		operand = t[0].Value
	}
	type entry struct {
		when draft.Cond
		good bool
	}
	var exact, expressions []entry
	c := draft.Never
	entries := slices.Clone(d.inner)
	if d.name() == "geo" { // the smallest network counts
		slices.SortStableFunc(entries, func(a, b directive) int { return bits(b.name()) - bits(a.name()) })
	}
	for _, e := range entries {
		key, good := e.name(), matches(e.arg(1))
		expr, ok := draft.Expression(strings.TrimPrefix(strings.TrimPrefix(key, "~"), "*"))
		switch {
		case key == "default" && good:
			c = draft.Always
		case slices.Contains([]string{"default", "hostnames", "volatile", "ranges"}, key):
		case len(e.words) != 2 || !ok || e.missing():
			return draft.Never, false
		case strings.HasPrefix(key, "~*"):
			expressions = append(expressions, entry{draft.Matches(operand, "(?i)"+expr), good})
		case strings.HasPrefix(key, "~"):
			expressions = append(expressions, entry{draft.Matches(operand, expr), good})
		case operand == "client":
			exact = append(exact, entry{draft.In(key), good})
		case operand == "host" && strings.HasPrefix(key, "."):
			exact = append(exact, entry{draft.Hosts([]string{key[1:], "*" + key}), good})
		case operand == "host", operand == "method", key == "":
			exact = append(exact, entry{draft.Equal(operand, key), good})
		default:
			exact = append(exact, entry{draft.Equal("lower("+operand+")", strings.ToLower(key)), good})
		}
	}
	if matches("") && d.last("default").name() == "" {
		c = draft.Always
	}
	for all := append(exact, expressions...); len(all) > 0; { // the first that matches counts
		var run []draft.Cond
		good := all[len(all)-1].good
		for ; len(all) > 0 && all[len(all)-1].good == good; all = all[:len(all)-1] {
			run = append(run, all[len(all)-1].when)
		}
		if slices.Reverse(run); good {
			c = draft.Or(append(run, c)...)
		} else {
			c = draft.And(draft.Not(draft.Or(run...)), c)
		}
	}
	return c, true
}

// bits is the length of a network's prefix. An address alone has the longest.
func bits(network string) int {
	if p, err := netip.ParsePrefix(network); err == nil {
		return p.Bits()
	}
	return 128
}
