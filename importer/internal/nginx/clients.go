package nginx

import (
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// proof is what a server wants to see of its clients. Servers with the same one are alike.
type proof struct{ mode, authority, revoked string }

func (s *site) proof() (p proof, wanted bool) {
	if p.mode = s.said("ssl_verify_client").arg(1); p.mode == "" || p.mode == "off" {
		return proof{}, false
	}
	p.authority, p.revoked = s.said("ssl_client_certificate").arg(1), s.said("ssl_crl").arg(1)
	return p, true
}

// clientCertificates has a frontend ask for certificates as `ssl_verify_client` does: all clients, or those of some names. A server whose clients cannot be
// asked so is closed.
func (r *reader) clientCertificates(sites []*site) *draft.Block {
	var asked proof
	var asking directive
	var names []string
	all := true
	for _, s := range sites {
		p, wanted := s.proof()
		if !wanted {
			all = false
			continue
		}
		verify := s.said("ssl_verify_client")
		if p.authority == "" {
			s.closed = true
			r.note(verify, draft.Decide, "no CA file for client certificates is given: no client gets access", "write `client_certificates` with `ca`")
			continue
		}
		if _, err := r.readFile(p.authority, verify); err != nil {
			s.closed = true
			r.note(verify, draft.Decide, draft.Unreadable(p.authority, err)+": no client gets access", "import on the host that has it, or write `client_certificates` with its text")
			continue
		}
		if err := r.unusableCRL(s.said("ssl_crl")); err != nil {
			s.closed = true
			r.note(s.said("ssl_crl"), draft.Decide, err.Error()+": no client gets access", "create a CRL of version 2, and import again")
			continue
		}
		if asked == (proof{}) {
			asked, asking = p, verify
		}
		if p != asked {
			s.closed = true
			r.note(verify, draft.Decide, "all clients of a frontend need certificates of the same authorities: no client gets access here", "write a separate frontend for these names, with another address")
			continue
		}
		s.proving = true
		if more := s.said("ssl_trusted_certificate"); more.name() != "" && more.arg(1) != p.authority {
			r.note(more, draft.Changed, "skein does not accept the clients of these authorities", "add its text to `ca` of `client_certificates`")
		}
		if p.mode == "optional_no_ca" {
			r.note(verify, draft.Changed, "skein refuses the certificates of other authorities", "")
		}
		for _, n := range s.names {
			switch kindOf(n) {
			case whole, starInFront:
				if n = strings.ToLower(n); strings.HasPrefix(n, ".") {
					names = append(names, n[1:])
					n = "*" + n
				}
				if n != "_" && n != "" && !slices.Contains(names, n) {
					names = append(names, n)
				}
			default:
				all = false
			}
		}
	}
	if asked == (proof{}) {
		return nil
	}
	authority, _ := r.readFile(asked.authority, asking)
	b := &draft.Block{Kind: "client_certificates"}
	b.Set("ca", draft.Heredoc(strings.TrimSpace(string(authority))))
	if all = all && !slices.ContainsFunc(sites, func(s *site) bool { return s.closed }); !all && len(names) > 0 {
		b.Set("names", draft.OneOrList(names))
	}
	for _, s := range sites {
		s.proving = s.proving && !all
		if _, wanted := s.proof(); !wanted && asked.mode == "on" {
			for _, own := range s.names {
				if slices.ContainsFunc(names, func(n string) bool { return n != "*."+own && covers(n, own) }) {
					r.note(asking, draft.Decide, "its wildcard also has "+own+", where skein refuses clients without a certificate too", "write the exact `names` in `client_certificates`")
				}
			}
		}
		if s.proving && (len(names) == 0 || slices.ContainsFunc(s.names, func(n string) bool { return kindOf(n) > starInFront })) {
			s.closed = true
			r.note(s.said("ssl_verify_client"), draft.Decide, "clients are asked for certificates only by names: no client gets access here", "write the names instead of an expression")
		}
	}
	if asked.mode != "on" {
		b.Set("required", "false")
	}
	if asked.revoked != "" {
		if !filepath.IsAbs(asked.revoked) {
			asked.revoked, _ = filepath.Abs(filepath.Join(filepath.Dir(r.top), asked.revoked))
		}
		b.Set("revoked", draft.Quote(asked.revoked))
		r.note(sites[0].said("ssl_crl"), draft.Changed, asked.revoked+" must exist on every node", "")
	}
	return b
}

// unusableCRL returns why skein would refuse the file of an `ssl_crl`, if that is on this host.
func (r *reader) unusableCRL(d directive) error {
	if d.name() == "" {
		return nil
	}
	text, _ := r.readFile(d.arg(1), d) // The report says that it must exist.
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseRevocationList(block.Bytes); err != nil && block.Type == "X509 CRL" {
			return err
		}
	}
	return nil
}
