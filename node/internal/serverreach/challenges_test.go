package serverreach

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
)

func TestAServerForChallengesSaysNothingOfAHost(t *testing.T) {
	c, problems := config.Parse("edge.hcl", []byte(`
vip "public" { address = "192.0.2.10/24" }
site "http://shop.example.com" {
  servers = "127.0.0.1:8080"
  route "/.well-known/acme-challenge/*" { servers = "198.51.100.50:8888" }
}`))
	if c == nil {
		t.Fatal(problems)
	}
	verdicts := byKey{}
	for _, b := range c.Backends {
		v := healthcheck.Verdict{Checks: 1, Failing: true, Rejected: true, Why: "refused"}
		if b.Name == "shop.example.com" {
			v = healthcheck.Verdict{Up: true, Checks: 1}
		}
		verdicts[healthcheck.Key{Backend: b.Name, Server: b.Servers[0].Name}] = v
	}
	if r := new(Judge).Reach(c, nil, healthcheck.VerdictsOf(verdicts)); r.Partial.RemoteRefused != nil {
		t.Errorf("the host counts as refused for %v", r.Partial.RemoteRefused)
	}
}
