package plan

import (
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
)

// threeInOrder is a plan whose backend "b" has the servers z, y and x, with two places each.
func threeInOrder(t *testing.T) *Plan {
	b := &config.Backend{Name: "b", Balance: config.First}
	for i, name := range []string{"z", "y", "x"} {
		b.Servers = append(b.Servers, &config.Server{Name: name, Weight: 1, MaxConnections: 2, Address: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(9001+i))})
	}
	p, err := Compile(&config.Config{Backends: []*config.Backend{b}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFirstFillsServersInOrder(t *testing.T) {
	b, got := threeInOrder(t).Backend("b"), ""
	for range 6 {
		s := b.Pick(Want{})
		s.Begin()
		got += s.Name
	}
	if b.Pick(Want{}) == nil {
		t.Error("no server to wait for when all are full")
	}
	b.Server("y").End()
	if got += b.Pick(Want{}).Name; got != "zzyyxxy" {
		t.Errorf("got %s, want zzyyxxy", got)
	}
}
