package conceal

import (
	"cmp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

func TestEventsHaveNothingThatABundleWithholds(t *testing.T) {
	text := []byte(`
map "tenants" {
  key     = header["x-api-key"]
  entries = { "key-in-the-file" = "shop" }
}
map "hosts" {
  key     = host
  entries = { "a.example.com" = "shop" }
}
backend "shop" {
  server "s1" { address = "198.51.100.1:80" }
}
`)
	conf, diags := config.Parse("edge.hcl", text)
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	var views watch.Value[*state.View]
	views.Set(&state.View{
		Config: conf, Revision: state.ConfigRevision{Index: 1, Text: text},
		Maps: map[string][]state.MapEntry{"tenants": {{MapEntry: config.MapEntry{Key: "key-of-a-command"}}}},
	})
	s := &Concealer{opts: Options{Views: &views}}
	for what, want := range map[string]string{
		"map tenants: abc leads to shop":                      "map tenants: * leads to shop",
		"map tenants: 2 set, 123456 removed":                  "map tenants: 2 set, * removed",
		"map tenants: a, b leads to shop, 2 removed":          "map tenants: * leads to shop, 2 removed",
		"map gone: abc as in the configuration":               "map gone: * as in the configuration",
		"the response is key-in-the-file or key-of-a-command": "the response is * or *",
		"map tenants: all as in the configuration":            "",
		"map hosts: b.example.com leads to shop":              "",
	} {
		want = strings.ReplaceAll(cmp.Or(want, what), "*", config.Withheld)
		what, _ = views.Get().Withhold(state.Past{What: what})
		if got := s.Events([]document.Event{{What: what}})[0].What; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAViewerDoesNotSeeAKeyThatALaterRevisionAdds(t *testing.T) {
	var views watch.Value[*state.View]
	s := New(Options{Views: &views})
	for i, key := range []string{"first-key-of-a-tenant", "second-key-of-a-tenant"} {
		text := []byte("map \"tenants\" {\nkey = header[\"x-api-key\"]\nentries = { \"" + key + "\" = \"shop\" }\n}\n" +
			"backend \"shop\" {\nserver \"s1\" { address = \"198.51.100.1:80\" }\n}\n")
		conf, _ := config.Parse("edge.hcl", text)
		views.Set(&state.View{Config: conf, Revision: state.ConfigRevision{Index: uint64(i + 1), Text: text}})
		if got := string(s.JSON([]byte(`{"what":"` + key + `"}`))); strings.Contains(got, key) {
			t.Errorf("a viewer gets %s", got)
		}
	}
}
