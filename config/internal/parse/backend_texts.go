package parse

import (
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// This file reads the settings of a backend that can have values of the request.

// paramValue reads the value of a FastCGI parameter. The Text is nil if it is the same for all
// requests.
func (p *Parser) paramValue(e hclsyntax.Expression, what string) (string, *config.Text, bool) {
	if shellVariable(e) != "" || !usesRequest(e) {
		v, _, ok := p.confidential(e, what, anySecret)
		p.warnPlaceholders(v, nil, e.Range(), groupsAreMeant)
		return v, nil, ok
	}
	p.secretsHere = true
	defer func() { p.secretsHere = false }()
	v, t, ok := p.mappedText(e, what)
	p.warnPlaceholders(v, t, e.Range(), groupsAreMeant)
	return v, t, ok
}

// usesRequest reports whether e is a string with more than literals and secrets.
func usesRequest(e hclsyntax.Expression) bool {
	isValue := func(x hclsyntax.Expression) bool {
		_, isSecret := syntax.SecretCall(x)
		return !isSecret && !syntax.IsText(x)
	}
	switch u := syntax.Unwrap(e).(type) {
	case *hclsyntax.TemplateWrapExpr:
		return isValue(u.Wrapped)
	case *hclsyntax.TemplateExpr:
		return slices.ContainsFunc(u.Parts, isValue)
	}
	return false
}

// hasOnlyPath reports whether the one value of t is ${path}, without a function.
func hasOnlyPath(t *config.Text) bool {
	values := slices.DeleteFunc(slices.Clone(t.Parts), func(part config.TextPart) bool { return part.Value.Field == 0 })
	return t.Map == nil && len(values) == 1 && values[0] == config.TextPart{Value: config.Operand{Field: config.FieldPath}}
}

// tryText checks an entry of try_files that has other values than ${path}.
func (p *Parser) tryText(at hcl.Range, t *config.Text) bool {
	for o := range t.Operands() {
		switch o.Field {
		case config.FieldURI, config.FieldRequestID:
			p.Errorf(at, `use values such as ${path}, ${host} or ${cookie["lang"]}`, "${%s} cannot be in the name of a file", o)
			return false
		case config.FieldUser:
			p.Errorf(at, `write rewrite { path = "/${user}${path}" } in the route`, "try_files cannot use ${user}")
			return false
		}
	}
	for variant := range t.Variants() {
		name := sampleText(variant)
		if name == "" && t.Map != nil { // This entry of the map has no file.
			continue
		}
		byReplace := len(variant.Parts) > 0 && variant.Parts[0].Replace != nil
		if !strings.HasPrefix(name, "/") && !byReplace || strings.Contains(name, "..") || strings.ContainsFunc(name, unicode.IsControl) {
			p.Errorf(at, `for example: "/${host}${path}": below the root, with a slash before it`, "%s is not the name of a file", variant)
			return false
		}
	}
	return true
}

// validateTriedTexts refuses the rewrites behind which no path names a file. The access rules of a
// name with values could not be found then.
func (p *Parser) validateTriedTexts(f *config.Frontend) {
	for _, r := range f.Routes {
		for _, name := range r.Backends() {
			if b := p.Config.HidesFiles(r, name); b != nil {
				p.Errorf(p.ranges[r], "rewrite with strip, or move the new path into try_files",
					config.HiddenFiles, r.Name, b.Name)
			}
		}
	}
}
