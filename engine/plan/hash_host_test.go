package plan

import (
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

func TestAllSpellingsOfAHostHaveOneHash(t *testing.T) {
	k := HashKey{key: config.HashKey{Source: "host"}}
	for host, name := range map[string]string{"a.example": "a.example", "A.Example.": "a.example", "b.example": "b.example"} {
		if got, ok := k.Of(&h1.Request{Host: []byte(host)}, netip.Addr{}); !ok || got != HashName(name) {
			t.Errorf("%s: got %x, %v, want the hash of %s", host, got, ok, name)
		}
	}
}
