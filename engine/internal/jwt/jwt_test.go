package jwt

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/race"
)

type claims = map[string]any

// issuer signs tokens and publishes its keys, without a network.
type issuer struct {
	keys    map[string]*ecdsa.PrivateKey
	fetches int
	down    bool
}

func (i *issuer) add(id string) {
	i.keys[id], _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
}

func (i *issuer) RoundTrip(*http.Request) (*http.Response, error) {
	i.fetches++
	if i.down {
		return nil, errors.New("no route to host")
	}
	keys := []any{claims{"kty": "unknown"}}
	for id, k := range i.keys {
		keys = append(keys, jose.JSONWebKey{Key: k.Public(), KeyID: id})
	}
	w := httptest.NewRecorder()
	json.NewEncoder(w).Encode(claims{"keys": keys})
	return w.Result(), nil
}

func newIssuer(require ...config.Pair) (*issuer, *Verifier) {
	i := &issuer{keys: map[string]*ecdsa.PrivateKey{}}
	i.add("one")
	v := New(&config.JWT{
		Name: "api", Issuer: "https://id.test", Audiences: []string{"shop"}, Algorithms: []string{"ES256"},
		JWKSURL: "https://id.test/jwks", Require: require,
	}, nil)
	v.keys.client.Transport = i
	return i, v
}

// sign returns a token that is valid for an hour, apart from the changes. nil removes a claim.
func sign(t *testing.T, algorithm jose.SignatureAlgorithm, key any, id string, changes claims) string {
	t.Helper()
	all := claims{"iss": "https://id.test", "aud": "shop", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	payload, _ := json.Marshal(all)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, (&jose.SignerOptions{}).WithHeader("kid", id))
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := signed.CompactSerialize()
	return text
}

func (i *issuer) token(t *testing.T, id string, changes claims) string {
	return sign(t, jose.ES256, i.keys[id], id, changes)
}

func requestWith(token string) *auth.Request {
	q := new(h1.Request)
	q.Parse([]byte("GET / HTTP/1.1\r\nHost: a\r\nAuthorization: bearer "+token+"\r\n\r\n"), h1.Limits{})
	return &auth.Request{Head: q}
}

// judge returns the status and the text that a request with the token gets.
func judge(t *testing.T, v *Verifier, token string) string {
	r := v.Judge(requestWith(token))
	if c := r.Pending; c != nil {
		c.Run(t.Context())
		r = c.Result()
	}
	return strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Text))
}

