package healthcheck

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	language "github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/symptom"
	"github.com/skeinlb/skein/internal/config"
)

// sharingSites returns four sites with one server, and a backend whose servers are never shared.
func sharingSites(t *testing.T) *config.Config {
	text := "backend \"alone\" {\n servers = \"198.18.0.1:80\"\n check \"tcp\" {}\n}\n"
	for i := range 4 {
		text += fmt.Sprintf("site \"http://s%d.test\" { servers = \"198.18.0.1:80\" }\n", i)
	}
	c, found := language.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

func serverAt(host int) *config.Server {
	at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 18, 0, byte(1 + host)}), 80)
	return &config.Server{Name: at.String(), Address: at, Weight: 1}
}

// withServers returns c with other servers in one backend, as a source or a command fills it.
func withServers(c *config.Config, position int, hosts ...int) *config.Config {
	next, b := *c, *c.Backends[position]
	b.Servers = nil
	for _, host := range hosts {
		b.Servers = append(b.Servers, serverAt(host))
	}
	next.Backends = slices.Clone(c.Backends)
	next.Backends[position] = &b
	return &next
}

// published returns what c publishes now, and fails unless that is what its members have.
func published(t *testing.T, c *Checker) map[Key]Verdict {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.publish()
	x, got := c.index.Load(), maps.Collect(c.verdicts.Get().All())
	for k, m := range x.all() {
		want := m.verdict
		want.Suspect = want.Suspect && x.pool(k.Backend).suspectable
		if got[k] != want || m.timer == nil {
			t.Fatalf("%v: published %+v, want %+v; it is probed: %v", k, got[k], want, m.timer != nil)
		}
	}
	if len(got) != x.size {
		t.Fatalf("%d verdicts for %d servers", len(got), x.size)
	}
	return got
}

// Servers come, go, fail and recover at random. One checker gets all targets at each change.
func TestFollowingSomeBackendsEqualsSettingAllTargets(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			random, conf, f := rand.New(rand.NewPCG(seed, 0)), sharingSites(t), newFarm()
			some, all := New(slog.New(slog.DiscardHandler)), New(slog.New(slog.DiscardHandler))
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			for _, c := range []*Checker{some, all} {
				c.newProbe = f.probe
				running.Go(func() { _ = c.Run(t.Context()) }) // It ends only with the test.
			}
			for step := range 60 {
				for range random.IntN(3) {
					conf = withServers(conf, random.IntN(len(conf.Backends)), random.Perm(4)[:random.IntN(4)]...)
				}
				some.Follow(conf)
				all.Set(Targets(conf))
				key := Key{conf.Backends[random.IntN(len(conf.Backends))].Name, serverAt(random.IntN(4)).Name}
				f.set(key.Server, []error{nil, syscall.ECONNREFUSED}[random.IntN(2)])
				for _, c := range []*Checker{some, all} {
					if step%2 == 0 {
						c.Failed(key)
					} else {
						c.Symptom(key, symptom.NoResponse)
					}
				}
				synctest.Wait()
				published(t, some)
				time.Sleep(time.Duration(random.Int64N(int64(3 * time.Second))))
				synctest.Wait()
				if got, want := published(t, some), published(t, all); !maps.Equal(got, want) {
					t.Fatalf("seed %d, step %d: got\n%+v\nwant\n%+v", seed, step, got, want)
				}
			}
		})
	}
}

func TestANewServerIsNewsOnlyForItsBackend(t *testing.T) {
	c, conf := New(slog.New(slog.DiscardHandler)), sharingSites(t)
	var memo Memo[string]
	news := func() (backends []string) {
		c.Follow(conf)
		memo.Update(conf.Backends, c.Verdicts().Get(), func(b *config.Backend) string {
			backends = append(backends, b.Name)
			return b.Name
		})
		return backends
	}
	if got := news(); len(got) != len(conf.Backends) {
		t.Errorf("at first got %q, want all backends", got)
	}
	conf = withServers(conf, 2, 0, 1)
	if got, want := news(), []string{conf.Backends[2].Name}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
