package haproxy

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// dynamic reads a backend whose name is found at run time: the host itself, or what a map file has for it. A route for each is the same.
func (t *site) dynamic(name string, when draft.Cond) ([]draft.Rule, error) {
	inner, tail, ok := strings.Cut(strings.TrimPrefix(name, "%["), "]")
	if !strings.HasPrefix(name, "%[") || !ok || tail != "" {
		return nil, &impossible{"the name of the backend is composed at run time", "write a route for each backend"}
	}
	source, mapped, isMap := strings.Cut(inner, ",map")
	source = cutsPort().ReplaceAllString(source, "$1,field(1,:)")
	operand, err := fetched(strings.TrimSuffix(source, ","))
	if name, _, _ := strings.Cut(source, ","); name == "req.ssl_sni" || name == "req_ssl_sni" { // of a connection, where texts have no values
		operand, err = "sni", nil
	}
	if err != nil {
		return nil, err
	}
	operand, folds := strings.CutPrefix(operand, "lower(")
	if operand = strings.TrimSuffix(operand, ")"); strings.Contains(operand, "(") {
		return nil, &impossible{"skein cannot choose a backend by " + source, "write a route for each backend"}
	}
	hasPort := strings.EqualFold(operand, `header["host"]`)
	if hasPort {
		operand = "host"
	}
	if isMap {
		return t.mapped(operand, folds, hasPort, mapped, when)
	}
	if folds && operand != "host" {
		operand = "lower(" + operand + ")"
	}
	var rules []draft.Rule
	for _, b := range sorted(t.r.sites) {
		if folds && b != strings.ToLower(b) { // No value in lower case is its name.
			continue
		}
		if t.r.sites[b].tcp && !t.tcp { // haproxy closes the connection of such a request.
			continue
		}
		to, err := t.r.backend(b)
		if err != nil {
			return nil, err
		}
		value := b
		if operand == "host" || operand == "sni" {
			value = strings.ToLower(b)
		}
		rules = append(rules, draft.Rule{Name: b, When: draft.And(draft.Equal(operand, value), when), Do: draft.To{Backend: to}})
	}
	if len(rules) == 0 {
		return nil, &impossible{"the name of the backend is chosen at run time", "write a route for each backend"}
	}
	return rules, nil
}

// skipLaterBackends records in passed the requests for which the dynamic line l finds no backend.
// haproxy tries no further `use_backend` for them. A line that asks whether its map has the key
// leaves the others to the next line.
func (t *site) skipLaterBackends(l line, passed map[string]draft.Cond) {
	t.missesKey = true
	skipped, err := t.when(l.words)
	t.missesKey = false
	if err != nil || skipped.IsNever() {
		return
	}
	if slices.ContainsFunc(t.rules, func(r rule) bool { return r.word(0) == "use_backend" && r.file == l.file && r.no > l.no }) {
		t.r.note(l, draft.Changed, "as in haproxy, a request for which this finds no backend skips the later `use_backend` lines", "move those lines above it if they should apply, and import again")
	}
	if earlier, some := passed["use_backend"]; some {
		skipped = draft.Or(earlier, skipped)
	}
	passed["use_backend"] = skipped
}

// cutsPort matches the usual `regsub` that takes the port off a host.
var cutsPort = draft.Pattern(`(?i)(\(host\)(?:,lower)?),regsub\(:(?:\\d|\.)[+*]\$?,\)`)

// covered reports whether an earlier key of map_dom or map_end takes all that key matches. In
// haproxy the first of them counts, and in skein the longest.
func covered(key, how string, earlier map[string]bool) bool {
	for i := 1; i < len(key); i++ {
		if (how == "_end" || how == "_dom" && key[i-1] == '.') && earlier[key[i:]] {
			return true
		}
	}
	return false
}

