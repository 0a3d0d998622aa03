package nginx

import (
	"net"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// tls converts the directives `proxy_ssl_...`. nginx verifies no certificate unless it is told to.
func (p passage) tls() *draft.Block {
	t := &draft.Block{Kind: "tls", Bare: true}
	verifies := p.setting("ssl_verify").arg(1) == "on"
	if verifies || p.setting("ssl_server_name").arg(1) == "on" {
		if name := p.tlsName(); name != nil {
			t.Set("name", name.String())
		}
	}
	if file := p.setting("ssl_certificate"); file.arg(1) != "" {
		if name := p.r.certificate(file, draft.Certificate{Key: p.setting("ssl_certificate_key").arg(1), Client: true}); name != "" {
			t.Set("certificate", draft.Quote(name))
		}
	}
	if d := p.setting("ssl_protocols"); d.name() != "" && d.args() != "TLSv1.2 TLSv1.3" {
		p.r.note(d, draft.Changed, "skein offers servers TLS 1.2 and 1.3", "`profile = \"old\"` in the `tls` block adds older versions")
	}
	if !verifies {
		t.Set("verify", "false")
		p.r.note(p.pass, draft.Changed, "nginx does not verify the servers' certificate, so the new file has `verify = false`", "delete that if they have a certificate that this host trusts")
	} else if ca := p.setting("ssl_trusted_certificate"); ca.name() != "" {
		if pem, err := p.r.readFile(ca.arg(1), ca); err == nil {
			t.Set("ca", draft.Heredoc(strings.TrimSpace(string(pem))))
		} else {
			p.r.note(ca, draft.Decide, draft.Unreadable(ca.arg(1), err)+": the authorities that this host trusts are used instead", "put its text into `ca` of the `tls` block")
		}
	}
	return t
}

// tlsName returns the name that servers are asked for. It is nil for the name in their address.
func (p passage) tlsName() draft.Text {
	d := p.setting("ssl_name")
	name := strings.ReplaceAll(d.arg(1), "$server_name", p.serverName())
	_, keepsHost := p.sentHost(p.at, "")
	switch {
	case name == "" || name == "$proxy_host":
		return draft.Plain(p.upstream.arg(1))
	case !strings.Contains(name, "$"):
		if host, _, err := net.SplitHostPort(name); err == nil {
			name = host
		}
		return draft.Plain(name)
	case p.stream && name == "$ssl_server_name", keepsHost && (name == "$host" || name == "$http_host"):
		return draft.Value("host")
	}
	p.r.note(d, draft.Decide, "the name can only be a constant, or the Host that servers get", "write `name` in the `tls` block")
	return nil
}

// certificate notes the command that imports a certificate, and returns its name. That is empty if
// the file depends on the request. c has all but the name and the chain.
func (r *reader) certificate(d directive, c draft.Certificate) string {
	file := d.arg(1)
	if strings.Contains(file+c.Key, "$") {
		r.note(d, draft.Decide, "skein chooses a certificate by its names, and not by a variable", "import each one with `skein cert import`, and write their names")
		return ""
	}
	c.Name, c.Chain = stem(file), file
	return r.draft.Certificate(place(d), orElse(d.written, strings.Join(d.words, " ")), c)
}
