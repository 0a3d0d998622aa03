package parse

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// loginBlocks are the kinds of blocks that auth can name. They share their names.
var loginBlocks = []string{"userlist", "forward_auth", "jwt"}

// loginBlock is a block that auth can name.
type loginBlock struct {
	kind, name string
	header     hcl.Range
}

// login enters the block c, whose body is b. It reports whether the name is one that auth can use.
func (p *Parser) login(c *hclsyntax.Block, name string, b *syntax.Body) bool {
	if name == expand.NoUsers {
		p.Errorf(c.LabelRanges[0], "", `use another name: auth = "none" means access without authentication`)
	}
	if name == "" || !p.unique(c, name, c.Type) {
		return false
	}
	p.logins = append(p.logins, loginBlock{c.Type, name, b.Header})
	return true
}

// validateLoginNames reports names that auth could not tell apart.
func (p *Parser) validateLoginNames() {
	for _, names := range p.issuerChoices {
		p.validateIssuerChoice(names)
	}
	first := map[string]loginBlock{}
	for _, kind := range loginBlocks {
		for _, l := range p.logins {
			if o, taken := first[l.name]; l.kind == kind && taken {
				hint := fmt.Sprintf("rename one of them, because auth uses both names; the %s is in %s", o.kind, p.Where(o.header))
				p.Errorf(l.header, hint, "there is also a %s %q", o.kind, l.name)
			} else if l.kind == kind {
				first[l.name] = l
			}
		}
	}
}

// auth reads who may come.
func (p *Parser) auth(b *syntax.Body) string {
	e := b.Attr("auth")
	if e == nil {
		return ""
	}
	written := p.Strs(e, `"auth"`)
	var names []string
	for _, t := range written {
		if t.Value != expand.NoUsers {
			p.refer(toUserlist, t, b.What)
		}
		names = append(names, t.Value)
	}
	if len(written) > 1 {
		p.issuerChoices = append(p.issuerChoices, written)
	}
	return strings.Join(names, config.LoginSeparator)
}

// validateIssuerChoice checks an auth with several names. The token decides which block judges it.
func (p *Parser) validateIssuerChoice(names []syntax.Text) {
	var earlier []*config.JWT
	for _, t := range names {
		i := slices.IndexFunc(p.Config.JWTs, func(j *config.JWT) bool { return j.Name == t.Value })
		if i < 0 {
			p.Errorf(t.Range, "name one authentication block, or only jwt blocks", `"auth" has several names, and %q is no jwt block`, t.Value)
			continue
		}
		j := p.Config.JWTs[i]
		for _, o := range earlier {
			if o.Issuer == j.Issuer && o.Header == j.Header && o.Cookie == j.Cookie {
				p.Errorf(t.Range, "write one block with all audiences", "jwt %q would also match every token of %q, because their issuer is the same", o.Name, j.Name)
			}
		}
		earlier = append(earlier, j)
	}
}

const (
	forwardAuthTimeout = 5 * time.Second
	mostCopied         = limits.CopiedHeaders
)

func (p *Parser) forwardAuth(c *hclsyntax.Block) {
	a := &config.ForwardAuth{Name: p.Name(c, "portal"), Timeout: forwardAuthTimeout, Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("forward_auth %q", a.Name))
	if e := b.Attr("url"); e != nil {
		if v, ok := p.Str(e, `"url"`); ok {
			u, err := url.Parse(v)
			if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.Fragment != "" {
				p.Errorf(e.Range(), `write url = "http://198.51.100.40:9091/api/verify"`, "%q is not the URL of a service", v)
			}
			a.URL = v
		}
	} else {
		p.Errorf(b.Header, `write url = "http://198.51.100.40:9091/api/verify"`, "%s has no url", b.What)
	}
	if e := b.Attr("copy_headers"); e != nil {
		for _, name := range p.Strs(e, `"copy_headers"`) {
			if p.HeaderName(name) {
				a.CopyHeaders = append(a.CopyHeaders, name.Value)
			}
		}
		if len(a.CopyHeaders) > mostCopied {
			p.Errorf(e.Range(), "", "%s copies %d headers, more than %d", b.What, len(a.CopyHeaders), mostCopied)
		}
	}
	b.Timeout("timeout", &a.Timeout)
	b.Done()
	if p.login(c, a.Name, b) {
		p.Config.ForwardAuths = append(p.Config.ForwardAuths, a)
	}
}
