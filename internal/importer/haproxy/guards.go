package haproxy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// unconverted notes a rule that needs a decision, and returns the rules that keep closed what it guards. past are the requests that it does not see.
func (t *site) unconverted(l line, err error, past draft.Cond) (rules []draft.Rule) {
	why, way := err.Error(), ""
	var no *impossible
	if errors.As(err, &no) {
		way = no.way
	}
	t.loose = append(append(t.loose, l.above...), fmt.Sprintf("not converted, line %d: %s", l.no, l.raw))
	if guards(l) {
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
	case "block", "reqdeny", "reqideny", "reqtarpit", "reqitarpit":
		return true
	case "tcp-request":
		return l.word(2) == "reject" || l.word(2) == "silent-drop"
	case "http-request":
		action := strings.ToLower(l.word(1))
		return slices.Contains([]string{"deny", "tarpit", "reject", "silent-drop", "auth"}, action) ||
			action == "return" && slices.Contains([]int{401, 403, 404}, status(l.words, "status", 200))
	}
	return false
}

// guarded are the requests that a rule may refuse, as far as that is known.
func (t *site) guarded(l line, past draft.Cond) draft.Cond {
	t.tolerant = true
	when, _ := t.when(l.words)
	t.tolerant = false
	if strings.HasPrefix(strings.ToLower(l.words[0]), "req") {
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
	case connection && when.IsAlways() && len(t.accepted) > 0:
		t.refused = append(t.refused, refusal{line: l, networks: t.accepted})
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

// counts are the fetches of what stick tables count.
var counts = regexp.MustCompile(`^(sc[0-9]?|src)_.*(gpc|rate|cnt|cur|kbytes)|,table_.*(gpc|rate|cnt|cur)`)

// tolerated is a comparison that cannot be converted, while the scope of a guard is looked for.
func tolerated(words []string) draft.Cond {
	if len(words) > 0 && counts.MatchString(words[0]) {
		return draft.Equal(draft.Surplus, "")
	}
	return draft.Unknown(strings.Join(words, " "))
}

// removal takes the place of a `set-header` whose value is unknown: servers trust that header, and would get the client's.
func (t *site) removal(l line, past draft.Cond) (rules []draft.Rule, is bool) {
	if !strings.EqualFold(l.words[0], "http-request") || !strings.EqualFold(l.word(1), "set-header") || l.word(2) == "" || draft.Controlled(l.word(2)) {
		return nil, false
	}
	when, err := t.when(l.words)
	if when = draft.And(when, draft.Not(past)).Widest(); err != nil || when.IsNever() {
		return nil, false
	}
	return []draft.Rule{{Place: place(l), Said: l.raw, When: when, Do: draft.Change{Request: draft.Headers{Remove: []string{l.word(2)}, Unknown: []string{l.word(2)}}}}}, true
}
