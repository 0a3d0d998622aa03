package parse

import (
	resyntax "regexp/syntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
)

const smallerCounts = "write + or * instead of large counts such as {1000}"

// fitsRegexBudget counts by how much an expression grows when it is compiled, and reports whether a
// new text still has room for that. A kilobyte of repetitions can become a gigabyte. Each expression
// is compiled once, however often it is written, so it is counted once too.
func (p *Parser) fitsRegexBudget(t syntax.Text) bool {
	exhausted := func() bool { return p.outgrows(p.regexGrowth, limits.RegexpGrowth, regexSteps) }
	if exhausted() { // After the error, parsing the others would only take time.
		return false
	}
	if tree, err := resyntax.Parse(t.Value, resyntax.Perl); err == nil {
		p.regexGrowth += max(0, compiledSize(tree)-len(t.Value))
	}
	if exhausted() {
		p.Errorf(t.Range, smallerCounts,
			"repetitions and Unicode classes add more than %d steps to the regular expressions of the configuration", limits.RegexpGrowth)
		return false
	}
	return true
}

// compiledSize estimates the steps of re's program. A step takes as much memory as eight ranges of
// a class.
func compiledSize(re *resyntax.Regexp) (steps int) {
	for _, sub := range re.Sub {
		steps += compiledSize(sub)
	}
	switch re.Op {
	case resyntax.OpLiteral:
		return len(re.Rune)
	case resyntax.OpCharClass:
		return 1 + len(re.Rune)/16
	case resyntax.OpConcat:
		return steps
	case resyntax.OpRepeat:
		return max(re.Min, 1)*steps + max(re.Max-re.Min, 0)*(steps+1)
	}
	return steps + 1
}
