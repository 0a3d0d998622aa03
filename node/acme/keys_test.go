package acme

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// keys returns the keys of the chains that nodes serve, after it has opened each.
func (l *ledger) keys() (keys []string) {
	l.t.Helper()
	for _, c := range l.view().AllCertificates() {
		for _, p := range c.Pairs {
			info, _ := cert.InfoOf(p.Chain)
			if _, err := l.seal.Open(cert.KeyPurpose(c.Name, p.Algorithm), p.Key); err != nil {
				l.t.Fatalf("the key for %s: %v", info.Key, err)
			}
			keys = append(keys, info.Key)
		}
	}
	return keys
}

func (l *ledger) untilKeys(limit time.Duration, want ...string) {
	l.t.Helper()
	l.until(fmt.Sprint("the keys are ", want), limit, func() bool { return slices.Equal(l.keys(), want) })
}

func TestAnotherKeyComesWithTheNextRenewal(t *testing.T) {
	inTime(t, acmetest.Options{Life: 24 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q\nkey = \"P-256\"", a.Directory), shop)
		defer lead(l.keeper("lb1", a))()
		l.untilKeys(time.Minute, "ECDSA P-256")
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		synctest.Wait()
		counts(t, a, map[string]int{acmetest.NewOrder: 1})
		l.untilKeys(24*time.Hour, "ECDSA P-384")
	})
}

func TestThePostQuantumCertificateIsASecondChain(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		with := func(profile string) {
			l.apply(fmt.Sprintf("directory = %q\npost_quantum = %q", a.Directory, profile), shop)
		}
		second := func() state.Managed {
			m, _ := l.view().Managed(l.view().Config.PostQuantumName(shop), a.Directory)
			return m
		}
		with("unknown")
		defer lead(l.keeper("lb1", a))()
		l.until("the second order fails", time.Minute, func() bool { return second().Failures > 0 })
		l.untilKeys(0, "ECDSA P-384")
		with("usual")
		l.untilKeys(time.Hour, "ECDSA P-384", "ML-DSA-44")
		both := l.view().AllCertificates()[0].Index
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		l.untilKeys(0, "ECDSA P-384")
		if l.view().AllCertificates()[0].Index == both {
			t.Error("nodes would not notice that a chain has gone")
		}
	})
}

func TestThePostQuantumOrderWaitsForTheClassicalOne(t *testing.T) {
	inTime(t, acmetest.Options{Blocked: []string{"shop.example.com"}}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q\npost_quantum = \"usual\"", a.Directory), shop)
		defer lead(l.keeper("lb1", a))()
		l.until("the first order fails twice", time.Hour, func() bool { return l.shop().Failures > 1 })
		if all := l.view().ManagedCertificates; len(all) != 1 {
			t.Errorf("got %+v, want only the classical order", all)
		}
	})
}

func TestANewRootOfTheInternalCAHasP384(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		l.apply("", config.LocalPrefix+"wiki.internal")
		defer lead(l.keeper("lb1", nil))()
		synctest.Wait()
		root, _ := l.view().LocalRoot()
		if info, _ := cert.InfoOf(root.Chain); info.Key != "ECDSA P-384" {
			t.Errorf("got %q", info.Key)
		}
	})
}
