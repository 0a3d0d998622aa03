package parse

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

var jwtAlgorithms = []string{
	"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "HS256", "HS384", "HS512",
}

// jwtParser reads jwt blocks.
type jwtParser struct{ *Parser }

func (p jwtParser) block(c *hclsyntax.Block) {
	j := &config.JWT{Name: p.Name(c, "api"), Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("jwt %q", j.Name))
	source := sourceParser(p)
	j.Issuer = source.word(b, "issuer", func(v string) bool { return v != "" })
	j.Header = strings.ToLower(source.word(b, "header", syntax.IsToken))
	j.Cookie = source.word(b, "cookie", syntax.IsToken)
	p.audience(b, j)
	p.algorithms(b, j)
	p.keys(b, j)
	if e := b.Attr("require"); e != nil {
		p.EachOf(e, `"require"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
			for _, t := range p.Strs(value, what) {
				j.Require = append(j.Require, config.Pair{Name: key.Value, Value: t.Value})
			}
		})
	}
	source.require(b, "issuer", `"https://id.example.com"`)
	source.require(b, "audience", `"shop"`)
	source.require(b, "algorithms", `["RS256"]`)
	b.Done()
	if p.login(c, j.Name, b) {
		p.Config.JWTs = append(p.Config.JWTs, j)
	}
}

func (p jwtParser) audience(b *syntax.Body, j *config.JWT) {
	e := b.Attr("audience")
	if list, ok := e.(*hclsyntax.TupleConsExpr); ok && len(list.Exprs) == 0 {
		if !b.Has("require") {
			p.Warnf(e.Range(), `name your application, as in require = { client_id = "shop" }`,
				"%s accepts the tokens of every application of its issuer", b.What)
		}
	} else if e != nil {
		for _, t := range p.Strs(e, `"audience"`) {
			j.Audiences = append(j.Audiences, t.Value)
		}
	}
}

func (p jwtParser) algorithms(b *syntax.Body, j *config.JWT) {
	e := b.Attr("algorithms")
	if e == nil {
		return
	}
	for _, t := range p.Strs(e, `"algorithms"`) {
		i := slices.IndexFunc(jwtAlgorithms, func(a string) bool { return strings.EqualFold(a, t.Value) })
		switch {
		case i < 0:
			p.Errorf(t.Range, "write one of "+strings.Join(jwtAlgorithms, ", "), "%q is not an algorithm that signs tokens", t.Value)
		case len(j.Algorithms) > 0 && j.Shared() != (config.HmacBytes[jwtAlgorithms[i]] > 0):
			p.Errorf(t.Range, "keep those of one kind", "%s and %s need different kinds of keys", j.Algorithms[0], t.Value)
		default:
			j.Algorithms = append(j.Algorithms, jwtAlgorithms[i])
		}
	}
}

// keys reads where the keys come from.
func (p jwtParser) keys(b *syntax.Body, j *config.JWT) {
	const example = `"https://id.example.com/jwks"`
	remote, key, ca := b.Attr("jwks_url"), b.Attr("key"), b.Attr("ca")
	switch {
	case remote == nil && key == nil:
		b.Lacks([]string{"jwks_url", "key"}, "write jwks_url = "+example+`, or key = secret("NAME")`, "%s has no keys", b.What)
	case remote != nil && key != nil:
		p.Errorf(b.NameRange("key"), "delete one of them", "%s has both jwks_url and key", b.What)
	case key != nil:
		p.key(key, j)
	case j.Shared():
		p.Errorf(remote.Range(), `write key = secret("NAME")`, "%s needs a shared secret, which a URL must not publish", j.Algorithms[0])
	default:
		j.JWKSURL = sourceParser(p).url(b, "jwks_url", strings.Trim(example, `"`))
		if u, err := url.Parse(j.JWKSURL); err == nil && u.Scheme == "http" {
			if a, _ := netip.ParseAddr(u.Hostname()); !a.IsLoopback() && u.Hostname() != "localhost" {
				p.Warnf(remote.Range(), "use https", "anyone who can tamper with this connection can forge tokens")
			}
		}
	}
	if ca != nil {
		j.CA = p.authorities(ca)
		if !strings.HasPrefix(j.JWKSURL, "https://") {
			p.Errorf(b.NameRange("ca"), "delete it", `"ca" has no effect without a jwks_url with https`)
		}
	}
}

func (p jwtParser) key(e hclsyntax.Expression, j *config.JWT) {
	kind := secretKind{"a public key or a certificate in PEM", func(v string) bool { return (&config.JWT{Key: v}).PublicKey() != nil }}
	if j.Shared() {
		least := 0
		for _, a := range j.Algorithms {
			least = max(least, config.HmacBytes[a])
		}
		kind.is = fmt.Sprintf("a shared secret of at least %d bytes, and not in PEM", least)
		kind.fits = func(v string) bool { return len(v) >= least && !strings.Contains(v, "-----BEGIN") }
	}
	v, known, ok := p.confidential(e, `"key"`, kind)
	if ok && known && len(j.Algorithms) > 0 && !kind.fits(v) {
		p.Errorf(e.Range(), "", "the key for %s is %s", j.Algorithms[0], kind.is)
	}
	j.Key = v
}
