package parse

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/overlap"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// routeProtocols are the values of a route's protocol. Each connection has exactly one of them.
var routeProtocols = []string{"http", "tls", "ssh", "silent", "other"}

// passageForTLS reports whether r is written for clients of TLS.
func passageForTLS(r *config.Passage) bool {
	return r.ReadsBytes() && !config.PassageInspects(r) || slices.Contains(r.Protocols, "tls")
}

// readInspection reads the words by which a route tells protocols apart.
func readInspection(p *Parser, b *syntax.Body, f *config.Frontend, r *config.Passage) {
	if e := b.Attr("protocol"); e != nil {
		for _, t := range p.Strs(e, `"protocol"`) {
			switch {
			case !slices.Contains(routeProtocols, t.Value):
				p.Errorf(t.Range, syntax.DidYouMean(t.Value, routeProtocols, "write prefix for other protocols, or one of"), "%q is not a value of \"protocol\"", t.Value)
			case t.Value == "silent" && f.TLS != nil:
				p.Errorf(t.Range, "use a frontend with only tcp ports", "on a port that terminates TLS, the client must send first")
			case t.Value == "tls" && f.Mode == config.HTTP:
				p.Errorf(t.Range, "write sni for the names that are passed on", "this route would take all clients of the https port")
			}
			r.Protocols = append(r.Protocols, t.Value)
		}
	}
	inHex := stepParser{p}.optional(b, "hex")
	if e := b.Attr("prefix"); e != nil {
		for _, t := range p.Strs(e, `"prefix"`) {
			if inHex != nil && *inHex {
				decoded, err := hex.DecodeString(strings.Join(strings.Fields(t.Value), ""))
				if err != nil {
					p.Errorf(t.Range, `write two digits for each byte, as in "03 00"; or delete hex`, "%q is not hexadecimal", t.Value)
					continue
				}
				t.Value = string(decoded)
			}
			if t.Value == "" || len(t.Value) > limits.PrefixBytes {
				p.Errorf(t.Range, "write the first bytes that a client sends", "a prefix has 1 to %d bytes, not %d", limits.PrefixBytes, len(t.Value))
			}
			r.Prefixes = append(r.Prefixes, t.Value)
		}
	} else if inHex != nil {
		p.Errorf(b.NameRange("hex"), "delete it", `"hex" has no effect without a prefix`)
	}
	if b.Has("protocol") && b.Has("prefix") || config.PassageInspects(r) && (b.Has("sni") || b.Has("alpn")) {
		p.Errorf(b.Header, "write a route for each", "%s can match by protocol, by prefix, or by sni and alpn, but only by one of these", b.What)
	}
	if _, byMap := mapCall(b); byMap && config.PassageInspects(r) {
		p.Errorf(b.ValueRange("backend"), `write sni = "*" in the place of protocol or prefix`, "only a route with sni or alpn has a name to look up in a map")
	}
}

// passageHides reports whether r matches every connection that a later route matches.
func passageHides(r *config.Passage, later *config.Passage) bool {
	same := func(a, b string) bool { return a == b }
	switch {
	case config.NotesOfPassage(r).Passes, r.When != nil, !later.ReadsBytes():
		return false
	case len(r.Prefixes) > 0:
		return overlap.Within(r.Prefixes, later.Prefixes, func(outer, inner string) bool { return strings.HasPrefix(inner, outer) })
	case len(r.Protocols) > 0 && config.PassageInspects(later):
		return overlap.Within(r.Protocols, later.Protocols, same)
	case len(r.Protocols) > 0:
		return passageForTLS(r)
	}
	return !config.PassageInspects(later) && overlap.Within(r.SNI, later.SNI, sniCovers) && overlap.Within(r.ALPN, later.ALPN, same)
}
