package filesync

import (
	"errors"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state/cert"
)

// expiredWarning returns the warning about a certificate file that has expired, or nil if err is
// another error. Such a file is often what a closed site has left in a directory.
func expiredWarning(path string, err error) config.Diagnostics {
	if refusal, ok := errors.AsType[*cert.Error](err); !ok || refusal.Expired.IsZero() {
		return nil
	}
	return config.Diagnostics{{
		Severity: config.Warning, Pos: config.Pos{File: path, Line: 1, Column: 1}, Summary: err.Error(),
		Hint: "renew it, or delete the file if no site needs it",
	}}
}

// unusedAndExpired returns that warning if the running configuration does not name the certificate.
// A new configuration that names it is judged by itself.
func (a *attempt) unusedAndExpired() config.Diagnostics {
	s, isCertificate := a.source.(certificate)
	warning := expiredWarning(a.result.Path, a.readError)
	if !isCertificate || warning == nil || a.view.Config != nil && usesCertificate(a.view.Config, s.Name) {
		return nil
	}
	return warning
}

func usesCertificate(c *config.Config, name string) bool {
	return slices.ContainsFunc(c.CertificateUses(), func(u config.CertificateUse) bool { return u.Certificate == name })
}
