package dashboard

import (
	"net/url"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// certificateRow is a certificate with its hosts in the place of its chains.
type certificateRow struct {
	document.CertificateStatus
	Issued bool     `json:"issued"`
	Hosts  []string `json:"hosts,omitempty"`
}

// hostsOf also names the hosts of a certificate that is still to be ordered.
func hostsOf(s *document.CertificateStatus) []string {
	return config.Union(s.Names(), config.ManagedNames(s.Name))
}

// matchesCertificate searches the name and the hosts of s. A host also finds its wildcard.
func (q query) matchesCertificate(s *document.CertificateStatus) bool {
	hosts := hostsOf(s)
	_, parent, _ := strings.Cut(config.AsciiHost(q.text), ".")
	return q.matches(s.Name) || q.matchesHost(hosts...) || slices.Contains(hosts, "*."+parent)
}

// matchesHost is matches for hosts, which are stored in the form xn--.
func (q query) matchesHost(hosts ...string) bool {
	return query{text: config.AsciiHost(q.text)}.matches(hosts...)
}

func certificateLink(name string) string { return link("certificates") + "?q=" + url.QueryEscape(name) }

// certificates lists those that are still to be ordered first, and then the next to expire.
func (c *cluster) certificates(q query) *page[certificateRow] {
	all := slices.DeleteFunc(slices.Clone(c.Certificates), func(s document.CertificateStatus) bool {
		return q.text != "" && !q.matchesCertificate(&s)
	})
	slices.SortStableFunc(all, func(a, b document.CertificateStatus) int { return a.NotAfter.Compare(b.NotAfter) })
	return convert(pageOf(all, q.page, pageSize), func(s document.CertificateStatus) certificateRow {
		row := certificateRow{s, len(s.Chains) > 0, shorten(hostsOf(&s))}
		row.Chains, row.UsedBy = nil, shorten(s.UsedBy)
		return row
	})
}
