// Package staple keeps what authorities say of certificates (OCSP), for handshakes to show: a client then need not ask the authority itself, which would
// tell that one who visits what.
package staple

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ocsp"
)

// Bounds.
const (
	askTimeout = 10 * time.Second
	mostAnswer = 64 << 10
	firstPause = time.Minute // after an authority that does not answer, doubled each time
	mostPause  = time.Hour
	lookAgain  = 24 * time.Hour // where an answer does not say how long it is good
)

// Keeper asks authorities, and again before an answer is too old. Its methods are for any goroutine.
type Keeper struct {
	changed func()
	log     *slog.Logger
	now     func() time.Time
	client  *http.Client
	poke    chan struct{}

	mu    sync.Mutex
	known map[[32]byte]*entry // by certificate
}

// entry is one certificate whose authority says where it can be asked.
type entry struct {
	leaf, issuer *x509.Certificate
	answer       []byte // nil: none
	until        time.Time
	due          time.Time
	pause        time.Duration
}

// New returns a Keeper that calls changed when Staple returns something else than before.
func New(changed func(), log *slog.Logger) *Keeper {
	return &Keeper{changed: changed, log: log, now: time.Now, client: &http.Client{Timeout: askTimeout}, poke: make(chan struct{}, 1), known: map[[32]byte]*entry{}}
}

// Staple returns what the authority has said last of a chain, nil while that is not known, and sees to it that it will be.
func (k *Keeper) Staple(chain *tls.Certificate) []byte {
	if len(chain.Certificate) < 2 || chain.Leaf == nil || responderOf(chain.Leaf) == "" {
		return nil
	}
	key := sha256.Sum256(chain.Certificate[0])
	k.mu.Lock()
	defer k.mu.Unlock()
	e := k.known[key]
	if e == nil {
		issuer, err := x509.ParseCertificate(chain.Certificate[1])
		if err != nil {
			return nil
		}
		e = &entry{leaf: chain.Leaf, issuer: issuer, pause: firstPause}
		k.known[key] = e
		select {
		case k.poke <- struct{}{}:
		default:
		}
	}
	return e.answer
}

// Keep forgets all certificates but those of these chains: nobody is asked about the others any more.
func (k *Keeper) Keep(chains []tls.Certificate) {
	kept := make(map[[32]byte]bool, len(chains))
	for _, c := range chains {
		if len(c.Certificate) > 0 {
			kept[sha256.Sum256(c.Certificate[0])] = true
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.known, func(key [32]byte, _ *entry) bool { return !kept[key] })
}

// Run asks until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for {
		if k.expire() {
			k.changed()
		}
		e, wait := k.next()
		if e != nil {
			k.ask(ctx, e)
			continue
		}
		timer := time.NewTimer(wait)
		select {
		case <-k.poke:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// expire forgets answers that are too old, and says whether there were any.
func (k *Keeper) expire() (any bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, e := range k.known {
		if e.answer != nil && !k.now().Before(e.until) {
			e.answer, any = nil, true
		}
	}
	return any
}

// next returns an entry that is due, or how long there is none. Certificates that are over are forgotten.
func (k *Keeper) next() (*entry, time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now, wait := k.now(), lookAgain
	for key, e := range k.known {
		if now.After(e.leaf.NotAfter) {
			delete(k.known, key)
			continue
		}
		if !e.due.After(now) {
			return e, 0
		}
		wait = min(wait, e.due.Sub(now))
		if e.answer != nil {
			wait = min(wait, e.until.Sub(now))
		}
	}
	return nil, wait
}

// ask asks about one certificate, and notes when to do so next.
func (k *Keeper) ask(ctx context.Context, e *entry) {
	said, raw, err := k.question(ctx, e)
	if ctx.Err() != nil {
		k.mu.Lock()
		e.due = k.now().Add(firstPause)
		k.mu.Unlock()
		return
	}
	name := e.leaf.Subject.CommonName
	if len(e.leaf.DNSNames) > 0 {
		name = e.leaf.DNSNames[0]
	}
	k.mu.Lock()
	now := k.now()
	if err != nil {
		e.due, e.pause = now.Add(e.pause), min(2*e.pause, mostPause)
		k.mu.Unlock()
		k.log.Warn("the authority does not report whether a certificate is valid", "name", name, "err", err)
		return
	}
	e.pause = firstPause
	until := said.NextUpdate
	if until.IsZero() {
		until = now.Add(2 * lookAgain)
	}
	e.due = now.Add(max(until.Sub(now)/2, firstPause))
	if said.Status != ocsp.Good {
		raw, e.due = nil, now.Add(mostPause)
	}
	changed := !bytes.Equal(e.answer, raw)
	e.answer, e.until = raw, until
	k.mu.Unlock()
	if said.Status == ocsp.Revoked {
		k.log.Error("a certificate was revoked by its authority: clients may refuse it", "name", name, "at", said.RevokedAt)
	}
	if changed {
		k.changed()
	}
}

func (k *Keeper) question(ctx context.Context, e *entry) (*ocsp.Response, []byte, error) {
	q, err := ocsp.CreateRequest(e.leaf, e.issuer, nil)
	if err != nil {
		return nil, nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, responderOf(e.leaf), bytes.NewReader(q))
	if err != nil {
		return nil, nil, err
	}
	r.Header.Set("Content-Type", "application/ocsp-request")
	r.Header.Set("Accept", "application/ocsp-response")
	resp, err := k.client.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, nil, fmt.Errorf("%s responds with %s", responderOf(e.leaf), resp.Status)
	}
	raw, err := io.ReadAll(io.LimitReader(resp.Body, mostAnswer+1))
	if err != nil {
		return nil, nil, err
	}
	if len(raw) > mostAnswer {
		return nil, nil, errors.New("the response is too large")
	}
	said, err := verify(raw, e.leaf, e.issuer, k.now())
	if err == nil && !said.NextUpdate.IsZero() && !k.now().Before(said.NextUpdate) {
		err = errors.New("the response is out of date")
	}
	return said, raw, err
}

// responderOf returns the first responder of leaf that speaks HTTP, or "".
func responderOf(leaf *x509.Certificate) string {
	for _, u := range leaf.OCSPServer {
		if strings.HasPrefix(strings.ToLower(u), "http") {
			return u
		}
	}
	return ""
}
