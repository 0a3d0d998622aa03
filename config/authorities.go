package config

import (
	"crypto/x509"
	"encoding/pem"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

const beginCertificate = "-----BEGIN CERTIFICATE-----"

// authorities reads the value of a ca: certificates in PEM. crypto/x509 passes over those that it cannot read without a word, so they are named here.
func (p *parser) authorities(e hclsyntax.Expression) string {
	ca, _ := p.str(e, `"ca"`)
	read := 0
	for block, rest := pem.Decode([]byte(ca)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" || len(block.Headers) > 0 {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			read++
		}
	}
	hint := "write the certificate itself, in PEM: ca = <<EOT, its lines from -----BEGIN CERTIFICATE----- on, and EOT"
	switch {
	case strings.Contains(ca, " "+beginCertificate), strings.Contains(ca, "\t"+beginCertificate):
		hint = "do not indent the lines of a certificate, or indent all lines alike and write ca = <<-EOT"
	case strings.Contains(ca, "-"+beginCertificate):
		hint = "write " + beginCertificate + " on a line of its own"
	case read > 0:
		hint = "copy the whole certificate again"
	}
	switch written := strings.Count(ca, beginCertificate); {
	case read == 0:
		p.errorf(e.Range(), hint, `"ca" has no certificate`)
	case read < written:
		p.warnf(e.Range(), hint, `%d of the %d certificates in "ca" cannot be read; skein trusts only the others`, written-read, written)
	}
	return ca
}
