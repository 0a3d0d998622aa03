package config

import (
	"net/netip"
	"net/url"
	"strings"
)

// maxProfileNames is how many names a certificate has in the profiles "tlsserver" and "shortlived" of Let's Encrypt.
const maxProfileNames = 25

// letsEncryptLimits warns of a certificate that Let's Encrypt will refuse. It is no error, because the authority can change its limits.
func (p *parser) letsEncryptLimits(t text) {
	a := p.config.ACME
	if a == nil {
		return
	}
	if u, err := url.Parse(a.Directory); err != nil || !strings.HasSuffix(u.Hostname(), ".api.letsencrypt.org") {
		return
	}
	names := ManagedNames(ManagedName(t.string))
	if len(names) > maxProfileNames && (a.Profile == "tlsserver" || a.Profile == "shortlived") {
		p.warnf(t.rng, "write several certificates: a client gets the one with the name that it asks for",
			"Let's Encrypt permits %d names in the profile %q, and this certificate has %d", maxProfileNames, a.Profile, len(names))
	}
	for _, n := range names {
		if _, err := netip.ParseAddr(n); err == nil && a.Profile != "shortlived" {
			p.warnf(t.rng, `write profile = "shortlived" in the acme block`, "Let's Encrypt issues a certificate for the address %s only in the profile \"shortlived\"", n)
			return
		}
	}
}
