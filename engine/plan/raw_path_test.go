package plan

import (
	"net/netip"
	"testing"
)

// If a server gets the resolved path, a guard on raw_path has to admit that path too. Otherwise a
// request could pass one condition by its spelling, and another one by its resolved path.
func TestAGuardOnTheRawPathSeesThePathThatTheServerGets(t *testing.T) {
	p := compile(t, `
frontend "web" {
  bind = ["127.0.0.1"]
  http = 8080
  route "closed" {
    when = !(matches(raw_path, "^//") && starts_with(path, "/admin"))
    respond { status = 403 }
  }
  backend = "app"
}
backend "app" {
  server "s" { address = "127.0.0.1:9" }
}`, nil)
	if a := p.Frontend("web").Route(request(t, "GET a //admin"), netip.IPv6Loopback(), new(Scratch)); a.Name != "closed" {
		t.Errorf("got the route %q, want closed", a.Name)
	}
}
