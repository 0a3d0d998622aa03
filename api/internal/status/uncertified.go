package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
)

// UncertifiedHosts takes the result of View.Certified. It returns the sites by those of their
// hosts for which their frontend has no certificate. One that has expired or is being ordered
// counts, because it has alarms of its own. While a chain waits for its time, a host needs a
// certificate both now and once that chain has begun.
func UncertifiedHosts(c *config.Config, certificates []document.CertificateStatus) map[string]*config.Site {
	uncertified, chains := map[string]*config.Site{}, map[string][]document.ChainStatus{}
	for _, one := range certificates {
		chains[one.Name] = one.Chains
	}
	for _, f := range c.Frontends {
		if f.TLS == nil || slices.ContainsFunc(c.Maps, func(m *config.Map) bool { return config.CertifiedBy(f, m) }) {
			continue
		}
		now, later := certifiedNames{}, certifiedNames{}
		for _, certificate := range f.TLS.Certificates {
			ordered := config.ManagedNames(certificate)
			now.add(ordered)
			later.add(ordered)
			for _, chain := range chains[certificate] {
				later.add(chain.Names)
				if chain.PreviousNotAfter.IsZero() {
					now.add(chain.Names)
				} else {
					now.add(chain.PreviousNames)
				}
			}
		}
		for _, site := range f.Sites() {
			for _, host := range site.Hosts {
				fits := now.covers(host) && later.covers(host)
				// Certificates for single hosts may cover all that a pattern is used for.
				if !fits && !site.Plain && site.Passthrough == "" && !strings.Contains(host, "*") {
					uncertified[host] = site
				}
			}
		}
	}
	return uncertified
}

// certifiedNames is a set of the names of certificates, in lower case.
type certifiedNames map[string]bool

func (c certifiedNames) add(names []string) {
	for _, name := range names {
		c[strings.ToLower(strings.TrimSuffix(name, "."))] = true
	}
}

func (c certifiedNames) covers(host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return c[strings.Trim(host, "[]")] || c["*."+parent]
}

// judgeCertificateNames raises one alarm for all such hosts. It is only advice, because a CDN in
// front of the sites may accept any certificate.
func (s *summary) judgeCertificateNames(c *config.Config) {
	if c == nil {
		return
	}
	uncertified := UncertifiedHosts(c, s.Certificates)
	if len(uncertified) == 0 {
		return
	}
	for _, site := range uncertified {
		s.UncertifiedSites = append(s.UncertifiedSites, site.Name)
	}
	s.UncertifiedSites = config.Union(s.UncertifiedSites)
	s.alarm(fact.NoCertificateFits, "", "name a certificate for each such host in its site's `certificates`; `skein cert list` shows their names",
		"no certificate fits %s", phrase.List(slices.Sorted(maps.Keys(uncertified))))
}
