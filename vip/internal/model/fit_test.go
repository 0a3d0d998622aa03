package model

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// placedOn returns a setup whose VIPs, named by their numbers, are all placed on that node.
func placedOn(node string, numbers ...byte) *Setup {
	s := &Setup{Self: "n1", Keys: [][]byte{make([]byte, 32)}, Listen: netip.MustParseAddrPort("198.18.0.1:7941")}
	for _, n := range numbers {
		name := fmt.Sprint("v", n)
		s.VIPs = append(s.VIPs, VIP{Name: name, Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 18, 1, n}), 24)}})
		s.Placements = append(s.Placements, Placement{VIP: name, Node: node})
	}
	return s
}

func TestASetupThatCannotBeTakenStillBringsItsPlacements(t *testing.T) {
	former := placedOn("n1", 2, 3)
	keyless := placedOn("n2", 1, 2, 3)
	keyless.Keys = nil
	moved := placedOn("n2", 1, 2, 3)
	moved.Keys, moved.VIPs[0].Addresses, moved.VIPs[1].Addresses = nil, moved.VIPs[1].Addresses, moved.VIPs[0].Addresses
	for name, c := range map[string]struct {
		next, former *Setup
		want, why    string
	}{
		"it fits":                     {placedOn("n2", 1, 2, 3), former, "v1@n2 v2@n2 v3@n2", ""},
		"too many":                    {placedOn("n2", 0, 1, 2, 3), former, "v0@n2 v2@n2 v3@n2", `1 vips are left out, the first is "v1"`},
		"too many from the start":     {placedOn("n2", 0, 1, 2, 3), nil, "v0@n2 v1@n2 v2@n2", "at most 3 vips"},
		"wrong":                       {keyless, former, "v2@n2 v3@n2", "heartbeat keys"},
		"wrong, and an address moves": {moved, former, "v3@n2", "heartbeat keys"},
	} {
		s, err := c.next.Fit(Capacity{VIPs: 3, Addresses: 9}, c.former)
		var got []string
		for _, p := range s.Placements {
			got = append(got, p.VIP+"@"+p.Node)
		}
		if strings.Join(got, " ") != c.want || s.Check() != nil || (err == nil) != (c.why == "") || !strings.Contains(fmt.Sprint(err), c.why) {
			t.Errorf("%s: got %v and %v, want %s and %q", name, got, err, c.want, c.why)
		}
	}
}
