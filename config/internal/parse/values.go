package parse

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// The words that each place takes.
var (
	CondFields = wordsIn(config.InConditions)
	textFields = wordsIn(config.InTexts)
	keyFields  = wordsIn(config.InKeys)
)

func wordsIn(place config.ValuePlaces) (words []string) {
	for _, v := range config.ValueWords {
		if v.Places&place != 0 {
			words = append(words, v.Word)
		}
	}
	return words
}

// fieldOf returns the Field of a word, or 0.
func fieldOf(word string) config.Field {
	for _, v := range config.ValueWords {
		if v.Word == word {
			return v.Field
		}
	}
	return 0
}

func fieldTakesName(f config.Field) bool {
	return f == config.FieldHeader || f == config.FieldQuery || f == config.FieldCookie || f == config.FieldResponseHeader
}

// traversal reads the word for a part of a request, with the name that follows it.
func (p *Parser) traversal(e *hclsyntax.ScopeTraversalExpr) (config.Operand, bool) {
	var none config.Operand
	root := e.Traversal.RootName()
	rest := e.Traversal[1:]
	if root == "destination" || root == "dst" {
		p.Errorf(e.Range(), `write in_cidr(destination, ["192.0.2.10"]) in a condition`, "%s cannot be used like this", root)
		return none, false
	}
	if f := fieldOf(root); f == config.FieldUser || f == config.FieldRequestID {
		return p.assignedValue(e)
	}
	if root == config.FieldRawPath.String() {
		p.Errorf(e.Range(), `write path, or matches(raw_path, "//") in a condition`, "%s cannot be used like this", root)
		return none, false
	}
	if words := variablesIn(root); words != nil {
		return p.variable(e, words)
	}
	if !slices.Contains(CondFields, root) && fieldOf(root) != config.FieldResponseHeader {
		hint := valueHint(root, CondFields, "the parts of a request are")
		p.Errorf(e.Traversal[0].SourceRange(), hint, "unknown word %s", root)
		return none, false
	}
	if root == "client_certificate" {
		return p.certificatePart(e)
	}
	o := config.Operand{Field: fieldOf(root)}
	if !fieldTakesName(o.Field) {
		if len(rest) > 0 {
			p.Errorf(e.Range(), "write "+root, "%s has no parts", root)
			return none, false
		}
		if o.Field == config.FieldCountry {
			return geoIPParser{p}.country(e.Range())
		}
		return o, true
	}
	if len(rest) != 1 {
		p.Errorf(e.Range(), fmt.Sprintf("for example: %s[%q]", root, "x-name"), "%s needs one name", root)
		return none, false
	}
	switch step := rest[0].(type) {
	case hcl.TraverseAttr:
		p.Errorf(e.Range(), fmt.Sprintf("write %s[%q]", root, step.Name), "the name after %s has to be in brackets", root)
		return none, false
	case hcl.TraverseIndex:
		if step.Key.IsNull() || step.Key.Type() != cty.String {
			p.Errorf(step.SrcRange, fmt.Sprintf("for example: %s[%q]", root, "x-name"), "a name must be a string")
			return none, false
		}
		o.Name = step.Key.AsString()
		name := syntax.Text{Value: o.Name, Range: step.SrcRange}
		switch o.Field {
		case config.FieldHeader:
			o.Name = strings.ToLower(o.Name)
			return o, p.headerOperand(name)
		case config.FieldResponseHeader:
			o.Name = strings.ToLower(o.Name)
			return o, p.HeaderName(name) && p.knownHere(o, e.Range())
		case config.FieldCookie:
			return o, p.cookieName(name)
		}
		return o, true
	}
	p.Errorf(e.Range(), fmt.Sprintf("for example: %s[%q]", root, "x-name"), "%s needs one name", root)
	return none, false
}

// assignedValue reads a value in a condition that a request gets only after it has been admitted.
func (p *Parser) assignedValue(e *hclsyntax.ScopeTraversalExpr) (config.Operand, bool) {
	switch root := e.Traversal.RootName(); {
	case p.takesEveryValue():
		return p.textValue(e)
	case root == config.ClaimWord:
		p.Errorf(e.Range(), `write require = { role = "admin" } in a jwt block`, "routes, rules and limits apply before authentication, so they have no claims")
	default:
		p.Errorf(e.Range(), "use it in a text, or in the condition of a log or of response_headers", "%s is not known yet when routes, rules and limits apply", root)
	}
	return config.Operand{}, false
}