// mapped reads a map file, in which each line has a key and the name of a backend.
func (t *site) mapped(operand string, folds, hasPort bool, call string, when draft.Cond) ([]draft.Rule, error) {
	how, args, ok := strings.Cut(call, "(")
	file, other, _ := strings.Cut(strings.TrimSuffix(args, ")"), ",")
	if !ok {
		return nil, &impossible{"the map has no file", ""}
	}
	lines, err := t.mapLines(file)
	if err != nil {
		return nil, err
	}
	keys, seen := map[string][]string{}, map[string]bool{}
	var order []string
	var entries []draft.Entry
	for _, f := range lines {
		if len(f) < 2 || seen[f[0]] {
			continue
		}
		if covered(f[0], how, seen) {
			t.r.note(t.now, draft.Changed, "keys of "+file+" that an earlier line covers are left out, because haproxy never reaches them", "")
			continue
		}
		seen[f[0]] = true
		entries = append(entries, draft.Entry{Key: f[0], Backend: f[1]})
		if keys[f[1]] == nil {
			order = append(order, f[1])
		}
		keys[f[1]] = append(keys[f[1]], f[0])
	}
	m, err := t.mapOf(operand, folds, strings.TrimPrefix(how, "_"), file, strings.TrimSpace(other), order, keys)
	switch {
	case err != nil:
		return nil, err
	case m != nil:
		return one(m.Name, when, draft.Mapped{Map: m}), nil
	}
	if t.r.tools.sockets != nil {
		t.r.note(t.now, draft.Changed, "the socket cannot change the entries of "+file, "")
	}
	p := pattern{how: strings.TrimPrefix(how, "_"), fold: folds}
	var rules []draft.Rule
	for _, run := range runs(entries, p.how) {
		b := run[0].Backend
		to, err := t.r.backend(b)
		if err != nil {
			return nil, err
		}
		p.values = nil
		for _, e := range run {
			p.values = append(p.values, e.Key)
		}
		c, err := compare(operand, p)
		if operand == "path" {
			c, err = comparePath(operand, p)
		}
		if err != nil {
			return nil, err
		}
		if ported := withPort(p); hasPort && p.how != "" && p.how != "str" {
			c = draft.Or(c, ported)
		} else if hasPort && !ported.IsNever() { // A name without a port takes every port.
			rules = slices.Insert(rules, 0, draft.Rule{Name: b, When: draft.And(ported, when), Do: draft.To{Backend: to}})
			c = draft.Equal("host", slices.DeleteFunc(p.values, func(v string) bool { return anyPort([]string{v}) })...)
		}
		rules = append(rules, draft.Rule{Name: b, When: draft.And(c, when), Do: draft.To{Backend: to}})
	}
	if other != "" {
		to, err := t.r.backend(strings.TrimSpace(other))
		if err != nil {
			return nil, err
		}
		rules = append(rules, draft.Rule{Name: other, When: when, Do: draft.To{Backend: to}})
	}
	return rules, nil
}

// runs are the entries of a map in the order in which haproxy tries them, with neighbours for one backend together. Of beginnings the longest counts.
func runs(entries []draft.Entry, how string) (all [][]draft.Entry) {
	first := map[string]int{}
	for i, e := range slices.Backward(entries) {
		first[e.Backend] = i
	}
	slices.SortStableFunc(entries, func(a, b draft.Entry) int {
		switch how {
		case "", "str":
			return first[a.Backend] - first[b.Backend]
		case "beg":
			return len(b.Key) - len(a.Key)
		}
		return 0
	})
	for _, e := range entries {
		if n := len(all) - 1; n >= 0 && all[n][0].Backend == e.Backend {
			all[n] = append(all[n], e)
		} else {
			all = append(all, []draft.Entry{e})
		}
	}
	return all
}

// mapOf makes a map of the lines of a map file. nil: a map of skein's does not compare so, and there has to be a route for each backend.
func (t *site) mapOf(operand string, folds bool, how, file, other string, order []string, keys map[string][]string) (m *draft.Map, err error) {
	said := strings.Join([]string{operand, strconv.FormatBool(folds), how, file, other}, " ")
	if t.tcp && operand != "sni" || t.r.tables[said] != nil {
		return t.r.tables[said], nil
	}
	m = &draft.Map{Key: operand, Folds: folds}
	for _, b := range order {
		to, err := t.r.backend(b)
		if err != nil {
			return nil, err
		}
		for _, key := range keys[b] {
			all := tableKeys(operand, how, key)
			if len(all) == 0 {
				return nil, nil
			}
			for _, k := range all {
				if !m.Fits(k) {
					return nil, nil
				}
				m.Add(k, to)
			}
		}
	}
	if other != "" {
		if m.Default, err = t.r.backend(other); err != nil {
			return nil, err
		}
	}
	m.Name = draft.Unique(draft.Name(strings.TrimSuffix(path.Base(file), path.Ext(file))), t.r.maps)
	if t.r.tools.sockets != nil {
		m.File, m.Match = file, how
	}
	t.r.tables[said] = m
	return m, nil
}

