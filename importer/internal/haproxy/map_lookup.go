package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// mapLines returns the words of each entry of a map file. The first is the key.
func (t *site) mapLines(file string) (lines [][]string, err error) {
	text, err := t.r.file(t.line, file)
	if err != nil {
		return nil, &impossible{draft.Unreadable(file, err), "import on the host that has it, or put it into the directory of the configuration"}
	}
	for l := range strings.Lines(text) {
		if words := strings.Fields(l); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			lines = append(lines, words)
		}
	}
	return lines, nil
}

// lookup matches a fetch that ends with a map without a default value. Its groups are the fetch of
// the key, the way of matching, and the file.
var lookup = draft.Pattern(`^(.+),map(?:_(str|beg|end|sub|dir|dom|reg|ip))?\(([^,()]+)\)$`)

// hasKey converts the test `KEY,map(FILE) -m found`. It reports false for any other test.
func (t *site) hasKey(words []string) (c draft.Cond, is bool, err error) {
	m := lookup().FindStringSubmatch(words[0])
	if m == nil || !slices.Equal(words[1:], []string{"-m", "found"}) {
		return c, false, nil
	}
	// A rule that looks up its backend applies only to the keys of the map anyway. So the names stay
	// in the map alone, where the operator and the socket add to them.
	spelled := func(fetch string) string { return strings.ReplaceAll(strings.ToLower(fetch), "req.hdr(", "hdr(") }
	own := lookup().FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(t.now.word(1), "%["), "]"))
	if t.now.word(0) == "use_backend" && own != nil && spelled(own[1]) == spelled(m[1]) && slices.Equal(own[2:], m[2:]) && !t.tolerant {
		if t.missesKey {
			return draft.Never, true, nil
		}
		return draft.Always, true, nil
	}
	lines, err := t.mapLines(m[3])
	if err != nil {
		return draft.Never, true, err
	}
	if t.r.tools.sockets != nil {
		t.r.note(t.now, draft.Changed, "the socket cannot change the entries of "+m[3], "")
	}
	if lines == nil {
		return draft.Never, true, nil
	}
	test := []string{m[1], "-m", orElse(m[2], "str"), "--"}
	for _, entry := range lines {
		test = append(test, entry[0])
	}
	c, err = t.test(test)
	return c, true, err
}
