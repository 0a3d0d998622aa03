package replay

import (
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
)

// mostWorlds bounds the combinations of assumptions under which one request is decided.
const mostWorlds = 64

// assumptions decides the comparisons that a request does not. Both revisions share it, so the same
// comparison has the same result in both.
type assumptions struct {
	made []assumption // They are in the order in which they were first needed.

	// given has the country and the fields of the certificate of a derived request. It is nil for
	// one from the sample.
	given map[config.Operand]string
}

type assumption struct {
	text    string // It identifies the comparison.
	operand config.Operand
	holds   bool
	old     bool // The old revision has needed it.
}

func (a *assumptions) result(text string, operand config.Operand, old bool) bool {
	if i := slices.IndexFunc(a.made, func(m assumption) bool { return m.text == text }); i >= 0 {
		return a.made[i].holds
	}
	a.made = append(a.made, assumption{text: text, operand: operand, old: old})
	return false
}

// advance moves on to the next combination, depth first. It returns false after the last one.
func (a *assumptions) advance() bool {
	for i, m := range slices.Backward(a.made) {
		if !m.holds {
			a.made = a.made[:i+1]
			a.made[i].holds = true
			return true
		}
	}
	return false
}

// world is what both revisions make of a request under one combination of assumptions.
type world struct {
	was, is outcome
	assumed []assumption
}

// worlds decides e both ways for each comparison that it does not decide. In the first world, none
// of them holds. If there are more than mostWorlds, the last one is unsure.
func (c *Change) worlds(m *move, e *sample.Entry) (all []world) {
	c.assumed.made = c.assumed.made[:0]
	for more, to := true, m.listener().only; more && len(all) < mostWorlds; {
		w := world{was: c.before.decide(m.before, to, e), is: c.after.decide(m.after, to, e)}
		w.is.loops = c.after.loops(w.is, e)
		w.was.loops = w.is.loops && c.before.loops(w.was, e)
		w.assumed = slices.Clone(c.assumed.made)
		more = c.assumed.advance()
		w.is.unsure = w.is.unsure || m.unsure || more && len(all) == mostWorlds-1
		all = append(all, w)
	}
	return all
}

// possible returns the worlds in which the old revision gives e the response that it got.
func possible(worlds []world, e *sample.Entry) []world {
	if len(worlds) == 1 || !e.Current || e.Status == 0 || e.Status >= 400 {
		return worlds // Limits and logins give errors too.
	}
	left := slices.DeleteFunc(slices.Clone(worlds), func(w world) bool {
		return !w.is.unsure && (w.was.refused || w.was.status != 0 && w.was.status != int(e.Status))
	})
	if len(left) == 0 {
		return worlds
	}
	return left
}

// settle returns the world that stands for all. It is unsure if they differ, with one exception.
// Nearly every browser sends some cookie, and few send the one that a route asks for. So harm to
// those without it counts if that route is not new, and unless then names the cookie.
func (c *Change) settle(worlds []world) (w world, unless string) {
	kindOf := func(w world) document.EffectKind {
		kind, _ := c.difference(&w.was, &w.is, &sample.Entry{})
		return kind
	}
	w = worlds[0]
	if !slices.ContainsFunc(worlds[1:], func(o world) bool { return kindOf(o) != kindOf(w) }) {
		return w, ""
	}
	var cookies []string
	for _, a := range w.assumed {
		if a.old && !a.holds && a.operand.Field == config.FieldCookie {
			cookies = append(cookies, a.operand.String())
		}
	}
	if len(cookies) == len(w.assumed) && kindOf(w) == document.EffectRefused {
		return w, strings.Join(slices.Compact(cookies), " or ") + " matches"
	}
	w.is.unsure = true
	return w, ""
}

// assumer returns what decides one comparison of s. See plan.CompileAssuming.
func (s *side) assumer(c *config.Cond) func(holds, unsure bool) bool {
	a, text, operand := s.assumed, c.String(), plainOperand(c.Left)
	secret := slices.ContainsFunc(s.config.Secrets, func(u config.SecretUse) bool { return strings.Contains(c.Value, u.String()) })
	unread := c.Op == config.InList && slices.Contains(s.unread, c.Value)
	return func(holds, unsure bool) bool {
		switch {
		case a.given == nil:
			unsure = unsure || unread && !holds || secret && s.mayHave(c.Left)
		case isGiven(operand):
			return holdsFor(c, a.given[operand])
		default:
			unsure = c.Op == config.HasServers || c.Left.Field == config.FieldVariable
		}
		if unsure {
			return a.result(text, operand, s.old)
		}
		return holds
	}
}

// isGiven reports whether a derived request has a value for o that is not in its head.
func isGiven(o config.Operand) bool {
	return o.Field == config.FieldCountry || o.Field == config.FieldCertificate
}

// plainOperand returns the value of a request that o reads, in whatever way.
func plainOperand(o config.Operand) config.Operand {
	switch {
	case o.Field == config.FieldCountry:
		o.Name = ""
	case o.Field == config.FieldURI, o.Field == config.FieldRawPath:
		o.Field = config.FieldPath
	case o.Field == config.FieldSNI, o.Field == config.FieldHeader && o.Raw:
		o.Field, o.Name = config.FieldHost, ""
	}
	return config.Operand{Field: o.Field, Name: o.Name}
}

// holdsFor reports whether a comparison is true of a given value.
func holdsFor(c *config.Cond, value string) bool {
	if c.Left.Lower {
		value = strings.ToLower(value)
	}
	switch c.Op {
	case config.StartsWith:
		return strings.HasPrefix(value, c.Value)
	case config.Matches:
		return c.Regex.MatchString(value)
	}
	return slices.Contains(constantsOf(c), value)
}

// constantsOf returns the values with which a comparison demands equality.
func constantsOf(c *config.Cond) []string {
	if c.Op == config.Equal {
		return []string{c.Value}
	}
	return c.Set
}

// has reports whether a value is among those given.
func (a *assumptions) has(value string) bool {
	return slices.Contains(slices.Collect(maps.Values(a.given)), value)
}
