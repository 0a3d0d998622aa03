package parse

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/password"
	"github.com/skeinlb/skein/internal/config"
)

const maxUsers = limits.UserlistUsers

func (p *Parser) userlist(c *hclsyntax.Block) {
	l := &config.Userlist{Name: p.Name(c, "staff"), Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("userlist %q", l.Name))
	l.Realm = l.Name
	if e := b.Attr("realm"); e != nil {
		if v, ok := p.Str(e, `"realm"`); ok && p.HeaderValue(syntax.Text{Value: v, Range: e.Range()}) {
			l.Realm = v
		}
	}
	if e := b.Attr("users"); e != nil {
		seen := map[string]bool{}
		for _, u := range p.users(e) {
			switch {
			case seen[u.Key.Value]:
				p.Errorf(u.Key.Range, "delete one of them", "%s has user %q twice", b.What, u.Key.Value)
			case u.Key.Value == "" || strings.ContainsFunc(u.Key.Value, func(r rune) bool { return r == ':' || unicode.IsControl(r) }):
				p.Errorf(u.Key.Range, `a name cannot contain ":" and control characters`, "%q cannot be the name of a user", u.Key.Value)
			case u.open || p.passwordHash(u.Value):
				l.Users = append(l.Users, config.User{Name: u.Key.Value, Hash: u.Value.Value})
			}
			seen[u.Key.Value] = true
		}
		if len(l.Users) > maxUsers {
			err := fmt.Errorf("%s has %d users, more than %d", b.What, len(l.Users), maxUsers)
			p.Errorf(e.Range(), "", "%v", err)
			if p.value != nil && p.unfit == nil { // This finding shows nothing of a secret's value.
				p.unfit = err
			}
		}
	} else {
		p.Errorf(b.Header, `write users = { ann = "HASH" }; htpasswd -nB ann makes a hash`, "%s has no users", b.What)
	}
	b.Done()
	if p.login(c, l.Name, b) {
		p.Config.Userlists = append(p.Config.Userlists, l)
	}
}

// login is a name with a hash. It is open when that is a secret whose value is not known.
type login struct {
	syntax.Entry
	open bool
}

// users reads a map of names and hashes, or the text of an htpasswd file.
func (p *Parser) users(e hclsyntax.Expression) (all []login) {
	if _, isMap := syntax.Unwrap(e).(*hclsyntax.ObjectConsExpr); isMap {
		p.EachOf(e, `"users"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
			if v, known, ok := p.confidential(value, what, hashSecret); ok {
				all = append(all, login{syntax.Entry{Key: key, Value: syntax.Text{Value: v, Range: value.Range()}}, !known})
			}
		})
		return all
	}
	v, known, ok := p.confidential(e, `"users"`, usersSecret)
	if !ok {
		return nil
	}
	if !known {
		return []login{{syntax.Entry{Key: syntax.Text{Value: v, Range: e.Range()}}, true}}
	}
	for _, line := range p.entries([]syntax.Text{{Value: v + "\n", Range: e.Range()}}) {
		name, hash, ok := strings.Cut(line.Value, ":")
		if !ok {
			p.Errorf(line.Range, `write a map, { ann = "HASH" }, or the lines of an htpasswd file`, "a line has no name and hash")
			continue
		}
		all = append(all, login{syntax.Entry{Key: syntax.Text{Value: name, Range: line.Range}, Value: syntax.Text{Value: hash, Range: line.Range}}, false})
	}
	return all
}

// passwordHash checks that t is a hash of a kind that is known.
func (p *Parser) passwordHash(t syntax.Text) bool {
	wrong, hint := hashWrong(t.Value)
	if wrong != "" {
		p.Errorf(t.Range, hint, "%s", wrong)
	}
	return wrong == ""
}

// hashWrong says why something is no hash of a kind that is known; "": it is one. It shows none: a password may have been written in its place.
func hashWrong(hash string) (wrong, hint string) {
	if err := password.Check(hash); err != nil {
		return err.Error(), "make one with `htpasswd -nB -C 10 NAME`"
	}
	return "", ""
}
