package draft

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file is about rules that follow a change. In other programs they see the changed request, and a route sees the client's.

// seen is the condition of r for requests that were changed as done says. It is decided here where the new value is a constant. stale is the part
// of the request that it still compares although that was changed; "": none.
func (done Change) seen(r Rule) (c Cond, stale string) {
	return r.When.mapTests(func(t Cond) Cond {
		part, folds := strings.CutPrefix(t.test.left, "lower(")
		if folds {
			part = strings.TrimSuffix(part, ")")
		}
		value, changed, known := done.valueOf(part)
		if folds {
			value = strings.ToLower(value)
		}
		switch {
		case changed && !known:
			stale = part
		case changed && t.test.holds(value):
			return Always
		case changed:
			return Never
		}
		return t
	}), stale
}

// OnPort is c for clients of one port.
func (c Cond) OnPort(port int) Cond { return c.Given("port", strconv.Itoa(port)) }

// Given puts in the value of an operand.
func (c Cond) Given(left, value string) Cond {
	return c.mapTests(func(t Cond) Cond {
		switch {
		case t.test.left != left:
			return t
		case t.test.holds(value):
			return Always
		}
		return Never
	})
}

// mapTests replaces each comparison of c.
func (c Cond) mapTests(f func(Cond) Cond) Cond {
	args := make([]Cond, len(c.args))
	for i, a := range c.args {
		args[i] = a.mapTests(f)
	}
	switch c.op {
	case testing:
		return f(c)
	case not:
		return Not(args[0])
	case and:
		return And(args...)
	case or:
		return Or(args...)
	}
	return c
}

// valueOf is what c has made of a part of the request, as conditions write it.
func (c Change) valueOf(part string) (value string, changed, known bool) {
	name, isHeader := strings.CutPrefix(part, `header["`)
	name = strings.TrimSuffix(name, `"]`)
	if isHeader && !strings.EqualFold(name, "host") {
		return c.Request.valueOf(name)
	}
	if strings.HasPrefix(part, "cookie[") {
		value, changed, known = c.Request.valueOf("Cookie")
		return "", changed, known && value == ""
	}
	for _, i := range c.Rewrite {
		v, err := strconv.Unquote(i.Value)
		constant := err == nil && !strings.Contains(v, "${")
		switch {
		case i.Word == "host" && isHeader:
			return v, true, constant
		case i.Word == "host" && part == "host":
			v, _, _ = strings.Cut(strings.ToLower(v), ":")
			return v, true, constant
		case i.Word == "path" && strings.Contains(v, "?") && strings.HasPrefix(strings.TrimPrefix(part, "raw("), "query["):
			return "", true, strings.HasSuffix(v, "?")
		case i.Word != "host" && (part == "path" || part == "uri" || part == "raw_path"):
			v, _, _ = strings.Cut(v, "?")
			return v, true, constant && part == "path"
		}
	}
	return "", false, false
}

func (h Headers) valueOf(name string) (value string, changed, known bool) {
	if has(h.Add, name) {
		return "", true, false
	}
	for _, f := range h.Set {
		if strings.EqualFold(f.Name, name) {
			value, known = f.Value.Constant()
			return value, true, known
		}
	}
	if same := func(n string) bool { return strings.EqualFold(n, name) }; slices.ContainsFunc(h.Remove, same) {
		return "", true, !slices.ContainsFunc(h.Unknown, same)
	}
	return "", slices.ContainsFunc(h.Replace, func(r Replacement) bool { return strings.EqualFold(r.Name, name) }), false
}

// holds reports whether t is true of a text.
func (t test) holds(text string) bool {
	return slices.ContainsFunc(t.values, func(v string) bool {
		switch t.how {
		case "present":
			return text != ""
		case "starts_with":
			return strings.HasPrefix(text, v)
		case "matches":
			found, _ := regexp.MatchString(v, text) // `skein check` reports what is no expression
			return found
		}
		return text == v || t.left == "host" && strings.HasPrefix(v, "*.") && strings.HasSuffix(text, v[1:])
	})
}

// MovesPath reports whether servers are asked for another path.
func (c Change) MovesPath() bool {
	_, changed, _ := c.valueOf("path")
	return changed
}

// repeats is the changed part of the request that a redirect has in its address; "": none.
func (done Change) repeats(to Redirect) string {
	for _, p := range to.To {
		if _, changed, _ := done.valueOf(p.Value); changed {
			return p.Value
		}
	}
	return ""
}

