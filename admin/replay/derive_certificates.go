package replay

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Certificate is what is known of an imported certificate.
type Certificate struct {
	Names      []string // of its valid classical chains
	SelfSigned bool
}

func importedCertificates(v *state.View) map[string]Certificate {
	all := map[string]Certificate{}
	for _, stored := range v.Certificates {
		var c Certificate
		for _, p := range stored.ServedAt(time.Now()) {
			if info, err := cert.InfoOf(p.Chain); err == nil && info.ValidAt(time.Now()) && !certkind.IsPostQuantum(p.Algorithm) {
				c = Certificate{append(c.Names, info.Names...), c.SelfSigned || info.SelfSigned}
			}
		}
		all[stored.Name] = c
	}
	return all
}

// certificateNames has the certificates of a listener by the hosts that they are valid for.
type certificateNames struct {
	byHost   map[string][]string
	opaque   []string        // These are imported, and their hosts are not known.
	reserved map[string]bool // Only sites name these.
	last     map[string]bool // "*" stands for these, and something else names them.
	imported map[string]Certificate
	sites    config.SiteIndex
}

func namesAt(s *side, l *listener, imported map[string]Certificate) (n certificateNames) {
	f := s.fronts[l.name()]
	if f == nil || f.TLS == nil || !l.TLS {
		return n
	}
	n = certificateNames{byHost: map[string][]string{}, reserved: map[string]bool{}, imported: imported, sites: config.IndexSites(f.Sites())}
	for _, name := range f.TLS.SiteCertificates {
		n.reserved[name] = true
	}
	n.last = map[string]bool{}
	for _, name := range f.TLS.NamedElsewhere {
		n.last[name] = true
	}
	for _, name := range f.TLS.Certificates {
		hosts := config.ManagedNames(name)
		if c, known := imported[name]; known {
			hosts = c.Names
		} else if hosts == nil {
			n.opaque = append(n.opaque, name)
		}
		for _, host := range hosts {
			if strings.Contains(host, ":") {
				host = "[" + host + "]"
			}
			n.byHost[strings.ToLower(host)] = append(n.byHost[strings.ToLower(host)], name)
		}
	}
	return n
}

// of returns the valid certificate that a host gets, or "". The order is that of the engine. With
// guess, the result is an opaque certificate that the host's site or its frontend names.
func (n certificateNames) of(host string) (name string, guess bool) {
	_, parent, _ := strings.Cut(host, ".")
	valid := slices.Concat(n.byHost[host], n.byHost["*."+parent])
	site := n.sites.Of([]byte(host))
	own := func(name string) bool { return site != nil && slices.Contains(site.Certificates, name) }
	for _, named := range []func(string) bool{own, func(name string) bool { return !n.reserved[name] && !n.last[name] }} {
		if i := slices.IndexFunc(valid, named); i >= 0 {
			return valid[i], false
		}
		if i := slices.IndexFunc(n.opaque, named); i >= 0 {
			return n.opaque[i], true
		}
	}
	if len(valid) > 0 {
		ofOtherSite := slices.IndexFunc(valid, func(name string) bool { return n.reserved[name] })
		return valid[max(ofOtherSite, 0)], false
	}
	return "", false
}

// private reports whether clients accept a certificate only after they were told to.
func (n certificateNames) private(name string) bool {
	return config.IsLocal(name) || n.imported[name].SelfSigned
}

// tryCertificate reports a host that is still served, and whose clients would refuse its
// certificate.
func (d *derivation) tryCertificate(m *move, host string, names [2]certificateNames) {
	had, guessed := names[0].of(host)
	if had == "" {
		return
	}
	has, guess := names[1].of(host)
	if has == had && !guess && names[0].private(had) == names[1].private(has) {
		return
	}
	old, next := d.before.rulesFor(m.before.name(), host), d.after.rulesFor(m.before.name(), host)
	if m.after != nil {
		next = d.after.rulesFor(m.after.name(), host)
	} else if next.front.TLS != nil {
		return // The frontend has moved, and is tried at its new place.
	}
	if !d.staysServed(host, old, next) {
		return
	}
	f := document.EffectFinding{Kind: document.EffectCertificateLost, Cause: fmt.Sprintf("it currently has certificate %q", had)}
	dropped := func(name string) bool { return !names[0].reserved[name] && !slices.Contains(names[1].opaque, name) }
	switch {
	case guess && (has != had || !names[0].reserved[had] && slices.ContainsFunc(names[0].opaque, dropped)), guessed && old.pattern == "" && has == "":
		f.Kind, f.What = document.EffectUnknown, "it is unknown whether the host keeps a valid certificate"
		f.Cause = "only the cluster has the names in imported certificates"
	case has == "":
		f.What = "would get no valid certificate"
	case names[1].private(has) && !names[0].private(had):
		f.What = fmt.Sprintf("would get certificate %q, which no public CA has signed", has)
	default:
		return
	}
	f.Name, f.Example = f.Kind.Of(host), newRequest(m.before, host, "/").example(nil, nil)
	d.report(f)
}

// staysServed reports whether a host has a route or a backend in both revisions. One whose site is
// removed needs no certificate any more, whatever else would answer for it.
func (d *derivation) staysServed(host string, old, next hostRules) bool {
	if old.pattern != "" {
		return len(next.pattern) >= len(old.pattern) || next.pattern == host || d.shareServers(old.backends(), next.backends()) && next.pattern != ""
	}
	for _, r := range next.routes {
		if r.Map != "" && d.before.entriesOf(r.Map)[host] != "" {
			return d.after.entriesOf(r.Map)[host] != ""
		}
	}
	return next.pattern != "" || next.rest && next.front.Backend != "" || slices.ContainsFunc(next.routes, func(r *config.Route) bool { return forwards(r) && r.Map == "" })
}
