package acme

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// hosts finds the authority of a request.
type hosts map[string]http.RoundTripper

func (h hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	if a := h[r.URL.Host]; a != nil {
		return a.RoundTrip(r)
	}
	return nil, fmt.Errorf("no such host: %s", r.URL.Host)
}

const day = 24 * time.Hour

// An authority that revokes certificates wishes them to be renewed at once, and its wish is heard within hours. The order says which one it follows,
// so that it counts towards no limit.
func TestAnAuthorityDecidesWhenACertificateIsRenewed(t *testing.T) {
	var placed []string
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		defer lead(l.keeper("lb1", a))()
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		first := l.shop()
		leaf := leafOf(first.Chain)
		if first.Renew.Before(first.Window.Start) || first.Renew.After(first.Window.End) {
			t.Errorf("renewal at %v, want within %v", first.Renew, first.Window)
		}
		time.Sleep(day)
		if now := l.shop(); now.Renew != first.Renew {
			t.Errorf("another moment was drawn from the same window: %v, then %v", first.Renew, now.Renew)
		}
		a.RenewWithin(t, leaf, time.Now().Add(-time.Hour), time.Now().Add(-time.Minute))
		a.After = func(step string) {
			if o := l.shop().Order; o != nil && o.URL != "" {
				placed = append(placed, a.Replaces(o.URL))
			}
		}
		l.until("it is renewed", 7*time.Hour, func() bool { return l.shop().Issued.After(first.Issued) })
		if len(placed) == 0 || !strings.Contains(placed[0], ".") {
			t.Errorf("the order follows %q", placed)
		}
		counts(t, a, map[string]int{acmetest.NewOrder: 2})

		second := l.shop()
		a.Replaced(t, leafOf(second.Chain))
		a.RenewWithin(t, leafOf(second.Chain), time.Now().Add(-time.Hour), time.Now().Add(-time.Minute))
		l.until("it is renewed although something else has followed it", 7*time.Hour, func() bool { return l.shop().Issued.After(second.Issued) })
		if last := placed[len(placed)-1]; last != "" {
			t.Errorf("the last order follows %q", last)
		}
	})
}

// Without a wish of the authority: a third of the life before the end, half of a short one.
func TestWhenACertificateIsRenewedByItsLife(t *testing.T) {
	for life, left := range map[time.Duration]time.Duration{90 * day: 30 * day, 45 * day: 15 * day, 160 * time.Hour: 80 * time.Hour} {
		end := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		if got := end.Sub(byLife(&x509.Certificate{NotBefore: end.Add(-life), NotAfter: end})); got != left {
			t.Errorf("of %v, %v are left, want %v", life, got, left)
		}
	}
}

// Failures are counted for the cluster, not for a leader: after 1, 10 and 100 minutes, then once a day.
func TestFailuresAreFurtherAndFurtherApartWhoeverLeads(t *testing.T) {
	inTime(t, acmetest.Options{Blocked: []string{"shop.example.com"}}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		var at []time.Duration
		begun := time.Now()
		a.Before = func(step string) {
			if since := time.Since(begun).Truncate(time.Minute); step == acmetest.NewOrder && !slices.Contains(at, since) { // nonces may be refused
				at = append(at, since)
			}
		}
		for i := 0; time.Since(begun) < 3*day; i++ {
			stop := lead(l.keeper(fmt.Sprint("lb", i%3), a))
			time.Sleep(5 * time.Minute)
			stop()
		}
		want := []time.Duration{0, time.Minute, 11 * time.Minute, 111 * time.Minute, 111*time.Minute + day, 111*time.Minute + 2*day}
		if len(at) != len(want) {
			t.Fatalf("attempts after %v, want %v", at, want)
		}
		for i := range at {
			if late := at[i] - want[i]; late < 0 || late > 5*time.Minute { // each begins some milliseconds later than it might
				t.Errorf("attempts after %v, want %v", at, want)
			}
		}
		if m := l.shop(); m.Failures != len(want) || !strings.Contains(m.Error, "shop.example.com") || m.Order != nil {
			t.Errorf("%+v", m)
		}
		waits := l.shop().Retry
		asked, err := l.shop().Ask(time.Now())
		if err != nil || !asked.Retry.Before(waits) {
			t.Errorf("somebody who asks for it waits until %v as before, %v", asked.Retry, err)
		}
	})
}

// Each authority has an account of its own. From trials to trusted certificates is a new order, and the trial is shown until that is done.
func TestAnotherAuthorityIssuesAnew(t *testing.T) {
	trials := acmetest.New(t, acmetest.Options{Host: "staging.test"})
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, trusted *acmetest.Authority) {
		to := hosts{"staging.test": trials, "ca.test": trusted}
		l.apply(fmt.Sprintf("directory = %q", trials.Directory), shop)
		defer lead(l.keeper("lb1", to))()
		l.until("there is a trial", time.Minute, func() bool { m := l.shop(); return m.Has() })
		if !config.Staging(l.shop().Directory) {
			t.Error("it is not marked as one")
		}
		trusted.Before = func(string) {
			if m, _ := l.view().Shown(shop); m.Directory != trials.Directory {
				t.Error("the trial is gone before there is another one")
			}
		}
		l.apply(fmt.Sprintf("directory = %q", trusted.Directory), shop)
		l.until("there is a trusted one", time.Minute, func() bool { m := l.shop(); return m.Has() })
		if m, _ := l.view().Shown(shop); m.Directory != trusted.Directory {
			t.Errorf("shown is one of %s", m.Directory)
		}
		l.apply(fmt.Sprintf("directory = %q", trials.Directory), shop) // and back: it is still there
		time.Sleep(time.Minute)
		if m, _ := l.view().Shown(shop); m.Directory != trusted.Directory {
			t.Errorf("a certificate of %s has replaced the trusted one", m.Directory)
		}
		for _, a := range []*acmetest.Authority{trials, trusted} {
			counts(t, a, map[string]int{acmetest.NewAccount: 1, acmetest.NewOrder: 1})
		}
	})
}

