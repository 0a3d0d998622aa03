package haproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// surplus is that a client does more than a table may count of it, which a `limit` refuses.
type surplus struct {
	counted draft.Cond // Only these requests count, although the rule can see the rate in all.

	what string // as tables call it
	most int
	per  time.Duration
	key  string // by which clients are known
}

// whyCounted is what stands in the place of rules that count and have no limit for it.
var whyCounted = &impossible{"skein counts clients with limits", "write a `limit` with a `rate`, and `limit = \"NAME\"` in the frontend or a route"}

var (
	counter = draft.Pattern(`^(src|sc([0-9]?))_(http_req_rate|http_err_rate|conn_rate|conn_cur)(?:\((.*)\))?$`)
	tracks  = draft.Pattern(`^track-sc([0-9])$`)
)

// exceeded reads a comparison with what a table counts. not is: the fetch is another one.
func (t *site) exceeded(fetch string, p pattern) (c draft.Cond, is bool, err error) {
	m := counter().FindStringSubmatch(fetch)
	if m == nil {
		return draft.Never, false, nil
	}
	if t.tracking {
		return draft.Never, true, whyCounted
	}
	number, table := m[2], m[4]
	s := surplus{what: m[3], key: "client", counted: draft.Always}
	rest := draft.Always
	if m[1] != "src" {
		if number == "" {
			number, table, _ = strings.Cut(table, ",")
		}
		all := t.followers(func(f follower) bool { return f.number == strings.TrimSpace(number) })
		if all == nil {
			return draft.Never, true, whyCounted
		}
		if own := slices.DeleteFunc(slices.Clone(all), func(f follower) bool { return f.table != strings.TrimSpace(table) }); len(own) > 0 {
			all = own
		}
		of, known := all[0], false
		if s.key, known = countedBy(of.key); !known {
			return draft.Never, true, whyCounted
		}
		if rest, err = t.tracked(all); err != nil {
			return draft.Never, true, err
		}
		table = cmp.Or(strings.TrimSpace(table), of.table)
	} else if s.what != "conn_cur" && !t.tcp {
		all := t.followers(func(f follower) bool { return f.key == "src" && f.table == cmp.Or(table, t.name) })
		if counted, err := t.tracked(all); err == nil && all != nil {
			s.counted = counted
		}
	}
	if len(p.values) != 2 || p.values[0] != "gt" && p.values[0] != "ge" {
		return draft.Never, true, whyCounted
	}
	s.most, _ = strconv.Atoi(p.values[1])
	if p.values[0] == "ge" {
		s.most--
	}
	s.most = max(s.most, 1)
	if s.what != "conn_cur" {
		store := strings.Join(t.r.counts[cmp.Or(table, t.name)].words, " ")
		_, period, _ := strings.Cut(store, s.what+"(")
		period, _, _ = strings.Cut(period, ")")
		if s.per, _ = duration(period); s.per <= 0 {
			return draft.Never, true, &impossible{"there is no stick-table that counts this", whyCounted.way}
		}
	}
	t.r.surpluses = append(t.r.surpluses, s)
	return draft.And(draft.Equal(draft.Surplus, strconv.Itoa(len(t.r.surpluses)-1)), rest), true, nil
}

// countedBy is what a table knows clients by, as a `limit` has it.
func countedBy(key string) (string, bool) {
	base, and, _ := strings.Cut(key, "+")
	all := map[string][]string{"base": {"host", "path"}, "base32": {"host", "path"}, "url32": {"host", "uri"}, "path": {"path"}, "url": {"uri"}, "src": {"client"}}[base]
	if all == nil {
		v, err := fetched(base)
		if err != nil {
			return "", false
		}
		all = []string{v}
	}
	if and == "src" {
		all = append([]string{"client"}, all...)
	} else if and != "" {
		return "", false
	}
	return draft.LimitKey(all)
}

// follower is a rule that has a table count clients.
type follower struct {
	line
	number, key, table string
}

// followers returns the `track-sc` rules that are wanted.
func (t *site) followers(wanted func(follower) bool) (all []follower) {
	for _, ru := range t.rules {
		for i, w := range ru.words[:min(3, len(ru.words))] {
			if m := tracks().FindStringSubmatch(w); m != nil {
				if f := (follower{ru.line, m[1], ru.word(i + 1), cmp.Or(valueOf(untilCondition(ru.words), "table"), t.name)}); wanted(f) {
					all = append(all, f)
				}
			}
		}
	}
	return all
}

