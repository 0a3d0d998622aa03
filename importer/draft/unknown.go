package draft

import "slices"

// This file is about rules that refuse clients by a condition of which a part cannot be converted. What they guard answers 503 until somebody decides.

const unknown = "unknown"

// Unknown stands for a comparison that the language does not have, by its words.
func Unknown(words string) Cond { return Equal(unknown, words) }

// Closed is the answer in the place of a guard that was not converted.
func Closed(at Place, when Cond) Rule {
	if when.IsAlways() { // Without a condition, the routes behind it could not be written.
		when = Matches("path", ".*")
	}
	return Rule{Place: at, Name: "undecided", When: when, Do: Respond{Status: 503}}
}

// Widest is true wherever c may be.
func (c Cond) Widest() Cond { return c.assuming(true) }

// assuming has each comparison that the language lacks make c true, or false.
func (c Cond) assuming(holds bool) Cond {
	switch {
	case c.op == not:
		return Not(c.args[0].assuming(!holds))
	case c.op == and || c.op == or:
		args := make([]Cond, len(c.args))
		for i, a := range c.args {
			args[i] = a.assuming(holds)
		}
		if c.op == and {
			return And(args...)
		}
		return Or(args...)
	case c.lacking() && !holds:
		return Never
	case c.lacking():
		return Always
	}
	return c
}

func (c Cond) lacking() bool {
	return c.op == testing && slices.Contains([]string{unknown, Authenticated, Answered, Surplus}, c.test.left)
}

// guards reports whether r keeps clients from something, and not only from too much of it.
func (r Rule) guards() bool {
	if c, is := r.Do.(Change); is {
		return c.Auth != ""
	}
	do, answers := r.Do.(Respond)
	return r.refuses() && (!answers || do.Status != 413 && do.Status != 429 || do.Delay > 0)
}

// closes ends the changed requests, for which when is true, that a guard may refuse by what they have become. It reports whether there are any.
func (w *walker) closes(r Rule, when Cond, done Change) bool {
	c := And(when, r.When.mapTests(func(t Cond) Cond {
		if _, stale := done.seen(Rule{When: t}); stale != "" {
			return Unknown(t.String())
		}
		return t
	})).Widest()
	if c.IsNever() || c.contradicts() {
		return false
	}
	w.note(r, Decide, "skein cannot compare what an earlier rule has changed; until you decide, the changed requests get 503", "write this rule for the request as the client sends it")
	closed := Closed(r.Place, c)
	w.end(closed, closed.When, done)
	return true
}
