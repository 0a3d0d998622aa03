package provider

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/hetznertest"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/vip"
)

var address = netip.MustParseAddr("203.0.113.10")

// fake is a provider in memory.
type fake struct {
	mu           sync.Mutex
	mine, deaf   bool // A deaf provider accepts calls and moves nothing.
	err, takeErr error
	slow         time.Duration // Each call takes so long.
	calls, takes int
}

func (f *fake) with(change func()) {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fake) wait(ctx context.Context) {
	f.mu.Lock()
	slow := f.slow
	f.mu.Unlock()
	if slow > 0 {
		watch.Next(ctx, time.After(slow))
	}
}

func (f *fake) Owner(ctx context.Context) (bool, string, error) {
	f.wait(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls++
	return f.mine, "", f.err
}

func (f *fake) Test(ctx context.Context) error { _, _, err := f.Owner(ctx); return err }

func (f *fake) Take(context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.takes++
	f.mine = !f.deaf && f.takeErr == nil
	return f.takeErr
}

func TestANodeWhoseCallsHangOrWhoseTakesFailGivesWay(t *testing.T) {
	for kind, remembered := range map[string]bool{"script": true, "hetzner": false} {
		synctest.Test(t, func(t *testing.T) {
			f, guard, state := &fake{}, new(watch.Value[vip.State]), new(watch.Value[addressState])
			at := target{vip: "public", count: 1, provider: config.Provider{Kind: kind, Interval: 20 * time.Second, Timeout: 2 * time.Minute}}
			go (&loop{target: at, client: f, guard: guard, log: slog.New(slog.DiscardHandler), publish: state.Set}).run(t.Context())
			held := vip.State{Held: map[string]vip.Holding{"public": {Epoch: vip.Epoch{Generation: 1, Index: 7}}}}
			expect := func(what string, now vip.State, after time.Duration, unusable bool) {
				t.Helper()
				guard.Set(now)
				time.Sleep(after)
				synctest.Wait()
				if s := state.Get(); s.unusable != unusable || unusable && s.problem == "" {
					t.Errorf("%s, %s: %+v", kind, what, s)
				}
			}
			f.with(func() { f.slow = time.Minute })
			expect("a call that hangs", held, 16*time.Second, true)
			expect("a slow test", vip.State{}, time.Hour, true)
			f.with(func() { f.slow = 0 })
			expect("a quick test", vip.State{}, time.Hour, false)

			f.with(func() { f.takeErr = &apiError{Code: "locked"} })
			expect("another action of this host", held, time.Minute, false)
			expect("a move away", vip.State{}, time.Hour, false)
			f.with(func() { f.takeErr = errors.New("unavailable") })
			expect("takes that fail", held, 4*time.Second, true)
			expect("a test that passes", vip.State{}, watchFor/2, true)
			expect("much later", vip.State{}, 24*time.Hour, remembered)
			f.with(func() { f.takeErr = nil })
			expect("a take that works", held, time.Second, false)
			f.with(func() { f.mine = false })
			expect("afterwards", vip.State{}, time.Hour, false)

			f.with(func() { f.deaf = true })
			expect("a provider that may only be slow", held, 30*time.Second, false)
			expect("takes without effect", held, 2*time.Second, true)
			f.with(func() { f.mine = true })
			expect("a late effect", held, soon, false)
		})
	}
}

func TestOnlyTheHolderTakesAndAnIdleOneSparesTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, guard, state := &fake{}, new(watch.Value[vip.State]), new(watch.Value[addressState])
		l := &loop{target: target{vip: "public", count: 1}, client: f, guard: guard, log: slog.New(slog.DiscardHandler), publish: state.Set}
		go l.run(t.Context())
		epoch := vip.Epoch{Generation: 1, Index: 7}
		expect := func(what string, after time.Duration, ok func() bool) {
			t.Helper()
			time.Sleep(after)
			f.with(func() {
				if !ok() {
					t.Errorf("%s: got %d calls, %d takes and %+v", what, f.calls, f.takes, state.Get())
				}
				f.calls, f.takes = 0, 0
			})
		}
		confirmed := func() bool { return state.Get().confirms(epoch) }
		expect("a standby only tests", time.Hour-time.Second, func() bool { return f.takes == 0 && f.calls == 6 })

		guard.Set(vip.State{Held: map[string]vip.Holding{"public": {Epoch: epoch}}})
		expect("a new holder takes once", 10*time.Second, func() bool { return f.takes == 1 && confirmed() })
		expect("that is no retake", 0, func() bool { return state.Get().retaken.at.IsZero() })
		f.with(func() { f.mine = false })
		expect("a late call is corrected", soon, func() bool { return f.takes == 1 && confirmed() })
		expect("that is a retake", 0, func() bool { return !state.Get().retaken.at.IsZero() })
		expect("the watch ends", 2*watchFor, confirmed)
		expect("an idle hour", time.Hour, func() bool { return f.takes == 0 && f.calls < 300 })

		f.with(func() { f.err = errors.New("bad gateway") })
		expect("an unknown owner is not confirmed", 10*time.Minute, func() bool { return !confirmed() && f.takes == 0 && f.calls < 30 })
		f.with(func() { f.err, f.mine, f.deaf = nil, false, true })
		expect("a call without effect is repeated, ever later", 10*time.Minute, func() bool {
			return !confirmed() && f.takes > 10 && f.takes < 30
		})
		guard.Set(vip.State{})
		f.with(func() { f.takes = 0 })
		expect("a former holder takes nothing", time.Hour, func() bool { return f.takes == 0 && !state.Get().mine })
	})
}