// tableKeys are the keys by which a map finds what haproxy finds by one; none: it cannot.
func tableKeys(operand, how, key string) []string {
	names := operand == "host" || operand == "sni"
	switch {
	case how == "" || how == "str":
		return []string{key}
	case operand == "host" && how == "dom" && !strings.Contains(key, ".") && key != "localhost":
		return nil // It is a label anywhere in the name.
	case names && how == "dom":
		return []string{key, "*." + key}
	case names && how == "end" && strings.HasPrefix(key, "."):
		return []string{"*" + key}
	case operand == "path" && how == "beg" && strings.HasSuffix(key, "/"):
		return []string{key + "*"}
	}
	return nil
}

// ruleSet names the rules that an `accept` ends, as "tcp-request content".
func ruleSet(l line) string { return l.word(0) + " " + l.word(1) }

// tcpRequest reads rules for connections. Who may connect is a list in skein.
func (t *site) tcpRequest(l line, when draft.Cond) ([]draft.Rule, error) {
	args, accepted := untilCondition(l.words), t.accepted[ruleSet(l)]
	silent := len(args) >= 3 && args[2] == "silent-drop"
	refuses := silent || len(args) >= 3 && args[2] == "reject"
	if when.AsksFor(draft.Surplus) {
		if !refuses {
			return nil, whyCounted
		}
		if len(accepted) > 0 {
			t.r.note(l, draft.Decide, "the limit also counts the clients that an earlier rule accepts: "+strings.Join(accepted[:min(len(accepted), 3)], ", "),
				"raise the `limit`, or give these clients a frontend without it")
		}
		return t.limited(l, when, dropped(silent))
	}
	switch {
	case l.word(1) == "inspect-delay":
		t.r.note(l, draft.Dropped, "skein waits for the data that it needs to choose a backend, within the timeouts", "")
		return nil, nil
	case len(args) >= 3 && args[2] == "accept":
		if l.word(1) == "content" {
			t.passing = append(t.passing, when.Alternatives()...)
		}
		if nets, inside, ok := when.Networks(); ok && inside && (l.word(1) != "content" || t.tcp) {
			t.accepted[ruleSet(l)] = append(accepted, nets...)
		} else if !when.IsAlways() && l.word(1) == "connection" {
			return nil, &impossible{"rules that refuse connections cannot have exceptions in skein", "write `allow` and `deny` lists in the frontend"}
		} else {
			t.r.note(l, draft.Dropped, "skein accepts every connection that no rule refuses", "")
		}
		return nil, nil
	case refuses && when.IsAlways() && l.word(1) == "content" && t.tcp && len(accepted) == 0 && t.leadsOnlyAccepted():
		return nil, nil // whom no rule leads anywhere is refused all the same
	case refuses && (l.word(1) != "content" || t.tcp):
		nets, inside, ok := when.Networks()
		switch {
		case when.IsAlways() && len(accepted) > 0: // and nobody else
			nets, inside, ok = accepted, false, true
		case t.kind == "backend" && when.IsAlways() && t.refusesEverybody():
			nets, inside, ok = everybody, true, true
		case ok && !inside:
			nets = append(slices.Clone(nets), accepted...)
		case ok && len(accepted) > 0:
			return nil, &impossible{"rules that refuse connections cannot have exceptions in skein", "write `allow` and `deny` lists in the frontend"}
		}
		if !ok {
			return nil, &impossible{"connections can only be refused by the client's address", "write a `deny` list in the frontend, or a `limit`"}
		}
		t.refused = append(t.refused, refusal{l, nets, inside, silent})
		return nil, nil
	case refuses:
		return one("drop", when, draft.Drop{Silent: silent}), nil
	case len(args) >= 4 && args[2] == "set-bandwidth-limit":
		return t.bandwidth(args[3:], when)
	case len(args) >= 4 && args[2] == "set-priority-class":
		return priority(args[3], when)
	case len(args) >= 3 && strings.HasPrefix(args[2], "track-sc"):
		t.r.note(l, draft.Dropped, "a `limit` does its own counting", "")
		return nil, nil
	case len(args) >= 3 && strings.HasPrefix(args[2], "sc-"):
		return nil, whyCounted
	}
	if name, is := assigned(l); is && t.r.vars[name] != "" {
		return nil, nil
	}
	return nil, &impossible{"skein has no `" + strings.Join(l.words[:min(3, len(l.words))], " ") + "`", ""}
}
