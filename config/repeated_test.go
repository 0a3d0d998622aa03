package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// validText parses a text whose lines end with semicolons.
func validText(t *testing.T, text string) *Config {
	t.Helper()
	c, found := Parse("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

func TestARolledBackChangeIsFoundUntilItIsRevertedOrCorrected(t *testing.T) {
	site := func(name, ports, more string) string {
		var servers []string
		for port := range strings.FieldsSeq(ports) {
			servers = append(servers, `"192.0.2.1:`+port+`"`)
		}
		return fmt.Sprintf(`site "http://%s" {;  servers = [%s];  %s;};`, name, strings.Join(servers, ", "), more)
	}
	shop := func(more string) string { return site("shop.test", "1", more) }
	pool := func(ports string) string { return site("shop.test", ports, "") }
	list := func(hosts ...int) string {
		var all []string
		for _, n := range hosts {
			all = append(all, fmt.Sprintf(`"198.51.100.%d"`, n))
		}
		return `list "office" { cidrs = [` + strings.Join(all, ", ") + `] };` + shop(`allow = "office"`)
	}
	many := make([]int, 40)
	for i := range many {
		many[i] = 100 + 2*i
	}
	long := func(end string) string {
		return `site "http://shop.test" {;  respond {;    status = 200;    body = "` + strings.Repeat("x", 50) + end + `";  };};`
	}
	tenants := func(entries string) string {
		return `map "m" { entries = { ` + entries + ` } };backend "x" { servers = "192.0.2.1:1" };backend "y" { servers = "192.0.2.1:2" };` + shop("")
	}
	first := func(ports string) string { return site("shop.test", ports, `balance = "first"`) }
	const a, ab, abc = `allow = ["192.0.2.7"]`, `allow = ["192.0.2.7", "192.0.2.9"]`, `allow = ["192.0.2.7", "192.0.2.9", "192.0.2.11"]`
	base, wiki := shop(""), site("wiki.test", "5", "")
	const slow, capped = `defaults {;  timeouts { server = "90s" };};`, `defaults {;  server { max_connections = 9 };};`
	const route = `route "/a/*" { servers = "192.0.2.1:7" }`
	tcp := func(more string) string {
		return `frontend "db" {;  bind = "127.0.0.1";  tcp = 5432;  servers = ["192.0.2.1:1"` + more + `];};`
	}
	second := func(more string) string { return `server "b" {;    address = "192.0.2.1:2";    ` + more + `;  }` }
	backend := func(more string) string {
		return `backend "x" {;  server "a" { address = "192.0.2.1:1" };  ` + more + `;};site "http://x.test" { backend = "x" };`
	}
	for name, c := range map[string]struct{ good, bad, next, want string }{
		"a setting stays":             {base, shop(`max_body = "1MiB"`), shop(`max_body = "1MiB"`) + wiki, `change site "http://shop.test" max_body 3`},
		"a setting is reverted":       {base, shop(`max_body = "1MiB"`), base + wiki, ""},
		"a setting has a third value": {base, shop(`max_body = "1MiB"`), shop(`max_body = "2MiB"`), ""},
		"a long text is corrected":    {long("a"), long("b"), long("c"), ""},
		"a check is edited elsewhere": {
			shop(`check "http" { path = "/a" }`), shop(`check "http" { path = "/b" }`), shop(`check "http" {;    path = "/b";    rise = 7;  }`),
			`change site "http://shop.test" check 3`,
		},

		"a wrong address stays":        {pool("1"), pool("2"), pool("2 3"), `add site "http://shop.test" server "192.0.2.1:2"  2`},
		"a wrong address is corrected": {pool("1"), pool("2"), pool("3"), ""},
		"a removed server stays away":  {pool("1 2"), pool("1"), pool("1 3"), `remove site "http://shop.test" server "192.0.2.1:2"  1`},
		"the order stays":              {first("1 2"), first("2 1"), first("2 1 3"), `change site "http://shop.test" order of servers 1`},

		"an unrelated address joins a rule": {shop(a), shop(ab), shop(abc), `change site "http://shop.test" allow when 3`},
		"an unrelated address joins a list": {list(1), list(1, 3), list(1, 3, 5), `change list "office" cidrs 1`},
		"the same in a long list":           {list(many...), list(many[1:]...), list(append(many[1:], 5)...), `change list "office" cidrs 1`},
		"a list is corrected":               {list(1), list(1, 3), list(1, 5), ""},
		"another key joins a map":           {tenants(`a = "x"`), tenants(`a = "y"`), tenants(`a = "y", b = "x"`), `change map "m" entries 1`},
		"a key is removed from a map":       {tenants(`a = "x", b = "x"`), tenants(`a = "y", b = "x"`), tenants(`b = "x"`), ""},

		"a new site stays":                  {base, base + wiki, shop(`max_body = "1MiB"`) + wiki, `add site "http://wiki.test"  5`},
		"a new site gets one more server":   {base, base + wiki, base + site("wiki.test", "5 6", ""), `add site "http://wiki.test"  5`},
		"a new site is corrected":           {base, base + wiki, base + site("wiki.test", "6", ""), ""},
		"a new site gets a missing setting": {base, base + wiki, base + site("wiki.test", "5", "tls {}"), ""},
		"another site takes the new port":   {base, base + site("a.test:81", "5", ""), base + site("b.test:81", "5", ""), ""},
		"a removed site stays away":         {base + wiki, base, base + site("blog.test", "6", ""), `remove site "http://wiki.test"  0`},
		"a rule's path is corrected":        {shop(`rule "/a/*" { ` + a + ` }`), shop(`rule "/*" { ` + a + ` }`), shop(`rule "/b/*" { ` + a + ` }`), ""},
		"a new route is corrected":          {base, shop(`route "/a/*" { servers = "192.0.2.1:7" }`), shop(`route "/a/*" { servers = "192.0.2.1:8" }`), ""},

		"a new site inherits":            {base, base + wiki, slow + base + site("wiki.test", "5", "# a remark"), `add site "http://wiki.test"  8`},
		"a new site is edited meanwhile": {base, base + wiki, slow + base + site("wiki.test", "5", a), ""},
		"a new route inherits":           {base, shop(route), slow + shop(route+`;  max_body = "1MiB"`), `add site "http://shop.test" route "/a/*"  6`},
		"a listed server inherits":       {pool("1"), pool("1 2"), capped + pool("1 2 3"), `add site "http://shop.test" server "192.0.2.1:2"  5`},
		"a new server inherits":          {backend(""), backend(second("")), capped + backend(second("")+`;  balance = "least_conn"`), `add backend "x" server "b"  6`},
		"a frontend's server inherits":   {tcp(""), tcp(`, "192.0.2.1:2"`), capped + tcp(`, "192.0.2.1:2"`), `add backend "db" server "192.0.2.1:2"  7`},
		"a new server is corrected":      {backend(""), backend(second("")), capped + backend(second("weight = 2")), ""},
		"a site's server is corrected":   {base, shop(second("")), shop(second("weight = 2")), ""},
	} {
		t.Run(name, func(t *testing.T) {
			good, bad, next := validText(t, c.good), validText(t, c.bad), validText(t, c.next)
			none := slices.Values([]*Config{})
			var got []string
			for _, r := range Repeated(good, bad, next, none) {
				got = append(got, fmt.Sprintf("%v %s %s %d", r.Kind, r.Object, r.Setting, r.Pos.Line))
			}
			if got := strings.Join(got, "; "); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			if Repeated(good, bad, bad, none) == nil || Repeated(good, bad, good, none) != nil {
				t.Error("want the change in the bad text itself, and not in the good one")
			}
			if got := Repeated(good, bad, next, slices.Values([]*Config{good, bad})); got != nil {
				t.Errorf("got %v, although the change was accepted since", got)
			}
		})
	}
}
