package state

import (
	"time"

	"github.com/skeinlb/skein/state/cert"
)

// ServedAt returns the chains of c as nodes serve them at that time: one that is not valid yet
// leaves its place to the valid one that it has replaced.
func (c *Certificate) ServedAt(now time.Time) []CertificatePair {
	served := make([]CertificatePair, 0, len(c.Pairs))
	for _, p := range c.Pairs {
		if former, _, ok := c.StandIn(p, now); ok {
			p = former
		}
		served = append(served, p)
	}
	return served
}

// StandIn returns the replaced chain that is served in the place of p, if p waits for its time.
func (c *Certificate) StandIn(p CertificatePair, now time.Time) (CertificatePair, cert.Info, bool) {
	for _, former := range c.Replaced {
		if former.Algorithm != p.Algorithm {
			continue
		}
		if is, err := cert.InfoOf(p.Chain); err == nil && now.Before(is.NotBefore) {
			was, err := cert.InfoOf(former.Chain)
			return former, was, err == nil && was.ValidAt(now)
		}
	}
	return CertificatePair{}, cert.Info{}, false
}
