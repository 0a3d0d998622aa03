// Package settings declares the words of the configuration, in one [Table] for each kind of block.
// A row is used to read, compare and document its word. [Diff] compares two configurations by those
// tables, and by the descriptions of irregular words in diff_*.go.
//
// The package parse reads the irregular words.
package settings

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// Setting declares one word of a block that is read into a T. It has at most one of value, block
// and attributes. With a value, text replaces only the way in which a difference shows it.
type Setting[T any] struct {
	Word string

	// A cluster accepts the word from this level on (see state.Level); 0 means at every level.
	Level int

	// A plain setting is read, shown and documented by its declaration.
	Value  plainValue[T]
	always bool   // A difference shows it even if its field is zero.
	Unset  string // The reference has this in the place of the default value.
	Help   string // It is its row in the reference, where {range} stands for its bounds.

	// A Block with a table of its own.
	Block *nestedBlock[T]

	// An irregular word is read by the function of its block, and shown by one of these.
	text       func(*T) string
	attributes func(*T) []attribute
	shownAs    string // It is its name in a difference, if that is not the word.

	// Where the word has an effect.
	Modes       []config.Mode // nil: in all.
	modeHint    string        // It is advice for other modes, if there is better than the mode's own.
	Conflicts   bool          // A backend that sets it cannot serve other modes, so that is an error.
	notInKernel string        // It is the reason why the kernel cannot forward with it.
	Scope       scope
}

// scope lists the places besides its own block that take a word, or do not.
type scope uint8

const (
	InDefaults scope = 1 << iota // A defaults block sets it for what follows.
	WithFiles                    // A backend with files has it too.
	NotInSite                    // Sites take all other words of backends and routes.
)

// Table is the table of a block, in the order in which differences are shown.
type Table[T any] []Setting[T]

// Where returns the rows for which keep is true.
func (table Table[T]) Where(keep func(Setting[T]) bool) (rows Table[T]) {
	for _, s := range table {
		if keep(s) {
			rows = append(rows, s)
		}
	}
	return rows
}

func (table Table[T]) With(scope scope) Table[T] {
	return table.Where(func(s Setting[T]) bool { return s.Scope&scope != 0 })
}

func (table Table[T]) Without(scope scope) Table[T] {
	return table.Where(func(s Setting[T]) bool { return s.Scope&scope == 0 })
}

func (table Table[T]) except(words ...string) Table[T] {
	return table.Where(func(s Setting[T]) bool { return !slices.Contains(words, s.Word) })
}

func (table Table[T]) In(mode config.Mode) Table[T] {
	return table.Where(func(s Setting[T]) bool { return WorksIn(s.Modes, mode) })
}

func (table Table[T]) Words() (all []string) {
	for _, s := range table {
		all = append(all, s.Word)
	}
	return all
}

// Renamed returns the table for a place in which one word has another name.
func (table Table[T]) Renamed(word, name string) Table[T] {
	rows := slices.Clone(table)
	rows[slices.Index(table.Words(), word)].Word = name
	return rows
}

// Defaults returns a T with the default of each plain setting.
func (table Table[T]) Defaults() *T {
	v := new(T)
	for _, s := range table {
		if s.Value != nil {
			s.Value.Reset(v)
		}
	}
	return v
}

// Inherit copies the plain settings.
func (table Table[T]) Inherit(to, from *T) {
	for _, s := range table {
		if s.Value != nil {
			s.Value.Copy(to, from)
		}
	}
}

// Read reads the plain settings that b has into v. It skips the words that were refused before.
// It records the levels of all words that b has, also of irregular ones.
func (table Table[T]) Read(b *syntax.Body, v *T) {
	for _, s := range table {
		s.recordLevel(b)
		if s.Value == nil || slices.Contains(b.Silent, s.Word) {
			continue
		}
		if e := b.Attr(s.Word); e != nil {
			s.Value.Read(b.Source, e, config.Quote(s.Word), v)
		}
	}
}

// describe returns the attributes of v for Diff.
func (table Table[T]) describe(v *T) []attribute {
	all := make([]attribute, 0, len(table))
	for _, s := range table {
		switch {
		case s.Block != nil:
			for _, inner := range s.Block.describe(v) {
				all = append(all, attribute{s.Word + " " + inner.Name, inner.Value})
			}
		case s.attributes != nil:
			all = append(all, s.attributes(v)...)
		case s.text != nil:
			all = append(all, attribute{cmp.Or(s.shownAs, s.Word), s.text(v)})
		case s.Value == nil:
		case s.always || s.IsSet(v):
			all = append(all, attribute{s.Word, s.Value.Show(v)})
		default:
			all = append(all, attribute{s.Word, ""})
		}
	}
	return all
}

// inline describes v in one line, as in "failures=5 window=30s". It returns "" for nil.
func (table Table[T]) inline(v *T) string {
	if v == nil {
		return ""
	}
	var parts []string
	for _, s := range table {
		switch {
		case !s.always && !s.IsSet(v):
		case s.text != nil:
			parts = append(parts, s.Word+"="+s.text(v))
		case s.Value.Literal(v) == "true" && !s.always:
			parts = append(parts, s.Word)
		default:
			parts = append(parts, s.Word+"="+strings.Trim(s.Value.Literal(v), `"`))
		}
	}
	return strings.Join(parts, " ")
}

// textIf returns text if the condition holds, and otherwise "".
func textIf(condition bool, text string) string {
	if !condition {
		return ""
	}
	return text
}

// IsSet reports whether the setting's field in v is not zero.
func (s Setting[T]) IsSet(v *T) bool {
	if s.Value != nil {
		return !s.Value.IsZero(v)
	}
	return s.text != nil && s.text(v) != ""
}

// nestedBlock is the table of a block inside a T.
type nestedBlock[T any] struct {
	describe func(*T) []attribute
	Modes    []WordModes
}

func nested[T, Inner any](table Table[Inner], field func(*T) *Inner) *nestedBlock[T] {
	return &nestedBlock[T]{
		describe: func(v *T) []attribute { return table.describe(field(v)) },
		Modes:    table.Modes(),
	}
}

// recordLevel records the level of the setting if b uses it.
func (s Setting[T]) recordLevel(b *syntax.Body) {
	if s.Level > 0 {
		b.WordNeedsLevel(s.Level, s.Word, s.Word)
	}
}