// constantOf checks what an operand is compared with and brings it to the operand's form. What could never be equal is reported.
func (p *Parser) constantOf(o config.Operand, t syntax.Text, op config.CondOp) (string, bool) {
	_, isNumber := variable.Number([]byte(t.Value))
	possible := variable.Choices[config.OperandRow(o).Word]
	switch {
	case config.OperandRow(o).Numeric && !isNumber && t.Value != "":
		p.Errorf(t.Range, "write a number, or a range as in status >= 500 && status < 600", "%s is a number and can never be %q", o, t.Value)
		return "", false
	case possible != nil && op != config.StartsWith && !o.Lower && t.Value != "" && !slices.Contains(possible, t.Value):
		p.Errorf(t.Range, "it is one of "+settings.Join(possible), "%s can never be %q", o, t.Value)
		return "", false
	case o.Field == config.FieldClient:
		a, err := syntax.AddressOf(t.Value)
		if err != nil {
			hint := `write an address, or in_cidr(client, ["198.51.100.0/24"]) for a network`
			p.Errorf(t.Range, hint, "client is an address, and %q is not", t.Value)
			return "", false
		}
		return a.Unmap().String(), true
	case o.Field == config.FieldCountry && op != config.StartsWith:
		return t.Value, geoIPParser{p}.code(o, t)
	case o.Field == config.FieldHost, o.Field == config.FieldSNI:
		lower := strings.ToLower(t.Value) // names do not differ by case
		p.asSent(t, lower, config.AsciiHost(config.Tidy(t.Value)))
		return lower, true
	case o.Field == config.FieldScheme && t.Value != "http" && t.Value != "https" && op != config.StartsWith:
		p.Errorf(t.Range, `write scheme == "https"`, "scheme is http or https and can never be %q", t.Value)
		return "", false
	case o.Field == config.FieldPort && !isPort(t.Value) && op != config.StartsWith:
		p.Errorf(t.Range, `write port == "8080"`, "port is a number from 1 to 65535 and can never be %q", t.Value)
		return "", false
	case o.Field == config.FieldMethod && op != config.StartsWith && t.Value != "" && !o.Lower:
		return t.Value, p.method(t)
	case o.Lower && strings.ToLower(t.Value) != t.Value:
		p.Errorf(t.Range, fmt.Sprintf("write %q", strings.ToLower(t.Value)), "%s is always in lower case and can never be %q", o, t.Value)
		return "", false
	case (o.Field == config.FieldPath || o.Field == config.FieldURI) && op == config.Equal && !o.Lower && !strings.HasPrefix(t.Value, "/") && t.Value != "*":
		p.Errorf(t.Range, fmt.Sprintf("write %q", "/"+t.Value), "a path begins with a slash and can never be %q", t.Value)
		return "", false
	case o.Field == config.FieldPath && strings.HasSuffix(t.Value, "/*") && op != config.StartsWith:
		p.Errorf(t.Range, fmt.Sprintf("write starts_with(path, %q)", strings.TrimSuffix(t.Value, "*")), `"*" is not a wildcard in a condition`)
		return "", false
	}
	path, _, _ := strings.Cut(t.Value, "?")
	resolved := slices.ContainsFunc([]string{"//", "/./", "/../"}, func(part string) bool { return strings.Contains(path, part) })
	if asSent := op != config.OneOf && spellsRoot(t.Value); resolved && !asSent && (o.Field == config.FieldPath || o.Field == config.FieldURI) {
		p.Warnf(t.Range, "use raw_path for the path as the client has sent it", "%q is normalized before the comparison, so it matches other paths too", t.Value)
	}
	switch sent := config.AsciiPath(t.Value); {
	case o.Field != config.FieldPath && o.Field != config.FieldURI:
		p.Seen(t)
	case o.Lower:
		p.asSent(t, t.Value, strings.ToLower(sent)) // also what stands behind a percent sign
	default:
		p.asSent(t, t.Value, sent)
	}
	return t.Value, true
}

// claim reads claim["NAME"].
func (p *Parser) claim(e *hclsyntax.ScopeTraversalExpr) (config.Operand, bool) {
	step, _ := e.Traversal[len(e.Traversal)-1].(hcl.TraverseIndex)
	if len(e.Traversal) != 2 || step.Key.IsNull() || step.Key.Type() != cty.String || step.Key.AsString() == "" {
		p.Errorf(e.Range(), `for example: ${claim["email"]}`, "claim needs one name")
		return config.Operand{}, false
	}
	return config.Operand{Field: config.FieldUser, Name: step.Key.AsString()}, true
}
