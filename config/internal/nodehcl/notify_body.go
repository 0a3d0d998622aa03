package nodehcl

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// notifyValues are the values of an event that a body can have.
var notifyValues = []string{"text", "node", "id", "at", "kind", "name", "what", "why", "by", "from", "to", "severity", "code", "key", "action", "ends_at", "start_severity"}

func escapeJSON(v string) string {
	quoted, _ := json.Marshal(v) // A string cannot fail.
	return string(quoted[1 : len(quoted)-1])
}

var escapeXML = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&#34;", "'", "&#39;").Replace

// notifyBody reads the body of a notify block that has these headers.
func notifyBody(p *parser, e hclsyntax.Expression, headers map[string]string) *config.NotifyBody {
	pieces := []hclsyntax.Expression{e}
	switch t := syntax.Unwrap(e).(type) {
	case *hclsyntax.TemplateWrapExpr:
		pieces = []hclsyntax.Expression{t.Wrapped}
	case *hclsyntax.TemplateExpr:
		if len(t.Variables()) > 0 {
			pieces = t.Parts
		}
	}
	parts, escape := []string{""}, escapeJSON
	for _, piece := range pieces {
		if v, is := piece.(*hclsyntax.ScopeTraversalExpr); is && piece != e {
			name := string(v.Range().SliceBytes(p.Src))
			if !slices.Contains(notifyValues, name) {
				p.Errorf(v.Range(), syntax.DidYouMean(name, notifyValues, "a body can have"), "an event has no value %q", name)
				return nil
			}
			parts = append(parts, name, "")
			continue
		}
		var text string
		var ok bool
		if syntax.IsText(piece) {
			text = piece.(*hclsyntax.LiteralValueExpr).Val.AsString()
		} else if text, ok = p.Str(piece, `"body"`); !ok {
			return nil
		}
		parts[len(parts)-1] += text
	}
	if n := len(strings.Join(parts, "")); n > limits.NotifyBodyBytes {
		p.Errorf(e.Range(), "shorten it", `"body" has %d bytes, and may have %d`, n, limits.NotifyBodyBytes)
		return nil
	}
	kind := "application/json"
	for name, value := range headers {
		if strings.EqualFold(name, "Content-Type") {
			kind = strings.ToLower(value)
		}
	}
	switch {
	case strings.Contains(kind, "json"):
		sample := map[string]string{}
		for _, name := range notifyValues {
			sample[name] = "x"
		}
		if !json.Valid(config.NewNotifyBody(parts, escape).Render(sample)) {
			p.Errorf(e.Range(), `write each value in quotes, as in "${text}", or set another Content-Type in headers`, `"body" is not JSON`)
		}
	case strings.Contains(kind, "x-www-form-urlencoded"):
		escape = url.QueryEscape
	case strings.Contains(kind, "xml"), strings.Contains(kind, "html"):
		escape = escapeXML
	default:
		escape = func(v string) string { return v }
	}
	return config.NewNotifyBody(parts, escape)
}
