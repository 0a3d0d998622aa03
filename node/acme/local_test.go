package acme

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// A client trusts the first root. It is served for a year and by several leaders, until an operator
// replaces that root.
func TestLocalCertificatesAreRenewedUnderOneRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		l.apply("", "local:*.apps.lan,10.0.0.1")
		signer := NewLocalSigner(l.seal, slog.New(slog.DiscardHandler))
		root := func() *x509.CertPool {
			synctest.Wait()
			stored, _ := l.view().LocalRoot()
			pool := x509.NewCertPool()
			pool.AppendCertsFromPEM(stored.Chain)
			return pool
		}
		verify := func(trusted *x509.CertPool, host string) error {
			synctest.Wait()
			all := signer.Over(l.view()).AllCertificates()
			if len(all) != 1 {
				t.Fatalf("%d certificates can be shown or exported, want only the site's", len(all))
			}
			_, err := leafOf(all[0].Pairs[0].Chain).Verify(x509.VerifyOptions{Roots: trusted, DNSName: host, CurrentTime: time.Now().AddDate(0, 0, 29)})
			return err
		}
		stop := lead(l.keeper("lb1", nil))
		defer func() { stop() }()
		first := root()
		for range 4 {
			time.Sleep(100 * 24 * time.Hour)
			if err := verify(first, "wiki.apps.lan"); err != nil {
				t.Fatal(err)
			}
			stop()
			stop = lead(l.keeper("lb2", nil))
		}
		l.must(state.RemoveManaged{Name: config.LocalRoot})
		if old, next := verify(first, "10.0.0.1"), verify(root(), "10.0.0.1"); old == nil || next != nil {
			t.Errorf("after the replacement, the old root gives %v, and the new one %v", old, next)
		}
	})
}

func TestLocalCertificatesFollowTheClockAndTakeNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name, year = "local:wiki.lan", 365 * 24 * time.Hour
		l := newLedger(t)
		l.apply("", name)
		defer lead(l.keeper("lb1", nil))()
		synctest.Wait()
		root, _ := l.view().LocalRoot()
		signer := NewLocalSigner(l.seal, slog.New(slog.DiscardHandler))
		shown := func(clock, lastChange time.Duration) *x509.Certificate {
			v := *l.view()
			v.Revision.At, signer.now = time.Now().Add(lastChange), func() time.Time { return time.Now().Add(clock) }
			m, _ := signer.Over(&v).Shown(name)
			return leafOf(m.Chain)
		}
		for _, c := range []struct{ clock, lastChange time.Duration }{{0, 0}, {-30 * year, 0}, {0, year}} {
			shown(year, 0)
			if leaf := shown(c.clock, c.lastChange); time.Now().Before(leaf.NotBefore) || time.Now().After(leaf.NotAfter) {
				t.Errorf("%+v: it is valid from %v to %v", c, leaf.NotBefore, leaf.NotAfter)
			}
		}
		first := shown(0, 0)
		if n := len(l.view().ManagedCertificates); n != 1 || !first.Equal(shown(0, 0)) {
			t.Errorf("%d are stored, or each look signs anew", n)
		}
		l.must(state.PutManaged{Managed: state.Managed{Name: name, Directory: config.LocalAuthority, Retry: time.Now()}})
		if first.Equal(shown(0, 0)) {
			t.Error("a renewal was asked for, and the certificate stays")
		}
		l.apply("", "local:other.lan")
		time.Sleep(rootLife + year/12)
		if all := l.view().ManagedCertificates; len(all) != 1 || !bytes.Equal(all[0].Chain, root.Chain) {
			t.Errorf("%d are stored, want only the first root", len(all))
		}
	})
}

func TestARestartEndsOnlyOwnPausesAndNotTooOften(t *testing.T) {
	for problem, want := range map[string]int{"rejectedIdentifier": 4, "rateLimited": 1} {
		inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
			l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
			defer lead(l.keeper("lb1", instead{a, "order-plz", func(w http.ResponseWriter) {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusForbidden)
				fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:%s", "status": 403}`, problem)
			}}))()
			for range 10 {
				time.Sleep(5 * time.Second)
				synctest.Wait()
				if err := RetryFailed(t.Context(), l.view(), l.propose); err != nil {
					t.Fatal(err)
				}
			}
			if got := l.shop().Failures; got != want {
				t.Errorf("%s: got %d attempts, want %d", problem, got, want)
			}
		})
	}
}
