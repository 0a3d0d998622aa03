package limits

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// times joins n copies of a text, in which # is the number of the copy and @ an address of its own.
func times(n int, text, between string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.ReplaceAll(strings.ReplaceAll(text, "#", fmt.Sprint(i+1)), "@", address(i).String())
	}
	return strings.Join(all, between)
}

func address(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{198, 18, byte(i / 250), byte(1 + i%250)})
}

// many returns the text around with n copies of item in the place of %s.
func many(around, item, between string) func(int) string {
	return func(n int) string { return strings.Replace(around, "%s", times(n, item, between), 1) }
}

// long returns the text around with n letters in the place of %s.
func long(around string) func(int) string {
	return func(n int) string { return strings.Replace(around, "%s", strings.Repeat("a", n), 1) }
}

func number(around string) func(int) string {
	return func(n int) string { return fmt.Sprintf(around, n) }
}

const server = "server \"s\" { address = \"198.19.0.1:80\" }\n"

func backend(body string) string { return "backend \"b\" {\n" + body + "\n}\n" }

func frontend(body string) string {
	return "frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = 80\nbackend = \"b\"\n" + body + "\n}\n" + backend(server)
}

func route(body string) string { return frontend("route \"r\" {\n" + body + "\n}") }

func secure(certificates string) string {
	return strings.Replace(frontend("certificates = ["+certificates+"]"), "http = 80", "https = 443", 1)
}

// checked is a probe of validation alone, for texts that need what commands store.
func checked(text func(int) string) probe {
	return func(_ *testing.T, n int) error {
		if c, found := config.ParseFile("limit.hcl", []byte(text(n))); c == nil {
			return found
		}
		return nil
	}
}

// runs is a probe of validation. What that accepts, engine, guard and log must take.
func runs(text func(int) string) probe {
	return func(t *testing.T, n int) error {
		c, found := config.ParseFile("limit.hcl", []byte(text(n)))
		if c == nil {
			return found
		}
		setup := setupOf(1)
		for _, v := range c.VIPs {
			told := vip.VIP{Name: v.Name, Addresses: v.Addresses}
			if r := v.VRRP; r != nil {
				told.VRRP = &vip.VRRP{ID: r.RouterID, Version: r.Version, Priority: r.Priority, Interval: r.Interval}
			}
			setup.VIPs = append(setup.VIPs, told)
		}
		_, err := plan.Compile(c, nil)
		set := state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c), Message: strings.Repeat("<", limits.RevisionMessageBytes)}
		if size := len(state.Encode(set)); size > limits.StoredBytes {
			err = errors.Join(err, fmt.Errorf("its entry in the log has %d bytes", size))
		}
		if err := errors.Join(err, setup.Check()); err != nil {
			t.Errorf("%d are accepted, and cannot be run: %.400v", n, err)
		}
		return nil
	}
}

func setupOf(nodes int) vip.Setup {
	s := vip.Setup{Self: "self", Keys: [][]byte{make([]byte, 32)}, Listen: netip.MustParseAddrPort("198.19.0.1:7941")}
	for i := range nodes - 1 {
		s.Peers = append(s.Peers, vip.Peer{Name: fmt.Sprint("n", i), Addr: netip.AddrPortFrom(address(i), 7941)})
	}
	return s
}

// host is a probe of node.hcl.
func host(text func(int) string) probe {
	return func(_ *testing.T, n int) error {
		head := "name = \"lb1\"\ndata_dir = \"/var/lib/skein\"\nadvertise = \"198.19.0.1\"\n"
		if c, found := config.ParseNode("node.hcl", []byte(head+text(n)+"\n")); c == nil {
			return found
		}
		return nil
	}
}

// stored is a probe of the state machine. It has a list "l", a map "m" and a user "u".
func stored(commands func(n int) []state.Command) probe {
	return func(t *testing.T, n int) error {
		c, found := config.ParseFile("limit.hcl", []byte("list \"l\" {}\nmap \"m\" {}\n"+backend(server)))
		if c == nil {
			t.Fatal(found)
		}
		first := state.Node{Name: "lb1", Advertise: netip.MustParseAddrPort("198.19.0.1:7940"), Role: state.Balancer, Fingerprint: "f"}
		m := state.New()
		for i, command := range append([]state.Command{
			state.Found{ClusterID: "c", Gossip: make([]byte, 32), Heartbeat: make([]byte, 32), Node: first, Level: state.Level},
			state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c)}, user("u"),
		}, commands(n)...) {
			result, err := state.DecodeResult(m.Apply(uint64(i+1), state.Encode(command)).([]byte))
			if err := errors.Join(err, result.Err()); err != nil {
				return err
			}
		}
		return nil
	}
}

