package nginx

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// assignments are the values of the variables of `set` at one point of a request, by their names.
// A value that an `if` has set is the variable of a map that was made for it.
type assignments map[string]string

// resolveSets puts the value of each `set` in the place of its variable. A variable that cannot be
// followed keeps its `set` lines, which are then reported.
func (r *reader) resolveSets(all []directive) []directive {
	mapped := map[string]bool{}
	for _, d := range all {
		if d.name() == "map" || d.name() == "geo" {
			mapped[d.arg(len(d.words)-1)] = true
		}
	}
	for i, d := range all {
		switch {
		case d.name() != "server":
			all[i].inner = r.resolveSets(d.inner)
		case len(every(d, "set")) > 0:
			all[i].inner = (&setResolver{r: r, kept: unfollowable(d), mapped: mapped}).server(d)
		}
	}
	return all
}

// setResolver follows the variables of one server.
type setResolver struct {
	r      *reader
	kept   map[string]bool // These variables are left as they are.
	mapped map[string]bool // These have the value of a `map` or `geo` until they are set.
}

// unfollowable returns the variables that are nginx's own, that get a group of an expression, or
// that are set under a condition which is no comparison or behind a `break`.
func unfollowable(server directive) map[string]bool {
	kept := map[string]bool{}
	var walk func(block directive, unsure bool)
	walk = func(block directive, unsure bool) {
		for _, d := range block.inner {
			if d.name() == "set" {
				_, foreign := text(d.arg(1))
				kept[d.arg(1)] = kept[d.arg(1)] || unsure || foreign == nil || group().MatchString(d.arg(2))
			}
			_, t, _, compares := comparison(d.words[1:])
			if d.name() == "if" && t.how == equals && strings.Contains(t.value, "$") { // A map has constant keys.
				compares = slices.ContainsFunc(every(server, "set"), func(o directive) bool { return o.arg(1) == t.value && !strings.Contains(o.arg(2), "$") })
			}
			walk(d, d.name() == "if" && (unsure || !compares))
			unsure = unsure || d.name() == "break" || d.name() == "if" && len(d.all("break")) > 0
		}
	}
	walk(server, false)
	// A `rewrite` takes the values of its location to one that only reads them.
	all := server.all("location")
	for _, from := range all {
		if !slices.ContainsFunc(every(from, "rewrite"), func(w directive) bool { return !outside(w) && w.arg(3) != "break" }) {
			continue
		}
		for _, d := range every(from, "set") {
			kept[d.arg(1)] = kept[d.arg(1)] || slices.ContainsFunc(all, func(to directive) bool {
				return to.mentions(d.arg(1)) && !slices.ContainsFunc(every(to, "set"), func(o directive) bool { return o.arg(1) == d.arg(1) })
			})
		}
	}
	return kept
}

func (x *setResolver) server(d directive) []directive {
	values := assignments{}
	inner := x.run(d.inner, values)
	// The other lines of the server, and named locations, may also see what a location has set.
	settled := maps.Clone(values)
	for _, l := range d.all("location") {
		for _, s := range every(l, "set") {
			delete(settled, s.arg(1))
		}
	}
	return x.finish(inner, settled, values)
}

// run follows the `set`, `if`, `return` and `rewrite` of a block in their order.
func (x *setResolver) run(all []directive, values assignments) (out []directive) {
	for _, d := range all {
		switch name := d.arg(1); d.name() {
		case "set":
			if !x.kept[name] {
				values[name] = x.in(values, d).arg(2)
				continue
			}
		case "return", "rewrite":
			d = x.in(values, d)
		case "if":
			if source, _, _, ok := comparison(d.words[1:]); ok && values.expand(source) != source {
				d.written = strings.Join(d.words, " ")
				// A value may be empty, so the brackets become words of their own.
				d.words = slices.Concat([]string{"if", "("}, bare(d.words[1:]), []string{")"})
			}
			d = x.in(values, d)
			within, had := maps.Clone(values), len(d.inner)
			d.inner = x.run(d.inner, within)
			for _, name := range slices.Sorted(maps.Keys(within)) {
				if before, was := values[name]; !was || before != within[name] {
					if !was && x.mapped[name] {
						before = name
					}
					values[name] = x.conditional(d, name, within[name], before)
				}
			}
			if len(d.inner) == 0 && had > 0 {
				continue
			}
		}
		out = append(out, d)
	}
	return out
}