// tracked is true of the requests that the rules count with the key and table of the first.
func (t *site) tracked(all []follower) (draft.Cond, error) {
	t.tracking = true
	defer func() { t.tracking = false }()
	counted := draft.Never
	for _, f := range all {
		if counted.IsAlways() {
			break
		}
		if f.key != all[0].key || f.table != all[0].table {
			t.r.note(f.line, draft.Decide, "an earlier rule gives this counter another key or table, so these requests have no limit", whyCounted.way)
			continue
		}
		when, err := t.when(f.words)
		if err != nil {
			return draft.Never, err
		}
		counted = draft.Or(counted, when)
	}
	return counted, nil
}

// limited makes limits of a rule that refuses clients who do too much. refuse says how it does that.
func (t *site) limited(l line, when draft.Cond, refuse func(*draft.Block)) (rules []draft.Rule, err error) {
	for _, one := range when.Alternatives() {
		ids, rest := one.Take(draft.Surplus)
		if len(ids) != 1 || rest.AsksFor(draft.Surplus) {
			return nil, whyCounted
		}
		n, _ := strconv.Atoi(ids[0])
		s := t.r.surpluses[n]
		both := draft.And(rest, s.counted)
		refusesOthers := s.what == "http_req_rate" && both.String() != rest.String()
		switch exemptions, others := rest.Exemptions(); { // The limit has to see the requests that it counts.
		case !refusesOthers:
			rest = both
		case both.IsNever():
			rest = draft.Or(rest, s.counted)
		default:
			rest = draft.And(exemptions, draft.Or(others, s.counted))
		}
		if s.what == "conn_rate" && !t.tcp || s.what == "conn_cur" && (s.key != "client" || !rest.IsAlways() || t.kind == "backend") {
			return nil, whyCounted
		}
		b := &draft.Block{Kind: "limit", Name: draft.Unique(draft.Name(t.name)+map[bool]string{true: "-connections", false: "-rate"}[s.what == "conn_cur"], t.r.limited)}
		if strings.Contains(strings.ToLower(s.key), "x-forwarded-for") { // As a key, a client could vary its beginning.
			t.r.note(l, draft.Decide, "skein counts by the client's address; until you decide, all clients behind one proxy share the limit",
				"write the proxies in front of skein into `trusted`")
		} else if s.key != "client" {
			b.Set("key", s.key)
		}
		if s.what == "conn_cur" {
			b.Set("connections", strconv.Itoa(s.most))
		} else if s.what == "http_err_rate" {
			b.Set("errors", draft.Quote(rateOf(s.most, s.per)))
			b.Set("ban", draft.Quote(draft.Duration(min(max(s.per, time.Second), draft.MostTime))))
			b.Set("burst", strconv.Itoa(s.most))
		} else {
			b.Set("rate", draft.Quote(rateOf(s.most, s.per)))
			b.Set("burst", strconv.Itoa(s.most))
			if refusesOthers { // The limit counts only some requests, and its ban holds for all.
				b.Set("when", s.counted.String())
				b.Set("ban", draft.Quote(draft.Duration(min(max(s.per, time.Second), draft.MostTime))))
				t.r.note(l, draft.Decide, "a limit refuses only the requests that it counts; until you decide, a `ban` refuses the client's others", "delete `ban` if those may pass")
			}
		}
		if refuse(b); t.tcp { // where the surplus is reset
			b.Items = slices.DeleteFunc(b.Items, func(i draft.Item) bool { return i.Word == "status" || i.Word == "delay" })
		}
		t.r.draft.Parts = append(t.r.draft.Parts, b)
		if s.what != "conn_cur" {
			why := fmt.Sprintf("a client may make %d requests at once, and then evenly as many as the rate permits", s.most)
			if s.what == "http_err_rate" {
				why = fmt.Sprintf("a client with %d errors is refused for a time, and then counted again from 0", s.most)
			}
			t.r.note(l, draft.Changed, why, "")
		}
		if rest.IsAlways() && t.kind != "backend" {
			t.everybody = append(t.everybody, b.Name)
			continue
		}
		rules = append(rules, draft.Rule{When: rest, Do: draft.Change{Limits: []string{b.Name}}})
	}
	return rules, nil
}

// rateOf writes so many in a time as so many in a second, a minute or an hour.
func rateOf(n int, per time.Duration) string {
	for _, u := range []struct {
		word string
		time time.Duration
	}{{"s", time.Second}, {"m", time.Minute}, {"h", time.Hour}} {
		if all := time.Duration(n) * u.time; all%per == 0 || u.word == "h" {
			return fmt.Sprintf("%d/%s", max(all/per, 1), u.word)
		}
	}
	return ""
}
