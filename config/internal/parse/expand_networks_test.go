package parse_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAllowAndDenyOfAFrontendTakeNetworks(t *testing.T) {
	const (
		frontend = `frontend "f" {; bind = "::"; `
		backend  = `backend = "b"; }; backend "b" { servers = "a:1" }`
		servers  = `servers = "a:1"; }`
		office   = `; list "office" { cidrs = "203.0.113.0/24" }`
		site     = `; site "a.lan" { redirect = "/" }`
	)
	for _, c := range []struct{ short, long string }{
		{
			frontend + `tcp = 1; allow = "192.0.2.0/24"; ` + servers,
			frontend + `tcp = 1; allow = "f.allow"; ` + servers + `; list "f.allow" { cidrs = "192.0.2.0/24" }`,
		},
		{
			frontend + `udp = 1; allow = ["office", "2001:db8::/32"]; deny = "203.0.113.7"; ` + backend + office,
			frontend + `udp = 1; allow = ["office", "f.allow"]; deny = "f.deny"; ` + backend + office +
				`; list "f.allow" { cidrs = "2001:db8::/32" }; list "f.deny" { cidrs = "203.0.113.7" }`,
		},
		{
			`frontend "sites" { deny = "192.0.2.1" }` + site,
			`frontend "sites" { deny = "sites.deny" }; list "sites.deny" { cidrs = "192.0.2.1" }` + site,
		},
	} {
		short, found := config.ParseFile("x.hcl", inLines(c.short))
		if len(found) > 0 {
			t.Errorf("%s: %v", c.short, found)
			continue
		}
		expanded, _ := config.Expand("x.hcl", short.Text)
		for _, text := range [][]byte{inLines(c.long), expanded} {
			long := mustParse(t, string(text))
			if changes := config.Diff(short, long); changes != nil {
				t.Errorf("%s differs from\n%s%v", c.short, text, changes)
			}
		}
	}
}

// Released versions accept such a name, so it must not turn into an address.
func TestAListThatIsNamedLikeAnAddressStaysAList(t *testing.T) {
	c := mustParse(t, string(inLines(`frontend "f" {; bind = "::"; tcp = 1; servers = "a:1"; deny = "10.0.0.0"; }`+
		`; list "10.0.0.0" { cidrs = "10.0.0.0/8" }`)))
	if got := strings.Join(c.Frontends[0].Deny, " "); got != "10.0.0.0" {
		t.Errorf("deny has the lists %q, want 10.0.0.0", got)
	}
}

func TestAMistakeInTheNetworksOfAFrontendIsReportedOnce(t *testing.T) {
	for allow, want := range map[string]string{
		`"192.0.2.1/24"`:          "has address bits after its prefix length",
		`"192.0.2.300"`:           "is not a network",
		`["192.0.2.1", "office"]`: `uses list "office", which does not exist`,
		`[]`:                      "is an empty list",
	} {
		_, found := config.ParseFile("x.hcl", inLines(`frontend "f" {; bind = "::"; tcp = 1; servers = "a:1"; allow = `+allow+`; }`))
		if len(found) != 1 || !strings.Contains(found[0].String(), want) {
			t.Errorf("allow = %s: got %v, want only %q", allow, found, want)
		}
	}
}
