package config

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// proxies reads whose connections begin with a PROXY header.
func (p *parser) proxies(b *body) []string {
	if e := b.attr("proxy_protocol"); e != nil {
		if l, ok := unwrap(e).(*hclsyntax.LiteralValueExpr); ok && l.Val.Type() == cty.Bool {
			p.errorf(e.Range(), `write list "proxies" { cidrs = ["198.51.100.7"] }, and proxy_protocol = "proxies"`, `"proxy_protocol" must be the name of a list with the proxies that send the header, not %s`, p.written(e))
			return nil
		}
	}
	return p.lists(b, "proxy_protocol")
}
