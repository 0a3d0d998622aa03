package host

import (
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAVIPOutsideAllSubnetsGetsAWarning(t *testing.T) {
	own := []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("198.51.100.9/32"), netip.MustParsePrefix("fe80::1/64")}
	for settings, want := range map[string]int{
		`address = "192.0.2.10/24"`:                           0,
		`address = "198.51.100.9/24"`:                         1,
		`address = ["198.51.100.9/24", "192.0.2.10/24"]`:      0,
		`address = "2001:db8::9/64"`:                          1,
		"address = \"198.51.100.9/24\"\ninterface = \"eth0\"": 0,
	} {
		c, problems := config.Parse("edge.hcl", []byte("vip \"v\" {\n"+settings+"\n}\n"))
		if c == nil {
			t.Fatal(problems)
		}
		if got := missingSubnets(c, own); len(got) != want {
			t.Errorf("%s: got %v", settings, got)
		}
	}
}
