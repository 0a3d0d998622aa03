// Package acmetest is a certificate authority for tests: Pebble, which Let's Encrypt keeps for that, in the process of the test.
//
// It resolves names by itself and asks its challenges on loopback, so that no test speaks to anybody else. For tests alone.
//
// It is not meant for other programs.
package acmetest

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/acme"
	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Options of an Authority.
type Options struct {
	Host              string            // of its directory; "": ca.test
	HTTPPort, TLSPort int               // where it asks its challenges, in the place of 80 and 443
	Addresses         []string          // that all names have: each question goes to the next one. None: every proof is believed
	Life              uint64            // of certificates, in seconds; 0: 90 days
	Blocked           []string          // names for which it issues nothing
	Accounts          map[string]string // that it knows, and takes no others: keys in base64url, by ID
}

// Authority is a certificate authority that lives as long as its test.
type Authority struct {
	Directory string // URL
	CA        string // what its own certificate leads to, in PEM
	Root      []byte // what the certificates that it issues lead to, in PEM

	// Before hears of every request before it is answered, After before the client has the answer. Set them before the first request.
	Before, After func(step string)

	handler http.Handler
	store   *db.MemoryStore
	trusts  bool     // every proof is believed
	counts  sync.Map // of what it has agreed to, by step

	mu sync.Mutex
	// mu guards the following.
	placed map[string]*httptest.ResponseRecorder // the answers to new orders, by account and names
}

// Steps of an order, as an authority sees them.
const (
	NewAccount    = "new account"
	NewOrder      = "new order"
	GetOrder      = "order"
	Authorization = "authorization"
	Challenge     = "challenge"
	Finalize      = "finalize"
	Certificate   = "certificate"
	NewKey        = "new key"
)

// steps are the paths at which Pebble takes them.
var steps = map[string]string{
	"/sign-me-up": NewAccount, "/order-plz": NewOrder, "/my-order/": GetOrder, "/authZ/": Authorization, "/chalZ/": Challenge,
	"/finalize-order/": Finalize, "/certZ/": Certificate, "/rollover-account-key": NewKey,
}

// New makes an authority that nobody can reach but through RoundTrip.
func New(t testing.TB, o Options) *Authority {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	quiet := log.New(io.Discard, "", 0)
	resolver := ""
	if len(o.Addresses) == 0 {
		t.Setenv("PEBBLE_VA_ALWAYS_VALID", "1")
	} else {
		resolver = resolve(t, o.Addresses)
	}
	store := db.NewMemoryStore()
	for id, key := range o.Accounts {
		if err := store.AddExternalAccountKeyByID(id, key); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range o.Blocked {
		if err := store.AddBlockedDomain(name); err != nil {
			t.Fatal(err)
		}
	}
	issuer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"usual": {Description: "as usual", ValidityPeriod: o.Life}})
	front := wfe.New(quiet, store, va.New(quiet, o.HTTPPort, o.TLSPort, true, resolver, store), issuer, []string{"ca.test"}, true, len(o.Accounts) > 0, 1, 1)
	return &Authority{Directory: "https://" + cmp.Or(o.Host, "ca.test") + wfe.DirectoryPath, Root: issuer.GetRootCert(0).PEM(), handler: front.Handler(), store: store, trusts: len(o.Addresses) == 0, placed: map[string]*httptest.ResponseRecorder{}}
}

// Start makes an authority that listens on loopback.
func Start(t testing.TB, o Options) *Authority {
	t.Helper()
	a := New(t, o)
	s := httptest.NewTLSServer(a)
	t.Cleanup(s.Close)
	a.Directory = s.URL + wfe.DirectoryPath
	a.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	return a
}

// ServeHTTP answers a request.
func (a *Authority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	step := ""
	for path, name := range steps {
		if strings.HasPrefix(r.URL.Path, path) {
			step = name
		}
	}
	if a.Before != nil && step != "" {
		a.Before(step)
	}
	rec, again := a.answer(step, r)
	if id, ok := strings.CutPrefix(r.URL.Path, "/chalZ/"); ok && a.trusts && rec.Code < 300 {
		a.settled(id)
	}
	known := again || step == NewAccount && rec.Code != http.StatusCreated
	if rec.Code < 300 && step != "" && !known {
		n, _ := a.counts.LoadOrStore(step, new(atomic.Int64))
		n.(*atomic.Int64).Add(1)
	}
	if a.After != nil && step != "" {
		a.After(step)
	}
	for k, v := range rec.Header() {
		w.Header()[k] = v
	}
	w.WriteHeader(rec.Code)
	_, _ = w.Write(rec.Body.Bytes())
}

