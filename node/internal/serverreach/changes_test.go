package serverreach

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
)

// Servers move between this host, a member and the network, and get other verdicts at random.
func TestAJudgeThatFollowsChangesEqualsANewOne(t *testing.T) {
	text := ""
	for i, group := range []string{"", `group = "g"`, `group = "g"`} {
		text += fmt.Sprintf("vip \"v%d\" {\n address = \"192.0.2.1%[1]d/24\"\n %s\n}\n", i, group)
		text += fmt.Sprintf("frontend \"f%d\" {\n vip = \"v%[1]d\"\n http = 80\n backend = \"b%[1]d\"\n}\n", i)
		text += fmt.Sprintf("backend \"b%d\" {\n servers = \"198.51.100.1:80\"\n check \"tcp\" {}\n}\n", i)
	}
	written, found := config.Parse("edge.hcl", []byte(text))
	if written == nil {
		t.Fatal(found)
	}
	places, members := []string{"198.51.100.1:80", "127.0.0.1:80", "192.0.2.1:80"}, []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	results := []healthcheck.Verdict{{Up: true}, {Up: true, Checks: 1}, {Checks: 1, Why: "timeout"}, {Checks: 1, Rejected: true, Why: "refused"}}
	all := byKey{}
	for _, b := range written.Backends {
		for _, place := range places {
			all[healthcheck.Key{Backend: b.Name, Server: place}] = results[0]
		}
	}
	for seed := range uint64(20) {
		random, c, verdicts := rand.New(rand.NewPCG(seed, 0)), written, healthcheck.VerdictsOf(all)
		var judge Judge
		var outages Outages
		for step := range 100 {
			i := random.IntN(len(c.Backends))
			if random.IntN(2) == 0 {
				b := *c.Backends[i]
				b.Servers = nil
				for _, k := range random.Perm(3)[:1+random.IntN(2)] {
					b.Servers = append(b.Servers, &config.Server{Name: places[k], Address: netip.MustParseAddrPort(places[k]), Backup: random.IntN(3) == 0})
				}
				c = new(*c)
				c.Backends = slices.Clone(c.Backends)
				c.Backends[i] = &b
			} else {
				v := results[random.IntN(len(results))]
				v.Since = time.Unix(int64(step), 0)
				verdicts = verdicts.With(byKey{{Backend: c.Backends[i].Name, Server: places[random.IntN(3)]}: v})
			}
			if got, want := judge.Reach(c, members, verdicts), new(Judge).Reach(c, members, verdicts); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, step %d: got %+v %+v, want %+v %+v", seed, step, got, got.Partial, want, want.Partial)
			}
			if got, want := fmt.Sprint(outages.Unserved(c, verdicts)), fmt.Sprint(new(Outages).Unserved(c, verdicts)); got != want {
				t.Fatalf("seed %d, step %d: got the outages %s, want %s", seed, step, got, want)
			}
		}
	}
}
