package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// section is a part of the file: its first line, and those below.
type section struct {
	line
	kind  string
	name  string
	lines []line
	base  *section // the `defaults` that count for it
}

// proxies are the kinds of sections that carry traffic.
var proxies = []string{"frontend", "backend", "listen"}

// sectionKinds are all that haproxy has.
var sectionKinds = strings.Fields(`global defaults frontend backend listen resolvers userlist http-errors peers
	mailers program cache ring log-forward fcgi-app crt-store traces acme`)

// sections parts the lines. What stands before the first one is about nothing.
func (r *reader) sections(lines []line) (all []*section) {
	var now *section
	var last *section // of `defaults`
	named := map[string]*section{}
	for _, l := range lines {
		kind := strings.ToLower(l.words[0])
		if !slices.Contains(sectionKinds, kind) {
			if now == nil {
				r.note(l, draft.Decide, "it is not in a section", "check whether a line is missing above it")
				continue
			}
			now.lines = append(now.lines, l)
			continue
		}
		now = &section{line: l, kind: kind, name: l.word(1), base: last}
		if from := slices.Index(l.words, "from"); from > 0 && from+1 < len(l.words) {
			if named[l.words[from+1]] == nil {
				r.note(l, draft.Decide, "there is no `defaults "+l.words[from+1]+"`", "give the file that has it too")
			}
			now.base = named[l.words[from+1]]
		}
		if kind == "defaults" {
			if !slices.Contains(l.words, "from") {
				now.base = nil // each begins anew, unless it says from where
			}
			last, named[now.name] = now, now
		}
		all = append(all, now)
	}
	return all
}

// effective are the lines of the section behind those of the `defaults` that count for it.
func (s *section) effective() []line {
	if s.base == nil {
		return s.lines
	}
	return append(slices.Clone(s.base.effective()), s.lines...)
}
