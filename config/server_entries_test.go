package config

import (
	"slices"
	"strings"
	"testing"
)

func TestAnAddedServerEqualsAWrittenOne(t *testing.T) {
	const head = `defaults {;server {;weight = 4;max_connections = 9;};};site "http://a.test" {;request_headers { set = { X-Key = secret("key") } };`
	for _, address := range []string{"192.0.2.2:80", "[2001:db8::1]:80", "app.internal:80", "unix:/run/app.sock"} {
		written := validText(t, head+`server "a" { address = "192.0.2.1:80" };server "b" { address = "192.0.2.3:80" };}`)
		want := validText(t, head+`server "a" { address = "192.0.2.1:80" };server "c" { address = "`+address+`" };}`)
		entries := []ServerEntry{{Backend: "a.test", Server: "c", Address: address}, {Backend: "a.test", Server: "b"}}
		fill := func(c *Config) *Config {
			filled, err := c.Fill(func(SecretUse) (string, error) { return "value", nil })
			if err != nil {
				t.Fatal(err)
			}
			return filled
		}
		joined, found := written.WithServers(entries)
		filledFirst, _ := fill(written).WithServers(entries)
		if joined == nil || filledFirst == nil {
			t.Fatal(found)
		}
		if wrong := slices.Concat(Diff(want, joined), Diff(fill(want), fill(joined)), Diff(fill(want), filledFirst)); wrong != nil {
			t.Errorf("%s: %v", address, wrong)
		}
		if written.Backend("a.test").Server("b") == nil {
			t.Error("the written configuration was changed")
		}
	}
}

// The engine recognizes by these pointers that it need not compile the other sites.
func TestAnAddedServerSharesTheRestOfTheConfiguration(t *testing.T) {
	written := validText(t, `site "http://a.test" { servers = "192.0.2.1:80" };site "http://b.test" { servers = "192.0.2.1:80" };`)
	joined, _ := written.WithServers([]ServerEntry{{Backend: "a.test", Server: "c", Address: "192.0.2.2:80"}})
	if &joined.Text[0] != &written.Text[0] || joined.Frontends[0] != written.Frontends[0] || joined.Backend("b.test") != written.Backend("b.test") {
		t.Error("the text was parsed again")
	}
}

func TestAnAddedServerKeepsTheRulesOfWrittenOnes(t *testing.T) {
	const pool = `backend "b" { servers = "192.0.2.1:53" };frontend "f" {;bind = "192.0.2.9";backend = "b";`
	for _, c := range []struct{ text, server, address, want string }{
		{pool + `tcp = 53;}`, "c", "192.0.2.2:0", "not the address of a server"},
		{pool + `tcp = 53;}`, "c d", "192.0.2.2:53", "cannot be the name"},
		{pool + `tcp = 53;}`, "192.0.2.1:53", "", "would have no server"},
		{pool + `udp = 53;}`, "c", "unix:/run/dns", "does not work with the UDP frontend"},
		{pool + `tcp = 53;forwarding = "direct";}`, "c", "192.0.2.2:54", "the packets keep their port"},
		{`backend "b" {;files { root = "/srv" };}`, "c", "192.0.2.2:53", "has no servers"},
	} {
		joined, found := validText(t, c.text).WithServers([]ServerEntry{{Backend: "b", Server: c.server, Address: c.address}})
		if joined != nil || !strings.Contains(found[0].Summary, c.want) {
			t.Errorf("%s at %q: got %v, want %q", c.server, c.address, found, c.want)
		}
	}
}

// A server trusts the header whichever site a request comes through.
func TestASiteLosesAnIdentityHeaderWhenItGetsAServerThatTrustsIt(t *testing.T) {
	written := validText(t, `forward_auth "sso" {;url = "http://192.0.2.8/";copy_headers = ["X-User"];};`+
		`site "http://staff.test" {;servers = "192.0.2.1:80";auth = "sso";};site "http://open.test" { servers = "192.0.2.2:80" };`)
	withholds := func(c *Config) bool {
		return slices.ContainsFunc(c.Frontends[0].Sites(), func(s *Site) bool { return s.Name == "open.test" && len(s.Withheld) > 0 })
	}
	joined, _ := written.WithServers([]ServerEntry{{Backend: "open.test", Server: "shared", Address: "192.0.2.1:80"}})
	if withholds(written) || !withholds(joined) {
		t.Errorf("the header is withheld: %v as written, %v with the shared server", withholds(written), withholds(joined))
	}
}
