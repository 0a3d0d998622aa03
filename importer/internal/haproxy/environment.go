package haproxy

import "slices"

// environment has the variables that a line sees: those of the import, as earlier lines have
// changed them. Only the first branch of an `.if` changes any, because only that one is converted.
type environment struct {
	outer func(name string) (string, bool) // It has those of the import; nil after `resetenv`.
	own   map[string]*string               // Lines have set these, or removed them.
	later []bool                           // Each open .if has an entry, which is true behind its first branch.
}

// environmentWords are the keywords of `global` that change variables.
var environmentWords = []string{"setenv", "presetenv", "unsetenv", "resetenv"}

// follow must get every line before the next one is split into words.
func (e *environment) follow(l line) {
	switch word, open := l.word(0), len(e.later); {
	case word == ".if":
		e.later = append(e.later, false)
	case open > 0 && (word == ".elif" || word == ".else"):
		e.later[open-1] = true
	case open > 0 && word == ".endif":
		e.later = e.later[:open-1]
	case slices.Contains(environmentWords, word) && !slices.Contains(e.later, true):
		e.change(l)
	}
}

func (e *environment) lookup(name string) (string, bool) {
	value, changed := e.own[name]
	switch {
	case value != nil:
		return *value, true
	case changed || e.outer == nil:
		return "", false
	}
	return e.outer(name)
}

func (e *environment) change(l line) {
	if e.own == nil {
		e.own = map[string]*string{}
	}
	switch l.word(0) {
	case "setenv", "presetenv":
		if _, set := e.lookup(l.word(1)); !set || l.word(0) == "setenv" {
			e.own[l.word(1)] = new(l.word(2))
		}
	case "unsetenv":
		for _, name := range l.from(1) {
			e.own[name] = nil
		}
	case "resetenv":
		kept := map[string]*string{}
		for _, name := range l.from(1) {
			if value, set := e.lookup(name); set {
				kept[name] = &value
			}
		}
		e.own, e.outer = kept, nil
	}
}