func each[T any](n int, one func(i int) T) (all []T) {
	for i := range n {
		all = append(all, one(i))
	}
	return all
}

func commands(one func(i int) state.Command) probe {
	return stored(func(n int) []state.Command { return each(n, one) })
}

func command(one func(n int) state.Command) probe {
	return stored(func(n int) []state.Command { return []state.Command{one(n)} })
}

func user(name string) state.Command {
	return state.PutUser{Name: name, New: true, Role: state.Viewer, Hash: "h", Key: []byte("k")}
}

func certificate(name string, chain int) state.Command {
	return state.PutCertificate{Name: name, Pairs: []state.CertificatePair{{Algorithm: "ecdsa", Chain: make([]byte, chain), Key: []byte("k")}}}
}

// padded is a probe of the size of a request: a JSON document after spaces. Any answer but that it
// is too large shows that it was read.
func padded(method, path string) probe {
	return func(t *testing.T, n int) error {
		node := apitest.New(t, "lb1").Nodes["lb1"]
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return node.DialAPI(ctx) }}
		defer transport.CloseIdleConnections()
		req, err := http.NewRequestWithContext(t.Context(), method, "http://lb1"+path, strings.NewReader("{"+strings.Repeat(" ", n-2)+"}"))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if answer, _ := io.ReadAll(resp.Body); strings.Contains(string(answer), "larger") {
			return errors.New(string(answer))
		}
		return nil
	}
}

// ports is a backend with n servers, in blocks of a thousand ports.
func ports(n int, name, more string) string {
	for i := 0; n > 0; i, n = i+1, n-1000 {
		more += fmt.Sprintf("\nservers \"s%d\" { address = \"%v:1001-%d\" }", i, address(i), 1000+min(n, 1000))
	}
	return fmt.Sprintf("backend %q {\n%s\n}\n", name, more)
}

// storedAs returns a configuration that takes about n bytes in the log: many servers with long
// names, and a comment of the length that validation just accepts for the limit.
func storedAs(n int) string {
	text := ports(30_000, strings.Repeat("b", limits.NameBytes), "")
	const comment = 3 << 20
	_, found := config.ParseFile("limit.hcl", []byte(text+"# "+strings.Repeat("c", comment)+"\n"))
	var size int
	_, rest, _ := strings.Cut(found.Error(), "the configuration has ")
	fmt.Sscan(rest, &size)
	groups := (size - limits.StoredBytes + 3) / 4 // of base64, that are too many
	return text + "# " + strings.Repeat("c", comment-3*(groups-(n-limits.StoredBytes))) + "\n"
}

// repetitions returns routes whose regular expressions grow by n steps together.
func repetitions(n int) string {
	const ownText = len("{100}") - 1 // The steps of the repetition replace it.
	var routes strings.Builder
	for i := 0; n > 0; i++ {
		growth := min(n, 900)
		if n > growth && n-growth < 100 { // Each count has three digits.
			growth -= 100
		}
		fmt.Fprintf(&routes, "route \"r%d\" {\nbackend = \"b\"\nwhen = matches(path, \"/%d/a{%d}\")\n}\n", i, i, growth+ownText+2)
		n -= growth
	}
	return frontend(routes.String())
}

// mapUses returns a map with these entries, and routes that use it once each.
func mapUses(name, entries string, uses int) (block, routes string) {
	return fmt.Sprintf("map %q {\nkey = \"${host}\"\nvalues = {\n%s\n}\n}\n", name, entries),
		times(uses, `route "`+name+`#" {`+"\npath = \"/"+name+"#\"\nrespond {\nstatus = 200\nbody = \"${map(\""+name+"\")}\"\n}\n}\n", "")
}

// mapVariants returns maps whose uses become n texts. A map's default is one of them.
func mapVariants(n int) string {
	const entries = 1000
	large, many := mapUses("a", times(entries-1, `"h#" = "v"`, "\n"), n/entries-1)
	rest, one := mapUses("z", times(entries+n%entries-1, `"h#" = "v"`, "\n"), 1)
	return large + rest + frontend(many+one)
}