// conditional makes a map that has one value if the condition of d holds, and returns its variable.
func (x *setResolver) conditional(d directive, name, then, otherwise string) string {
	source, test, negated, _ := comparison(d.words[1:])
	sign := "~"
	switch _, err := network(test.value); {
	case test.how == equals && source == "$remote_addr" && err == nil:
		sign = "" // An address is not compared as a text.
	case test.how == isSet:
		test.value, negated = "^0?$", !negated
	case test.how == equals:
		test.value = "^" + regexp.QuoteMeta(test.value) + "$"
	}
	if negated {
		then, otherwise = otherwise, then
	}
	variable := fmt.Sprintf("%s_%d", name, len(x.r.maps)+1)
	d.words, d.inner = []string{"map", source, variable}, []directive{
		{words: []string{sign + test.value, then}}, {words: []string{"default", otherwise}},
	}
	x.r.maps[variable] = d
	return "${" + variable[1:] + "}"
}

// finish gives the other lines of a block their values. Its locations begin with those of server.
func (x *setResolver) finish(all []directive, values, server assignments) []directive {
	for i, d := range all {
		switch d.name() {
		case "set", "return", "rewrite":
		case "location":
			own := maps.Clone(server)
			if strings.HasPrefix(d.arg(1), "@") {
				own = maps.Clone(values)
			}
			inner := x.run(d.inner, own)
			if rate, is := own["$limit_rate"]; is {
				inner = append(slices.DeleteFunc(inner, func(d directive) bool { return d.name() == "limit_rate" }),
					directive{no: d.no, file: d.file, words: []string{"limit_rate", rate}})
			}
			all[i].inner = x.finish(inner, own, server)
		case "if":
			all[i].inner = x.finish(d.inner, values, server)
		default:
			all[i] = x.in(values, d)
			all[i].inner = x.finish(slices.Clone(d.inner), values, server)
		}
	}
	return all
}

// in is values.in within the budget of the import. Beyond that, d stays as it is.
func (x *setResolver) in(values assignments, d directive) directive {
	for _, word := range d.words[1:] {
		for _, use := range variableUse().FindAllString(word, -1) {
			name, _ := variable(use[1:])
			if !x.r.draft.Budget.Expand(place(d), len(values["$"+name])) {
				return d
			}
		}
	}
	return values.in(d)
}

// in returns d with the values in the place of their variables, but for one that d sets.
func (a assignments) in(d directive) directive {
	before := d.arg(1)
	d.words = slices.Clone(d.words)
	for i, word := range d.words {
		if i > 1 || i == 1 && d.name() != "set" {
			d.words[i] = a.expand(word)
		}
	}
	if d.name() == "proxy_pass" && d.arg(1) != before {
		d.written = "proxy_pass " + before
	}
	// With a variable, the path of a proxy_pass replaces the whole target. A "?" at its end says so.
	if to := d.arg(1); d.name() == "proxy_pass" && to != before && fixedPath().MatchString(to) && !strings.Contains(to, "unix:") {
		d.words[1] += "?"
	}
	return d
}

var fixedPath = draft.Pattern(`^\w+://[^/]+/[^$?]*$`)

func (a assignments) expand(word string) string {
	return variableUse().ReplaceAllStringFunc(word, func(use string) string {
		name, _ := variable(use[1:])
		value, is := a["$"+name]
		if !is {
			return use
		}
		if word != use { // A name must not run into what follows.
			value = lastVariable().ReplaceAllString(value, "$${$1}")
		}
		return value
	})
}

var lastVariable = draft.Pattern(`\$([A-Za-z_]\w*)$`)

// mentions reports whether a directive or its block has the variable.
func (d directive) mentions(name string) bool {
	return assignments{name: ""}.expand(d.args()) != d.args() || slices.ContainsFunc(d.inner, func(i directive) bool { return i.mentions(name) })
}
