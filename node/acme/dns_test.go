package acme

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// zone notes what it is told to say.
type zone struct {
	says  map[string][]string
	fails int // so many times
	took  int // away
}

func (z *zone) Publish(_ context.Context, c *config.DNS, texts map[string][]string, _ ...string) error {
	if z.fails--; z.fails >= 0 {
		return errors.New("the servers do not show it yet")
	}
	if c.Provider != "cloudflare" || c.Token != "secret" {
		return fmt.Errorf("asked as %+v", c)
	}
	maps.Copy(z.says, texts)
	return nil
}

func (z *zone) Remove(_ context.Context, _ *config.DNS, texts map[string][]string) error {
	for name := range texts {
		delete(z.says, name)
	}
	z.took++
	return nil
}

// A wildcard is proved by a record, which the zone's servers show before the authority is told to look, and which goes when the certificate is there.
func TestAWildcardIsProvedByARecord(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		z := &zone{says: map[string][]string{}, fails: 1}
		shown := map[string][]string{}
		a.Before = func(step string) {
			if step == acmetest.Challenge {
				maps.Copy(shown, z.says)
			}
		}
		sealed, err := l.seal.Seal(state.SecretPurpose("zone"), []byte("secret"))
		if err != nil {
			t.Fatal(err)
		}
		l.must(state.PutSecret{Name: "zone", Value: sealed})
		l.apply(fmt.Sprintf("directory = %q\ndns \"cloudflare\" { token = secret(\"zone\") }", a.Directory), "acme:*.example.com,example.com")
		k := l.keeper("lb1", a)
		k.Records = z
		k.Fill = func(v *state.View) (*config.ACME, error) {
			c, err := v.Fill(v.Config, l.seal.Open)
			if err != nil {
				return nil, err
			}
			return c.ACME, nil
		}
		defer lead(k)()
		name := config.ManagedName("acme:*.example.com,example.com")
		l.until("there is a certificate", time.Hour, func() bool {
			m, _ := l.view().Managed(name, l.view().Config.ACME.Directory)
			return m.Has()
		})
		m, _ := l.view().Managed(name, l.view().Config.ACME.Directory)
		leaf := leafOf(m.Chain)
		if err := errors.Join(leaf.VerifyHostname("a.example.com"), leaf.VerifyHostname("example.com")); err != nil || m.Proof != byDNS {
			t.Errorf("%v, proved by %s", err, m.Proof)
		}
		texts := shown["_acme-challenge.example.com"]
		if slices.Sort(texts); len(shown) != 1 || len(slices.Compact(texts)) != 2 || len(texts[0]) != 43 {
			t.Errorf("the authority found %v", shown)
		}
		if len(z.says) != 0 || z.took != 1 {
			t.Errorf("left behind %v, taken away %d times", z.says, z.took)
		}
		counts(t, a, map[string]int{acmetest.NewOrder: 1, acmetest.Finalize: 1})
	})
}

// Each attempt has texts of its own, which would pile up in the zone.
func TestTheRecordsOfAFailedProofAreRemoved(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		z := &zone{says: map[string][]string{}}
		l.apply(fmt.Sprintf("directory = %q\ndns \"cloudflare\" { token = \"secret\" }", a.Directory), shop)
		k := l.keeper("lb1", unconvinced{a})
		k.Records = z
		stop := lead(k)
		l.until("the proof has failed", time.Hour, func() bool { m := l.shop(); return m.Failures > 0 && m.Order == nil })
		stop()
		if len(z.says) > 0 || z.took == 0 {
			t.Errorf("left behind %v, taken away %d times", z.says, z.took)
		}
	})
}

// unconvinced finds every proof wrong.
type unconvinced struct{ *acmetest.Authority }

func (u unconvinced) RoundTrip(r *http.Request) (*http.Response, error) {
	if u.Count(acmetest.Challenge) < 2 {
		return u.Authority.RoundTrip(r)
	}
	return instead{u.Authority, "/authZ/", func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"status": "invalid"}`)
	}}.RoundTrip(r)
}

// www.example.com is a CNAME of example.com. A resolver follows it, also when it is asked for NS records.
func TestAnAliasIsNotTakenForAZone(t *testing.T) {
	l, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		apex, b := dnsmessage.MustNewName("example.com."), make([]byte, 4096)
		for {
			n, from, err := l.ReadFrom(b)
			var m dnsmessage.Message
			if err != nil || m.Unpack(b[:n]) != nil {
				return
			}
			q := m.Questions[0]
			m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
			add := func(name dnsmessage.Name, body dnsmessage.ResourceBody) {
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: name, Class: q.Class}, Body: body})
			}
			if q.Name.String() == "www.example.com." {
				add(q.Name, &dnsmessage.CNAMEResource{CNAME: apex})
			} else if q.Name.String() != apex.String() {
				m.RCode = dnsmessage.RCodeNameError
			}
			if m.RCode == 0 && q.Type == dnsmessage.TypeNS {
				add(apex, &dnsmessage.NSResource{NS: dnsmessage.MustNewName("ns.example.com.")})
			}
			answer, _ := m.Pack()
			l.WriteTo(answer, from)
		}
	}()
	r := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", l.LocalAddr().String())
	}}
	if zone, _, err := zoneOf(t.Context(), r, "_acme-challenge.www.example.com", ""); zone != "example.com." {
		t.Errorf("the zone is %q, %v; want example.com.", zone, err)
	}
}
