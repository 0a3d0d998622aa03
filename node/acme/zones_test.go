package acme

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
	"github.com/skeinlb/skein/node/acme/acmetest"
)

// zonesAt returns zones whose resolver is at this address, and whose name servers have its port.
func zonesAt(at netip.AddrPort) zones {
	return zones{port: fmt.Sprint(at.Port()), dial: new(net.Dialer).DialContext, resolver: &net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
		return net.Dial(network, at.String())
	}}}
}

// Of the two name servers of each zone, one is off.
func TestARecordIsWrittenWhereTheAuthorityLooks(t *testing.T) {
	dns := dnstest.Start(t)
	dns.Host("on.shop.test", "127.0.0.1")
	dns.Host("off.shop.test", "127.0.0.9")
	for _, zone := range []string{"shop.test", "proofs.test", "blog.test"} {
		dns.Zone(zone, "off.shop.test", "on.shop.test")
	}
	dns.Alias("_acme-challenge.www.shop.test", "Hop.shop.test")
	dns.Alias("hop.shop.test", "Shop.Proofs.test")
	dns.Alias("*.blog.test", "customer.hosting.test")
	dns.Alias("_acme-challenge.loop.shop.test", "back.shop.test")
	dns.Alias("back.shop.test", "_acme-challenge.loop.shop.test")
	var calls []string
	z := zonesAt(dns.Addr)
	z.scripts = func(_ context.Context, _ string, env []string) (string, error) {
		calls = append(calls, strings.ReplaceAll(strings.Join(env, " "), "SKEIN_", ""))
		dns.Text(strings.Trim(strings.TrimPrefix(env[2], "SKEIN_RECORD="), "."), "x")
		return "", nil
	}
	conf := &config.DNS{Provider: "script"}
	for host, want := range map[string]string{
		"shop.test":     "ZONE=shop.test. RECORD=_acme-challenge.shop.test. TEXT=x",
		"WWW.shop.test": "ZONE=proofs.test. RECORD=shop.proofs.test. TEXT=x",
		"blog.test":     "ZONE=blog.test. RECORD=_acme-challenge.blog.test. TEXT=x",
	} {
		calls = nil
		texts := map[string][]string{recordOf(host): {"x"}}
		// The second Publish is that of a new leader, which finds the record.
		err := errors.Join(z.Publish(t.Context(), conf, texts), z.Publish(t.Context(), conf, texts), z.Remove(t.Context(), conf, texts))
		if err != nil || !slices.Equal(calls, []string{"ACTION=present " + want, "ACTION=cleanup " + want}) {
			t.Errorf("%s: %q, %v; want %s", host, calls, err, want)
		}
	}
	if err := z.Publish(t.Context(), conf, map[string][]string{recordOf("loop.shop.test"): {"x"}}); err == nil {
		t.Error("a loop of CNAMEs was accepted")
	}
}

func TestTheRequestsOfHetznerAndOfAWebhook(t *testing.T) {
	var got []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = append(got, fmt.Sprintln(r.Method, r.URL.Path, r.Header.Get("Authorization"), string(body)))
		status := "success"
		if strings.HasSuffix(r.URL.Path, "remove_records") {
			status = "error"
		}
		json.NewEncoder(w).Encode(map[string]any{"action": map[string]any{"status": status, "error": map[string]string{"message": "locked"}}})
	}))
	defer s.Close()
	r := record{"shop.test.", "_acme-challenge.shop.test.", []string{"x"}}
	web, _ := providerOf(&config.DNS{Provider: "webhook", URL: s.URL + "/dns/", Token: "w"}, nil)
	h := hetzner{s.URL, "h"}
	if err := errors.Join(web.add(t.Context(), r), web.remove(t.Context(), r), h.add(t.Context(), r)); err != nil {
		t.Error(err)
	}
	if err := h.remove(t.Context(), r); err == nil || !strings.Contains(err.Error(), "locked") {
		t.Errorf("an action that has failed: %v", err)
	}
	const want = `POST /dns/present Bearer w {"fqdn":"_acme-challenge.shop.test.","value":"x"}
POST /dns/cleanup Bearer w {"fqdn":"_acme-challenge.shop.test.","value":"x"}
POST /zones/shop.test/rrsets/_acme-challenge/TXT/actions/add_records Bearer h {"records":[{"value":"\"x\""}]}
POST /zones/shop.test/rrsets/_acme-challenge/TXT/actions/remove_records Bearer h {"records":[{"value":"\"x\""}]}
`
	if all := strings.Join(got, ""); all != want {
		t.Errorf("got\n%swant\n%s", all, want)
	}
}

// oneZone is a provider that has example.com only.
type oneZone struct{}

func (oneZone) Remove(context.Context, *config.DNS, map[string][]string) error { return nil }

func (oneZone) Publish(_ context.Context, _ *config.DNS, texts map[string][]string, _ ...string) error {
	for name := range texts {
		if !strings.HasSuffix(name, ".example.com") {
			return unpublished{name: errors.New("no such zone")}
		}
	}
	return nil
}

func TestProofsAreChosenNameByName(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		const mixed, hopeless = "acme:*.example.com,customer.test", "acme:*.other.test"
		l.apply(fmt.Sprintf("directory = %q\ndns \"gandi\" { token = \"x\" }", a.Directory), mixed, hopeless)
		kinds := map[string]string{}
		a.Before = func(step string) {
			if step == acmetest.Finalize {
				m, _ := l.view().Managed(mixed, a.Directory)
				for _, c := range m.Order.Challenges {
					kinds[c.Name] = c.Kind
				}
			}
		}
		k := l.keeper("lb1", a)
		k.Records = oneZone{}
		defer lead(k)()
		l.until("one is issued and one has failed", 50*time.Second, func() bool {
			m, _ := l.view().Managed(mixed, a.Directory)
			other, _ := l.view().Managed(hopeless, a.Directory)
			return m.Has() && other.Error == "no such zone"
		})
		if kinds["example.com"] != byDNS || kinds["customer.test"] != byHTTP {
			t.Errorf("proved by %v", kinds)
		}
	})
}

func TestRetryAfterConcernsOnlyTheRefusedAttempt(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "72000")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer s.Close()
	limited, other := withRetryAfter(t.Context()), withRetryAfter(t.Context())
	if err := newAuthority(&config.ACME{Directory: s.URL}, nil, "test").checkClock(limited); err != nil {
		t.Fatal(err)
	}
	if a, b := notBefore(limited).Load(), notBefore(other).Load(); a == 0 || b != 0 {
		t.Errorf("the refused attempt waits until %d, and another until %d", a, b)
	}
}
