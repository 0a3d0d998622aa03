package draft

import (
	"regexp"
	"slices"
	"strings"
)

// maxLogFields is how many fields a line of the log can have.
const maxLogFields = 8

// LogFields are the values of a log format that skein's lines do not have by themselves.
type LogFields []string

// Add adds a value of the request, and reports whether the log has it now.
func (f *LogFields) Add(value string) bool {
	if slices.Contains([]string{"client", "method", "uri", "path", "query"}, value) || slices.Contains(*f, value) {
		return true
	}
	if len(*f) == maxLogFields {
		return false
	}
	*f = append(*f, value)
	return true
}

var notInFieldName = regexp.MustCompile(`^(replace\()?header\[|, ".*|[^a-z0-9]+`)

// Write sets them in a log block.
func (f LogFields) Write(log *Block) {
	lines, taken := "", map[string]bool{}
	for _, value := range f {
		name := Name(strings.Trim(notInFieldName.ReplaceAllString(strings.ToLower(value), "_"), "_"))
		lines += Quote(Unique(name, taken)) + " = " + Value(value).String() + "\n"
	}
	if lines != "" {
		log.Set("fields", "{\n"+lines+"}")
	}
}

// LogLine collects a log format of the original's own.
type LogLine struct {
	text               Text
	missing, different []string
}

// LogValue is skein's counterpart of a value in a log format.
type LogValue struct {
	Value   string
	Differs string // It says how; "": it is the same.
}

// Literal adds characters.
func (l *LogLine) Literal(s string) { l.text = append(l.text, Plain(s)...) }

var opensJSON = Pattern(`^\s*\{\s*"`)

// Add adds the value that the original writes as name. A placeholder stands for one that skein
// lacks, so that the later columns keep their places.
func (l *LogLine) Add(name string, v LogValue) {
	if v.Value != "" {
		l.text = append(l.text, Piece{Value: v.Value})
		if how := name + " " + v.Differs; v.Differs != "" && !slices.Contains(l.different, how) {
			l.different = append(l.different, how)
		}
		return
	}
	l.missing = append(l.missing, name)
	if len(l.text) > 0 && opensJSON().MatchString(l.text[0].Plain) {
		l.Literal("null")
	} else {
		l.Literal("-")
	}
}

// Format returns the value of the setting.
func (l *LogLine) Format() string { return l.text.String() }

// Differences returns the text for a note, or "" if the lines are the original's.
func (l *LogLine) Differences() string {
	all := slices.Clone(l.different)
	if l.missing != nil {
		all = append(all, "the log does not have "+strings.Join(l.missing, ", "))
	}
	return strings.Join(all, "; ")
}

// forItsFrontends returns a log with the condition for Only. One frontend of the original may have
// become several.
func forItsFrontends(log *Block, all []*Block) *Block {
	if log.Only == nil {
		return log
	}
	var names []string
	for _, b := range all {
		if b.Kind == "frontend" && slices.Contains(log.Only, b.Original) {
			names = append(names, b.Name)
		}
	}
	when := Equal("frontend", names...).String()
	if log.Has("when") {
		when += " && (" + log.value("when") + ")"
	}
	log = log.clone()
	log.remove("when")
	log.Set("when", when)
	return log
}

// maxUnloggedTests keeps a condition well below the language's limit.
const maxUnloggedTests = 100

// unlogged returns what keeps the requests of some routes of b out of the log. A rule applies to
// every route, so its condition excludes the requests that earlier routes take.
func unlogged(b *Block, notes *Notes) []Item {
	when, at := Never, b.Place
	for _, r := range slices.Backward(routeBlocks(b.Items)) {
		if r.route == nil || r.Name == refuseTrace || r.Has("internal") {
			continue
		}
		own := r.route.when
		if !r.Has("host") {
			_, own = own.pick("host")
		}
		if r.route.change.Unlogged {
			when, at = Or(own, when), r.Place
		} else if slices.ContainsFunc(when.alternatives(), func(c Cond) bool { return !own.isApartFrom(c) }) {
			when = And(Not(own), when)
		}
		if text := when.String(); strings.Count(text, " && ")+strings.Count(text, " || ") > maxUnloggedTests {
			notes.Add(Note{Place: at, Kind: Changed, What: "access_log off", Why: "its site has too many routes, so skein logs these requests", Way: "write `log = false` in a `rule`"})
			return nil
		}
	}
	off := Item{Word: "log", Value: "false"}
	switch {
	case when.IsNever():
		return nil
	case when.IsAlways():
		return []Item{off}
	}
	return []Item{{Block: &Block{Kind: "rule", Name: "unlogged", Items: []Item{{Word: "when", Value: when.String()}, off}}}}
}
