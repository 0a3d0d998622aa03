package dataplane

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
)

// A `bind` is absent where the host lacks its address; a virtual one comes with its holder, and the host is not asked without need.
func TestAbsentListeners(t *testing.T) {
	conf := func(bind string) *config.Config {
		c, diags := config.Parse("edge.hcl", []byte(`
vip "public" { address = "198.18.0.10/24" }
frontend "shop" {
  `+bind+`
  http    = [80, 8080]
  backend = "app"
}
backend "app" {
  server "a" { address = "198.18.0.20:80" }
}
`))
		if diags.HasErrors() {
			t.Fatal(diags)
		}
		return c
	}
	have := []netip.Addr{netip.MustParseAddr("198.18.0.1")}
	for _, c := range []struct {
		bind  string
		asked bool
		want  []document.AbsentListener
	}{
		{`bind = ["198.18.0.1"]`, true, nil},
		{`bind = ["198.18.0.2"]`, true, []document.AbsentListener{{Frontend: "shop", Address: "198.18.0.2:80"}, {Frontend: "shop", Address: "198.18.0.2:8080"}}},
		{`bind = ["198.18.0.10", "127.0.0.1"]`, false, nil},
		{`bind = ["0.0.0.0"]`, false, nil},
		{`vip = "public"`, false, nil},
	} {
		asked := false
		got := absent(conf(c.bind), func() []netip.Addr { asked = true; return have })
		if !slices.Equal(got, c.want) || asked != c.asked {
			t.Errorf("%s: %+v, host asked: %v; want %+v, %v", c.bind, got, asked, c.want, c.asked)
		}
	}
	if got := absent(conf(`bind = ["198.18.0.2"]`), func() []netip.Addr { return nil }); got != nil {
		t.Errorf("%+v of a host that can't tell its addresses", got)
	}
}

// A blocked port concerns the virtual addresses at which it is, and nothing else of the node.
func TestBlockedVIPs(t *testing.T) {
	c, diags := config.Parse("x", []byte(`vip "a" { address = ["198.18.1.10/24", "198.18.1.11/24"] }
vip "b" { address = "198.18.1.12/24" }
vip "c" { address = ["198.18.1.13/24", "fd00::13/64"] }
`))
	if c == nil {
		t.Fatal(diags)
	}
	at := func(addrs ...string) (all []engine.Blocked) {
		for _, a := range addrs {
			all = append(all, engine.Blocked{Frontend: "f", Addr: netip.MustParseAddrPort(a), Err: errors.New("taken")})
		}
		return all
	}
	for _, x := range []struct {
		blocked []engine.Blocked
		want    string
	}{
		{nil, "[]"},
		{at("192.0.2.1:80"), "[]"},
		{at("198.18.1.11:80", "198.18.1.10:80"), "[a]"},
		{at("198.18.1.12:80", "198.18.1.10:80"), "[a b]"},
		{at("0.0.0.0:80"), "[a b c]"},
		{at("[::]:80"), "[c]"},
	} {
		if got := fmt.Sprint(BlockedVIPs(c, x.blocked)); got != x.want {
			t.Errorf("%v: %s, want %s", x.blocked, got, x.want)
		}
	}
	if got, want := blockedText(at("0.0.0.0:80", "0.0.0.0:443")), "; "; strings.Count(got, want) != 1 || strings.Contains(got, "\n") {
		t.Errorf("in words: %q, want one line", got)
	}
}
