package acme

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/outgoing"
)

// authority is the way to a certificate authority.
type authority struct {
	directory, ca string
	client        *protocol.Client
	transport     http.RoundTripper
	log           *slog.Logger // nil: none

	ahead atomic.Int64 // by how many nanoseconds its clock is ahead of ours; 0: by less than tolerable
}

const (
	requestTime = 30 * time.Second // the longest that an authority may take for an answer
	maxAnswer   = 1 << 20          // bytes of one; a chain has some 5 KB

	// tolerable is how far two clocks may be apart. A clock that is further off than this would renew too early, or too late.
	tolerable = time.Minute
)

// authority returns the way to the one that conf names.
func (k *Keeper) authority(conf *config.ACME) *authority {
	k.mu.Lock()
	defer k.mu.Unlock()
	if a := k.current; a != nil && a.directory == conf.Directory && a.ca == conf.CA {
		return a
	}
	if k.current != nil {
		k.current.close()
	}
	k.current = newAuthority(conf, k.Transport, k.Version)
	k.current.log = k.Log
	return k.current
}

func newAuthority(conf *config.ACME, transport http.RoundTripper, version string) *authority {
	a := &authority{directory: conf.Directory, ca: conf.CA, transport: transport}
	client := outgoing.New(outgoing.Options{TLS: outgoing.Trusting(conf.CA), Connect: requestTime, Timeout: 2 * requestTime})
	if transport == nil {
		a.transport = client.Transport
	}
	client.Transport = a
	a.client = &protocol.Client{Directory: conf.Directory, UserAgent: "skein/" + version, HTTPClient: client}
	return a
}

// RoundTrip asks the authority, and notes what it says of the time.
func (a *authority) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := a.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if t, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
		ahead := time.Until(t)
		if ahead.Abs() < tolerable {
			ahead = 0
		}
		if was := a.ahead.Swap(int64(ahead)); was == 0 && ahead != 0 && a.log != nil {
			a.log.Warn("this host's clock differs from the CA's; using the CA's time for renewals", "behind", ahead.Round(time.Second))
		}
	}
	if wait := outgoing.Refusal(resp).RetryAfter; wait > 0 && resp.StatusCode >= 400 {
		notBefore(r.Context()).Store(a.now().Add(min(wait, askRarely)).Unix())
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(resp.Body, maxAnswer), resp.Body}
	return resp, nil
}

type retryAfterKey struct{}

// withRetryAfter returns a context that records the Retry-After of its own refused requests.
// Authorities limit by name, so the refusal of one certificate says nothing about another.
func withRetryAfter(ctx context.Context) context.Context {
	return context.WithValue(ctx, retryAfterKey{}, new(atomic.Int64))
}

// notBefore returns that record, in Unix seconds.
func notBefore(ctx context.Context) *atomic.Int64 {
	if at, ok := ctx.Value(retryAfterKey{}).(*atomic.Int64); ok {
		return at
	}
	return new(atomic.Int64)
}

// now is the time by which certificates are renewed: our clock's, unless the authority has shown that it is off.
func (a *authority) now() time.Time { return time.Now().Add(time.Duration(a.ahead.Load())) }

// checkClock asks the authority for the time.
func (a *authority) checkClock(ctx context.Context) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, a.directory, nil)
	if err != nil {
		return err
	}
	resp, err := a.client.HTTPClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

func (a *authority) close() {
	if t, ok := a.transport.(interface{ CloseIdleConnections() }); ok {
		t.CloseIdleConnections()
	}
}

// Profiles returns the profiles that an authority offers, with what it says of each. transport is the way to it; nil: the host's.
func Profiles(ctx context.Context, conf *config.ACME, transport http.RoundTripper, version string) (map[string]string, error) {
	a := newAuthority(conf, transport, version)
	defer a.close()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, conf.Directory, nil)
	if err != nil {
		return nil, err
	}
	resp, err := a.client.HTTPClient.Do(r) // the library's own look at the directory waits for others without an end
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var d protocol.Directory
	if err := json.NewDecoder(resp.Body).Decode(&d); err != nil || d.NewOrder == "" {
		return nil, fmt.Errorf("%s responds with %s instead of an ACME directory", conf.Directory, resp.Status)
	}
	if d.Meta == nil {
		return nil, nil
	}
	return d.Meta.Profiles, nil
}
