package parse

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// maxValues bounds the values in one text: each can be as long as a request's head.
const maxValues = limits.TemplateValues

// textFunctions are what a text can do with a value.
var textFunctions = []string{"lower", "urlencode", "replace", "map", "raw"}

// TextOf reads a string in which values of the request may stand. One without any comes back as a string, and so does what others have as it was
// written, for people.
func (p *Parser) textOf(e hclsyntax.Expression, what string) (string, *config.Text, bool) {
	v, t, ok := p.mappedText(e, what)
	if t != nil && t.Map != nil {
		p.Errorf(e.Range(), "maps work in set and add of headers, in redirect, respond, the path and host of rewrite, and the log",
			"%s cannot use map()", what)
		return "", nil, false
	}
	return v, t, ok
}

// mappedText is TextOf for a place where maps may be used.
func (p *Parser) mappedText(e hclsyntax.Expression, what string) (string, *config.Text, bool) {
	if call, is := syntax.SecretCall(e); is && p.secretsHere {
		v, _, ok := p.secret(call, fieldSecret)
		return v, nil, ok
	}
	parts := templateParts(e)
	if !slices.ContainsFunc(parts, func(x hclsyntax.Expression) bool { return !p.isConstantPart(x) }) {
		v, ok := p.Str(e, what)
		return v, nil, ok
	}
	t := &config.Text{Pos: p.Pos(e.Range())}
	p.ranges[t.Pos] = e.Range()
	p.ranges[t] = e.Range()
	values, good, secrets := 0, true, len(p.Config.Secrets)
	for _, x := range parts {
		part, ok := p.textPart(x)
		good = good && ok
		if last := len(t.Parts) - 1; part.Value.Field != 0 {
			values++
		} else if last >= 0 && t.Parts[last].Value.Field == 0 {
			t.Parts[last].Literal += part.Literal
			continue
		}
		t.Parts = append(t.Parts, part)
	}
	if values > maxValues {
		p.Errorf(e.Range(), "", "%s has %d values, more than %d", what, values, maxValues)
		return "", nil, false
	}
	if values == 0 && len(p.Config.Secrets) > secrets {
		return strings.Join(literals("", t), ""), nil, good
	}
	if good {
		t = p.textMaps.expand(t, e.Range())
	}
	written := t.String()
	return written[1 : len(written)-1], t, good
}

// templateParts returns the literals and values of a string, or nil if e is none.
func templateParts(e hclsyntax.Expression) []hclsyntax.Expression {
	switch u := syntax.Unwrap(e).(type) {
	case *hclsyntax.TemplateWrapExpr:
		return []hclsyntax.Expression{u.Wrapped}
	case *hclsyntax.TemplateExpr:
		return u.Parts
	}
	return nil
}

// isConstantPart reports whether one of these is neither a value of the request nor a secret.
func (p *Parser) isConstantPart(e hclsyntax.Expression) bool {
	_, isEnv := syntax.EnvCall(e)
	return syntax.IsText(e) || isEnv && !p.secretsHere
}

// IsText tells whether a part of a string stands for itself.
// textPart reads a piece of a string, or what stands in ${ }.
func (p *Parser) textPart(e hclsyntax.Expression) (config.TextPart, bool) {
	if p.isConstantPart(e) {
		v, _, ok := p.Literal(e)
		return config.TextPart{Literal: v}, ok
	}
	if call, is := syntax.SecretCall(e); is {
		if !p.secretsHere {
			p.Errorf(call.Range(), syntax.SecretsHint, "%s() cannot be used here", call.Name)
			return config.TextPart{}, false
		}
		v, _, ok := p.secret(call, fieldSecret)
		return config.TextPart{Literal: v}, ok
	}
	switch u := syntax.Unwrap(e).(type) {
	case *hclsyntax.TemplateExpr: // ${"$"}, for what would mean something without
		v, _, ok := p.Literal(u)
		return config.TextPart{Literal: v}, ok
	case *hclsyntax.FunctionCallExpr:
		if u.Name == "urlencode" {
			if len(u.Args) != 1 || u.ExpandFinal {
				p.Errorf(u.Range(), "for example: ${urlencode(uri)}", "urlencode() needs one value")
				return config.TextPart{}, false
			}
			part, ok := p.textPart(u.Args[0])
			part.Encode = true
			if ok && part.Value.Field == 0 {
				p.Errorf(u.Range(), "write the text directly", "urlencode() needs a value of the request")
				return config.TextPart{}, false
			}
			return part, ok
		}
		if u.Name == "map" {
			m := p.textMaps.use(u)
			if m == nil {
				return config.TextPart{}, false
			}
			return config.TextPart{Value: config.Operand{Field: config.FieldMap, Name: m.Name}}, true
		}
		if u.Name == "raw" {
			o, ok := p.rawValue(u)
			return config.TextPart{Value: o}, ok
		}
		if u.Name == "replace" {
			return p.replacing(u)
		}
		if u.Name != "lower" {
			p.Errorf(u.NameRange, syntax.DidYouMean(u.Name, textFunctions, "there are"), "unknown function %s()", u.Name)
			return config.TextPart{}, false
		}
		if len(u.Args) != 1 || u.ExpandFinal {
			p.Errorf(u.Range(), `for example: ${lower(header["x"])}`, "lower() needs one value")
			return config.TextPart{}, false
		}
		part, ok := p.textPart(u.Args[0])
		if ok && part.Value.Field == 0 {
			p.Errorf(u.Range(), "write it in lower case", "lower() needs a value of the request")
			return config.TextPart{}, false
		}
		part.Value.Lower = true
		return part, ok
	case *hclsyntax.ScopeTraversalExpr:
		o, ok := p.textValue(u)
		return config.TextPart{Value: o}, ok
	case *hclsyntax.IndexExpr:
		_, ok := p.operand(u) // which says what is wrong
		return config.TextPart{}, ok
	case *hclsyntax.ConditionalExpr, *hclsyntax.TemplateJoinExpr, *hclsyntax.ForExpr:
		p.Errorf(e.Range(), "write a route for each case, with the condition in when = ...", "a text can contain values, but no conditions or loops")
		return config.TextPart{}, false
	}
	p.Errorf(e.Range(), "there are "+strings.Join(textFields, ", "), "%s is not a value of the request", syntax.Describe(e))
	return config.TextPart{}, false
}

