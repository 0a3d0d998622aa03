package plan

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/engine/internal/jwt"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// LoginMethod is a login of any kind.
type LoginMethod = auth.Method

// Login is what the setting auth names. The zero value admits everybody.
type Login struct {
	Method auth.Method

	// These are set too if Method is of their kind.
	Users *Users
	Asks  *ForwardAuth
}

// compileLogins returns the logins of p by name. It takes over the unchanged ones of old.
func (p *Plan) compileLogins(old *Plan) map[string]Login {
	p.users, p.asks = compileUsers(p.Config, old), compileForwardAuth(p.Config, old)
	all := map[string]Login{}
	for name, u := range p.users {
		all[name] = Login{Method: passwordLogin{u}, Users: u}
	}
	for name, f := range p.asks {
		all[name] = Login{Method: serviceLogin{f}, Asks: f}
	}
	for _, c := range p.Config.JWTs {
		all[c.Name] = Login{Method: jwt.New(c, old.logins[c.Name].Method)}
	}
	for _, f := range p.Config.Frontends {
		addIssuerChoice(all, f.Auth)
		for _, r := range f.Rules {
			addIssuerChoice(all, r.Auth)
		}
		for _, r := range f.Routes {
			addIssuerChoice(all, r.Auth)
		}
	}
	return all
}

// addIssuerChoice adds the login of an auth that names several jwt blocks.
func addIssuerChoice(all map[string]Login, names string) {
	if _, known := all[names]; known {
		return
	}
	var verifiers []*jwt.Verifier
	for _, name := range config.LoginNames(names) {
		if v, ok := all[name].Method.(*jwt.Verifier); ok {
			verifiers = append(verifiers, v)
		}
	}
	if verifiers != nil {
		all[names] = Login{Method: &jwt.Choice{Names: names, Verifiers: verifiers}}
	}
}

func (a *Action) login() Login { return Login{a.Auth, a.Users, a.Asks} }

func (a *Action) setLogin(l Login) { a.Auth, a.Users, a.Asks = l.Method, l.Users, l.Asks }

// AppendClaim appends a claim, or the user for the empty name, from the first login that has it.
// The request has to pass all logins, so each of them verifies its own.
func (g *Guards) AppendClaim(dst []byte, loop int, q *h1.Request, name string) []byte {
	if g.Login.Method == nil || g.ForBars { // No login is verified.
		return dst
	}
	empty := len(dst)
	dst = g.Login.Method.AppendClaim(dst, loop, q, name)
	for i := 0; i < len(g.Others) && len(dst) == empty; i++ {
		if m := g.Others[i].Rule.Auth; m != nil {
			dst = m.AppendClaim(dst, loop, q, name)
		}
	}
	return dst
}

// LoginFollower is a login that fetches data.
type LoginFollower = auth.Follower

// Followers yields the logins of p that fetch data, with their names, in the order of the names.
func (p *Plan) Followers(yield func(string, LoginFollower) bool) {
	for _, name := range slices.Sorted(maps.Keys(p.logins)) {
		if f, ok := p.logins[name].Method.(auth.Follower); ok && !yield(name, f) {
			return
		}
	}
}
