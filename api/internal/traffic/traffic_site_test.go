package traffic

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

func TestTrafficIsFoundByEachFormOfASite(t *testing.T) {
	conf, found := config.Parse("edge.hcl", []byte(`site ":8080" { servers = "192.0.2.1:80" }
site "http://Shop.Test:82, http://bücher.test:82" { servers = "192.0.2.1:80" }`))
	if conf == nil {
		t.Fatal(found)
	}
	views := &watch.Value[*state.View]{}
	views.Set(&state.View{Config: conf})
	routes := &Handlers{opts: Options{Views: views}}
	for name, want := range map[string]string{
		":8080":               "sites-8080",
		"http://Shop.Test:82": "shop.test",
		"Shop.Test:82":        "shop.test",
		"shop.test-82":        "shop.test",
		"bücher.test":         "shop.test",
		"removed.test":        "removed.test",
	} {
		if got := routes.siteNamed(name); got != want {
			t.Errorf("%s is counted under %q, want %q", name, got, want)
		}
	}
}

func TestSitesWithTheSameHostAreCountedApart(t *testing.T) {
	conf, found := config.Parse("edge.hcl", []byte(`site "http://a.test:8081" { servers = "192.0.2.1:80" }
site "http://a.test" { servers = "192.0.2.1:80" }
site "http://b.test:8081" { servers = "192.0.2.1:80" }
site ":8082" {
  bind    = ["192.0.2.10", "192.0.2.11"]
  servers = "192.0.2.1:80"
}`))
	if conf == nil {
		t.Fatal(found)
	}
	views := &watch.Value[*state.View]{}
	views.Set(&state.View{Config: conf})
	routes := &Handlers{opts: Options{Views: views}}
	for name, want := range map[string]string{"a.test": "a.test", "a.test:8081": "a.test-8081", "b.test:8081": "b.test", ":8082": "wildcard_-8082"} {
		if got := routes.siteNamed(name); got != want {
			t.Errorf("%s is counted under %q, want %q", name, got, want)
		}
	}
}
