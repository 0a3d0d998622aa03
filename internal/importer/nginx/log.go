package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// log converts the access logs of the outermost block that has some. They get all requests.
func (r *reader) log(block directive) {
	main := outermostLogs(block)
	names := map[string]bool{}
	for _, l := range main {
		b := &draft.Block{Place: place(l), Kind: "log", Above: l.above, Items: logTarget(l.arg(1))}
		if r.draft.Logs != nil {
			b.Name = draft.Unique(draft.Name(strings.TrimSuffix(path.Base(l.arg(1)), ".log")), names)
		}
		r.logFormat(b, block, l)
		r.logCondition(b, l)
		r.draft.Logs = append(r.draft.Logs, b)
	}
	for _, l := range every(block, "access_log") {
		switch {
		case l.arg(1) == "off":
		case logTarget(l.arg(1)) == nil:
			r.note(l, draft.Changed, "skein does not write this log, because it is no fixed absolute path or address", "write `to` of the `log` block")
		case !slices.ContainsFunc(main, func(m directive) bool { return m.args() == l.args() }):
			r.note(l, draft.Changed, "all requests go to the first access log", "a site can have a `log` block of its own")
		}
	}
}

func outermostLogs(block directive) []directive {
	all := slices.DeleteFunc(slices.Clone(block.all("access_log")), func(l directive) bool { return logTarget(l.arg(1)) == nil })
	for i := 0; len(all) == 0 && i < len(block.inner); i++ {
		all = outermostLogs(block.inner[i])
	}
	return all
}

func (r *reader) logCondition(b *draft.Block, l directive) {
	for _, word := range l.words {
		source, is := strings.CutPrefix(word, "if=")
		if !is {
			continue
		}
		if when, err := (&conditions{r: r, more: logOperand}).of(source, test{how: isSet}); err != nil {
			r.note(l, draft.Changed, "`"+word+"` was not used: "+err.Error(), "write `when` in the `log` block")
		} else if !when.IsAlways() {
			b.Set("when", when.String())
		}
	}
}

// unlogged reports whether a location has `access_log off`, and that makes a difference.
func (s *site) unlogged(l location) bool {
	return s.r.draft.Logs != nil && slices.ContainsFunc(s.nearest(l, "access_log"), func(d directive) bool { return d.arg(1) == "off" })
}