var changeablePart = Pattern(`(?:header|cookie|query)\["[^"]*"\]|^(?:path|uri|host)$`)

// reads returns the parts of the request that are in the values of h.
func (h Headers) reads() (parts []string) {
	for _, f := range concat(h.Set, h.Add) {
		for _, p := range f.Value {
			parts = append(parts, changeablePart().FindAllString(p.Value, -1)...)
		}
	}
	return parts
}

// contradicts reports whether c wants one part of a request to be two things at once, as two hosts.
func (c Cond) contradicts() bool {
	if c.op != and {
		return false
	}
	for i, a := range c.args {
		for _, b := range c.args[:i] {
			if a.op == testing && b.op == testing && a.test.excludes(b.test) {
				return true
			}
		}
	}
	return false
}

// excludes reports whether c and o are single comparisons that are never both true.
func (c Cond) excludes(o Cond) bool {
	return c.op == testing && o.op == testing && c.test.excludes(o.test)
}

func (t test) excludes(o test) bool {
	starred := func(v string) bool { return strings.Contains(v, "*") }
	simple := func(t test) bool {
		return (t.how == "==" || t.how == "starts_with") && !slices.ContainsFunc(t.values, starred)
	}
	return t.left == o.left && simple(t) && simple(o) && !slices.ContainsFunc(t.values, o.holds) && !slices.ContainsFunc(o.values, t.holds)
}

func (w *walker) note(r Rule, kind Kind, why, way string) {
	w.notes.Add(Note{Place: r.Place, Kind: kind, What: r.Said, Why: why, Way: way})
}

// follows notes where r cannot see what was done before it, and reports whether it applies all the same.
func (w *walker) follows(r Rule, done Change, stale string) bool {
	change, isChange := r.Do.(Change)
	to, redirects := r.Do.(Redirect)
	for _, part := range change.Request.reads() {
		if _, changed, _ := done.valueOf(part); changed {
			w.note(r, Decide, "an earlier rule has changed "+part+", and this header gets what the client has sent", "write the new value in `request_headers`")
		}
	}
	switch {
	case change.MovesPath() && done.MovesPath() && stale != "":
		w.note(r, Changed, "skein changes a path once: this rule does not apply to a path that an earlier rule has changed", "")
		return false
	case change.MovesPath() && done.MovesPath():
		w.note(r, Decide, "skein changes a path once: for requests that an earlier rule has changed too, only this one applies", "write one `rewrite` in the route that does both")
	case slices.ContainsFunc(change.Request.Replace, done.Request.varies), slices.ContainsFunc(change.Response.Replace, done.Response.varies):
		w.note(r, Decide, "an earlier rule writes this header with a value of the request, and skein does not replace in that", "write `replace(...)` into that value")
	case stale != "":
		w.noteStale(r, stale, !isChange || r.refuses())
	case redirects && done.repeats(to) != "":
		w.note(r, Decide, "an earlier rule has changed "+done.repeats(to)+", and a redirect has what the client has sent", "write the change into the address, with `replace(...)`")
	}
	return true
}

// misses notes that r is not for some requests as the client has sent them, although it may be for what they have become.
func (w *walker) misses(r Rule, stale string) {
	if _, isChange := r.Do.(Change); stale != "" && (!isChange || r.refuses()) {
		w.noteStale(r, stale, r.refuses())
	}
}

func (w *walker) noteStale(r Rule, part string, matters bool) {
	why := "an earlier rule has changed " + part + ", and skein compares what the client has sent"
	if matters {
		w.note(r, Decide, why, "check which route gets these requests, and write the client's value")
	} else {
		w.note(r, Changed, why, "")
	}
}

// refuses reports whether r keeps some clients out.
func (r Rule) refuses() bool {
	switch do := r.Do.(type) {
	case Change:
		return do.Auth != "" || len(do.Limits) > 0
	case Respond:
		return do.Status >= 400
	case Drop:
		return true
	}
	return false
}

// MapPaths replaces each comparison of the path with a value. how is "==" or the function's name.
func (c Cond) MapPaths(f func(how, value string) Cond) Cond {
	return c.mapTests(func(t Cond) Cond {
		if t.test.left != "path" {
			return t
		}
		var any []Cond
		for _, v := range t.test.values {
			any = append(any, f(t.test.how, v))
		}
		return Or(any...)
	})
}
