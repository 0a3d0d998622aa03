package matcher

import (
	"slices"
	"unicode/utf8"
)

// runeSet is a set of characters. Immutable.
type runeSet struct {
	ascii  [2]uint64
	ranges []rune // These are pairs of a first and a last character, in order.
}

func newRuneSet(ranges []rune) *runeSet {
	s := &runeSet{ranges: slices.Clone(ranges)}
	for pair := range slices.Chunk(ranges, 2) {
		for r := pair[0]; r <= min(pair[1], utf8.RuneSelf-1); r++ {
			s.ascii[r/64] |= 1 << (r % 64)
		}
	}
	return s
}

func (s *runeSet) isOneByte() bool {
	return len(s.ranges) == 2 && s.ranges[0] == s.ranges[1] && s.ranges[0] < utf8.RuneSelf
}

// endOfText is the class of noRune.
const endOfText = 0

// classes divides the characters into those that an nfa treats alike. A state has one successor
// for each class. Immutable.
type classes struct {
	ascii    [utf8.RuneSelf]int32
	starts   []rune  // Each begins a span of characters that ends before the next.
	ofSpan   []int32 // the class of each span
	examples []rune  // a character of each class
}

// of returns the class of the first character of text. Like regexp, it reads an invalid byte as
// U+FFFD.
func (c *classes) of(text []byte) (class int32, width int) {
	r, width := utf8.DecodeRune(text)
	return c.ofSpan[c.span(r)], width
}

func (c *classes) span(r rune) int {
	next, _ := slices.BinarySearch(c.starts, r+1)
	return next - 1
}

func (b *builder) classes() classes {
	if b.assertions&wordAssertions != 0 {
		b.set([]rune("09AZ__az"))
	}
	if b.assertions&lineAssertions != 0 {
		b.set([]rune("\n\n"))
	}
	c := classes{starts: []rune{0}, examples: []rune{endOfText: noRune}}
	for _, s := range b.sets {
		for pair := range slices.Chunk(s.ranges, 2) {
			c.starts = append(c.starts, pair[0], pair[1]+1)
		}
	}
	slices.Sort(c.starts)
	c.starts = slices.Clone(slices.Compact(c.starts))
	numbers := map[int]int32{}
	for i, group := range c.groups(b.sets) {
		if _, known := numbers[group]; !known {
			numbers[group] = int32(len(c.examples))
			c.examples = append(c.examples, c.starts[i])
		}
		c.ofSpan = append(c.ofSpan, numbers[group])
	}
	for r := range c.ascii {
		c.ascii[r] = c.ofSpan[c.span(rune(r))]
	}
	return c
}

// groups returns a number for each span, which is the same for spans that are in the same sets.
func (c *classes) groups(sets map[string]*runeSet) []int {
	groups, last := make([]int, len(c.starts)), 0
	for _, s := range sets {
		inside := map[int]int{} // A group splits, and its spans in s get this number.
		for pair := range slices.Chunk(s.ranges, 2) {
			for i := c.span(pair[0]); c.starts[i] <= pair[1]; i++ {
				if inside[groups[i]] == 0 {
					last++
					inside[groups[i]] = last
				}
				groups[i] = inside[groups[i]]
			}
		}
	}
	return groups
}
