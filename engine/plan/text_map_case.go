package plan

import (
	"regexp"
	"slices"

	"github.com/skeinlb/skein/engine/internal/matcher"
	"github.com/skeinlb/skein/internal/config"
)

// A limit also counts a request against the key that it has in any letter case. There, a map gives
// the first entry that has the path in some spelling. An entry with an empty text exempts requests
// from the limit, so like every exception it holds only for its own spelling.

// caselessEntries finds the entries of a map by a key whose path is in lower case. Immutable.
type caselessEntries struct {
	exact    map[string]int   // It has the entries with capitals, by their key in lower case.
	patterns *matcher.Matcher // It is nil if the map has none that may ignore case.
	entries  []int            // It has the number of the entry for each of the patterns.

	namesCapitals bool // A path without capitals may have another entry than as it was sent.
}

func compileCaselessEntries(m *config.TextMap) *caselessEntries {
	c := &caselessEntries{exact: map[string]int{}}
	var patterns []*regexp.Regexp
	for i, e := range m.Entries[:len(m.Entries)-1] { // The last one is the default.
		if exempts(e) {
			continue
		}
		if e.Regex == nil {
			if lowered := lowerPath(e.Key); lowered != e.Key {
				c.exact[lowered], c.namesCapitals = i, true
			}
			continue
		}
		if folded := matcher.IgnoringCase(e.Regex); folded != nil {
			patterns, c.entries, c.namesCapitals = append(patterns, folded), append(c.entries, i), true
		} else if matcher.FitsLowerCase(e.Regex) {
			patterns, c.entries = append(patterns, e.Regex), append(c.entries, i)
		}
	}
	if patterns != nil {
		c.patterns = matcher.Ordered(patterns...)
	}
	return c
}

func exempts(e config.TextMapEntry) bool {
	hasText := func(p config.TextPart) bool { return p.Literal != "" || p.Value.Field != 0 }
	return e.Text.Map == nil && !slices.ContainsFunc(e.Text.Parts, hasText)
}

// allowAnyCase prepares the maps of t for appendInAnyCase, before t is in use.
func (t *Text) allowAnyCase() {
	c := t.choice
	if c == nil {
		return
	}
	for key := range c.by.Key.Variants() {
		if c.anyCase == nil && slices.ContainsFunc(key.Parts, func(p config.TextPart) bool { return hasPath(p.Value) }) {
			c.anyCase = compileCaselessEntries(c.by)
			c.namesCapitals = c.anyCase.namesCapitals
		}
	}
	for _, inner := range append([]*Text{c.key}, c.cases...) {
		inner.allowAnyCase()
		c.namesCapitals = c.namesCapitals || inner.namesCapitals()
	}
}

func (t *Text) namesCapitals() bool { return t.choice != nil && t.choice.namesCapitals }

// appendInAnyCase is Append for a path in any letter case. sent is the note of the request, and
// lowered the same with the path in lower case.
func (t *Text) appendInAnyCase(dst, sent, lowered []byte) []byte {
	for t.choice != nil {
		c, end := t.choice, len(dst)
		dst = c.key.appendInAnyCase(dst, sent, lowered)
		dst = slices.Grow(dst, len(dst)-end) // TextMap.FindValue writes behind the key.
		var i int
		if c.anyCase == nil {
			i, dst = c.entryFor(dst[end:]), dst[:end]
		} else {
			first := c.entryInAnyCase(dst[end:])
			i, dst = c.find(dst[:end], sent)
			i = min(i, first)
		}
		t = c.cases[i]
	}
	return t.Append(dst, lowered)
}

// entryInAnyCase is entryFor without the exemptions, for a key whose path is in lower case.
func (c *textChoice) entryInAnyCase(key []byte) int {
	if i, found := c.by.FindValue(key); found && !exempts(c.by.Entries[i]) {
		return i
	}
	lowered, _ := appendLowerPath(key[len(key):], key) // The key may have capitals beside the path.
	if i, found := c.anyCase.exact[string(lowered)]; found {
		return i
	}
	if c.anyCase.patterns != nil {
		if first := c.anyCase.patterns.First(key); first >= 0 {
			return c.anyCase.entries[first]
		}
	}
	return len(c.cases) - 1
}
