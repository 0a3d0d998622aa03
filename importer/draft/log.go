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

// varying matches the values that are not the same for two runs of one request.
var varying = Pattern(`^(replace\()?time|_ms$|_seconds$|^bytes_|^(client_port|request_id|trace_id|node|termination|server\.\w+)$|` +
	`(?i:response_header\["(date|server|etag|content-(length|type))")`)

// Comparable reports whether both programs must log the same for v. The report names the values
// that are missing or differ.
func (v LogValue) Comparable() bool {
	return v.Value != "" && v.Differs == "" && !varying().MatchString(v.Value)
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
	if l.IsJSON() {
		l.Literal("null")
	} else {
		l.Literal("-")
	}
}

// IsJSON reports whether skein escapes the values for JSON.
func (l *LogLine) IsJSON() bool { return len(l.text) > 0 && opensJSON().MatchString(l.text[0].Plain) }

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
	return onlyFor(log, Equal("frontend", names...))
}

// onlyFor returns a copy of a log with a further condition.
func onlyFor(log *Block, c Cond) *Block {
	log = log.clone()
	if c.IsAlways() {
		return log
	}
	when := c.String()
	if log.Has("when") {
		when = c.write(and) + " && (" + log.value("when") + ")"
	}
	log.remove("when")
	log.Set("when", when)
	return log
}

// AddLogs adds logs for all requests. The first of a draft needs no name.
func (d *Draft) AddLogs(logs []*Block) {
	for _, log := range logs {
		log.Name = Unique(log.Name, namesOf(d.Logs))
		if d.Logs == nil {
			log.Name = ""
		}
		d.Logs = append(d.Logs, log)
	}
}

func namesOf(blocks []*Block) map[string]bool {
	names := map[string]bool{}
	for _, b := range blocks {
		names[b.Name] = true
	}
	return names
}