// answer has Pebble answer a request. Who asks again for the same names gets the order that is pending, as with Let's Encrypt.
func (a *Authority) answer(step string, r *http.Request) (rec *httptest.ResponseRecorder, again bool) {
	rec = httptest.NewRecorder()
	if step != NewOrder {
		a.handler.ServeHTTP(rec, r)
		return rec, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	key := whatIsOrdered(body)
	if before := a.placed[key]; before != nil && a.pending(before.Header().Get("Location")) {
		a.handler.ServeHTTP(rec, httptest.NewRequest(http.MethodHead, "/nonce-plz", nil))
		nonce := rec.Header().Get("Replay-Nonce")
		rec = httptest.NewRecorder()
		maps.Copy(rec.Header(), before.Header())
		rec.Header().Set("Replay-Nonce", nonce)
		rec.WriteHeader(before.Code)
		_, _ = rec.Write(before.Body.Bytes())
		return rec, true
	}
	a.handler.ServeHTTP(rec, r)
	if rec.Code == http.StatusCreated {
		a.placed[key] = rec
	}
	return rec, false
}

// whatIsOrdered is the account and the names in a signed request.
func whatIsOrdered(body []byte) string {
	var signed struct{ Protected, Payload string }
	var by struct{ Kid string }
	var order struct{ Identifiers []struct{ Value string } }
	_ = json.Unmarshal(body, &signed) // Pebble refuses what is none
	head, _ := base64.RawURLEncoding.DecodeString(signed.Protected)
	text, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	_, _ = json.Unmarshal(head, &by), json.Unmarshal(text, &order)
	return fmt.Sprint(by.Kid, order.Identifiers)
}

// pending tells whether the order at a URL is still to be finished.
func (a *Authority) pending(url string) bool {
	o := a.store.GetOrderByID(url[strings.LastIndexByte(url, '/')+1:])
	if o == nil {
		return false
	}
	status, err := o.GetStatus()
	return err == nil && time.Now().Before(o.ExpiresDate) && (status == acme.StatusPending || status == acme.StatusReady)
}

// settled returns when a challenge has been judged. That happens in real time, also when the test's time is virtual, and takes microseconds.
func (a *Authority) settled(id string) {
	for c := a.store.GetChallengeByID(id); c != nil; runtime.Gosched() {
		c.RLock()
		judged := c.Status != acme.StatusPending
		c.RUnlock()
		if judged {
			return
		}
	}
}

// RoundTrip answers a request without a network.
func (a *Authority) RoundTrip(r *http.Request) (*http.Response, error) {
	rec := httptest.NewRecorder()
	in := r.Clone(r.Context())
	if in.Body == nil {
		in.Body = http.NoBody
	}
	in.RequestURI, in.Host, in.TLS = r.URL.RequestURI(), r.URL.Host, &tls.ConnectionState{}
	a.ServeHTTP(rec, in)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return rec.Result(), nil
}

// RenewWithin has the authority wish that a certificate be renewed in that window.
func (a *Authority) RenewWithin(t testing.TB, c *x509.Certificate, start, end time.Time) {
	t.Helper()
	wish := fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}, "explanationURL": "https://ca.test/why"}`, start.Format(time.RFC3339), end.Format(time.RFC3339))
	if err := a.store.SetARIResponse(c.SerialNumber, wish); err != nil {
		t.Fatal(err)
	}
}

// Replaced has the authority believe that another certificate has followed this one already.
func (a *Authority) Replaced(t testing.TB, c *x509.Certificate) {
	t.Helper()
	if err := a.store.UpdateReplacedOrder(a.store.GetCertificateBySerial(c.SerialNumber).ID, true); err != nil {
		t.Fatal(err)
	}
}

// Replaces returns, for the order at a URL, the certificate that it is to follow.
func (a *Authority) Replaces(url string) string {
	if o := a.store.GetOrderByID(url[strings.LastIndexByte(url, '/')+1:]); o != nil {
		return o.Replaces
	}
	return ""
}

// Count returns how many requests of a step it has agreed to.
func (a *Authority) Count(step string) int {
	n, ok := a.counts.Load(step)
	if !ok {
		return 0
	}
	return int(n.(*atomic.Int64).Load())
}

// resolve answers for every name with the next of the addresses, on loopback, until the test ends.
func resolve(t testing.TB, addrs []string) (at string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int64
	s := &dns.Server{Listener: l, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg)
		m.SetReply(q)
		if q.Question[0].Qtype == dns.TypeA {
			addr := addrs[int(asked.Add(1))%len(addrs)]
			rr, err := dns.NewRR(fmt.Sprintf("%s 0 IN A %s", q.Question[0].Name, addr))
			if err == nil {
				m.Answer = append(m.Answer, rr)
			}
		}
		_ = w.WriteMsg(m)
	})}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.ActivateAndServe()
	}()
	t.Cleanup(func() { l.Close(); _ = s.Shutdown(); <-ended })
	return l.Addr().String()
}
