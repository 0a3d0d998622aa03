package haproxy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// unconverted notes a rule that needs a decision, and returns the rules that keep closed what it guards. past are the requests that it does not see.
func (t *site) unconverted(l line, err error, past draft.Cond) (rules []draft.Rule) {
	why, way := err.Error(), ""
	var no *impossible
	if errors.As(err, &no) {
		way = no.way
	}
	t.loose = append(append(t.loose, l.above...), fmt.Sprintf("not converted, line %d: %s", l.no, l.raw))
	if guards(l) || t.leadsToGuard(l) {
		var until string
		rules, until = t.closing(l, t.guarded(l, past))
		why += "; until you decide, " + until
	}
	if removal, is := t.removal(l, past); is {
		rules, why = removal, why+"; until you decide, skein removes this header from requests"
	}
	t.r.note(l, draft.Decide, why, way)
	return rules
}

// guards reports whether a rule keeps clients out.
func guards(l line) bool {
	switch strings.ToLower(l.words[0]) {
	case "block", "redirect", "reqdeny", "reqideny", "reqtarpit", "reqitarpit", "rspdeny", "rspideny":
		return true
	case "tcp-request", "tcp-response":
		return slices.Contains([]string{"reject", "silent-drop", "close"}, l.word(2)) || strings.HasPrefix(l.word(2), "lua.")
	case "http-request", "http-response":
		action := strings.ToLower(l.word(1))
		return slices.Contains(ending, action) || strings.HasPrefix(action, "lua.") // A script may refuse.
	}
	return false
}

// ending are the actions that can keep a request from its server, or an answer from its client.
var ending = []string{"deny", "tarpit", "reject", "silent-drop", "auth", "redirect", "return", "use-service"}

// leadsToGuard reports whether l is a `use_backend` whose backend may refuse requests.
func (t *site) leadsToGuard(l line) bool {
	if l.words[0] != "use_backend" {
		return false
	}
	to := t.r.sites[l.word(1)]
	return to == nil || len(to.servers) == 0 || slices.ContainsFunc(to.rules, func(r rule) bool { return guards(r.line) })
}

// guarded are the requests that a rule may refuse, as far as that is known.
func (t *site) guarded(l line, past draft.Cond) draft.Cond {
	t.tolerant = true
	when, _ := t.when(l.words)
	t.tolerant = false
	if word := strings.ToLower(l.words[0]); strings.HasPrefix(word, "req") || strings.HasPrefix(word, "rsp") {
		when = draft.And(when, draft.Unknown(l.word(1)))
	}
	return draft.And(when, draft.Not(past)).Widest()
}

// closing refuses those for whom when is true, and says what becomes of them.
func (t *site) closing(l line, when draft.Cond) (rules []draft.Rule, until string) {
	const open, refused = "this rule refuses nobody", "skein refuses all connections that it may apply to"
	nets, inside, byAddress := when.Networks()
	connection := strings.EqualFold(l.words[0], "tcp-request") && (t.tcp || l.word(1) != "content")
	switch {
	case when.IsNever():
		return nil, open
	case connection && when.IsAlways() && len(t.accepted[ruleSet(l)]) > 0:
		t.refused = append(t.refused, refusal{line: l, networks: t.accepted[ruleSet(l)]})
		return nil, refused
	case connection && byAddress:
		t.refused = append(t.refused, refusal{line: l, networks: nets, inside: inside})
		return nil, refused
	case t.tcp:
		t.refused = append(t.refused, refusal{line: l, networks: everybody, inside: true})
		return nil, refused
	}
	r := draft.Closed(place(l), when)
	r.Said = l.raw
	return []draft.Rule{r}, "all requests that it may apply to get 503"
}

// removal takes the place of a `set-header` whose value is unknown: servers trust that header, and would get the client's.
func (t *site) removal(l line, past draft.Cond) (rules []draft.Rule, is bool) {
	if !strings.EqualFold(l.words[0], "http-request") || !strings.EqualFold(l.word(1), "set-header") || l.word(2) == "" || draft.Controlled(l.word(2)) {
		return nil, false
	}
	_, unknownCondition := t.when(l.words)
	_, unknownValue := text(l.word(3))
	when := t.guarded(l, past)
	if unknownCondition != nil && unknownValue == nil || when.IsNever() {
		return nil, false
	}
	return []draft.Rule{{Place: place(l), Said: l.raw, When: when, Do: draft.Change{Request: draft.Headers{Remove: []string{l.word(2)}, Unknown: []string{l.word(2)}}}}}, true
}
