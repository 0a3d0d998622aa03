package decision

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func sitesWith(t *testing.T, hosts []string) *config.Config {
	t.Helper()
	var text strings.Builder
	for _, host := range hosts {
		fmt.Fprintf(&text, "site \"http://%s\" { servers = \"192.0.2.1:80\" }\n", host)
	}
	c, found := config.Parse("edge.hcl", []byte(text.String()))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

func requestTo(t *testing.T, host string) *Request {
	t.Helper()
	r, bad := NewRequest("http://"+host+"/", "GET", DefaultClient, "", nil)
	if bad != nil {
		t.Fatal(bad)
	}
	return r
}

func TestTheHostsOfOtherSitesAreMissedTogetherAsOneByOne(t *testing.T) {
	hosts := []string{"a.org", "b.org", "*.a.org", "x.a.org", "*.x.a.org", "*.org", "c.test"}
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		random.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
		c := sitesWith(t, hosts[:4])
		f := c.Frontends[0]
		for _, host := range append([]string{"none.test"}, hosts...) {
			host = strings.Replace(host, "*", "y", 1)
			r := requestTo(t, host)
			conn := connection(c, f, r, 80)
			missesHost := missedHosts(c, f, config.IndexSites(f.Sites()).Of([]byte(host)), r, conn)
			for _, o := range f.Routes {
				if got, want := missesHost(o), misses(c, f, config.Route{Hosts: o.Hosts}, r, conn); got != want {
					t.Fatalf("seed %d: %s and the hosts %v: got %v, want %v", seed, host, o.Hosts, got, want)
				}
			}
		}
	}
}

// A compilation takes over a hundred allocations, and a line of the explanation takes a few.
func TestNothingIsCompiledForEachSiteThatARequestPasses(t *testing.T) {
	var hosts []string
	for i := range 200 {
		hosts = append(hosts, fmt.Sprintf("s%03d.org", i))
	}
	c := sitesWith(t, hosts)
	allocations := func(host string) float64 {
		return testing.AllocsPerRun(1, func() {
			if _, err := Of(c, requestTo(t, host)); err != nil {
				t.Fatal(err)
			}
		})
	}
	if first, last := allocations(hosts[0]), allocations(hosts[199]); last > first+20*200 {
		t.Errorf("%v allocations for the last site, and %v for the first", last, first)
	}
}
