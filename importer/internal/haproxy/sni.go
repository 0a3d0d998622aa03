package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// nameExpression is an expression for one name, and perhaps for those below it.
var nameExpression = draft.Pattern(`^(\^)?(\((?:\.\*|\.\+|\[\^\.\][*+])\\\.\)\?|\(?(?:\.\*|\.\+|\[\^\.\][*+])\)?\\\.|\\\.|\.\*)?((?:[A-Za-z0-9-]+\\?\.)+[A-Za-z0-9-]+)(\$)?$`)

// named writes a comparison with the end of a name, or by an expression, as names and those below them. A tcp frontend of skein knows these alone.
// same is false if the original matches further names.
func named(p pattern) (_ pattern, same bool) {
	same = true
	var names []string
	for _, v := range p.values {
		below, exact, wildcard := true, true, "**."
		switch p.how {
		case "end", "sub", "dom":
			if strings.HasPrefix(v, ".") {
				v, exact = v[1:], false
			}
			same = same && p.how == "end" && !exact
		case "reg":
			m := nameExpression().FindStringSubmatch(v)
			if m == nil {
				return p, true
			}
			v = strings.ReplaceAll(m[3], `\`, "")
			below = m[2] != "" || m[1] == ""
			exact = m[2] == "" || strings.HasSuffix(m[2], "?") || m[2] == ".*"
			if m[1] != "" && strings.Contains(m[2], "[^") {
				wildcard = "*."
			}
			wholeLabels := !exact || m[1] != "" && m[2] != ".*"
			same = same && wholeLabels && m[4] != ""
		default:
			return p, true
		}
		if v = strings.ToLower(v); exact {
			names = append(names, v)
		}
		if below {
			names = append(names, wildcard+v)
		}
	}
	return pattern{how: "str", values: names}, same
}

// leadsOnlyAccepted reports whether a frontend passes on only connections that it has accepted.
func (t *site) leadsOnlyAccepted() bool {
	var names []string
	for _, c := range t.passing {
		if more, rest := c.Take("sni"); rest.IsAlways() {
			names = append(names, more...)
		}
	}
	accepted := func(c draft.Cond) bool {
		own, _ := c.Take("sni")
		other := func(name string) bool { return !slices.Contains(names, name) && !slices.Contains(names, "*") }
		return own != nil && !slices.ContainsFunc(own, other) ||
			slices.ContainsFunc(t.passing, func(p draft.Cond) bool { return p.IsAlways() || p.String() == c.String() })
	}
	leads := false
	for _, r := range t.rules {
		if r.phase != phaseBackend {
			continue
		}
		when, err := t.when(r.words)
		if leads = true; strings.Contains(r.word(1), "ssl_sni") {
			when = draft.And(draft.Equal("sni", "*"), when)
		}
		if err != nil || slices.ContainsFunc(when.Alternatives(), func(c draft.Cond) bool { return !accepted(c) }) {
			return false
		}
	}
	return leads && t.to.no == 0 && len(t.servers) == 0
}

// refusesEverybody reports whether no connection reaches a server of the tcp backend t.
func (t *site) refusesEverybody() bool {
	for _, r := range t.rules {
		if ruleSet(r.line) != "tcp-request content" {
			continue
		}
		if r.word(2) == "accept" {
			break
		}
		if len(r.words) == 3 && (r.word(2) == "reject" || r.word(2) == "silent-drop") {
			return t.tcp
		}
	}
	return t.tcp && len(t.servers) == 0
}

// leadsNowhere reports whether a rule refuses connections by a backend without servers.
func (t *site) leadsNowhere(ru draft.Rule) bool {
	for name, to := range t.r.sites {
		if len(to.servers) == 0 && (&draft.Frontend{Rules: []draft.Rule{ru}}).Leads(t.r.names[name]) {
			return true
		}
	}
	return false
}

// dropTCPRule notes a rule that a tcp frontend cannot have. If it may refuse clients, f is closed.
func (t *site) dropTCPRule(f *draft.Frontend, ru draft.Rule, why string) {
	i := slices.IndexFunc(t.rules, func(r rule) bool { return place(r.line) == ru.Place })
	if i >= 0 && (guards(t.rules[i].line) || t.leadsToGuard(t.rules[i].line)) {
		t.r.refuse(f, refusal{networks: everybody, inside: true})
		why += "; until you decide, skein refuses all connections of this frontend"
	}
	t.r.draft.Notes.Add(draft.Note{Place: ru.Place, Kind: draft.Decide, What: t.lineAt(ru.Place), Why: why,
		Way: "use a separate port or address for it"})
}
