package haproxy

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// An import may give backends and servers the names of other proxies, in any order.
func TestTheTableOfOneProxyHasItsRowsOfTheWholeTable(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		proxy := func() string { return fmt.Sprint("b", random.IntN(8)) }
		c := &config.Config{HAProxy: &config.HAProxy{Backends: map[string]string{}, Servers: map[string]string{}}}
		var counted []engine.BackendStats
		for i := range 6 {
			b, stats := &config.Backend{Name: fmt.Sprint("b", i)}, engine.BackendStats{Name: fmt.Sprint("b", i)}
			if random.IntN(3) == 0 {
				c.HAProxy.Backends[b.Name] = proxy()
			}
			for _, name := range []string{"x", "y"} {
				if random.IntN(4) == 0 {
					c.HAProxy.Servers[b.Name+"/"+name] = proxy() + "/" + name
				}
				b.Servers = append(b.Servers, &config.Server{Name: name, Weight: 1})
				stats.Servers = append(stats.Servers, engine.ServerStats{Name: name, Usable: true, Weight: 1, Totals: plan.Totals{BytesIn: random.Uint64N(99)}})
			}
			c.Backends, counted = append(c.Backends, b), append(counted, stats)
		}
		a := New()
		a.from = Sources{Served: new(watch.Value[*config.Config]), Verdicts: func() healthcheck.Verdicts { return healthcheck.Verdicts{} }}
		a.from.Served.Set(c)
		a.from.Stats = func(wanted func(string) bool) (some engine.Stats) {
			for _, b := range counted {
				if wanted == nil || wanted(b.Name) {
					some.Backends = append(some.Backends, b)
				}
			}
			return some
		}
		for name := range a.table().proxies {
			var got, want strings.Builder
			writeCSV(&got, a.tableOf(name).rows)
			writeCSV(&want, a.table().within([]string{name}))
			if got.String() != want.String() {
				t.Fatalf("seed %d, proxy %s: got\n%swant\n%s", seed, name, got.String(), want.String())
			}
		}
	}
}
