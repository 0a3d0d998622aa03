package nginx

import (
	"slices"

	"github.com/skeinlb/skein/importer/draft"
)

// access are the rules of `allow` and `deny` that count for a location.
func (s *site) access(l location, when draft.Cond) []draft.Rule {
	return denied(s.guardOf(l), when)
}

// guardOf is the block whose `allow` and `deny` count for a location: its own, or else one around it, never both.
func (s *site) guardOf(l location) directive {
	for _, d := range []directive{l.directive, s.directive, s.around} {
		if guards(d) {
			return d
		}
	}
	return directive{}
}

func guards(d directive) bool { return d.last("allow").name() != "" || d.last("deny").name() != "" }

// verdict is neighbouring lines of `allow`, or of `deny`.
type verdict struct {
	directive          // the first
	networks  []string // nil: all
}

// verdicts are those of a block, up to one for all. The first that matches counts.
func verdicts(d directive) (all []verdict) {
	for _, i := range d.inner {
		switch n := len(all) - 1; {
		case i.name() != "allow" && i.name() != "deny", i.arg(1) == "unix:":
		case i.arg(1) == "all":
			return append(all, verdict{directive: i})
		case n >= 0 && all[n].name() == i.name():
			all[n].networks = append(all[n].networks, i.arg(1))
		default:
			all = append(all, verdict{i, []string{i.arg(1)}})
		}
	}
	return all
}

// decided are the clients for whom each verdict of that name is the first that matches. Those to
// which no earlier line makes an exception come as one, at the first of them.
func decided(d directive, name string, each func(verdict, draft.Cond)) {
	type excepted struct {
		verdict
		exceptions []string
	}
	var found []excepted
	all, plain := verdicts(d), -1
	others := overlapsOf(all, name)
	for i, v := range all {
		if v.name() != name {
			continue
		}
		exceptions := others.before(all, i)
		if isPlain := exceptions == nil && v.networks != nil; isPlain && plain >= 0 {
			found[plain].networks = append(found[plain].networks, v.networks...)
			continue
		} else if isPlain {
			plain = len(found)
		}
		found = append(found, excepted{v, exceptions})
	}
	for _, v := range found {
		c := draft.Always
		if v.networks != nil {
			c = draft.In(v.networks...)
		}
		each(v.verdict, draft.And(c, draft.Not(draft.In(v.exceptions...))))
	}
}

// denied are rules for the clients that a block refuses.
func denied(d directive, when draft.Cond) (rules []draft.Rule) {
	decided(d, "deny", func(v verdict, c draft.Cond) {
		rules = append(rules, draft.Rule{Place: place(v.directive), Name: "deny", When: draft.And(when, c), Do: draft.Respond{Status: 403}})
	})
	return rules
}

// methods reads `limit_except GET { deny all; }`: it is about all other methods.
func (s *site) methods(l location, when draft.Cond) (rules []draft.Rule) {
	for _, d := range l.all("limit_except") {
		names := d.words[1:]
		if slices.Contains(names, "GET") && !slices.Contains(names, "HEAD") {
			names = append(slices.Clone(names), "HEAD")
		}
		others := draft.And(when, draft.Not(draft.Equal("method", names...)))
		one := l
		one.directive = l.with(d)
		if _, _, files := s.serves(l); files { // nginx ignores `try_files` within `limit_except`.
			one.inner = slices.DeleteFunc(one.inner, func(i directive) bool { return i.name() == "try_files" })
		}
		if s.satisfiesAny(one) && s.wantsLogin(one) {
			rules = append(rules, s.either(one, others)...)
			continue
		}
		if s.apart || guards(d) {
			rules = append(rules, s.access(one, others)...)
		}
		replaces := guards(d) && guards(s.guardOf(l))
		if ended(rules, others) || !replaces && !slices.ContainsFunc(d.inner, func(i directive) bool { return i.name() != "allow" && i.name() != "deny" }) {
			continue
		}
		if r, ok := s.pass(one, others, s.secure); ok {
			rules = append(rules, r)
		}
	}
	return rules
}

// either reads `satisfy any`: who is allowed by address needs no login.
func (s *site) either(l location, when draft.Cond) (rules []draft.Rule) {
	var admitted []draft.Cond
	decided(s.guardOf(l), "allow", func(_ verdict, c draft.Cond) { admitted = append(admitted, c) })
	allowed := draft.Or(admitted...)
	open := l
	open.admitted = true
	open.inner = slices.DeleteFunc(slices.Clone(l.inner), func(d directive) bool { return slices.Contains(logins, d.name()) })
	for _, name := range logins {
		open.inner = append(open.inner, directive{no: l.no, file: l.file, words: []string{name, "off"}})
	}
	if !allowed.IsNever() {
		rules = s.branches(open, draft.And(when, allowed))
	}
	return append(rules, s.branches(l, when)...)
}

// refusesMore reports whether a location, to which nginx passes requests of another one, has a guard that they have not passed yet.
func (s *site) refusesMore(to, from location) bool {
	if d := to.last("limit_except"); d.name() != "" && d.args() != from.last("limit_except").args() {
		return true
	}
	if s.incomplete(to) && !s.incomplete(from) || s.unlimited(to) && !s.unlimited(from) {
		return true
	}
	addresses := func(l location) (text string) {
		for _, r := range denied(s.guardOf(l), draft.Always) {
			text += r.When.String() + "\n"
		}
		return text
	}
	if from.admitted && s.satisfiesAny(to) && addresses(to) == addresses(from) {
		return false
	}
	login := func(l location, name string) string {
		d, on := s.active(l, name)
		if file, _ := s.active(l, "auth_basic_user_file"); on && name == "auth_basic" {
			return "password " + file.arg(1)
		} else if on {
			return name + " " + d.args()
		}
		return ""
	}
	return addresses(to) != "" && addresses(to) != addresses(from) ||
		slices.ContainsFunc(logins, func(name string) bool { return login(to, name) != "" && login(to, name) != login(from, name) })
}

func (s *site) satisfiesAny(l location) bool {
	d, _ := s.active(l, "satisfy")
	return d.arg(1) == "any"
}

// sameLogin reports whether the route of a location asks clients what a route with that `auth` would.
func (s *site) sameLogin(l location, auth string) bool {
	if auth == "" || l.admitted {
		return auth == "" || !s.r.copying[auth]
	}
	own, _ := s.auth(l)
	return own == auth
}
