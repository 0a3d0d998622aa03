package acme

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"time"

	"github.com/skeinlb/skein/state"
)

// shortLife is a certificate's life below which half of it is left when it is renewed, not a third.
const shortLife = 10 * 24 * time.Hour

// leafOf reads the certificate that a chain begins with; nil: there is none.
func leafOf(chain []byte) *x509.Certificate {
	b, _ := pem.Decode(chain)
	if b == nil {
		return nil
	}
	c, err := x509.ParseCertificate(b.Bytes)
	if err != nil {
		return nil
	}
	return c
}

// byLife is when a certificate is renewed if its authority says nothing of that.
func byLife(c *x509.Certificate) time.Time {
	life := c.NotAfter.Sub(c.NotBefore)
	if life < shortLife {
		return c.NotAfter.Add(-life / 2)
	}
	return c.NotAfter.Add(-life / 3)
}

// placeTime is how long the answer to a new order is waited for.
const placeTime = 30 * time.Second

// due is when there is something to do for m. An order that another node has just begun is left to that one while it lives: it may be waiting for the
// authority's answer, which nobody else would get.
func (k *Keeper) due(m *state.Managed, now time.Time) time.Time {
	at := now
	switch o := m.Order; {
	case o != nil && o.URL == "" && o.By != k.Node && k.Alive(o.By):
		at = o.Begun.Add(placeTime + storeTime)
	case o == nil && m.Has():
		at = renewal(m)
	}
	if m.Retry.After(at) {
		return m.Retry
	}
	return at
}

// renewal is when m is renewed: as its authority wishes, but never so late that a few failures would cost the certificate. Nor right after it was issued:
// an authority whose windows are all in the past would get one order after the other.
func renewal(m *state.Managed) time.Time {
	leaf := leafOf(m.Chain)
	switch {
	case leaf == nil:
		return m.Renew
	case m.Renew.IsZero():
		return byLife(leaf)
	}
	tenth := leaf.NotAfter.Sub(leaf.NotBefore) / 10
	if last := leaf.NotAfter.Add(-tenth); last.Before(m.Renew) {
		return last
	}
	if first := m.Issued.Add(min(time.Hour, tenth)); first.After(m.Renew) {
		return first
	}
	return m.Renew
}

// How often an authority is asked when it wants a certificate to be renewed (RFC 9773 4.3).
const (
	askOften  = time.Minute
	askRarely = 24 * time.Hour
	askPlain  = 6 * time.Hour // when it does not say
)

// askRenewal asks when m is to be renewed, and stores it when that has changed. It returns how long not to ask again.
func (k *Keeper) askRenewal(ctx context.Context, a *authority, m state.Managed) time.Duration {
	leaf := leafOf(m.Chain)
	if leaf == nil {
		return askPlain
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	info, err := a.client.GetRenewalInfo(ctx, leaf)
	if err != nil {
		k.Log.Debug("the authority gives no time for a renewal", "certificate", m.Name, "why", err)
		_ = a.checkClock(ctx) // without ARI nothing was asked, and a clock that is behind would renew too late
		return askPlain
	}
	again := askPlain
	if info.RetryAfter != nil {
		again = min(max(time.Until(*info.RetryAfter), askOften), askRarely)
	}
	w := state.Window{Start: info.SuggestedWindow.Start.UTC(), End: info.SuggestedWindow.End.UTC()}
	if w.Start.Equal(m.Window.Start) && w.End.Equal(m.Window.End) && m.Why == info.ExplanationURL {
		return again
	}
	next := m
	next.Window, next.Renew, next.Why = w, info.SelectedTime, info.ExplanationURL
	if err := k.put(ctx, next, m.Index); err != nil {
		k.Log.Info("cannot store the renewal time", "certificate", m.Name, "why", err)
		return askOften
	}
	k.Log.Info("renewal scheduled", "certificate", m.Name, "at", next.Renew, "was", m.Renew, "why", next.Why)
	return again
}