// skewed is an authority whose clock is behind ours.
type skewed struct {
	http.RoundTripper
	behind time.Duration
}

func (s skewed) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := s.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Header.Set("Date", time.Now().Add(-s.behind).UTC().Format(http.TimeFormat))
	}
	return resp, err
}

// The clock of a node jumps two months ahead. It asks the authority for the time before it renews anything.
func TestAWrongClockRenewsNothing(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		stop := lead(l.keeper("lb1", a))
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		stop()
		time.Sleep(65 * day) // for the others, no time has passed
		stop = lead(l.keeper("lb1", skewed{a, 65 * day}))
		time.Sleep(time.Hour)
		stop()
		counts(t, a, map[string]int{acmetest.NewOrder: 1})
	})
}

// An authority that knows its customers is told which one the cluster is.
func TestAnAccountIsTiedToOneThatTheAuthorityKnows(t *testing.T) {
	const key = "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"
	inTime(t, acmetest.Options{Accounts: map[string]string{"kid-1": key}}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		stop := lead(l.keeper("lb1", a))
		l.until("it is refused", time.Minute, func() bool { return l.shop().Failures == 1 })
		stop()
		l.apply(fmt.Sprintf("directory = %q\n external_account {\n id = \"kid-1\"\n key = %q\n}", a.Directory, key), shop)
		defer lead(l.keeper("lb1", a))()
		l.until("there is a certificate", 5*time.Minute, func() bool { m := l.shop(); return m.Has() })
	})
}

// What nobody names any more is kept for a while, and then forgotten.
func TestACertificateWithoutUseIsForgottenAfterItsEnd(t *testing.T) {
	inTime(t, acmetest.Options{Life: 160 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		acme := fmt.Sprintf("directory = %q", a.Directory)
		l.apply(acme, shop)
		defer lead(l.keeper("lb1", a))()
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		l.apply(acme, "acme:www.example.org")
		time.Sleep(13 * day)
		if _, ok := l.view().Shown(shop); !ok {
			t.Error("it is forgotten at once")
		}
		time.Sleep(2 * day)
		if slices.ContainsFunc(l.view().ManagedCertificates, func(m state.Managed) bool { return m.Name == shop }) {
			t.Error("it is never forgotten")
		}
	})
}

func TestWhichProofIsTriedFirst(t *testing.T) {
	web := func(plain, secure uint16) *config.Config {
		f := &config.Frontend{Mode: config.HTTP, TLS: &config.FrontendTLS{Ports: []uint16{secure}}}
		if plain != 0 {
			f.Ports = []uint16{plain}
		}
		return &config.Config{Frontends: []*config.Frontend{f}}
	}
	for _, c := range []struct {
		name string
		conf *config.Config
		m    state.Managed
		want string
	}{
		{"both ports", web(80, 443), state.Managed{}, "http-01 tls-alpn-01"},
		{"one failed", web(80, 443), state.Managed{Failures: 1}, "tls-alpn-01 http-01"},
		{"443 alone", web(0, 443), state.Managed{Failures: 1}, "tls-alpn-01"},
		{"80 is mapped", web(8080, 443), state.Managed{}, "tls-alpn-01 http-01"},
		{"both are mapped", web(8080, 8443), state.Managed{}, "http-01 tls-alpn-01"},
		{"what has worked", web(80, 443), state.Managed{Proof: "tls-alpn-01"}, "tls-alpn-01 http-01"},
		{"what has worked is gone", web(0, 443), state.Managed{Proof: "http-01"}, "tls-alpn-01"},
	} {
		if got := strings.Join(proofs(c.conf, &c.m), " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAnAddressIsAskedForInReverse(t *testing.T) {
	for name, want := range map[string]string{
		"shop.example.com": "shop.example.com", "192.0.2.1": "1.2.0.192.in-addr.arpa",
		"2001:db8::1": "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa",
	} {
		if got := asked(name); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// A leader that is well gives way while the authority works on its order. It alone hears the answer, so the next one waits for what it stores.
func TestTheNextLeaderWaitsForAnAnswerThatTheLastOneGets(t *testing.T) {
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0") // every request counts
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		asked := make(chan struct{}, 9)
		a.Before = func(step string) {
			if step == acmetest.NewOrder {
				asked <- struct{}{}
				time.Sleep(2 * time.Second)
			}
		}
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		stop := lead(l.keeper("lb1", a))
		<-asked
		stopped := make(chan struct{})
		go func() { defer close(stopped); stop() }()
		defer lead(l.keeper("lb2", a))()
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		<-stopped
		if len(asked) != 0 {
			t.Error("the order was placed twice")
		}
	})
}
