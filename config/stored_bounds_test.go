package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// An older version has stored a text above a bound. The operator can still change the rest of the
// file, but cannot exceed the bound further.
func TestStoredTextAboveABoundCanBeReloaded(t *testing.T) {
	routes := func(n int, body string) string {
		var all strings.Builder
		for i := range n {
			fmt.Fprintf(&all, "route \"r%d\" {\n%s\n}\n", i, strings.ReplaceAll(body, "#", fmt.Sprint(i)))
		}
		return "frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = 8000\n" + all.String() + "}\n"
	}
	namesLimit := func(d config.Diagnostic) bool { return strings.Contains(d.Summary, "the limit is") }
	for name, text := range map[string]func(more int) string{
		"regular expressions": func(more int) string {
			return routes(130+more, "when = matches(path, \"^/#/[a-z]{1,1000}\")\nrespond { status = 200 }")
		},
		"maps": func(more int) string {
			return "map \"m\" {\nkey = \"${host}\"\nvalues = { h = \"" + strings.Repeat("v", 60<<10) + "\" }\n}\n" +
				routes(600+more, "path = \"/#\"\nrespond {\nstatus = 200\nbody = \"${map(\"m\")}\"\n}")
		},
	} {
		next := func(text, stored string) (*config.Config, config.Diagnostics) {
			return config.ParseNext("edge.hcl", []byte(text), func() []byte { return []byte(stored) })
		}
		if c, _ := next(text(0), ""); c != nil {
			t.Errorf("%s: a new text above the bound is accepted", name)
		}
		if c, found := next(text(0)+"list \"l\" {}\n", text(0)); c == nil {
			t.Errorf("%s: another change is refused: %v", name, found[:1])
		} else if !slices.ContainsFunc(found, namesLimit) {
			t.Errorf("%s: no warning names the limit", name)
		}
		if c, _ := next(text(1), text(0)); c != nil {
			t.Errorf("%s: a text further above the bound is accepted", name)
		}
	}
}
