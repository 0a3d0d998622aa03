package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// FrontendTLS is how a frontend ends TLS.
type FrontendTLS struct {
	Ports        []uint16 // https (HTTP) or tls (TCP)
	Certificates []string // names in the certificate store; the first is for clients that ask for no name, or an unknown one
	StrictNames  bool     // such clients get an alert instead
	MinVersion   TLSVersion
	OldClients   bool                // ciphers without forward secrecy, or in CBC mode, are spoken too
	Clients      *ClientCertificates // nil: clients are not asked for theirs
	Redirect     bool                // what comes to the frontend's http ports is sent to the first of Ports

	// SiteCertificates are those of Certificates that only sites name.
	SiteCertificates []string

	// Of Redirect.
	RedirectStatus int    // 0: 308
	RedirectPort   uint16 // 0: the first of Ports, unless the client came through a port mapping
}

// TLSVersion is a version of the protocol.
type TLSVersion uint8

const (
	TLS12 TLSVersion = iota + 1 // with forward secrecy and authenticated ciphers only
	TLS13
	TLS10 // with OldClients alone
	TLS11
)

func (v TLSVersion) String() string {
	switch v {
	case TLS12:
		return "1.2"
	case TLS13:
		return "1.3"
	case TLS10:
		return "1.0"
	case TLS11:
		return "1.1"
	}
	return "unknown"
}

// CertificateUse is a place where a configuration names a certificate: a frontend, or else a backend.
type CertificateUse struct{ Frontend, Certificate, Backend string }

// Where names the place.
func (u CertificateUse) Where() string {
	if u.Frontend == "" {
		return fmt.Sprintf("backend %q", u.Backend)
	}
	return fmt.Sprintf("frontend %q", u.Frontend)
}

// CertificateUses returns every place where c names a certificate, in written order.
func (c *Config) CertificateUses() []CertificateUse {
	var uses []CertificateUse
	for _, f := range c.Frontends {
		if f.TLS == nil {
			continue
		}
		for _, name := range f.TLS.Certificates {
			uses = append(uses, CertificateUse{Frontend: f.Name, Certificate: name})
		}
	}
	for _, b := range c.Backends {
		if b.TLS != nil && b.TLS.Certificate != "" {
			uses = append(uses, CertificateUse{Backend: b.Name, Certificate: b.TLS.Certificate})
		}
		for _, s := range b.Servers {
			if s.Source != nil && s.Source.Access.Certificate != "" {
				uses = append(uses, CertificateUse{Backend: b.Name, Certificate: s.Source.Access.Certificate})
			}
		}
	}
	return uses
}

// ShowsClients reports whether a frontend of c shows this certificate to its clients.
func (c *Config) ShowsClients(certificate string) bool {
	return slices.ContainsFunc(c.Frontends, func(f *Frontend) bool { return f.TLS != nil && slices.Contains(f.TLS.Certificates, certificate) })
}

// describePorts writes what a frontend listens on: "http 80, https 443".
func describePorts(f *Frontend) string {
	var parts []string
	plain := texts(f.Ranges)
	if len(f.Ports) > 0 {
		plain = slices.Insert(plain, 0, joinPorts(f.Ports))
	}
	if len(plain) > 0 {
		parts = append(parts, fmt.Sprintf("%s %s", f.Mode, strings.Join(plain, ", ")))
	}
	if f.TLS != nil {
		word := "https"
		if f.Mode == TCP {
			word = "tls"
		}
		parts = append(parts, word+" "+joinPorts(f.TLS.Ports))
	}
	return strings.Join(parts, ", ")
}

// describeTLS returns the attributes of a frontend that concern TLS, for Diff.
func describeTLS(f *Frontend) []attribute {
	t := cmp.Or(f.TLS, &FrontendTLS{})
	own := slices.DeleteFunc(slices.Clone(t.Certificates), func(name string) bool { return slices.Contains(t.SiteCertificates, name) })
	attrs := []attribute{{"certificates", join(own)}, {"redirect", describeHTTPSRedirect(t)}}
	for _, a := range tlsOptionSettings.describe(t) {
		attrs = append(attrs, attribute{"tls " + a.name, textIf(f.TLS != nil, a.value)})
	}
	// Routes that inspect the first bytes of a connection wait for them so long.
	inspects := len(f.Passages) > 0 && f.Timeouts.Handshake != frontendTimeoutSettings.defaults().Handshake
	return append(attrs,
		attribute{"timeouts handshake", textIf(f.TLS != nil || inspects, shortDuration(f.Timeouts.Handshake))},
		attribute{"client_certificates", describeClients(f.TLS)})
}

func describeHTTPSRedirect(t *FrontendTLS) string {
	if !t.Redirect {
		return ""
	}
	return "https" +
		textIf(t.RedirectStatus != 0, fmt.Sprintf(" with status %d", t.RedirectStatus)) +
		textIf(t.RedirectPort != 0, fmt.Sprintf(" on port %d", t.RedirectPort))
}

// usualWithTLS reports whether an attribute differs only because a frontend has TLS now, or has it no more, with the default that comes with that.
func usualWithTLS(name, was, is string) bool {
	usual := map[string]string{"tls min_version": TLS12.String(), "tls strict_names": yes(false), "timeouts handshake": "10s"}[name]
	return usual != "" && (was == "" && is == usual || was == usual && is == "")
}
