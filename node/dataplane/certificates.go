package dataplane

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/watch"
)

// certificateLook bounds the wait for a certificate's first moment, because the clock may be set.
const certificateLook = time.Minute

// servedAt returns the certificates as they are served at that time. waits is when that changes
// because a chain becomes valid, or zero.
func servedAt(stored []*engine.Certificate, now time.Time) (served []*engine.Certificate, waits time.Time) {
	served = slices.Clone(stored)
	for i, c := range stored {
		var begins time.Time
		served[i], begins = c.At(now)
		if !begins.IsZero() && (waits.IsZero() || begins.Before(waits)) {
			waits = begins
		}
	}
	return served, waits
}

// setCertificates passes certificates to all parts that show them. The caller holds p.mu.
func (p *Plane) setCertificates(stored []*engine.Certificate) error {
	served, waits := servedAt(stored, time.Now())
	p.certificateWaits.Set(waits)
	if err := p.engine.SetCertificates(served); err != nil {
		p.log.Error("cannot load certificates", "why", err)
		return err
	}
	p.checker.SetCertificates(chainsOf(served))
	p.showToSources(stored)
	p.applied.Certificates = stored
	return nil
}

// awaitCertificates serves each waiting chain once it is valid, until ctx ends.
func (p *Plane) awaitCertificates(ctx context.Context) {
	for {
		begins, changed := p.certificateWaits.Watch()
		var due <-chan time.Time
		switch left := time.Until(begins); {
		case begins.IsZero():
		case left > 0:
			due = time.After(min(left, certificateLook))
		default:
			p.mu.Lock()
			_ = p.setCertificates(p.applied.Certificates) // It logs what the engine refuses.
			p.mu.Unlock()
		}
		if !watch.Next(ctx, due, changed) {
			return
		}
	}
}
