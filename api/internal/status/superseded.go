package status

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// markSuperseded names the renewal of each chain that certificates = "*" passes over for it.
func markSuperseded(v *state.View, all []document.CertificateStatus, now time.Time) {
	if !v.Config.TakesAnyCertificate() {
		return
	}
	type member struct {
		cert.Info
		name  string
		chain *document.ChainStatus
	}
	var members []member
	latest := map[string]member{} // by series
	for _, cs := range all {
		c, imported := v.Certificate(cs.Name)
		if !imported || len(cs.UsedBy) == 0 || v.Scope.HasCertificate(c.Name) {
			continue
		}
		for i, p := range c.Pairs {
			info, err := cert.InfoOf(p.Chain)
			if err != nil || now.Before(info.NotBefore) {
				continue
			}
			m := member{info, c.Name, &cs.Chains[i]}
			members = append(members, m)
			if info.ValidAt(now) && info.LeafNotAfter.After(latest[info.Series].LeafNotAfter) {
				latest[info.Series] = m
			}
		}
	}
	for _, m := range members {
		next := latest[m.Series]
		// A series has the same DNS names, but an address that only the older one has still needs it.
		lacks := func(name string) bool { return isAddress(name) && !slices.Contains(next.Names, name) }
		if next.LeafNotAfter.After(m.LeafNotAfter) && !slices.ContainsFunc(m.Names, lacks) {
			m.chain.SupersededBy = next.name
		}
	}
}
