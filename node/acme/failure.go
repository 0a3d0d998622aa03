package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/skeinlb/skein/state"
)

// waits are between attempts, by how many have failed in a row. Authorities count failures, and pause who has too many of them.
var waits = [...]time.Duration{time.Minute, 10 * time.Minute, shortWait, 24 * time.Hour}

// shortWait is the longest pause after a failure that says nothing against the name.
const shortWait = 100 * time.Minute

// urgentTime is how long after its expiry a certificate is retried with short pauses. One that is
// still failing then probably has a name that its operator has given up.
const urgentTime = 24 * time.Hour

// retryWait returns the pause after a number of failures in a row. leaf is the certificate that is
// to be renewed, or nil. The result is always one of waits, by which RetryFailed recognizes it.
//
// While the certificate is valid, a pause takes at most half of the remaining time, so an attempt
// follows any recovery of the authority that is more than a few minutes before the expiry.
func retryWait(failures int, temporary bool, leaf *x509.Certificate, now time.Time) time.Duration {
	longest := waits[len(waits)-1]
	switch {
	case leaf == nil:
	case now.Before(leaf.NotAfter):
		longest = leaf.NotAfter.Sub(now) / 2
	case now.Sub(leaf.NotAfter) < urgentTime:
		longest = shortWait
	}
	if temporary {
		longest = min(longest, shortWait)
	}
	i := min(failures, len(waits)) - 1
	for i > 0 && waits[i] > longest {
		i--
	}
	return waits[i]
}

// busy reports whether the authority has refused for its load or a limit, and not for the name.
func busy(p *protocol.Problem) bool {
	return p.Type == protocol.ProblemTypeRateLimited ||
		p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable
}

// maxMessage bounds what is stored of an error, in bytes.
const maxMessage = 1000

// dead is the error of an order that can come to nothing any more: the next attempt begins another one.
type dead struct{ error }

func (d *dead) Unwrap() error { return d.error }

// problemOf returns what the authority has said; nil: err is none of its words.
func problemOf(err error) *protocol.Problem {
	var p protocol.Problem
	if errors.As(err, &p) {
		return &p
	}
	return nil
}

// refused says that the authority has understood what it was asked, and will not do it.
func refused(err error) bool {
	p := problemOf(err)
	return p != nil && p.Status >= 400 && p.Status < 500 && p.Type != protocol.ProblemTypeRateLimited
}

// failed stores why an attempt came to nothing, and when the next one may begin. It returns false if the state still says what it said before.
func (k *Keeper) failed(ctx context.Context, a *authority, m state.Managed, err error) bool {
	now := a.now()
	next := m
	next.Failures++
	next.Error, next.Failed = message(err), now.UTC()
	if why, _, _ := strings.Cut(m.Error, afterFallback); m.Order != nil && strings.HasPrefix(why, fallbackNote) {
		next.Error = why + afterFallback + next.Error
	}
	p, retryAfter := problemOf(err), notBefore(ctx).Load()
	// An authority that was not reached has counted nothing, and a busy one has named its own
	// pause.
	temporary := p == nil || busy(p) && retryAfter != 0
	next.Retry = now.Add(retryWait(next.Failures, temporary, leafOf(m.Chain), now)).UTC()
	if alone := time.Unix(retryAfter, 0); alone.After(next.Retry) {
		next.Retry = alone.UTC()
	} else if alone.After(now) || p != nil && p.Type == protocol.ProblemTypeRateLimited {
		next.Retry = next.Retry.Add(time.Second) // RetryFailed ends only the pauses in waits.
	}
	if over := (*dead)(nil); errors.As(err, &over) || m.Order != nil && m.Order.URL == "" && p != nil {
		next.Order = nil
	}
	if p != nil && p.Type == protocol.ProblemTypeAccountDoesNotExist {
		k.lost(ctx, a)
	}
	k.Log.Warn("certificate could not be ordered", "certificate", m.Name, "why", next.Error, "failures", next.Failures, "again", next.Retry)
	if err := k.put(ctx, next, m.Index); err != nil {
		k.Log.Info("a failed order could not be stored", "certificate", m.Name, "why", err)
		return errors.Is(err, state.ErrExists)
	}
	return true
}

// RetryFailed ends the pauses after failed orders, because the operator may have mended the cause.
// A pause that the authority has demanded stays, and state.Managed.Ask bounds the attempts.
func RetryFailed(ctx context.Context, v *state.View, propose func(context.Context, state.Command) error) error {
	for _, name := range v.Ordered() {
		m, _ := v.Managed(name, v.Config.Authority(name))
		if m.Failures == 0 || !slices.Contains(waits[:], m.Retry.Sub(m.Failed)) {
			continue
		}
		next, err := m.Ask(time.Now())
		if err != nil || !next.Retry.Before(m.Retry) {
			continue
		}
		if err := propose(ctx, state.PutManaged{Managed: next, Expect: m.Index}); err != nil {
			return err
		}
	}
	return nil
}

// message says what went wrong, in the authority's words where there are some.
func message(err error) string {
	text := err.Error()
	if p := problemOf(err); p != nil {
		text = p.Detail
		for _, s := range p.Subproblems {
			text += "; " + s.Identifier.Value + ": " + s.Detail
		}
		if z, ok := p.Resource.(protocol.Authorization); ok {
			text = z.Identifier.Value + ": " + text
		}
		text += " (" + strings.TrimPrefix(p.Type, protocol.ProblemTypeNamespace) + ")"
	} else if u := (*url.Error)(nil); errors.As(err, &u) {
		text = "the authority cannot be reached: " + u.Err.Error()
	}
	return strings.ToValidUTF8(text[:min(len(text), maxMessage)], "")
}
