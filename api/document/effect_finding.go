package document

import (
	"cmp"
	"slices"
	"strings"
)

// EffectFinding is something that a change would open or break. It is derived from the rules of
// both revisions, and needs no traffic.
type EffectFinding struct {
	Name    string         `json:"name"` // for the parameter accept: "login_lost:pay.example.com"
	Kind    EffectKind     `json:"kind"`
	What    string         `json:"what"`            // "would no longer need a login"
	Cause   string         `json:"cause,omitempty"` // `site "pay.example.com", line 12`
	Example *EffectExample `json:"example,omitempty"`
}

// EffectExample is a request or a connection that a finding is true of.
type EffectExample struct {
	Method  string   `json:"method,omitempty"` // none for a connection
	URL     string   `json:"url"`
	Client  string   `json:"client,omitempty"`
	Headers []string `json:"headers,omitempty"` // "name: value"
	If      []string `json:"if,omitempty"`      // further conditions, as a configuration writes them
}

func (x EffectExample) String() string {
	text := strings.TrimSpace(x.Method + " " + x.URL)
	if x.Client != "" {
		text += " from " + x.Client
	}
	if len(x.Headers) > 0 {
		text += " with " + strings.Join(x.Headers, ", ")
	}
	if len(x.If) > 0 {
		text += " if " + strings.Join(x.If, " && ")
	}
	return text
}

// withoutValues returns x for a message that is logged. Rules may compare values with keys.
func (x EffectExample) withoutValues() EffectExample {
	x.URL, _, _ = strings.Cut(x.URL, "?")
	x.Headers, x.If = slices.Clone(x.Headers), nil
	for i, h := range x.Headers {
		x.Headers[i], _, _ = strings.Cut(h, ":")
	}
	return x
}

// SortFindings sorts findings, the harmful ones first, and returns them.
func SortFindings(all []EffectFinding) []EffectFinding {
	slices.SortFunc(all, func(a, b EffectFinding) int {
		return cmp.Or(slices.Index(effectKinds, a.Kind)-slices.Index(effectKinds, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return all
}
