package draft

import (
	"regexp"
	"sync"
)

// Pattern returns an expression that is compiled at its first use. The importer has dozens,
// which would otherwise take memory in each agent, guard and parent.
func Pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
