package parse

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/config"
)

// secretKind is what the value of a secret has to be in some place.
type secretKind struct {
	is   string
	fits func(string) bool
}

var (
	anySecret   = secretKind{"a text", func(v string) bool { return v != "" }}
	fieldSecret = secretKind{"one line without spaces around it", func(v string) bool {
		return v != "" && strings.Trim(v, " \t") == v && !strings.ContainsFunc(v, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
	}}
	keySecret   = secretKind{"a key in base64", func(v string) bool { return base64Key(v) != "" }}
	hashSecret  = secretKind{"the hash of a password, as `htpasswd -nB NAME` makes it", func(v string) bool { wrong, _ := hashWrong(v); return wrong == "" }}
	usersSecret = secretKind{"the text of an htpasswd file", func(v string) bool {
		for line := range strings.Lines(v) {
			line, _, _ = strings.Cut(line, "#")
			name, hash, _ := strings.Cut(strings.TrimSpace(line), ":")
			if wrong, _ := hashWrong(hash); name+hash != "" && (name == "" || wrong != "") {
				return false
			}
		}
		return true
	}}
)

// base64Key brings a key in base64 of any kind to the one for URLs; "": it is none.
func base64Key(v string) string {
	v = strings.TrimRight(strings.NewReplacer("+", "-", "/", "_").Replace(v), "=")
	if k, err := base64.RawURLEncoding.DecodeString(v); err != nil || len(k) == 0 {
		return ""
	}
	return v
}

// confidential reads a string that may be a secret, or have some in it. known is false where the value stays open: then it is what was written, for people.
func (p *Parser) confidential(e hclsyntax.Expression, what string, kind secretKind) (v string, known, ok bool) {
	if call, is := syntax.SecretCall(e); is {
		return p.secret(call, kind)
	}
	if name := shellVariable(e); name != "" {
		p.Errorf(e.Range(), fmt.Sprintf("write env(%q) in a file for `skein run`, and secret(\"NAME\") in a cluster's configuration", name), "environment variables cannot be used inside strings")
		return "", false, false
	}
	t, is := syntax.Unwrap(e).(*hclsyntax.TemplateExpr)
	if !is || !slices.ContainsFunc(t.Parts, func(x hclsyntax.Expression) bool { _, is := syntax.SecretCall(x); return is }) {
		v, ok = p.Str(e, what)
		return v, true, ok
	}
	known, ok = true, true
	for _, x := range t.Parts {
		var part string
		partKnown, good := true, true
		if call, is := syntax.SecretCall(x); is {
			part, partKnown, good = p.secret(call, kind)
		} else if good = syntax.IsText(x); good {
			part = x.(*hclsyntax.LiteralValueExpr).Val.AsString()
		} else {
			p.Errorf(x.Range(), syntax.ValuesHint, "a value of the request cannot be used here")
		}
		v, known, ok = v+part, known && partKnown, ok && good
	}
	return v, known, ok
}

// shellVariable is the name of the variable that a string consists of by the habit of others, as in "${DB_PASSWORD}"; "": it is something else.
func shellVariable(e hclsyntax.Expression) string {
	t, is := syntax.Unwrap(e).(*hclsyntax.TemplateWrapExpr)
	if !is {
		return ""
	}
	v, is := syntax.Unwrap(t.Wrapped).(*hclsyntax.ScopeTraversalExpr)
	if !is || len(v.Traversal) != 1 || strings.ToUpper(v.Traversal.RootName()) != v.Traversal.RootName() {
		return ""
	}
	return v.Traversal.RootName()
}

// secret reads secret("NAME") or env("NAME").
func (p *Parser) secret(call *hclsyntax.FunctionCallExpr, kind secretKind) (v string, known, ok bool) {
	hasDefault := call.Name == "env" && len(call.Args) == 2
	if len(call.Args) != 1 && !hasDefault || call.ExpandFinal {
		p.Errorf(call.Range(), fmt.Sprintf(`for example: %s("db-password")`, call.Name), "%s() needs one name", call.Name)
		return "", false, false
	}
	name, ok := p.Str(call.Args[0], call.Name+"()")
	if !ok {
		return "", false, false
	}
	use := config.SecretUse{Name: name, Env: call.Name == "env", Pos: p.Pos(call.Range())}
	switch {
	case use.Env && (name == "" || strings.ContainsAny(name, "= \x00")):
		p.Errorf(call.Args[0].Range(), `for example: env("DB_PASSWORD")`, "%q cannot be the name of an environment variable", name)
		return "", false, false
	case !use.Env && !config.IsGoodName(name):
		p.Errorf(call.Args[0].Range(), fmt.Sprintf("use letters, digits, '-', '_' and '.', at most %d, a letter or digit first", config.MaxName), "%q cannot be the name of a secret", name)
		return "", false, false
	}
	if all := p.Config.Secrets; len(all) > 0 && all[0].Env != use.Env { // nobody could serve the file
		p.Errorf(call.Range(), "write secret() in a cluster's configuration, and env() in a file for `skein run`", "%s is in %s: a file can have only one of the two", all[0], p.Config.Where(all[0].Pos))
		return "", false, false
	}
	if hasDefault {
		// The default stands in the text, so it is no secret.
		v, ok := p.Env(call)
		if fallback, _ := p.Str(call.Args[1], "the default of env()"); !ok || v == fallback {
			return v, ok, ok
		}
	}
	p.Config.Secrets = append(p.Config.Secrets, use)
	if p.value == nil {
		return use.String(), false, true
	}
	v, err := p.value(use)
	if kind.is == usersSecret.is { // It may have been stored before a userlist read it.
		v = string(plaintext.AsPasswordFile([]byte(v)))
	}
	if err == nil && !kind.fits(v) {
		err = fmt.Errorf("%s: the value of %s is not %s", p.Config.Where(use.Pos), use, kind.is)
	}
	if err != nil {
		if p.unfit == nil {
			p.unfit = err
		}
		p.Errorf(call.Range(), "", "%s has no value that is valid here", use)
		return "", false, false
	}
	return v, true, true
}

// confidentialMap reads a map of strings whose values may be secrets.
func (p *Parser) confidentialMap(e hclsyntax.Expression, what string, kind secretKind) []syntax.Entry {
	var all []syntax.Entry
	p.EachOf(e, what, func(key syntax.Text, value hclsyntax.Expression, what string) {
		if v, _, ok := p.confidential(value, what, kind); ok {
			all = append(all, syntax.Entry{Key: key, Value: syntax.Text{Value: v, Range: value.Range()}})
		}
	})
	return all
}
