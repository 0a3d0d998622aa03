package tlsterm

import (
	"crypto/tls"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/proto/certkind"
)

// At returns c as it is served at that time: a chain that is not valid yet leaves its place to the
// valid one of the same kind in Previous. waits is when the first such chain begins, or zero.
func (c *Certificate) At(now time.Time) (served *Certificate, waits time.Time) {
	served = c
	for i, chain := range c.Chains {
		begins := chain.Leaf.NotBefore
		if !now.Before(begins) {
			continue
		}
		former := slices.IndexFunc(c.Previous, func(p tls.Certificate) bool {
			return certkind.Of(p.Leaf) == certkind.Of(chain.Leaf) && isValidAt(&p, now)
		})
		if former < 0 {
			continue
		}
		if served == c {
			served = &Certificate{Name: c.Name, Chains: slices.Clone(c.Chains), Unnamed: c.Unnamed}
		}
		served.Chains[i] = c.Previous[former]
		if waits.IsZero() || begins.Before(waits) {
			waits = begins
		}
	}
	return served, waits
}
