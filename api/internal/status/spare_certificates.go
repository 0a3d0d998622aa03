package status

import (
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// spareCertificates returns the certificates that no client gets. Only "*" stands for them, and each
// of their names is that of no site, or has passed to a successor. A frontend without strict_names
// has none, because any certificate may be its default.
func spareCertificates(conf *config.Config, all []document.CertificateStatus, now time.Time) map[string]bool {
	spare := map[string]bool{}
	if conf == nil || !conf.TakesAnyCertificate() {
		return spare
	}
	for _, c := range all {
		spare[c.Name] = true
	}
	for _, use := range conf.CertificateUses() {
		delete(spare, use.Certificate)
	}
	for _, f := range conf.Frontends {
		if !f.TLS.TakesAny() {
			continue
		}
		served := slices.DeleteFunc(slices.Clone(all), func(c document.CertificateStatus) bool { return !slices.Contains(c.UsedBy, f.Name) })
		valid, isAsked := validNames(served, now), askedNames(f)
		for _, c := range served {
			for _, chain := range c.Chains {
				// The engine passes over a chain only once its leaf has expired.
				passedOver := chain.NotAfter.Before(now) && chain.EndsWith == ""
				isNeeded := func(name string) bool {
					name = strings.ToLower(name)
					hasSuccessor := valid[nameKind{name, chain.Algorithm, false}] || valid[nameKind{name, chain.Algorithm, chain.SelfSigned}]
					return isAsked(name) && (!passedOver || !hasSuccessor)
				}
				if !f.TLS.StrictNames || slices.ContainsFunc(chain.Names, isNeeded) {
					delete(spare, c.Name)
				}
			}
		}
	}
	return spare
}

// nameKind is a name in lower case, with what decides which clients accept a chain for it.
type nameKind struct {
	name, algorithm string
	selfSigned      bool
}

func validNames(all []document.CertificateStatus, now time.Time) map[nameKind]bool {
	valid := map[nameKind]bool{}
	for _, c := range all {
		for _, chain := range c.Chains {
			for _, name := range chain.Names {
				if chain.NotAfter.After(now) && !now.Before(chain.NotBefore) {
					valid[nameKind{strings.ToLower(name), chain.Algorithm, chain.SelfSigned}] = true
				}
			}
		}
	}
	return valid
}

// askedNames returns a function that reports whether f may serve a host for which a name of a
// certificate stands.
func askedNames(f *config.Frontend) func(name string) bool {
	sites := f.Sites()
	anyHost := servesAnyHost(f, sites)
	names := map[string]bool{}
	var endings []string // of the hosts with a wildcard
	for _, site := range sites {
		for _, host := range site.Hosts {
			_, parent, _ := strings.Cut(host, ".")
			names[strings.Trim(host, "[]")], names["*."+parent] = true, true
			if at := strings.LastIndexByte(host, '*'); at >= 0 {
				endings = append(endings, host[at+1:])
			}
		}
	}
	return func(name string) bool {
		return anyHost || names[name] || slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
	}
}

// servesAnyHost reports whether f may serve hosts that none of its sites names.
func servesAnyHost(f *config.Frontend, sites []*config.Site) bool {
	return sites == nil || f.Backend != "" ||
		slices.ContainsFunc(f.Routes, func(r *config.Route) bool { return r.Site == nil }) ||
		slices.ContainsFunc(f.Passages, func(p *config.Passage) bool { return p.Site == nil }) ||
		slices.ContainsFunc(sites, func(site *config.Site) bool { return site.Hosts == nil })
}
