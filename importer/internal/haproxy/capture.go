package haproxy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/internal/base/limits"
)

// capture is a slot for a value of the log. Each frontend numbers its own, in the order of its lines.
type capture struct {
	line
	header string // It is empty for a slot that a rule fills.
	length int
}

var (
	notCaptured   = draft.Caveat{Why: "the access log does not have this value", Way: "write it into `headers` or `fields` of the `log` block"}
	wholeCaptures = draft.Caveat{Why: "`len` does not shorten a captured header in this format", Way: "remove it from the `log` block if the rest is secret"}

	otherSlot = draft.Pattern(`^(declare capture \w+|(http-request|tcp-request content) capture)`)
)

// captures returns the slots of a frontend. side is "request" or "response".
func (t *site) captures(side string) (all []capture) {
	for _, l := range t.effective() {
		c := capture{line: l}
		c.length, _ = number(l.word(slices.Index(l.words, "len") + 1))
		text := strings.Join(l.words, " ")
		switch {
		case strings.HasPrefix(text, "capture "+side+" header "):
			c.header = l.word(3)
		case !strings.Contains(otherSlot().FindString(text), side), !slices.Contains(l.words, "len"):
			continue
		}
		all = append(all, c)
	}
	return all
}

// maxRepeat is the largest count that a regular expression may have.
const maxRepeat = 1000

// logValue returns the value of c after some converters. If skein lacks one, it has no value,
// because a hash may be there to hide the original.
func (c capture) logValue(converters string) draft.LogValue {
	header := "header[" + draft.Quote(c.header) + "]"
	if c.word(1) == "response" {
		header = "response_" + header
	}
	if converters == "lower" {
		header, converters = "lower("+header+")", ""
	}
	value := fmt.Sprintf(`replace(%s, "^(.{%d}).+", "$1")`, header, min(c.length, maxRepeat))
	switch {
	case c.header == "":
	case converters == "":
		return draft.LogValue{Value: value}
	case jsonConverter().MatchString(converters):
		return draft.LogValue{Value: value, Differs: "has skein's escapes"}
	}
	return draft.LogValue{}
}

var jsonConverter = draft.Pattern(`^json(\(\w*\))?$`)

// capturedHeaders returns the headers for the built-in format, and notes the other captures.
func (t *site) capturedHeaders(side string) (names []string) {
	for _, c := range t.captures(side) {
		again := slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, c.header) })
		if c.header == "" || again || len(names) == limits.LogHeaders {
			t.r.note(c.line, draft.Changed, notCaptured.Why, notCaptured.Way)
			continue
		}
		t.r.caveat(c.line, wholeCaptures)
		names = append(names, c.header)
	}
	return names
}
