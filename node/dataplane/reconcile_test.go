package dataplane

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

var quiet = slog.New(slog.DiscardHandler)

// recorder is an engine that records its calls.
type recorder struct {
	Engine
	onApply func(*config.Config) error

	mu    sync.Mutex
	calls []string
}

func (e *recorder) record(format string, args ...any) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls = append(e.calls, fmt.Sprintf(format, args...))
	return nil
}

// take returns the calls since the last take.
func (e *recorder) take() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	calls := e.calls
	e.calls = nil
	return calls
}

func (e *recorder) Apply(c *config.Config) error {
	e.record("config %s", c.Frontends[0].RequestHeaders.Set[0].Value)
	if e.onApply != nil {
		return e.onApply(c)
	}
	return nil
}
func (e *recorder) SetCertificates(c []*engine.Certificate) error {
	return e.record("certificates %d", len(c))
}
func (e *recorder) SetTicketKeys(k []engine.TicketKey) error { return e.record("tickets %d", len(k)) }
func (e *recorder) SetChallenges(c []engine.Challenge) error {
	return e.record("challenges %d", len(c))
}
func (e *recorder) SetAdmins(a []engine.ServerAdmin) { e.record("admin %v", a[0].State) }
func (e *recorder) SetList(name string, l []config.ListEntry) {
	if name != config.Bans { // Lists come in no order.
		e.record("list %s %d", name, len(l))
	}
}

func (e *recorder) SetMap(name string, m []config.MapEntry) { e.record("map %s %d", name, len(m)) }
func (e *recorder) SetHealth([]engine.ServerHealth)         { e.record("health") }
func (e *recorder) Stats() engine.Stats                     { return engine.Stats{} }
func (e *recorder) Clients() int64                          { return 0 }

// site is a configuration with a list, a map, and a header that identifies it.
func site(t *testing.T, header string) *config.Config {
	t.Helper()
	c, diags := config.Parse("t.hcl", fmt.Appendf(nil, `list "bad" {}
map "sites" {}
frontend "f" {
  bind = ["127.0.0.1"]
  http = 80
  deny = "bad"
  request_headers {
    set = { X-Key = %s }
  }
  route "r" { backend = map("sites") }
}
backend "b" {
  server "one" { address = "127.0.0.1:1" }
}
`, header))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	return c
}

// following is a Plane that follows a state machine, in a synctest bubble.
type following struct {
	*Plane
	t       *testing.T
	engine  *recorder
	machine *state.Machine
	seal    cert.SealKey
	index   uint64
}

func startFollowing(t *testing.T) *following {
	f := &following{t: t, engine: &recorder{}, machine: state.New(), seal: cert.NewSealKey()}
	f.Plane = newPlane(Options{Log: quiet, Engine: f.engine})
	go f.Follow(t.Context(), f.machine.Views(), f.seal)
	f.commit(state.Found{ClusterID: "c1", Gossip: make([]byte, 32), Heartbeat: make([]byte, 32), Level: state.Level, Node: state.Node{
		Name: "lb1", Advertise: netip.MustParseAddrPort("198.51.100.1:7940"), Role: state.Balancer, Fingerprint: "f1"}})
	return f
}

// commit applies a command, and returns the calls of the engine that follow from it.
func (f *following) commit(cmd state.Command) []string {
	f.t.Helper()
	f.index++
	b, _ := f.machine.Apply(f.index, state.Encode(cmd)).([]byte)
	if r, err := state.DecodeResult(b); err != nil || r.Err() != nil {
		f.t.Fatal(err, r.Err())
	}
	synctest.Wait()
	return f.engine.take()
}

func (f *following) configure(header string) []string {
	c := site(f.t, header)
	return f.commit(state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c), BasedOn: f.machine.Views().Get().Revision.Number})
}

func wantCall(t *testing.T, calls []string, want string) {
	t.Helper()
	if !slices.Contains(calls, want) {
		t.Errorf("the engine got %q, want %q among them", calls, want)
	}
}

// A new process accepts on sockets on which clients already wait. One of them may resume a TLS
// session, and one may be an authority. Settings come after the names that they belong to.
func TestTheEngineIsChangedInOneOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seal, e := cert.NewSealKey(), &recorder{}
		ticket, err := seal.Seal(cert.TicketPurpose, cert.NewSealKey())
		if err != nil {
			t.Fatal(err)
		}
		v := state.View{
			Config: site(t, `"a"`), Tickets: []state.TicketKey{{Number: 1, Key: ticket}},
			Certificates: []state.Certificate{{Name: "shop", Pairs: sealedPairs(t, seal, "shop"), Index: 2}},
			ManagedCertificates: []state.Managed{{Index: 9, Order: &state.Order{
				Challenges: []state.Challenge{{Kind: "http-01", Name: "shop.example.com", Token: "t", Answer: "t.key"}},
			}}},
			Lists: map[string][]state.ListEntry{"bad": {{}}, "gone": {{}}},
			Maps:  map[string][]state.MapEntry{"sites": {{}}, "gone": {{}}},
		}
		v.Revision.Number = 1
		var views watch.Value[*state.View]
		views.Set(&v)
		p := newPlane(Options{Log: quiet, Engine: e})
		go p.Follow(t.Context(), &views, seal)
		synctest.Wait()
		want := []string{"certificates 1", "tickets 1", "challenges 1", "config a", "admin enabled", "list bad 1", "map sites 1", "health"}
		if got := e.take(); len(got) < len(want) || !slices.Equal(got[:len(want)], want) || p.Challenges().Get() != 9 {
			t.Errorf("got %q and the challenge %d, want %q and 9", got, p.Challenges().Get(), want)
		}

		cleared := v
		cleared.Lists, cleared.Maps = nil, nil
		views.Set(&cleared)
		synctest.Wait()
		if got, want := e.take(), []string{"list bad 0", "map sites 0"}; !slices.Equal(got, want) {
			t.Errorf("after the entries were removed: got %q, want %q", got, want)
		}
	})
}

