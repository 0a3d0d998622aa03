package audit

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// maxProfileNames is how many names Let's Encrypt permits in the profiles "tlsserver" and
// "shortlived".
const maxProfileNames = 25

// exampleDomains are those of RFC 2606, at which Let's Encrypt accepts no contact.
var exampleDomains = []string{"example.com", "example.net", "example.org"}

// warnOfLetsEncryptRules warns of accounts and certificates that Let's Encrypt will refuse, also on
// its staging server. These are no errors, because the authority can change its rules.
func (a *Audit) warnOfLetsEncryptRules() {
	if a.Config.ACME == nil {
		return
	}
	u, err := url.Parse(a.Config.ACME.Directory)
	if err != nil || !strings.HasSuffix(u.Hostname(), ".api.letsencrypt.org") {
		return
	}
	for _, t := range a.Contacts {
		domain := strings.ToLower(t.Value[strings.LastIndexByte(t.Value, '@')+1:])
		if slices.Contains(exampleDomains, domain) {
			a.Warnf(t.Range, "write your own address, or delete contact",
				"Let's Encrypt refuses a contact at %s, so no certificate can be ordered", domain)
		}
	}
	for _, t := range a.Managed {
		a.warnOfRefusedNames(t)
	}
}

func (a *Audit) warnOfRefusedNames(t syntax.Text) {
	profile, names := a.Config.ACME.Profile, config.ManagedNames(config.ManagedName(t.Value))
	if len(names) > maxProfileNames && (profile == "tlsserver" || profile == "shortlived") {
		a.Warnf(t.Range, "write several certificates: a client gets the one with the name that it asks for",
			"Let's Encrypt permits %d names in the profile %q, and this certificate has %d", maxProfileNames, profile, len(names))
	}
	for _, name := range names {
		if _, err := netip.ParseAddr(name); err == nil && profile != "shortlived" {
			a.Warnf(t.Range, `write profile = "shortlived" in the acme block`,
				"Let's Encrypt issues a certificate for the address %s only in the profile \"shortlived\"", name)
			return
		}
		_, parent, _ := strings.Cut(name, ".")
		if wildcard := "*." + parent; wildcard != name && slices.Contains(names, wildcard) {
			a.Warnf(t.Range, fmt.Sprintf("delete %s from the certificate's names", name),
				"Let's Encrypt refuses a certificate that has both %s and %s, which covers it", name, wildcard)
			return
		}
	}
}
