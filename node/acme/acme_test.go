package acme

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

const shop = "acme:shop.example.com,www.example.com"

// ledger is a replicated state without replicas.
type ledger struct {
	t       *testing.T
	machine *state.Machine
	seal    cert.SealKey

	mu    sync.Mutex
	index uint64
}

func newLedger(t *testing.T) *ledger {
	l := &ledger{t: t, machine: state.New(), seal: cert.NewSealKey()}
	l.must(state.Found{ClusterID: "c", Gossip: make([]byte, 32), Heartbeat: make([]byte, 32), Level: state.Level, Node: state.Node{
		Name: "lb1", Advertise: addr, Role: state.Balancer, Fingerprint: "f",
	}})
	return l
}

func (l *ledger) propose(_ context.Context, c state.Command) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	b, ok := l.machine.Apply(l.index, state.Encode(c)).([]byte)
	if !ok {
		return errors.New("too new")
	}
	r, err := state.DecodeResult(b)
	if err != nil {
		return err
	}
	return r.Err()
}

func (l *ledger) must(c state.Command) {
	l.t.Helper()
	if err := l.propose(l.t.Context(), c); err != nil {
		l.t.Fatalf("%T: %v", c, err)
	}
}

func (l *ledger) view() *state.View { return l.machine.Views().Get() }

// apply makes a configuration with these certificates the cluster's.
func (l *ledger) apply(acme string, certificates ...string) {
	l.t.Helper()
	text := fmt.Sprintf("acme {\n%s\n}\nfrontend \"shop\" {\n  bind = [\"127.0.0.1\"]\n  http = 80\n  https = 443\n  certificates = [\"%s\"]\n  backend = \"shop\"\n}\n"+
		"backend \"shop\" {\n  server \"s1\" { address = \"127.0.0.1:1\" }\n}\n", acme, strings.Join(certificates, `", "`))
	conf, found := config.ParseFile("edge.hcl", []byte(text))
	if conf == nil {
		l.t.Fatal(found)
	}
	l.must(state.SetConfig{Text: conf.Text, Scope: state.ScopeOf(conf), BasedOn: l.view().Revision.Number})
}

func (l *ledger) shop() state.Managed {
	m, _ := l.view().Managed(shop, l.view().Config.ACME.Directory)
	return m
}

// keeper returns a keeper as a node of that name has it.
func (l *ledger) keeper(name string, to http.RoundTripper) *Keeper {
	return New(Options{
		Node: name, Version: "test", Log: slog.New(slog.NewTextHandler(l.t.Output(), nil)), Views: l.machine.Views(), Propose: l.propose, Seal: l.seal,
		Alive:    func(string) bool { return true },
		Answered: func(context.Context, uint64) error { return nil }, Transport: to,
	})
}

// lead has a keeper run until the function that it returns is called.
func lead(k *Keeper) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); k.Run(ctx) }()
	return func() { cancel(); <-ended }
}

// inTime runs a test in virtual time, with an authority that believes everything.
func inTime(t *testing.T, o acmetest.Options, f func(*testing.T, *ledger, *acmetest.Authority)) {
	a := acmetest.New(t, o) // outside: some of its goroutines never end
	synctest.Test(t, func(t *testing.T) { f(t, newLedger(t), a) })
}

func (l *ledger) until(what string, limit time.Duration, ok func() bool) {
	l.t.Helper()
	for begun := time.Now(); !ok(); time.Sleep(time.Second) {
		if time.Since(begun) > limit {
			l.t.Fatalf("after %v still not: %s; %+v", limit, what, l.shop())
		}
	}
}

func counts(t *testing.T, a *acmetest.Authority, want map[string]int) {
	t.Helper()
	for step, n := range want {
		if got := a.Count(step); got != n {
			t.Errorf("%s: %d times, want %d", step, got, n)
		}
	}
}

// One order brings one certificate, which is renewed in time, by the same account.
func TestACertificateIsOrderedOnceAndRenewedInTime(t *testing.T) {
	inTime(t, acmetest.Options{Life: 90 * 24 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q\ncontact = [\"ops@example.com\"]", a.Directory), shop)
		defer lead(l.keeper("lb1", a))()
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		first := l.shop()
		leaf := leafOf(first.Chain)
		if err := errors.Join(leaf.VerifyHostname("shop.example.com"), leaf.VerifyHostname("www.example.com")); err != nil || leaf.Subject.CommonName != "" {
			t.Errorf("%v, common name %q", err, leaf.Subject.CommonName)
		}
		if first.Order != nil || first.Failures != 0 || first.Renew.IsZero() || first.Window.Start.IsZero() {
			t.Errorf("%+v", first)
		}
		time.Sleep(50 * 24 * time.Hour)
		counts(t, a, map[string]int{acmetest.NewAccount: 1, acmetest.NewOrder: 1, acmetest.Finalize: 1})
		l.until("it is renewed", 30*24*time.Hour, func() bool { return l.shop().Issued.After(first.Issued) })
		if left := leaf.NotAfter.Sub(l.shop().Issued); left < 20*24*time.Hour || left > 32*24*time.Hour {
			t.Errorf("renewed with %v left", left)
		}
		counts(t, a, map[string]int{acmetest.NewAccount: 1, acmetest.NewOrder: 2, acmetest.Finalize: 2})
	})
}

func TestANewLeaderWaitsForWhatWasRenewedWithoutIt(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		survivor := newLedger(t)
		for _, each := range []*ledger{l, survivor} {
			each.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		}
		stop := lead(survivor.keeper("lb2", a))
		survivor.until("it is issued", time.Minute, func() bool { m := survivor.shop(); return m.Has() })
		stop()

		k := l.keeper("lb1", a)
		k.Grace = 3 * time.Second
		defer lead(k)()
		time.Sleep(2 * time.Second)
		l.must(state.PutManaged{Managed: survivor.shop()})
		time.Sleep(time.Minute)
		counts(t, a, map[string]int{acmetest.NewOrder: 1})
	})
}

var addr = netip.MustParseAddrPort("198.51.100.1:7940")