// An operator drains a server while a revision is applied. The server ends up drained, and
// verdicts do not wait for the revision.
func TestWhatIsSetDuringAChangeOfConfigurationStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, slow := startFollowing(t), make(chan struct{})
		f.engine.onApply = func(*config.Config) error { <-slow; return nil }
		f.configure(`"a"`)
		f.commit(state.SetServer{Backend: "b", Server: "one", State: state.Drain})
		f.applyHealth()
		wantCall(t, f.engine.take(), "health")
		close(slow)
		synctest.Wait()
		calls := slices.DeleteFunc(f.engine.take(), func(c string) bool { return !strings.HasPrefix(c, "admin") })
		wantCall(t, calls[len(calls)-1:], fmt.Sprint("admin ", plan.Drain))
	})
}

func TestARefusedConfigurationIsTriedAgainWhileSettingsGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollowing(t)
		f.configure(`"a"`)
		refusals := 1
		f.engine.onApply = func(*config.Config) error {
			if refusals--; refusals >= 0 {
				return errors.New("no")
			}
			return nil
		}
		first := f.Running().Get().Text
		f.configure(`"b"`)
		calls := f.commit(state.SetServer{Backend: "b", Server: "one", State: state.Drain})
		wantCall(t, calls, fmt.Sprint("admin ", plan.Drain))
		if got, want := f.Running().Get(), (document.Running{Revision: 1, Text: first, Tried: 2, Index: 3, Error: "no"}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		time.Sleep(retryEvery)
		synctest.Wait()
		if got := f.Running().Get(); got.Text == first || got != (document.Running{Revision: 2, Text: got.Text, Tried: 2, Index: 4}) {
			t.Errorf("after the retry: got %+v, want revision 2 with another text", got)
		}
	})
}

// A changed secret is served without a revision. One that cannot be opened leaves the former value.
func TestAChangedSecretIsServedWithoutAnApply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollowing(t)
		set := func(key cert.SealKey, value string) []string {
			sealed, err := key.Seal(state.SecretPurpose("key"), []byte(value))
			if err != nil {
				t.Fatal(err)
			}
			return f.commit(state.PutSecret{Name: "key", Value: sealed})
		}
		set(f.seal, "one")
		wantCall(t, f.configure(`secret("key")`), "config one")
		wantCall(t, set(f.seal, "two"), "config two")
		calls, why := set(cert.NewSealKey(), "three"), f.Running().Get().Error
		if strings.Contains(fmt.Sprint(calls), "config") || !strings.Contains(why, `secret "key"`) {
			t.Errorf("with a secret of another cluster: calls %q, error %q", calls, why)
		}
	})
}

// pemOf makes a certificate with that serial number, and its key, in one text.
func pemOf(t *testing.T, serial int64) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(serial), DNSNames: []string{"shop.example.com"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	b, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: b}))
}

func sealedPairs(t *testing.T, seal cert.SealKey, name string) []state.CertificatePair {
	t.Helper()
	pairs, _, err := cert.Read([]cert.File{{Name: "a", PEM: []byte(pemOf(t, 7))}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	key, err := seal.Seal(cert.KeyPurpose(name, "ecdsa"), pairs[0].Key)
	if err != nil {
		t.Fatal(err)
	}
	return []state.CertificatePair{{Algorithm: "ecdsa", Chain: pairs[0].Chain, Key: key}}
}

func TestAKeyOpensOnlyForTheNameThatItWasSealedFor(t *testing.T) {
	seal := cert.NewSealKey()
	pairs := sealedPairs(t, seal, "shop")
	v := &state.View{Certificates: []state.Certificate{{Name: "moved", Pairs: pairs, Index: 1}, {Name: "shop", Pairs: pairs, Index: 2}}}
	u := NewUnsealer(seal, quiet)
	certs := u.Desired(v).Certificates
	if len(certs) != 1 || certs[0].Name != "shop" || !errors.Is(u.unusable["moved"], cert.ErrSealed) {
		t.Fatalf("opened %v, %v", certs, u.unusable)
	}
	if u.Desired(&state.View{Certificates: v.Certificates[1:]}).Certificates[0] != certs[0] {
		t.Error("what has not changed was opened again")
	}
	stranger := NewUnsealer(cert.NewSealKey(), quiet)
	if certs := stranger.Desired(v).Certificates; len(certs) != 0 || len(stranger.unusable) != 2 {
		t.Errorf("with another key: %v, %v", certs, stranger.unusable)
	}
	if _, err := OpenCertificate(cert.SealKey(nil), v.Certificates[1]); !errors.Is(err, cert.ErrNoSealKey) {
		t.Errorf("without a key: %v", err)
	}
}