func TestOnlyAValidTokenOfTheIssuerIsAdmitted(t *testing.T) {
	i, v := newIssuer()
	stranger, _ := newIssuer()
	der, _ := x509.MarshalPKIXPublicKey(i.keys["one"].Public())
	public := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	valid := strings.Split(i.token(t, "one", nil), ".")
	other := strings.Split(i.token(t, "one", claims{"sub": "root"}), ".")
	in := func(d time.Duration) int64 { return time.Now().Add(d).Unix() }
	for name, c := range map[string]struct{ token, want string }{
		"valid":              {strings.Join(valid, "."), "0"},
		"several audiences":  {i.token(t, "one", claims{"aud": []string{"x", "shop"}}), "0"},
		"a fast clock":       {i.token(t, "one", claims{"nbf": in(20 * time.Second)}), "0"},
		"none":               {base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + valid[1] + ".", "401 the token is malformed"},
		"public key as HMAC": {sign(t, jose.HS256, public, "one", nil), "401 the token is malformed"},
		"another payload":    {valid[0] + "." + other[1] + "." + valid[2], "401 the token is not signed"},
		"another key":        {stranger.token(t, "one", nil), "401 the token is not signed"},
		"expired":            {i.token(t, "one", claims{"exp": in(-time.Second)}), "401 the token has expired"},
		"endless":            {i.token(t, "one", claims{"exp": nil}), "401 the token has no time"},
		"early":              {i.token(t, "one", claims{"nbf": in(time.Hour)}), "401 the token is not valid yet"},
		"another audience":   {i.token(t, "one", claims{"aud": "shop2"}), "401 the token is for another"},
		"another issuer":     {i.token(t, "one", claims{"iss": "https://id.test.example"}), "401 the token is from another"},
		"a final slash":      {i.token(t, "one", claims{"iss": "https://id.test/"}), "401 the token has an issuer that differs"},
		"too long":           {strings.Repeat("a", maxToken+1), "401 the token is longer"},
		"no token":           {"", "401 this needs a bearer token"},
	} {
		if got := judge(t, v, c.token); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	fixed := New(&config.JWT{Issuer: "https://id.test", Audiences: []string{"shop"}, Algorithms: []string{"ES256"}, Key: string(public)}, v)
	if good, bad := judge(t, fixed, i.token(t, "one", nil)), judge(t, fixed, stranger.token(t, "one", nil)); good != "0" || bad[:3] != "401" {
		t.Errorf("with a public key in the configuration: got %q for the issuer's token, and %q for another", good, bad)
	}
}

func TestClaimsAreRequiredAndShown(t *testing.T) {
	i, v := newIssuer(config.Pair{Name: "realm.roles", Value: "admin"}, config.Pair{Name: "scope", Value: "write"})
	token := i.token(t, "one", claims{"realm": claims{"roles": []string{"user", "admin"}}, "scope": "read write", "id": 12345678901234567,
		"kubernetes.io": claims{"a.b": claims{"c": true}}})
	if got := judge(t, v, i.token(t, "one", claims{"realm": claims{"roles": "admin"}, "scope": "overwrite"})); got[:3] != "403" {
		t.Errorf("without the scope: got %q", got)
	}
	r, room := requestWith(token), make([]byte, 0, 100)
	for _, state := range []string{"unverified", "remembered"} {
		for name, want := range map[string]string{"": "ann", "realm.roles": "user,admin", "id": "12345678901234567", "kubernetes.io.a.b.c": "true", "realm": "", "absent": ""} {
			if got := string(v.AppendClaim(nil, 0, r.Head, name)); got != want {
				t.Errorf("%s claim %q: got %q, want %q", state, name, got, want)
			}
		}
		if got := judge(t, v, token); got != "0" {
			t.Fatalf("got %q", got)
		}
	}
	if n := testing.AllocsPerRun(10, func() { v.Judge(r); v.AppendClaim(room, 0, r.Head, "id") }); n > 0 && !race.Enabled {
		t.Errorf("a remembered token causes %v allocations", n)
	}
}

func TestKeysFollowTheIssuerAtALimitedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, v := newIssuer()
		step := func(what, token, want string, fetches int) {
			t.Helper()
			if got := judge(t, v, token); !strings.HasPrefix(got, want) || i.fetches != fetches {
				t.Fatalf("%s: got %q after %d fetches, want %q after %d", what, got, i.fetches, want, fetches)
			}
		}
		first, brief := i.token(t, "one", nil), i.token(t, "one", claims{"exp": time.Now().Add(15 * time.Second).Unix()})
		i.down = true
		step("an issuer that was never reached", first, "503", 1)
		if usable, err := v.Problem(); usable || err == nil {
			t.Errorf("Problem = %v, %v", usable, err)
		}
		i.down = false
		time.Sleep(fetchPause)
		v.Follow(t.Context())
		step("it is back", brief, "0", 2)

		i.add("two")
		for range 20 {
			step("a new key just after a fetch", i.token(t, "two", nil), "401", 2)
		}
		time.Sleep(fetchPause)
		step("a new key", i.token(t, "two", nil), "0", 3)
		step("a remembered token that has expired", brief, "401 the token has expired", 3)

		i.down = true
		time.Sleep(refreshEvery)
		v.Follow(t.Context())
		step("the issuer is down", first, "0", 4)
		if usable, err := v.Problem(); !usable || err == nil {
			t.Errorf("Problem = %v, %v", usable, err)
		}

		i.down = false
		delete(i.keys, "one")
		time.Sleep(rememberFor)
		v.Follow(t.Context())
		step("a withdrawn key", first, "401 the token is not signed", 5)
	})
}

func TestATokenIsJudgedByItsOwnClaimsWhateverTheLoopHasParsed(t *testing.T) {
	i, v := newIssuer()
	valid, foreign := i.token(t, "one", nil), i.token(t, "one", claims{"aud": "other"})
	for _, c := range []struct{ parsed, judged, want string }{
		{valid, foreign, "401 the token is for another audience"},
		{foreign, foreign, "401 the token is for another audience"},
		{foreign, valid, "0"},
	} {
		v.AppendClaim(nil, 0, requestWith(c.parsed).Head, "sub")
		if got := judge(t, v, c.judged); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAnOpenConnectionsTokenIsVerifiedAgainOnlyForOtherKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, v := newIssuer()
		v.Follow(t.Context())
		q := requestWith(i.token(t, "one", nil)).Head
		if v.Withdraws(q) {
			t.Error("a valid token is withdrawn")
		}
		if allocations := testing.AllocsPerRun(10, func() { v.Withdraws(q) }); allocations > 0 {
			t.Errorf("another review makes %v allocations, so it reads the token again", allocations)
		}
		delete(i.keys, "one")
		i.add("two")
		time.Sleep(refreshEvery)
		v.Follow(t.Context())
		if !v.Withdraws(q) {
			t.Error("a token stays although the issuer has withdrawn its key")
		}
	})
}
