package parse

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// reporting makes the following conditions and texts those of a log or of response_headers, until
// leave. They decide nothing about the request, so they take every value of their phase.
func (p *Parser) reporting(phase variable.Phase) (leave func()) {
	leavePhase := p.inPhase(phase)
	p.reports = true
	return func() {
		p.reports = false
		leavePhase()
	}
}

// takesEveryValue is false within a map, even if a log uses it first.
func (p *Parser) takesEveryValue() bool { return p.reports && p.phase > variable.Request }

// inPhase makes the following conditions and texts take the values of a phase, until leave.
func (p *Parser) inPhase(phase variable.Phase) (leave func()) {
	before := p.phase
	p.phase = phase
	return func() { p.phase = before }
}

// when reads the condition of a block other than an HTTP route or a rule. It may be nil.
func (p *Parser) when(b *syntax.Body, phase variable.Phase) *config.Cond {
	e := b.Attr("when")
	if e == nil {
		return nil
	}
	defer p.inPhase(phase)()
	return p.condition(e)
}

// knownHere reports an operand that comes too late for the place that is being read.
func (p *Parser) knownHere(o config.Operand, at hcl.Range) bool {
	switch phase := o.Phase(); {
	case phase <= p.phase:
		return true
	case phase == variable.Request:
		p.Errorf(at, "use it in a route of a frontend with http or https", "%s needs an HTTP request, and this route forwards whole connections", o)
	case phase == variable.Response:
		p.Errorf(at, "use it in response_headers, in a log, or in the condition of a limit", "%s is not known before the response", o)
	default:
		p.Errorf(at, "use it in a log, or in the condition of a limit", "%s is not known before the request has ended", o)
	}
	return false
}

// variablesIn returns the words of package variable whose first part is root.
func variablesIn(root string) (words []string) {
	for _, row := range variable.Table {
		if first, _, _ := strings.Cut(row.Word, "."); first == root {
			words = append(words, row.Word)
		}
	}
	return words
}

// variable reads one of these words.
func (p *Parser) variable(e *hclsyntax.ScopeTraversalExpr, words []string) (config.Operand, bool) {
	word := e.Traversal.RootName()
	for _, step := range e.Traversal[1:] {
		attribute, _ := step.(hcl.TraverseAttr)
		word += "." + attribute.Name
	}
	if word == "server" { // The JSON log has this key.
		word = "server.name"
	}
	if !slices.Contains(words, word) {
		p.Errorf(e.Range(), "write "+strings.Join(words, " or "), "unknown word %s", e.Range().SliceBytes(p.Src))
		return config.Operand{}, false
	}
	o := config.Operand{Field: config.FieldVariable, Name: word}
	return o, p.knownHere(o, e.Range())
}

// valueHint is DidYouMean for an unknown value. It lists only the common ones.
func valueHint(word string, common []string, all string) string {
	words := append(slices.Clone(common), config.FieldResponseHeader.String())
	for _, row := range variable.Table {
		words = append(words, row.Word)
	}
	if meant := syntax.Closest(word, words); meant != "" && !slices.Contains(common, meant) {
		return fmt.Sprintf("did you mean %q?", meant)
	}
	return syntax.DidYouMean(word, common, all)
}
