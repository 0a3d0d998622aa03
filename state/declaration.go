package state

import (
	"fmt"
	"reflect"
)

// declaration is all that the log, the history and the API need of one kind of command.
// commands.go has one for each. Only kind, level and one way to apply are required.
type declaration[C Command] struct {
	kind  kind
	level int // that has brought the kind
	// fieldLevel returns the highest level among the later fields that c uses.
	fieldLevel func(c C) int

	// apply changes a copy of the view. applyIn is for a command that needs more than that, and
	// applyToTables for one that changes the sticky tables and log time, which are in no view.
	apply         func(v *View, c C) Result
	applyIn       func(t transition, c C) Result
	applyToTables func(m *Machine, index uint64, c C) Result

	// past returns the entry of the history; one without What is not stored. Its words are part of
	// the state, so changing them needs a new level.
	past func(t transition, c C) Past
	// unchanged reports whether c leaves all as it is, apart from authors and times, and the words
	// for that. The API then proposes nothing. t.after is nil if c would be refused.
	unchanged func(t transition, c C) (why string, is bool)

	effects Effects
	// harmlessIf sets Effects.Harmless for some commands of the kind.
	harmlessIf func(c C) bool
}

// transition is the step from one view to the next by a command.
type transition struct {
	before, after *View
	logTime       uint64
	annotated     bool
}

// Effects selects the checks that the API makes before it proposes a command. With the zero value,
// it checks whether the command takes a service down.
type Effects struct {
	Harmless      bool // It cannot take a service down.
	IgnoresHealth bool // Whether it does, does not depend on the health of servers.
	Routing       bool // It can change what happens to a request.
}

// EffectsOf returns the effects of a command, with or without an annotation.
func EffectsOf(cmd Command) Effects {
	cmd = withoutAnnotation(cmd)
	return declarationOf(cmd).effectsOf(cmd)
}

// IsRevision reports whether cmd, with or without an annotation, replaces the configuration.
func IsRevision(cmd Command) bool {
	_, is := withoutAnnotation(cmd).(SetConfig)
	return is
}

// EntersHistory reports whether a command of this kind can change View.LastChange.
func EntersHistory(cmd Command) bool { return declarationOf(withoutAnnotation(cmd)).hasPast() }

// WithoutEffect returns why a command would leave v as it is. It returns "" if it would not, or if
// that depends on sealed values.
func (v *View) WithoutEffect(cmd Command) string { return declarationOf(cmd).withoutEffect(v, cmd) }

// declared is a declaration of any type. Its methods take only commands of that type.
type declared interface {
	header() (kind, reflect.Type)
	introduced() int
	decode(body []byte) (Command, error)
	needs(Command) int
	step(transition, Command) Result
	stepTables(m *Machine, index uint64, cmd Command) (r Result, applies bool)
	hasPast() bool
	pastOf(transition, Command) Past
	withoutEffect(*View, Command) string
	effectsOf(Command) Effects
}

var declarationsByKind, declarationsByType = indexDeclarations()

func indexDeclarations() (map[kind]declared, map[reflect.Type]declared) {
	byKind, byType := map[kind]declared{}, map[reflect.Type]declared{}
	for _, d := range declarations() {
		k, t := d.header()
		if byKind[k] != nil || byType[t] != nil {
			panic(fmt.Sprintf("commands.go declares kind %d or %v twice", k, t))
		}
		byKind[k], byType[t] = d, d
	}
	return byKind, byType
}

func declarationOf(cmd Command) declared {
	d := declarationsByType[reflect.Indirect(reflect.ValueOf(cmd)).Type()]
	if d == nil {
		panic(fmt.Sprintf("commands.go does not declare %T", cmd))
	}
	return d
}

func kindOf(cmd Command) kind {
	k, _ := declarationOf(cmd).header()
	return k
}

func (d declaration[C]) header() (kind, reflect.Type) { return d.kind, reflect.TypeFor[C]() }

func (d declaration[C]) hasPast() bool { return d.past != nil }

func (d declaration[C]) introduced() int { return d.level }

func (d declaration[C]) decode(body []byte) (Command, error) {
	var c C
	if err := decodeBody(d.kind, body, &c); err != nil {
		return nil, err
	}
	return c, nil
}

func (d declaration[C]) needs(cmd Command) int {
	if d.fieldLevel == nil {
		return d.introduced()
	}
	return max(d.introduced(), d.fieldLevel(cmd.(C)))
}

func (d declaration[C]) step(t transition, cmd Command) Result {
	switch {
	case d.apply != nil:
		return d.apply(t.after, cmd.(C))
	case d.applyIn != nil:
		return d.applyIn(t, cmd.(C))
	}
	return Result{}
}

func (d declaration[C]) stepTables(m *Machine, index uint64, cmd Command) (Result, bool) {
	if d.applyToTables == nil {
		return Result{}, false
	}
	return d.applyToTables(m, index, cmd.(C)), true
}

func (d declaration[C]) pastOf(t transition, cmd Command) Past {
	if d.past == nil {
		return Past{}
	}
	return d.past(t, cmd.(C))
}

func (d declaration[C]) withoutEffect(v *View, cmd Command) string {
	if d.unchanged == nil {
		return ""
	}
	after, _ := v.Preview(cmd) // The log reports a refusal.
	if why, is := d.unchanged(transition{before: v, after: after}, cmd.(C)); is {
		return why
	}
	return ""
}

func (d declaration[C]) effectsOf(cmd Command) Effects {
	e := d.effects
	if d.harmlessIf != nil {
		e.Harmless = d.harmlessIf(cmd.(C))
	}
	return e
}