// replacing reads a value of which a part gives way to another text.
func (p *Parser) replacing(u *hclsyntax.FunctionCallExpr) (config.TextPart, bool) {
	if len(u.Args) != 3 || u.ExpandFinal {
		p.Errorf(u.Range(), `for example: ${replace(path, "^/old/(.*)", "/new/$1")}`, "replace() needs a value, a regular expression, and a replacement")
		return config.TextPart{}, false
	}
	part, ok := p.textPart(u.Args[0])
	switch {
	case !ok:
		return part, false
	case part.Value.Field == 0:
		p.Errorf(u.Range(), "write the text directly", "replace() needs a value of the request")
		return part, false
	case part.Replace != nil || part.Encode:
		p.Errorf(u.Args[0].Range(), "", "replace() works with a value or with lower() of a value")
		return part, false
	}
	expr, ok := p.Str(u.Args[1], "replace()")
	if !ok {
		return part, false
	}
	regex, ok := p.regex(syntax.Text{Value: expr, Range: u.Args[1].Range()})
	if !ok {
		return part, false
	}
	with, ok := p.Str(u.Args[2], "replace()")
	if !ok {
		return part, false
	}
	sent := config.AsciiPath
	if f := part.Value.Field; f != config.FieldPath && f != config.FieldURI && f != config.FieldQuery {
		sent = func(s string) string { return s }
	}
	t := p.matched(&config.Text{Parts: []config.TextPart{{Literal: with}}}, regex.NumSubexp(), u.Args[2].Range(), sent)
	if t == nil {
		return part, false
	}
	part.Replace = &config.Replace{Regex: regex, With: t}
	return part, true
}

// textValue reads the word for a value of the request: client, header["x"], ...
func (p *Parser) textValue(e *hclsyntax.ScopeTraversalExpr) (config.Operand, bool) {
	root, words := e.Traversal.RootName(), textFields
	if p.withStatus {
		words = append(slices.Clone(words), "status")
	}
	switch f := fieldOf(root); {
	case f == config.FieldDestination, f == config.FieldRawPath && p.takesEveryValue():
		words = []string{root}
	case f == config.FieldRawPath:
		p.Errorf(e.Range(), "write ${path}", "only logs and response_headers can use ${%s}", root)
		return config.Operand{}, false
	}
	if !slices.Contains(words, root) {
		if variablesIn(root) != nil || fieldOf(root) == config.FieldResponseHeader {
			return p.traversal(e)
		}
		hint := valueHint(root, words, "there are")
		if ours := foreignValues[root]; ours != "" {
			hint = fmt.Sprintf("write ${%s}", ours)
		}
		p.Errorf(e.Range(), hint, "%s is not a value of the request", root)
		return config.Operand{}, false
	}
	if root == config.ClaimWord {
		return p.claim(e)
	}
	field := fieldOf(root)
	wholeQuery := field == config.FieldQuery && len(e.Traversal) == 1
	if slices.Contains(CondFields, root) && !wholeQuery {
		if o := namedHeader(e); o.Name == "host" { // with its port, as the client sent it: conditions have host alone
			return o, true
		}
		return p.traversal(e)
	}
	if len(e.Traversal) > 1 {
		p.Errorf(e.Range(), fmt.Sprintf("write ${%s}", root), "%s has no parts", root)
		return config.Operand{}, false
	}
	return config.Operand{Field: field}, true
}

// namedHeader is header["x"]; the zero Operand when e is something else.
func namedHeader(e *hclsyntax.ScopeTraversalExpr) config.Operand {
	if e.Traversal.RootName() != "header" || len(e.Traversal) != 2 {
		return config.Operand{}
	}
	i, ok := e.Traversal[1].(hcl.TraverseIndex)
	if !ok || i.Key.IsNull() || i.Key.Type() != cty.String {
		return config.Operand{}
	}
	return config.Operand{Field: config.FieldHeader, Name: strings.ToLower(i.Key.AsString())}
}

// literals are the pieces of a text that stand for themselves; of a plain one, all of it.
func literals(v string, t *config.Text) []string {
	if t == nil {
		return []string{v}
	}
	var all []string
	for _, part := range t.Parts {
		if part.Value.Field == 0 {
			all = append(all, part.Literal)
		}
	}
	return all
}

// sampleText is t with a value such as a request could have in the place of each.
func sampleText(t *config.Text) string {
	words := map[config.Field]string{config.FieldClient: "192.0.2.1", config.FieldDestination: "192.0.2.10", config.FieldHost: "www.example.com", config.FieldURI: "/", config.FieldPath: "/", config.FieldScheme: "https", config.FieldPort: "443"}
	var b strings.Builder
	for _, part := range t.Parts {
		b.WriteString(part.Literal)
		if f := part.Value.Field; f != 0 {
			v := words[f]
			if v == "" {
				v = "x"
			}
			if part.Encode {
				v = url.QueryEscape(v)
			}
			b.WriteString(v)
		}
	}
	return b.String()
}
