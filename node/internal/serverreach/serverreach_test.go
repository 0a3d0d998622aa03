package serverreach

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/fitness"
)

type byKey = map[healthcheck.Key]healthcheck.Verdict

func TestWhichChecksShowThatAHostReachesNoServer(t *testing.T) {
	const remote, other, member, local = "198.51.100.1:80", "198.51.100.2:80", "192.0.2.1:80", "127.0.0.1:80"
	const localBackup = "127.0.0.1:8080"
	type servers map[string]healthcheck.Verdict
	passes, down := healthcheck.Verdict{Up: true, Checks: 1}, healthcheck.Verdict{Checks: 1, Why: "timeout"}
	refuses := healthcheck.Verdict{Checks: 1, Failing: true, Rejected: true, Why: "refused"}
	for name, c := range map[string]struct {
		servers servers
		noRoute bool
		want    string
	}{
		"one passes":             {servers{remote: down, other: passes}, false, ""},
		"one is not checked yet": {servers{remote: down, other: {Up: true}}, false, "unknown"},
		"only a local one is":    {servers{remote: {Up: true}, local: passes}, false, "unknown"},
		"a local one is not":     {servers{remote: down, local: {Up: true}}, false, "remote-failing unknown timeout"},
		"no socket":              {servers{remote: {Up: true, Failing: true, Why: "no port"}}, false, "failing no port"},
		"an error response":      {servers{remote: {Checks: 1, Failing: true, Rejected: true, Answered: true}}, false, ""},
		"a refusal":              {servers{remote: refuses}, false, "refused refused"},
		"a local one passes":     {servers{remote: down, local: passes}, false, "remote-failing timeout"},
		"a local backup passes":  {servers{remote: refuses, localBackup: passes}, false, "no-primary remote-refused refused"},
		"a refusal costs no one": {servers{remote: refuses, local: passes}, false, ""},
		"one on a member passes": {servers{remote: down, member: passes}, false, "remote-failing timeout"},
		"local ones are silent":  {servers{remote: down, member: down, local: down}, false, "failing remote-failing timeout"},
		"all are on loopback":    {servers{local: down}, true, ""},
		"all are on members":     {servers{member: down}, false, "failing timeout"},
		"no route":               {servers{remote: passes, local: passes}, true, "failing no-route remote-failing network unreachable"},
	} {
		text := "vip \"v\" { address = \"192.0.2.10/24\" }\nfrontend \"f\" {\nvip = \"v\"\nhttp = 81\nbackend = \"b\"\n}\nbackend \"b\" {\ncheck \"tcp\" {}\n"
		verdicts := byKey{}
		for address, v := range c.servers {
			server := fmt.Sprint("s", len(verdicts))
			text += fmt.Sprintf("server %q {\naddress = %q\nbackup = %t\n}\n", server, address, address == localBackup)
			verdicts[healthcheck.Key{Backend: "b", Server: server}] = v
		}
		conf, problems := config.Parse("edge.hcl", []byte(text+"}\n"))
		if conf == nil {
			t.Fatal(problems)
		}
		judge := Judge{HasRoute: func(netip.Addr) bool { return !c.noRoute }}
		judge.Reach(conf, nil, healthcheck.VerdictsOf(verdicts)) // The members are known only later.
		r := judge.Reach(conf, []netip.Addr{netip.MustParseAddrPort(member).Addr()}, healthcheck.VerdictsOf(verdicts))
		if judge.ReadsRoutes() == (name == "all are on loopback") {
			t.Errorf("%s: the routes matter: %v", name, judge.ReadsRoutes())
		}
		var words []string
		for word, is := range map[string]bool{
			"unknown": !r.Known, "failing": r.Failing != nil, "no-route": r.NoRoute != nil,
			"refused": r.Partial.Refused != nil, "no-primary": r.Partial.NoPrimary != nil,
			"remote-failing": r.Partial.RemoteFailing != nil, "remote-refused": r.Partial.RemoteRefused != nil,
		} {
			if is {
				words = append(words, word)
			}
		}
		slices.Sort(words)
		if got := strings.TrimSpace(strings.Join(append(words, r.Cause), " ")); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// The remote server of the VIP "small" fails, and the server of the VIP "main" passes.
func TestAVIPIsJudgedByTheServersOfItsGroup(t *testing.T) {
	const remote, local, spare = "198.51.100.2:80", "127.0.0.1:80", `server "l" { address = "127.0.0.1:81" }`
	small := []string{"small"}
	for name, c := range map[string]struct {
		group, main, interval, beside string
		refuses                       bool
		want                          fitness.UnitReach
	}{
		"no group":                    {"a", local, "2s", "", true, fitness.UnitReach{Refused: small}},
		"a refusal":                   {"b", local, "2s", "", true, fitness.UnitReach{RemoteRefused: small}},
		"silence":                     {"b", local, "2s", "", false, fitness.UnitReach{RemoteFailing: small}},
		"another remote one passes":   {"b", remote, "2s", "", false, fitness.UnitReach{RemoteRefused: small}},
		"a refusal beside that one":   {"b", remote, "2s", "", true, fitness.UnitReach{}},
		"a refusal, and a slow check": {"b", remote, "3s", "", true, fitness.UnitReach{RemoteRefused: small}},
		"silence, and a slow check":   {"b", remote, "3s", "", false, fitness.UnitReach{Failing: small, RemoteFailing: small}},
		"nor beside a remote one":     {"b", remote, "2s", spare, false, fitness.UnitReach{}},
		"no client needs the server":  {"a", local, "2s", spare, false, fitness.UnitReach{}},
	} {
		site := func(name string, host int, group, server, interval, more string) string {
			return fmt.Sprintf("vip %q {\naddress = \"192.0.2.%d/24\"\ngroup = %q\n}\n", name, host, group) +
				fmt.Sprintf("frontend %q {\nvip = %[1]q\ntcp = 81\nbackend = %[1]q\n}\n", name) +
				fmt.Sprintf("backend %q {\ncheck \"tcp\" { interval = %q }\nserver \"s\" { address = %q }\n%s\n}\n", name, interval, server, more)
		}
		text := site("main", 10, c.group, c.main, c.interval, "") + site("small", 11, "b", "198.51.100.1:80", "2s", c.beside)
		conf, problems := config.Parse("edge.hcl", []byte(text))
		if conf == nil {
			t.Fatal(problems)
		}
		passes := healthcheck.Verdict{Up: true, Checks: 1}
		r := new(Judge).Reach(conf, nil, healthcheck.VerdictsOf(byKey{
			{Backend: "main", Server: "s"}: passes, {Backend: "small", Server: "l"}: passes,
			{Backend: "small", Server: "s"}: {Checks: 1, Failing: true, Rejected: c.refuses},
		}))
		if got := *r.Partial.ByUnit; fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		// Either set of lists is incomplete while one of its servers has no result.
		for backend, matters := range map[string]bool{"small": true, "main": c.main == remote || c.group == "b" && c.beside == ""} {
			verdicts := byKey{
				{Backend: "main", Server: "s"}: passes, {Backend: "small", Server: "l"}: passes,
				{Backend: "small", Server: "s"}: {Checks: 1, Failing: true},
			}
			verdicts[healthcheck.Key{Backend: backend, Server: "s"}] = healthcheck.Verdict{Up: true}
			if known := new(Judge).Reach(conf, nil, healthcheck.VerdictsOf(verdicts)).Known; known == matters {
				t.Errorf("%s: the reach is known without a result of %s: %v", name, backend, known)
			}
		}
		// A node of 0.10.1 reads these lists, and must find in them what it finds of itself.
		if old := slices.Concat(r.Failing, r.Partial.Refused, r.Partial.RemoteFailing); !slices.Equal(old, small) {
			t.Errorf("%s: the lists by VIP have %q", name, old)
		}
		if needless := r.Partial.Accepting != nil; needless != (c.beside == spare) {
			t.Errorf("%s: the remote server is needless: %v", name, needless)
		}
	}
}

func TestTheOldestOutageIsReportedFirst(t *testing.T) {
	c, verdicts := &config.Config{}, byKey{}
	for name, failed := range map[string][]int64{"a": {1, 3}, "b": {3}, "c": {2, 1}} {
		b := &config.Backend{Name: name, Check: &config.Check{}}
		for i, second := range failed {
			b.Servers = append(b.Servers, &config.Server{Name: fmt.Sprint(i)})
			verdicts[healthcheck.Key{Backend: name, Server: fmt.Sprint(i)}] = healthcheck.Verdict{Since: time.Unix(second, 0)}
		}
		c.Backends = append(c.Backends, b)
	}
	if got, _ := new(Outages).Unserved(c, healthcheck.VerdictsOf(verdicts)); !slices.Equal(got, []string{"c", "a", "b"}) {
		t.Errorf("got %q", got)
	}
}

// All servers are down, and the backends are not in the order of their names.
func TestOnlyCheckedBackendsAreListed(t *testing.T) {
	c, verdicts := &config.Config{}, byKey{}
	for _, b := range []*config.Backend{{Name: "c", Check: &config.Check{}}, {Name: "b"}, {Name: "a", Check: &config.Check{}}} {
		b.Servers = []*config.Server{{Name: "primary"}, {Name: "backup", Backup: true}}
		for _, s := range b.Servers {
			verdicts[healthcheck.Key{Backend: b.Name, Server: s.Name}] = healthcheck.Verdict{}
		}
		c.Backends = append(c.Backends, b)
	}
	var judge Judge
	unserved, _ := new(Outages).Unserved(c, healthcheck.VerdictsOf(verdicts))
	noPrimary := judge.Reach(c, nil, healthcheck.VerdictsOf(verdicts)).Partial.NoPrimary
	if want := []string{"a", "c"}; !slices.Equal(unserved, want) || !slices.Equal(noPrimary, want) {
		t.Errorf("%q have no server, and %q no primary one; want %q", unserved, noPrimary, want)
	}
}
