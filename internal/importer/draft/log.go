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

var notInFieldName = regexp.MustCompile(`^header\[|[^a-z0-9]+`)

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
