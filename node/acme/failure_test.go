package acme

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// The disk is full from the moment at which the first order is sent.
func TestAFailureThatCannotBeStoredIsWaitedOutToo(t *testing.T) {
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		var orders atomic.Int64
		a.Before = func(step string) {
			if step == acmetest.NewOrder {
				orders.Add(1)
			}
		}
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		k := l.keeper("lb1", a)
		k.Propose = func(ctx context.Context, c state.Command) error {
			if orders.Load() == 0 {
				return l.propose(ctx, c)
			}
			time.Sleep(time.Minute / 2)
			return errors.New("no space left on device")
		}
		defer lead(k)()
		time.Sleep(time.Hour)
		if n := orders.Load(); n < 2 || n > 10 { // a request whose nonce is refused counts twice
			t.Errorf("the order was sent %d times in an hour", n)
		}
	})
}

// An authority may refuse `replaces` for other reasons than that the certificate is replaced already: this one has forgotten the certificate.
func TestARenewalIsOrderedWithoutItsForerunnerIfThatIsRefused(t *testing.T) {
	inTime(t, acmetest.Options{Life: 160 * 3600}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
		defer lead(l.keeper("lb1", forgetful{a}))()
		l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
		first := l.shop()
		time.Sleep(150 * time.Hour)
		if m := l.shop(); !m.Issued.After(first.Issued) {
			t.Errorf("not renewed, after %d failures: %s", m.Failures, m.Error)
		}
	})
}

// forgetful refuses every order that names a forerunner.
type forgetful struct{ http.RoundTripper }

func (f forgetful) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.GetBody == nil {
		return f.RoundTripper.RoundTrip(r)
	}
	body, _ := r.GetBody()
	var signed struct{ Payload string }
	json.NewDecoder(body).Decode(&signed)
	if order, _ := base64.RawURLEncoding.DecodeString(signed.Payload); !bytes.Contains(order, []byte(`"replaces"`)) {
		return f.RoundTripper.RoundTrip(r)
	}
	return instead{answer: func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"type": "urn:ietf:params:acme:error:malformed", "status": 404, "detail": "no such certificate"}`)
	}}.RoundTrip(r)
}
