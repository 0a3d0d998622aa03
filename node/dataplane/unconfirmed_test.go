package dataplane

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/sources/resolve"
)

// Docker has given the address of the container app to wiki, where app's check passes.
func TestAContainerIsDownWhileItsNameLacksItsAddress(t *testing.T) {
	c, found := config.Parse("t.hcl", []byte(`backend "b" {
  server "moved" { address = "198.51.100.21:80" }
  server "replica" { address = "198.51.100.22:80" }
  server "wiki" { address = "198.51.100.23:80" }
}`))
	if c == nil {
		t.Fatal(found)
	}
	address, servers := netip.MustParseAddrPort("198.51.100.21:80"), c.Backends[0].Servers
	servers[0].Host, servers[1].Host = "app", "app"
	servers[2].Host, servers[2].Address = "wiki", address
	p, err := New(Options{Log: quiet})
	if err != nil {
		t.Fatal(err)
	}
	p.Plans().Set(&plan.Plan{Config: c})
	key := func(server string) healthcheck.Key { return healthcheck.Key{Backend: "b", Server: server} }
	checked := healthcheck.VerdictsOf(byKey{key("moved"): {Up: true}, key("replica"): {Up: true}, key("wiki"): {Up: true}})

	since := time.Unix(1000, 0)
	p.names.Unconfirmed().Set(map[resolve.Lease]time.Time{{Host: "app", Address: address}: since})
	got := p.withUnconfirmed(checked)
	if v := got.Of(key("moved")); v.Up || !v.Since.Equal(since) || !strings.Contains(v.Why, "Docker") {
		t.Errorf("got %+v, want it down since the name has lacked the address", v)
	}
	if !got.Of(key("replica")).Up || !got.Of(key("wiki")).Up {
		t.Errorf("another address or name is down too: %+v", got)
	}

	p.names.Unconfirmed().Set(nil)
	if v := p.withUnconfirmed(checked).Of(key("moved")); !v.Up {
		t.Errorf("got %+v after the name has confirmed the address, want it up", v)
	}
}
