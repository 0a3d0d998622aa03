package state

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fitness"
)

func TestABackendForChallengesCountsAgainstNoNode(t *testing.T) {
	c, diags := config.Parse("test.hcl", []byte(`
vip "public" { address = "198.51.100.10/24" }
site "http://shop.example.com" {
  servers = "198.51.100.21:8080"
  route "/.well-known/acme-challenge/*" { servers = "198.51.100.1:8888" }
}`))
	if c == nil {
		t.Fatal(diags)
	}
	var e fitness.Evidence
	for _, b := range c.Backends {
		e.Unserved = append(e.Unserved, b.Name)
	}
	v := &View{Config: c}
	v.Scope.VIPs = []string{"public"}
	var s fitness.Standing
	(&assessment{view: v}).addBackends(&s, e)
	var counted []string
	for _, f := range s.In[fitness.NoServer].Findings {
		counted = append(counted, f.Subject)
	}
	if want := []string{"shop.example.com"}; len(e.Unserved) != 2 || !slices.Equal(counted, want) {
		t.Errorf("of the backends %q, %q count; want %q", e.Unserved, counted, want)
	}
}
