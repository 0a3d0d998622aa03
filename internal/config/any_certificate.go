package config

import "slices"

// AnyCertificate stands for all imported certificates that suit a server, except for those whose
// file has been deleted. It is no certificate itself, so CertificateUses leaves it out.
const AnyCertificate = "*"

// TakesAny reports whether the frontend or one of its sites has AnyCertificate. t may be nil.
func (t *FrontendTLS) TakesAny() bool {
	return t != nil && slices.Contains(t.Certificates, AnyCertificate)
}

// WithImported returns t with the names in the place of AnyCertificate. A certificate that is also
// named keeps its own place, and its site.
func (t *FrontendTLS) WithImported(names []string) *FrontendTLS {
	at := slices.Index(t.Certificates, AnyCertificate)
	if at < 0 {
		return t
	}
	named := make(map[string]bool, len(t.Certificates))
	for _, name := range t.Certificates {
		named[name] = true
	}
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return named[name] })
	with := *t
	with.Unnamed = others
	with.Certificates = slices.Concat(t.Certificates[:at], others, t.Certificates[at+1:])
	with.SiteCertificates = slices.DeleteFunc(slices.Clone(t.SiteCertificates), func(name string) bool { return name == AnyCertificate })
	return &with
}

// TakesAnyCertificate reports whether a frontend or a site of c has AnyCertificate. c may be nil.
func (c *Config) TakesAnyCertificate() bool {
	return c != nil && slices.ContainsFunc(c.Frontends, func(f *Frontend) bool { return f.TLS.TakesAny() })
}

// WithImported is that method of FrontendTLS for all frontends.
func (c *Config) WithImported(names []string) *Config {
	with := *c
	with.Frontends = slices.Clone(c.Frontends)
	named := map[string]bool{}
	for _, use := range c.CertificateUses() {
		named[use.Certificate] = true
	}
	for i, f := range c.Frontends {
		if f.TLS.TakesAny() {
			t := f.TLS.WithImported(names)
			t.NamedElsewhere = slices.DeleteFunc(slices.Clone(t.Unnamed), func(name string) bool { return !named[name] })
			with.Frontends[i] = new(*f)
			with.Frontends[i].TLS = t
		}
	}
	return &with
}

// NamedCertificates returns the certificates of a site without AnyCertificate.
func (s *Site) NamedCertificates() []string {
	if !slices.Contains(s.Certificates, AnyCertificate) {
		return s.Certificates
	}
	return slices.DeleteFunc(slices.Clone(s.Certificates), func(name string) bool { return name == AnyCertificate })
}
