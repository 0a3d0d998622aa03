package config

import (
	"cmp"
	"slices"
	"strings"
)

// setting declares one word of a block that is read into a T. It has at most one of value, block
// and attributes. With a value, text replaces only the way in which a difference shows it.
type setting[T any] struct {
	word string

	// A cluster accepts the word from this level on (see state.Level); 0 means at every level.
	level int
	// levelInDefaults is the level from which a defaults block takes the word, if that came later.
	levelInDefaults int
	// fullName is its name when a cluster refuses it, if other blocks have the same word.
	fullName string

	// A plain setting is read, shown and documented by its declaration.
	value  plainValue[T]
	always bool   // A difference shows it even if its field is zero.
	unset  string // The reference has this in the place of the default value.
	help   string // It is its row in the reference, where {range} stands for its bounds.

	// A block with a table of its own.
	block *nestedBlock[T]

	// An irregular word is read by the function of its block, and shown by one of these.
	text       func(*T) string
	attributes func(*T) []attribute
	shownAs    string // It is its name in a difference, if that is not the word.

	// Where the word has an effect.
	modes       []Mode // nil: in all.
	modeHint    string // It is advice for other modes, if there is better than the mode's own.
	conflicts   bool   // A backend that sets it cannot serve other modes, so that is an error.
	notInKernel string // It is the reason why the kernel cannot forward with it.
	scope       scope
}

// scope lists the places besides its own block that take a word, or do not.
type scope uint8

const (
	inDefaults scope = 1 << iota // A defaults block sets it for what follows.
	withFiles                    // A backend with files has it too.
	notInSite                    // Sites take all other words of backends and routes.
)

// settings is the table of a block, in the order in which differences are shown.
type settings[T any] []setting[T]

// where returns the rows for which keep is true.
func (table settings[T]) where(keep func(setting[T]) bool) (rows settings[T]) {
	for _, s := range table {
		if keep(s) {
			rows = append(rows, s)
		}
	}
	return rows
}

func (table settings[T]) with(scope scope) settings[T] {
	return table.where(func(s setting[T]) bool { return s.scope&scope != 0 })
}

func (table settings[T]) without(scope scope) settings[T] {
	return table.where(func(s setting[T]) bool { return s.scope&scope == 0 })
}

func (table settings[T]) except(words ...string) settings[T] {
	return table.where(func(s setting[T]) bool { return !slices.Contains(words, s.word) })
}

func (table settings[T]) in(mode Mode) settings[T] {
	return table.where(func(s setting[T]) bool { return worksIn(s.modes, mode) })
}

func (table settings[T]) words() (all []string) {
	for _, s := range table {
		all = append(all, s.word)
	}
	return all
}

// renamed returns the table for a place in which one word has another name.
func (table settings[T]) renamed(word, name string) settings[T] {
	rows := slices.Clone(table)
	rows[slices.Index(table.words(), word)].word = name
	return rows
}

// defaults returns a T with the default of each plain setting.
func (table settings[T]) defaults() *T {
	v := new(T)
	for _, s := range table {
		if s.value != nil {
			s.value.reset(v)
		}
	}
	return v
}

// inherit copies the plain settings.
func (table settings[T]) inherit(to, from *T) {
	for _, s := range table {
		if s.value != nil {
			s.value.copy(to, from)
		}
	}
}

// read reads the plain settings that b has into v. It skips the words that were refused before.
// It records the levels of all words that b has, also of irregular ones.
func (table settings[T]) read(b *body, v *T) {
	for _, s := range table {
		s.recordLevel(b)
		if s.value == nil || slices.Contains(b.silent, s.word) {
			continue
		}
		if e := b.attr(s.word); e != nil {
			s.value.read(b.source, e, quote(s.word), v)
		}
	}
}

// describe returns the attributes of v for Diff.
func (table settings[T]) describe(v *T) []attribute {
	all := make([]attribute, 0, len(table))
	for _, s := range table {
		switch {
		case s.block != nil:
			for _, inner := range s.block.describe(v) {
				all = append(all, attribute{s.word + " " + inner.name, inner.value})
			}
		case s.attributes != nil:
			all = append(all, s.attributes(v)...)
		case s.text != nil:
			all = append(all, attribute{cmp.Or(s.shownAs, s.word), s.text(v)})
		case s.value == nil:
		case s.always || s.isSet(v):
			all = append(all, attribute{s.word, s.value.show(v)})
		default:
			all = append(all, attribute{s.word, ""})
		}
	}
	return all
}

// inline describes v in one line, as in "failures=5 window=30s". It returns "" for nil.
func (table settings[T]) inline(v *T) string {
	if v == nil {
		return ""
	}
	var parts []string
	for _, s := range table {
		switch {
		case !s.always && !s.isSet(v):
		case s.text != nil:
			parts = append(parts, s.word+"="+s.text(v))
		case s.value.literal(v) == "true" && !s.always:
			parts = append(parts, s.word)
		default:
			parts = append(parts, s.word+"="+strings.Trim(s.value.literal(v), `"`))
		}
	}
	return strings.Join(parts, " ")
}

// spaced returns text with a space before it, unless it is empty.
func spaced(text string) string {
	if text == "" {
		return ""
	}
	return " " + text
}

// textIf returns text if the condition holds, and otherwise "".
func textIf(condition bool, text string) string {
	if !condition {
		return ""
	}
	return text
}

// isSet reports whether the setting's field in v is not zero.
func (s setting[T]) isSet(v *T) bool {
	if s.value != nil {
		return !s.value.isZero(v)
	}
	return s.text != nil && s.text(v) != ""
}

// nestedBlock is the table of a block inside a T.
type nestedBlock[T any] struct {
	describe func(*T) []attribute
	modes    []wordModes
}

func nested[T, Inner any](table settings[Inner], field func(*T) *Inner) *nestedBlock[T] {
	return &nestedBlock[T]{
		describe: func(v *T) []attribute { return table.describe(field(v)) },
		modes:    table.modes(),
	}
}
