package audit

import (
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// warnCoalescing reports frontends that choose a backend by the name in the TLS handshake. With
// HTTP/2 or HTTP/3, a browser uses one connection for all names of a certificate (RFC 9113, 9.1.1).
func (a *Audit) warnCoalescing() {
	const misdirected = 421 // It makes a browser open another connection.
	for _, f := range a.Config.Frontends {
		handled := slices.ContainsFunc(f.Routes, func(r *config.Route) bool { return r.Respond != nil && r.Respond.Status == misdirected })
		if f.Mode != config.HTTP || f.TLS == nil || f.NoHTTP2 && !f.HTTP3 || handled {
			continue
		}
		if first, names := a.routedNames(f); first != nil && shareCertificate(f.TLS.Certificates, names) {
			a.Warnf(a.Ranges[first], "use host instead of sni, or write http2 = false in the frontend",
				"route %q chooses its backend by sni. With HTTP/2, browsers use one connection for all names of a certificate, and reach the backend of the first name", first.Name)
		}
	}
}

// routedNames returns the first route of f that chooses a backend by sni, and the whole names that
// such routes compare it with.
func (a *Audit) routedNames(f *config.Frontend) (first *config.Route, names []string) {
	for _, r := range f.Routes {
		if r.Backend == "" && r.Split == nil && r.Map == "" {
			continue
		}
		bySNI := false
		for c := range r.When.Comparisons() {
			if c.Left.Field != config.FieldSNI || c.Op == config.Present || c.Op == config.Equal && c.Value == "" {
				continue // Whether a client has sent a name does not change with the site.
			}
			bySNI, names = true, append(names, c.Set...)
			if c.Op == config.Equal {
				names = append(names, c.Value)
			}
		}
		if m := a.Config.Map(r.Map); m != nil && m.Key.Field == config.FieldSNI && !m.ACME { // With acme, each name has its own.
			bySNI = true
			for _, e := range m.Entries {
				names = append(names, e.Key)
			}
		}
		if bySNI && first == nil {
			first = r
		}
	}
	slices.Sort(names)
	return first, slices.Compact(names)
}

// shareCertificate reports whether one of the names has its certificate in common with another
// name. The names of imported certificates are not known here, so only their number counts.
func shareCertificate(certificates, names []string) bool {
	imported, left := 0, names
	for _, c := range certificates {
		own := config.ManagedNames(c)
		if own == nil {
			imported++
			continue
		}
		covered := func(name string) bool {
			return slices.ContainsFunc(own, func(o string) bool { return config.HostCovers(o, name) })
		}
		if several := len(own) > 1 || own[0][0] == '*'; several && (len(names) == 0 || slices.ContainsFunc(names, covered)) {
			return true
		}
		left = slices.DeleteFunc(slices.Clone(left), covered)
	}
	return imported > 0 && (len(certificates) == 1 || slices.Contains(certificates, config.AnyCertificate) || len(left) > imported)
}
