package config

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// tls reads how a frontend ends TLS: its port words https and tls have been read, all else belongs to them.
func (p *parser) tls(b *body, f *Frontend, ports []uint16) {
	t := tlsOptionSettings.defaults()
	t.Ports, t.MinVersion = ports, TLS12
	word := "https"
	if f.Mode == TCP {
		word = "tls"
	}
	if e := b.attr("certificates"); e != nil {
		t.Certificates = p.certificates(e)
	} else if !p.sites.certify(f) {
		p.uncertified = append(p.uncertified, uncertified{f, b.nameRange(word), b.what})
	}
	if o := b.plain("tls_options"); o != nil {
		p.tlsVersions(o, t)
		tlsOptionSettings.read(o, t)
		o.done()
	}
	f.TLS = t
}

// certificates reads the names of imported and ordered certificates.
func (p *parser) certificates(e hclsyntax.Expression) (names []string) {
	for _, name := range p.strs(e, `"certificates"`) {
		if goodName(name.string) {
			names = append(names, name.string)
			continue
		}
		if ManagedNames(name.string) != nil {
			if managed, ok := p.managedCertificate(name); ok {
				names = append(names, managed)
			}
			continue
		}
		p.errorf(name.rng, "write the NAME of `skein cert import NAME`, not a host or a file: it has letters, digits, '-', '_' and '.'. To order one automatically, write \"acme:shop.example.com\"",
			"%q cannot be the name of a certificate", name.string)
	}
	return names
}

// tlsVersions reads which clients are spoken to. The profiles have the names, and the meaning, of Mozilla's recommendations.
func (p *parser) tlsVersions(o *body, t *FrontendTLS) {
	profile := "intermediate"
	if e := o.attr("profile"); e != nil {
		if v, ok := p.oneOf(e, `"profile"`, "modern", "intermediate", "old"); ok {
			profile = v
		}
	}
	versions := map[string]TLSVersion{"1.2": TLS12, "1.3": TLS13}
	switch profile {
	case "modern":
		t.MinVersion = TLS13
	case "old":
		t.MinVersion, t.OldClients = TLS10, true
		versions["1.0"], versions["1.1"] = TLS10, TLS11
	}
	e := o.attr("min_version")
	if e == nil {
		return
	}
	v, ok := p.str(e, `"min_version"`)
	version := versions[v]
	switch {
	case !ok:
	case version != 0 && profile == "modern" && version != TLS13:
		p.errorf(e.Range(), "delete one of them", `profile = "modern" permits only TLS 1.3`)
	case version != 0:
		t.MinVersion = version
	case v == "1.0" || v == "1.1":
		p.errorf(e.Range(), `write profile = "old" too: such clients need its ciphers. Other hosts between them and skein may be able to decrypt their connections`, `TLS %s needs profile = "old"`, v)
	default:
		p.errorf(e.Range(), `write min_version = "1.2" or "1.3"`, `"min_version" cannot be %q`, v)
	}
}

// noTLS reports the words that mean nothing where nothing ends TLS.
func (b *body) noTLS(mode Mode) {
	hint := "write https = 443 too, or delete it"
	b.tlsPort = "https = 443"
	if mode == TCP {
		b.tlsPort = "tls instead of tcp"
		hint = "write tls = 636 instead of tcp, or delete it"
	}
	for _, word := range []string{"certificates", "tls_options"} {
		b.misplaced(word, fmt.Sprintf("%q needs an https or tls port, and %s has none", word, b.what), hint)
	}
}

// redirectHTTPS reads redirect = "https" of a frontend, and what goes with it.
func (p *parser) redirectHTTPS(b *body, f *Frontend) {
	e := b.attr("redirect")
	if e == nil {
		for _, word := range []string{"redirect_status", "redirect_port"} {
			b.misplaced(word, fmt.Sprintf("%q needs a redirect", word), `write redirect = "https" too, or delete it`)
		}
		return
	}
	status, port := 0, 0
	if e := b.attr("redirect_status"); e != nil {
		status = p.redirectStatus(e, `"redirect_status"`)
	}
	if e := b.attr("redirect_port"); e != nil {
		port, _ = p.integer(e, `"redirect_port"`, 1, 65535)
	}
	v, ok := p.str(e, `"redirect"`)
	at := e.Range()
	switch {
	case !ok:
	case v != "https":
		p.errorf(at, `a frontend redirects to "https" only; in a route, write redirect = "/new"`, "%q is not a target for a frontend's redirect", v)
	case f.TLS == nil || len(f.TLS.Ports) == 0:
		p.errorf(at, "write https = 443 too; to send clients to another host, write a route with redirect = \"https://www.example.com/\"",
			`%s has no https port to redirect to`, b.what)
	case len(f.Ports) == 0:
		p.errorf(at, "write http = 80 too, or delete it", "%s has no http port to redirect from", b.what)
	default:
		f.TLS.Redirect, f.TLS.RedirectStatus, f.TLS.RedirectPort = true, status, uint16(port)
	}
}

// portRanges says where a frontend's ports were written, parallel to Ports and to TLS.Ports.
type portRanges struct{ plain, tls []hcl.Range }

// backendTLS reads how the servers of a backend are spoken to in TLS.
func (p *parser) backendTLS(parent *body) *BackendTLS {
	b := parent.plain("tls")
	if b == nil {
		return nil
	}
	t := backendTLSSettings.defaults()
	if e := b.attr("name"); e != nil {
		v, text, _ := p.textOf(e, `"name"`)
		p.warnPlaceholders(v, text, e.Range(), groupsAreMistakes)
		if t.ByHost = text != nil; !t.ByHost {
			t.Name = v
		} else if v != "${host}" {
			p.errorf(e.Range(), `write name = "${host}", and change the host with rewrite in the route`, `"name" can be a name or "${host}"`)
		} else if parent.has("proxy_protocol") {
			p.errorf(e.Range(), "write one name, or delete proxy_protocol", `name = "${host}" does not work with proxy_protocol`)
		}
	}
	if e := b.attr("profile"); e != nil {
		v, ok := p.str(e, `"profile"`)
		if t.Old = v == "old"; ok && !t.Old && v != "intermediate" {
			p.errorf(e.Range(), `write "intermediate" or "old"`, "%q is not a profile for servers", v)
		}
	}
	if e := b.attr("ca"); e != nil {
		t.CA = p.authorities(e)
	}
	backendTLSSettings.read(b, t)
	if t.Unchecked && t.CA != "" {
		p.errorf(b.valueRange("verify"), "delete one of them", `"ca" has no effect with verify = false`)
	}
	if t.Unchecked && b.has("verify_name") {
		p.errorf(b.valueRange("verify_name"), "delete one of them", `"verify_name" has no effect with verify = false`)
	}
	if e := b.attr("certificate"); e != nil {
		if v, ok := p.str(e, `"certificate"`); ok {
			if !goodName(v) {
				p.errorf(e.Range(), "write the NAME of `skein cert import NAME`, which stores it with its key", "%q cannot be the name of a certificate", v)
			}
			t.Certificate = v
		}
	}
	b.done()
	return t
}