// mapBytes returns maps whose uses become n bytes.
func mapBytes(n int) string {
	const size, beside = 16 << 10, 64 // beside is what the parts and the key of a use count.
	value := func(n int) string { return `"h" = "` + strings.Repeat("v", n-beside) + `"` }
	large, many := mapUses("a", value(size), n/size-1)
	rest, one := mapUses("z", value(size+n%size), 1)
	return large + rest + frontend(many+one)
}

func probes() map[string][]probe {
	const hook = "hook \"h\" {\non = [\"held\"]\ncommand = [%s]\n}"
	const acme = "acme { contact = \"ops@example.com\" }\n"
	vips := func(body string) string { return "vip \"v\" {\n" + body + "\n}\n" }
	const oneAddress = "address = \"198.19.1.1/24\"\n"
	return map[string][]probe{
		"nodes of a cluster":                      {func(_ *testing.T, n int) error { s := setupOf(n); return s.Check() }},
		"additional heartbeat addresses per node": {host(many("heartbeat = [%s]", `"@"`, ","))},
		"tie-break addresses":                     {runs(many("cluster {\npair = \"tiebreak\"\ntiebreak = [%s]\n}\n", `"@"`, ","))},

		"vips":                           {runs(many("%s", "vip \"v#\" { address = \"@/16\" }\n", ""))},
		"addresses of all vips together": {runs(many(vips("address = [%s]"), `"@/16"`, ","))},
		"addresses of a vip with vrrp":   {runs(many(vips("address = [%s]\nvrrp { router_id = 1 }"), `"@/16"`, ","))},
		"keys of auth_hmac": {runs(many(vips(oneAddress+"vrrp {\nrouter_id = 1\nauth_hmac {\nactive_key = 1\nkeys = { %s }\n}\n}"),
			`# = "`+strings.Repeat("k", 32)+`#"`, ","))},
		"ip_route blocks of a vip":  {runs(many(vips(oneAddress+"%s"), `ip_route { to = "@/32" }`, "\n"))},
		"peers of the bgp block":    {runs(many("bgp {\nasn = 65001\n%s\n}\n", "peer \"p#\" {\naddress = \"198.18.0.254\"\nport = #\nasn = 65000\n}", "\n"))},
		"communities of a BGP peer": {runs(many("bgp {\nasn = 65001\npeer \"p\" {\naddress = \"198.18.0.254\"\nasn = 65000\ncommunities = [%s]\n}\n}\n", `"1:2:#"`, ","))},

		"bytes of a configuration file":        {runs(func(n int) string { return "# " + strings.Repeat("a", n-3) + "\n" })},
		"bytes of a configuration when stored": {runs(storedAs)},
		"bytes of a block's name":              {runs(long("backend \"%s\" {\n" + server + "}\n"))},

		"nested brackets and quotes": {runs(func(n int) string { // The blocks and the quotes are three.
			return route("backend = \"b\"\nwhen = " + strings.Repeat("(", n-3) + `path == "/"` + strings.Repeat(")", n-3))
		})},
		"operators `!` and `-` in one expression": {runs(func(n int) string {
			return route("backend = \"b\"\nwhen = " + strings.Repeat("!", n) + `starts_with(path, "/a")`)
		})},
		"size that repetitions such as `{64}` add to all regular expressions, in instructions": {runs(repetitions)},
		"distinct texts that all uses of string maps produce":                                  {runs(mapVariants)},
		"bytes of those texts": {runs(mapBytes)},

		"listeners (addresses times ports)":            {runs(many(strings.Replace(frontend(""), "http = 80", "http = [%s]", 1), "#", ","))},
		"servers of a backend that balances by a hash": {runs(func(n int) string { return ports(n, "b", `balance = "source_hash"`) })},
		"servers of one servers block":                 {runs(number(backend("servers \"s\" {\naddress = \"app.example.com:80\"\nsize = %d\n}")))},
		"bytes of the path of a unix socket":           {runs(func(n int) string { return long(backend(`server "s" { address = "unix:/%s" }`))(n - 1) })},
		"entries of a sticky table":                    {runs(number(backend(server + "sticky \"table\" {\nkey = client\nsize = %d\n}")))},
		"allow and deny lists per frontend with kernel forwarding": {runs(func(n int) string {
			return times(n, "list \"l#\" {}\n", "") + forwarded("deny = ["+times(n, `"l#"`, ",")+"]", "")
		})},
		"entries of a sticky table in the kernel":                  {runs(number(forwarded("", "sticky \"table\" {\nkey = client\nsize = %d\n}")))},
		"bytes that a health check sends":                          {runs(long(backend(server + "check \"tcp\" {\nsend = \"%s\"\nexpect { body = \"a\" }\n}")))},
		"steps of a health check":                                  {runs(many(backend(server+"check \"tcp\" {\n%s}"), "step { send = \"#\" }\n", ""))},
		"Sentinels of a health check":                              {runs(many(backend(server+"check \"redis\" {\nsentinels {\nname = \"a\"\naddresses = [%s]\n}\n}"), `"127.0.0.1:1#"`, ","))},
		"bytes of the prefix of a route":                           {runs(long("frontend \"f\" {\nbind = \"127.0.0.1\"\ntcp = 8080\nroute \"r\" {\nprefix = \"%s\"\nbackend = \"b\"\n}\n}\nbackend \"b\" {\n" + server + "}\n"))},
		"bytes of max_head":                                        {runs(number(frontend("max_head = %d")))},
		"headers of max_headers":                                   {runs(number(frontend("max_headers = %d")))},
		"streams of max_streams":                                   {runs(number(frontend("max_streams = %d")))},
		"comparisons in a condition":                               {runs(many(route("backend = \"b\"\nwhen = %s"), `path == "/#"`, " || "))},
		"bytes of any other regular expression":                    {runs(long(route("backend = \"b\"\nrewrite { replace = [\"%s\", \"/\"] }")))},
		"bytes of a regular expression in `matches` or `patterns`": {runs(long(route("backend = \"b\"\nwhen = matches(path, \"%s\")")))},
		"backends of a split": {runs(func(n int) string {
			return many(route("split = { %s }"), "b# = 1", ",")(n) + times(n, "backend \"b#\" {\n"+server+"}\n", "")
		})},
		"bytes of the body of respond or of a page": {
			runs(long(route("respond {\nstatus = 200\nbody = \"%s\"\n}"))), runs(long(frontend("page {\nstatus = 503\nbody = \"%s\"\n}"))),
		},
		"page blocks of a frontend or route": {runs(func(n int) string {
			return frontend(strings.Join(each(n, func(i int) string { return fmt.Sprintf("page {\nstatus = %d\nbody = \"a\"\n}", 400+i) }), "\n"))
		})},
		"values in one template":                       {runs(many(route("respond {\nstatus = 200\nbody = \"%s\"\n}"), "${host}", " "))},
		"server_cookies blocks of a frontend or route": {runs(many(frontend("%s"), "server_cookies {\nnames = [\"c#\"]\nsecure = true\n}", "\n"))},
		"parts of the key of a limit":                  {runs(many("limit \"l\" {\nrate = \"1/s\"\nkey = [%s]\n}\n", `header["h#"]`, ","))},
		"bytes of a key of a map": {runs(func(n int) string {
			return long("map \"m\" {\nkey = path\nentries = { \"/%s\" = \"b\" }\n}\n" + backend(server))(n - 1)
		})},
		"users of a userlist":            {runs(many("userlist \"l\" {\nusers = {\n%s\n}\n}\n", `u# = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="`, "\n"))},
		"copy_headers of a forward_auth": {runs(many("forward_auth \"a\" {\nurl = \"http://198.19.0.1:9091/\"\ncopy_headers = [%s]\n}\n", `"H#"`, ","))},
		"params of a fastcgi block":      {runs(many(backend(server+"fastcgi {\nroot = \"/srv\"\nparams = { %s }\n}"), `P# = "a"`, ","))},
		"names in index or try_files": {
			runs(many(backend("files {\nroot = \"/srv\"\nindex = [%s]\n}"), `"i#"`, ",")), runs(many(backend("files {\nroot = \"/srv\"\ntry_files = [%s]\n}"), `"/i#"`, ",")),
		},
		"names in ignore_query":                    {runs(many(frontend("cache { ignore_query = [%s] }"), `"q#"`, ","))},
		"headers in the access log":                {runs(many("log {\nto = \"stdout\"\nheaders = [%s]\n}\n", `"H#"`, ","))},
		"values in the format of a log":            {runs(many("log {\nto = \"stdout\"\nformat = \"%s\"\n}\n", `${header["h#"]}`, " "))},
		"log blocks at the top level, or per site": {runs(many("%s\n", `log "l#" { to = "stdout" }`, "\n"))},
		"fields in the access log":                 {runs(many("log {\nto = \"stdout\"\nfields = { %s }\n}\n", `f# = "${host}"`, ","))},

		"imported certificates":                  {checked(many(secure("%s"), `"c#"`, ",")), commands(func(i int) state.Command { return certificate(fmt.Sprint("c", i), 1) })},
		"certificates ordered by ACME":           {checked(many(acme+secure("%s"), `"acme:n#.example.com"`, ","))},
		"names in a certificate ordered by ACME": {checked(many(acme+secure(`"acme:%s"`), "n#.example.com", ","))},
		"bytes of a certificate chain":           {command(func(n int) state.Command { return certificate("c", n) })},
		"secrets": {
			checked(many("userlist \"l\" {\nusers = {\n%s\n}\n}\n", `u# = secret("s#")`, "\n")),
			commands(func(i int) state.Command { return state.PutSecret{Name: fmt.Sprint("s", i), Value: []byte("v")} }),
		},
		"bytes of all secrets, if one has more than 64 KiB": {stored(func(n int) []state.Command {
			const secrets = 20
			return each(secrets, func(i int) state.Command {
				return state.PutSecret{Name: fmt.Sprint("s", i), Value: make([]byte, (n+i)/secrets)}
			})
		})},
		"entries per list that were set by commands": {command(func(n int) state.Command {
			return state.SetList{List: "l", Add: each(n, func(i int) netip.Prefix { return netip.PrefixFrom(address(i), 32) })}
		})},
		"entries per map that were set by commands": {command(func(n int) state.Command {
			return state.SetMap{Map: "m", Set: each(n, func(i int) config.MapEntry {
				return config.MapEntry{Key: fmt.Sprintf("h%d.example.com", i), Backend: "b"}
			})}
		})},
		"users of the API": {stored(func(n int) []state.Command {
			return each(n-1, func(i int) state.Command { return user(fmt.Sprint("u", i)) })
		})},
		"tokens of a user": {commands(func(i int) state.Command {
			return state.PutUserToken{User: "u", Token: state.UserToken{ID: fmt.Sprint("t", i), SecretHash: []byte("h"), At: time.Unix(1, 0), Ends: time.Unix(2, 0)}}
		})},

		"bytes of a secret": {func(t *testing.T, n int) error {
			_, err := apitest.New(t, "lb1").Client(t, "lb1").SetSecret(t.Context(), "s", document.SecretRequest{Value: strings.Repeat("a", n)})
			return err
		}},
		"bytes of a request":           {padded("POST", "/v1/plan")},
		"bytes of a backup to restore": {padded("POST", "/v1/restore")},

		"hooks per node, and checks per node": {host(many("%s", strings.NewReplacer(`"h"`, `"h#"`, "%s", `"/bin/true"`).Replace(hook), "\n"))},
		"arguments per command":               {host(many(hook, `"/a"`, ","))},
		"bytes of a command's argument":       {host(long(fmt.Sprintf(hook, `"/bin/true", "%s"`)))},
		"interfaces in watch":                 {host(many("watch = [%s]", `"eth#"`, ","))},
		"bytes of the body of a notify block": {host(long("notify \"n\" {\nurl = \"https://example.com\"\nheaders = { Content-Type = \"text/plain\" }\nbody = \"%s\"\n}"))},
		"notify blocks of a node":             {host(many("%s", `notify "n#" { url = "https://hooks.example.com/#" }`, "\n"))},
	}
}

// A cluster that an older version has let store too much opens, with all of it.
func TestAStoredTextAboveTheLimitsOpensWhole(t *testing.T) {
	const vips = limits.Addresses + 1
	c, found := config.Parse("stored", []byte(times(vips, "vip \"v#\" { address = \"@/16\" }\n", "")))
	if c == nil || len(c.VIPs) != vips || len(found) != 2 {
		t.Fatalf("want %d vips and two warnings: %v", vips, found)
	}
}

// forwarded returns a frontend that the kernel forwards and its backend, with more lines for each.
func forwarded(front, back string) string {
	return "frontend \"f\" {\nbind = [\"198.18.0.1\"]\ntcp = 80\nforwarding = \"nat\"\nbackend = \"b\"\n" + front + "\n}\n" +
		"backend \"b\" {\nserver \"s\" { address = \"198.18.0.2:80\" }\n" + back + "\n}\n"
}
