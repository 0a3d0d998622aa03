package failover

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/vip"
)

// Somebody has put the addresses of VIPs on a host: those count that its guard has not put there itself.
func TestStrays(t *testing.T) {
	c, found := config.Parse("edge.hcl", []byte(`
vip "held"   { address = "192.0.2.10/24" }
vip "parked" { address = "192.0.2.11/24" }
vip "stray"  { address = ["192.0.2.12/24", "2001:db8::12/64"] }
vip "absent" { address = "192.0.2.13/24" }
`))
	if c == nil {
		t.Fatal(found)
	}
	guard := vip.State{Connected: true, Held: map[string]vip.Holding{"held": {}}, Parked: map[string]vip.Parking{"parked": {}}}
	var have []netip.Addr
	for _, a := range []string{"192.0.2.1", "192.0.2.10", "192.0.2.11", "192.0.2.12", "2001:db8::12"} {
		have = append(have, netip.MustParseAddr(a))
	}
	want := []string{"192.0.2.12 of vip stray", "2001:db8::12 of vip stray"}
	if got := strays(c, guard, have); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if got := strays(c, vip.State{}, have); got != nil {
		t.Errorf("without a guard nothing is known, not %q", got)
	}
}
