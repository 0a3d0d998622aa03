package status

import (
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// spareCertificates returns the certificates whose end no client would notice. Only "*" stands for
// them, and each of their names is that of no site, or is also in one that lasts longer.
func spareCertificates(conf *config.Config, all []document.CertificateStatus) map[string]bool {
	if conf == nil || !conf.TakesAnyCertificate() {
		return nil
	}
	spare := map[string]bool{}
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
		ends, isAsked := latestEnds(served), askedNames(f)
		for _, c := range served {
			isNeeded := func(name string) bool {
				name = strings.ToLower(name)
				return isAsked(name) && !ends[name].After(c.NotAfter) && !ends[wildcardOf(name)].After(c.NotAfter)
			}
			if names := c.Names(); names == nil || slices.ContainsFunc(names, isNeeded) {
				delete(spare, c.Name)
			}
		}
	}
	return spare
}

// latestEnds returns, by name in lower case, when the last certificate with that name ends.
func latestEnds(all []document.CertificateStatus) map[string]time.Time {
	ends := map[string]time.Time{}
	for _, c := range all {
		for _, name := range c.Names() {
			if name = strings.ToLower(name); c.NotAfter.After(ends[name]) {
				ends[name] = c.NotAfter
			}
		}
	}
	return ends
}

// askedNames returns a function that reports whether f may serve a host for which a name of a
// certificate stands.
func askedNames(f *config.Frontend) func(name string) bool {
	sites := f.Sites()
	anyHost := sites == nil || f.Backend != "" ||
		slices.ContainsFunc(f.Routes, func(r *config.Route) bool { return r.Site == nil }) ||
		slices.ContainsFunc(f.Passages, func(p *config.Passage) bool { return p.Site == nil })
	names := map[string]bool{}
	var endings []string // of the hosts with a wildcard
	for _, site := range sites {
		anyHost = anyHost || site.Hosts == nil
		for _, host := range site.Hosts {
			names[strings.Trim(host, "[]")], names[wildcardOf(host)] = true, true
			if at := strings.LastIndexByte(host, '*'); at >= 0 {
				endings = append(endings, host[at+1:])
			}
		}
	}
	return func(name string) bool {
		return anyHost || names[name] || slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
	}
}

func wildcardOf(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return "*." + parent
}
