package parse

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// clientCertificates reads what a frontend asks of its clients' certificates.
func (p *Parser) clientCertificates(parent *syntax.Body, f *config.Frontend) {
	if f.TLS == nil {
		parent.Misplaced("client_certificates", fmt.Sprintf(`"client_certificates" needs a port that terminates TLS, and %s has none`, parent.What), "write https = 443 too, or delete it")
		return
	}
	b := parent.Plain("client_certificates")
	if b == nil {
		return
	}
	c := &config.ClientCertificates{}
	if e := b.Attr("ca"); e != nil {
		c.CA = p.authorities(e)
	} else {
		p.Errorf(b.Header, "write the certificate of the CA that issues your clients' certificates: ca = <<EOT, its lines in PEM, and EOT", "%s has no ca", b.What)
	}
	if e := b.Attr("required"); e != nil {
		v, ok := p.Boolean(e, `"required"`)
		c.Optional = ok && !v
	}
	if e := b.Attr("names"); e != nil {
		for _, t := range p.Strs(e, `"names"`) {
			if name, ok := p.sni(t); ok {
				c.Names = append(c.Names, name)
			}
		}
	}
	if e := b.Attr("revoked"); e != nil {
		if v, ok := p.Str(e, `"revoked"`); ok && p.revocationLists(syntax.Text{Value: v, Range: e.Range()}) {
			c.Revoked = v
		}
	}
	b.Done()
	if f.Mode == config.TCP && len(f.Ports) > 0 && !c.Optional {
		p.Errorf(b.Header, "delete tcp, or write required = false", "%s also has a tcp port, on which clients cannot present a certificate", parent.What)
	}
	f.TLS.Clients = c
}

// revocationLists checks what names revocation lists, or is some.
func (p *Parser) revocationLists(t syntax.Text) bool {
	if strings.HasPrefix(t.Value, "/") {
		return true
	}
	found := false
	for block, rest := pem.Decode([]byte(t.Value)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "X509 CRL" {
			continue
		}
		found = true
		if _, err := x509.ParseRevocationList(block.Bytes); err != nil {
			p.Errorf(t.Range, "use a CRL of version 2; `openssl ca -gencrl` makes one if its configuration has a crlnumber", `"revoked" has a CRL that cannot be read: %v`, err)
			return false
		}
	}
	if found {
		return true
	}
	p.Errorf(t.Range, `write the absolute path of a file that each node has, as in "/etc/skein/clients.crl", or the list itself in PEM`, `"revoked" is neither a file nor a revocation list`)
	return false
}

// wantsCertificate reads whether a route is for clients with a certificate alone.
func (p *Parser) wantsCertificate(b *syntax.Body, f *config.Frontend) bool {
	e := b.Attr("client_certificate")
	if e == nil {
		return false
	}
	v, ok := p.Boolean(e, `"client_certificate"`)
	if ok && v {
		p.certificateKnown(e.Range(), f)
	}
	return ok && v
}

// certificateKnown reports a use of clients' certificates in a frontend that asks for none.
func (p *Parser) certificateKnown(at hcl.Range, f *config.Frontend) {
	if f != nil && (f.TLS == nil || f.TLS.Clients == nil) {
		p.Errorf(at, "write client_certificates { ca = ... } in the frontend", "frontend %q does not ask clients for a certificate", f.Name)
	}
}

// certificatePart reads client_certificate.subject and the like.
func (p *Parser) certificatePart(e *hclsyntax.ScopeTraversalExpr) (config.Operand, bool) {
	o := config.Operand{Field: config.FieldCertificate}
	if len(e.Traversal) == 2 {
		if step, ok := e.Traversal[1].(hcl.TraverseAttr); ok {
			o.Name = step.Name
		}
	}
	for _, w := range config.CertificateWords {
		if o.Name == w {
			p.certificateKnown(e.Range(), p.inFrontend)
			return o, true
		}
	}
	hint := "write for example client_certificate.subject; the parts are " + strings.Join(config.CertificateWords, ", ")
	if o.Name != "" {
		hint = syntax.DidYouMean(o.Name, config.CertificateWords, "there are")
	}
	p.Errorf(e.Range(), hint, "this is not a part of a client's certificate")
	return o, false
}
