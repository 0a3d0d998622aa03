package plan

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

const textMaps = `
frontend "web" {
  bind = ["127.0.0.1"]
  http = 8080
  cache {}
  route "all" {
    limit   = "guests"
    backend = "app"
    rewrite { path = "/v1${map("place")}" }
    request_headers { set = { X-Zone = "${map("zone")}" } }
  }
}
backend "app" {
  balance = "hash"
  hash { key = map("zone") }
  server "s" { address = "127.0.0.1:9" }
}
limit "guests" {
  key  = map("counted")
  rate = "1/m"
}
map "zone" {
  key     = client
  values  = { "10.0.0.0/8" = "inside", "10.1.0.0/16" = "lab" }
}
map "counted" {
  key      = "${map("zone")}:${path}"
  patterns = { "^:/login$" = "${client}" }
}
map "place" {
  key         = header["x-plan"]
  ignore_case = true
  values      = { Gold = "/gold/a" }
  patterns    = { "^find" = "/find?q=${path}" }
  default     = "${path}"
}
`

// A map's text counts as if it were written in its place: its slashes stay, and its values are
// escaped. The cache, limits and hashes follow the entry that was chosen.
func TestMapsChooseTextsAndKeys(t *testing.T) {
	p := compile(t, textMaps, nil)
	f := p.Frontend("web")
	scopes := map[string]string{}
	for _, c := range []struct {
		client, path, plan, target, zone string
		limited                          bool
	}{
		{"10.1.2.3", "/login", "gOLD", "/v1/gold/a", "lab", false},
		{"10.2.0.1", "/a&b=1", "find", "/v1/find?q=/a%26b%3D1", "inside", false},
		{"10.2.0.2", "/login", "Find", "/v1/login", "inside", false},
		{"10.1.0.9", "/login", "", "/v1/login", "lab", false},
		{"192.0.2.1", "/%6cogin", "", "/v1/%6cogin", "", true},
	} {
		q, client, s := request(t, "GET a "+c.path, "X-Plan: "+c.plan), netip.MustParseAddr(c.client), new(Scratch)
		a := f.Route(q, client, s)
		note := a.Values.Note(nil, q, &Asked{Client: client}, s)
		target, lines := string(a.Rewrite.path.Append(nil, note)), string(a.RequestLines.Append(nil, note))
		zone := strings.TrimSpace(strings.TrimPrefix(lines, "X-Zone:"))
		if target != c.target || zone != c.zone {
			t.Errorf("%+v: got %q and the zone %q", c, target, zone)
		}
		if got := a.Limits[0].together(q, client) != 0; got != c.limited {
			t.Errorf("%+v: limited is %v", c, got)
		}
		if _, hashed := p.Backend("app").hash.Of(q, client); hashed != (c.zone != "") {
			t.Errorf("%+v: hashed is %v", c, hashed)
		}
		scope := a.Cache.ScopeOf(note, false, nil)
		if other, shared := scopes[scope]; shared {
			t.Errorf("%s shares cached answers with %s", c.client, other)
		}
		scopes[scope] = c.client
	}
}

func TestMistakesInMapsWithTextsAreNamed(t *testing.T) {
	for _, c := range [][3]string{
		{`"/gold/a"`, `"${map("place")}"`, `map "place" uses itself`},
		{`/v1${map("place")}`, `/v1${map("plaice")}`, `there is no map "plaice"`},
		{`/v1${map("place")}`, `/v1${lower(map("place"))}`, "cannot be inside of a function"},
		{`path = "/v1${map("place")}"`, `replace = ["a", "${map("place")}"]`, "cannot use map()"},
		{`"10.1.0.0/16"`, `"lab"`, "is not a network"},
		{`Gold = "/gold/a"`, `Gold = "/a", gold = "/b"`, "written twice"},
		{`"inside"`, `"a\nb"`, "control characters"},
		{`"${client}"`, `"${sni}"`, "which a key cannot"},
		{`backend = "app"`, `backend = map("zone")`, "has texts, not backends"},
	} {
		_, found := config.Parse("a.hcl", []byte(strings.Replace(textMaps, c[0], c[1], 1)))
		if !found.HasErrors() || !strings.Contains(found.Error(), c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], found, c[2])
		}
	}
}