func TestHetznerFindsTheAddressOnALaterPageAndNamesWhatIsWrong(t *testing.T) {
	six, fault := netip.MustParseAddr("2001:db8:1:2::5"), new(watch.Value[hetznertest.Fault])
	cloud := &hetznertest.Cloud{
		Addresses: []netip.Addr{address, six},
		ServerOf:  func(*http.Request) int64 { return 42 },
		Fault:     func(int64, string) hetznertest.Fault { return fault.Get() },
	}
	web := httptest.NewServer(cloud)
	defer web.Close()
	clientOf := func(a netip.Addr) client {
		return newHetzner(target{address: a, provider: config.Provider{Token: hetznertest.Token, URL: web.URL + "/v1", MetadataURL: web.URL + "/metadata"}})
	}
	for _, a := range cloud.Addresses {
		c := clientOf(a)
		cloud.Assign(a, 7)
		if mine, owner, err := c.Owner(t.Context()); mine || owner != "server 7" || err != nil {
			t.Errorf("%v: got %v, %q, %v; want server 7", a, mine, owner, err)
		}
		if err := errors.Join(c.Test(t.Context()), c.Take(t.Context())); err != nil || cloud.Owner(a) != 42 {
			t.Errorf("%v: got %v and server %d, want server 42", a, err, cloud.Owner(a))
		}
	}
	for _, c := range []struct {
		address netip.Addr
		fault   hetznertest.Fault
		want    string
		refused bool
	}{
		{address, hetznertest.ReadOnly, "token_readonly", true},
		{address, hetznertest.Revoked, "unauthorized", true},
		{address, hetznertest.Throttle, "rate_limit_exceeded", false},
		{address.Next(), hetznertest.None, "no floating IP 203.0.113.11", true},
	} {
		fault.Set(c.fault)
		err := clientOf(c.address).Test(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, errRefused) != c.refused {
			t.Errorf("got %v, want %q, refused: %v", err, c.want, c.refused)
		}
	}
}

// The scripts of the manual run with programs that stand in for the clouds' own. Those keep the
// owner in a file, and warn on their standard error.
func TestTheScriptsOfTheManualTakeAndReportTheAddress(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/providers.md")
	if err != nil {
		t.Fatal(err)
	}
	recipes := regexp.MustCompile("(?s)```\n(#!/bin/sh\n.*?)```").FindAllSubmatch(page, -1)
	if len(recipes) != 2 {
		t.Fatalf("the page has %d scripts, want those for AWS and OpenStack", len(recipes))
	}
	const standIn = `#!/bin/sh
file=$(dirname "$0")/owner
echo "a warning" >&2
case "$*" in
"ec2 describe-network-interfaces "*=203.0.113.10\ Name=vpc-id,Values=vpc-*|"floating ip show 203.0.113.10 "*) cat "$file" 2>/dev/null || echo None ;;
"ec2 assign-private-ip-addresses "*|"floating ip set "*)
	while [ "$1" != --network-interface-id ] && [ "$1" != --port ]; do shift; done
	echo "$2" >"$file" ;;
*) exit 2 ;;
esac
`
	for _, recipe := range recipes {
		dir := t.TempDir()
		text := strings.Replace(string(recipe[1]), "\n", "\nPATH="+dir+":$PATH\n", 1)
		for name, text := range map[string]string{"cloud": text, "aws": standIn, "openstack": standIn} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		program := config.Program{Command: []string{"/bin/sh", filepath.Join(dir, "cloud")}, Timeout: time.Minute}
		on := func(node string) client {
			at := target{address: address, provider: config.Provider{Script: "cloud", Timeout: time.Minute}}
			return script{at, node, host.NewScripts([]*config.Script{{Name: "cloud", Program: program}})}
		}
		if mine, _, err := on("lb1").Owner(t.Context()); mine || err != nil {
			t.Errorf("at first: got %v, %v", mine, err)
		}
		if err := on("lb2").Take(t.Context()); err != nil {
			t.Error(err)
		}
		for node, want := range map[string]string{"lb1": "lb2", "lb2": ""} {
			if mine, owner, err := on(node).Owner(t.Context()); mine != (want == "") || owner != want || err != nil {
				t.Errorf("on %s: got %v, %q, %v; want the owner %q", node, mine, owner, err, want)
			}
		}
	}
}

func TestOnlyABalancerNeedsTheScript(t *testing.T) {
	c, _ := config.Parse("cloud.hcl", []byte(`vip "public" {
  address  = "203.0.113.10"
  announce = "provider"
  provider "script" { script = "cloud" }
}`))
	for _, n := range []*config.Node{{Role: config.Balancer}, {Role: config.Witness}} {
		if err := New(Options{Node: n}).Check(c); (err == nil) != (n.Role == config.Witness) {
			t.Errorf("%v: got %v", n.Role, err)
		}
	}
}
