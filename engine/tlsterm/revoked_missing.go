package tlsterm

import (
	"encoding/pem"
	"maps"
	"slices"
)

// A job that joins the lists of several CAs leaves one out when its download fails. That must not
// let the revoked clients in again, so a list that goes missing from the file stays in force.

// keepMissing adds the earlier lists that no list of the file replaces. A CA replaces a list by one
// with the same scope, or by one with a scope that it has not used before.
func (lists listsByIssuer) keepMissing(earlier listsByIssuer) {
	for issuer, before := range earlier {
		present := lists[issuer]
		isNew := func(l *revocationList) bool { return !slices.ContainsFunc(before, l.hasScopeOf) }
		if slices.ContainsFunc(present, isNew) {
			continue
		}
		for _, l := range before {
			if !slices.ContainsFunc(present, l.hasScopeOf) {
				kept := *l
				kept.missing = true
				lists[issuer] = append(lists[issuer], &kept)
			}
		}
	}
}

func (l *revocationList) hasScopeOf(other *revocationList) bool { return l.scope == other.scope }

// Missing returns the names of the CAs whose lists have left the file, and are still in force.
func (r *Revoked) Missing() (issuers []string) {
	for _, lists := range r.lists.Load().byIssuer {
		if i := slices.IndexFunc(lists, func(l *revocationList) bool { return l.missing }); i >= 0 {
			issuers = append(issuers, lists[i].issuer)
		}
	}
	slices.Sort(issuers)
	return issuers
}

// InForce returns the lists in force in PEM, or nil if the file has never been read.
func (r *Revoked) InForce() (text []byte) {
	all := r.lists.Load().byIssuer
	for _, issuer := range slices.Sorted(maps.Keys(all)) {
		for _, l := range all[issuer] {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: l.der})...)
		}
	}
	return text
}

// Remember takes what InForce has returned for the same file, before the first Reload. It forgets
// the lists of CAs that have been deleted since.
func (r *Revoked) Remember(text []byte) { r.earlier, _ = readRevocations(text, r.authorities) }
