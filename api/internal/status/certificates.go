package status

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Certificates describes all certificates of v, including those that are being ordered.
func Certificates(v *state.View, now time.Time) []document.CertificateStatus {
	stored, users := storedCertificates(v), certificateUsers(v)
	out := make([]document.CertificateStatus, 0, len(stored))
	for _, c := range stored {
		out = append(out, certificateStatus(v, c, users[c.Name], now))
	}
	markSuperseded(v, out, now)
	return out
}

// Certificate is a certificate as it stands in a view.
func Certificate(v *state.View, c state.Certificate, now time.Time) document.CertificateStatus {
	return certificateStatus(v, c, certificateUsers(v)[c.Name], now)
}

// storedCertificates are all certificates of a view by name, those that are being ordered included.
func storedCertificates(v *state.View) []state.Certificate {
	all := v.AllCertificates()
	all = append(all, awaited(v, all)...)
	slices.SortStableFunc(all, func(a, b state.Certificate) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// FindCertificate looks a certificate up, however the names of a managed one are written.
func FindCertificate(v *state.View, name string) (state.Certificate, bool) {
	name = config.ManagedName(name)
	for _, c := range storedCertificates(v) {
		if c.Name == name {
			return c, true
		}
	}
	return state.Certificate{}, false
}

// CertificateNames returns the names of all certificates of v.
func CertificateNames(v *state.View) []string {
	var names []string
	for _, c := range storedCertificates(v) {
		names = append(names, c.Name)
	}
	return names
}

// awaited are certificates that are named and not there yet. there is sorted by name.
func awaited(v *state.View, there []state.Certificate) (all []state.Certificate) {
	for _, name := range v.Ordered() {
		if _, found := slices.BinarySearchFunc(there, name, func(c state.Certificate, name string) int { return cmp.Compare(c.Name, name) }); !found && !config.IsPostQuantum(name) {
			all = append(all, state.Certificate{Name: name})
		}
	}
	return all
}

// backendUser begins the name of a backend among the users of a certificate.
const backendUser = "backend "

// certificateUsers returns the frontends and backends that use each certificate.
func certificateUsers(v *state.View) map[string][]string {
	users := map[string][]string{}
	if v.Config == nil {
		return users
	}
	for _, use := range v.Certified().CertificateUses() {
		by := use.Frontend
		if by == "" {
			by = backendUser + use.Backend
		}
		if list := users[use.Certificate]; len(list) == 0 || list[len(list)-1] != by {
			users[use.Certificate] = append(list, by)
		}
	}
	return users
}

func certificateStatus(v *state.View, c state.Certificate, usedBy []string, now time.Time) document.CertificateStatus {
	cs := document.CertificateStatus{Name: c.Name, Chains: []document.ChainStatus{}, UsedBy: append([]string{}, usedBy...), By: c.By, At: c.At, Renewal: renewalOf(v, c.Name)}
	cs.Replaced, cs.Withdrawn = len(c.Replaced) > 0, c.Withdrawn
	if second := v.Config.PostQuantumName(c.Name); second != "" && v.Orders(second) {
		cs.PostQuantumRenewal = renewalOf(v, second)
	}
	for _, p := range c.Pairs {
		ch := document.ChainStatus{Algorithm: p.Algorithm, Names: []string{}}
		info, err := cert.InfoOf(p.Chain)
		if err != nil {
			ch.Error = err.Error()
		} else {
			ch.Key, ch.Names, ch.Issuer, ch.SelfSigned, ch.Serial = info.Key, append(ch.Names, info.Names...), info.Issuer, info.SelfSigned, info.Serial
			ch.Fingerprint, ch.NotBefore, ch.NotAfter, ch.Length = info.Fingerprint, info.NotBefore, info.NotAfter, info.Length
			ch.EndsWith = info.EndsWith
			if _, previous, waits := c.StandIn(p, now); waits {
				ch.PreviousNotAfter, ch.PreviousNames = previous.NotAfter, slices.Clone(previous.Names)
			}
			// The end of an ordered post-quantum chain is no more than a warning.
			counts := cs.Renewal == nil || !certkind.IsPostQuantum(p.Algorithm)
			if counts && (cs.NotAfter.IsZero() || info.NotAfter.Before(cs.NotAfter)) {
				cs.NotAfter = info.NotAfter
			}
		}
		cs.Chains = append(cs.Chains, ch)
	}
	if !cs.NotAfter.IsZero() {
		cs.DaysLeft = int(math.Floor(cs.NotAfter.Sub(now).Hours() / 24))
	}
	return cs
}

// renewalOf is how it stands with a managed certificate; nil: it is none.
func renewalOf(v *state.View, name string) *document.RenewalStatus {
	if config.ManagedNames(name) == nil {
		return nil
	}
	shown, _ := v.Shown(name)
	r := &document.RenewalStatus{Authority: shown.Directory, Staging: config.Staging(shown.Directory)}
	if v.Config.Authority(name) == "" || !v.Orders(name) {
		return r // nobody renews it
	}
	r.Authority = v.Config.Authority(name)
	m, _ := v.Managed(name, r.Authority)
	r.Ordering = m.Order != nil || !m.Has()
	r.At, r.Explanation = m.Renew, m.Why
	r.Failures, r.Error, r.FailedAt, r.RetryAt = m.Failures, m.Error, m.Failed, m.Retry
	return r
}
