package haproxy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// statsLine takes in a `stats` line. The first of a section's own replaces those of `defaults`.
func (t *site) statsLine(l line) {
	if t.own && !t.ownStats {
		t.stats, t.ownStats = nil, true
	}
	t.stats = append(t.stats, l)
}

// servesStats reports whether requests can reach the statistics of this section. Those that a
// backend inherits cannot if all of its frontends inherit the same.
func (t *site) servesStats() bool {
	if t.stats == nil || t.tcp {
		return false
	}
	return t.kind != "backend" || t.ownStats || slices.ContainsFunc(t.r.all, func(f *site) bool {
		return slices.Contains(f.backendNames(), t.name) && (f.stats == nil || place(f.stats[0]) != place(t.stats[0]))
	})
}

// statsRules lead the URI of the statistics to the adapter, behind their access rules and login.
func (t *site) statsRules() []draft.Rule {
	if !t.servesStats() {
		return nil
	}
	uri, realm, service := "/haproxy?stats", "HAProxy Statistics", &draft.Block{Kind: "haproxy", Name: "stats"}
	var users, scope []string
	guards := *t
	guards.rules, guards.compression, guards.closed = nil, nil, false
	for _, l := range t.stats {
		switch l.word(1) {
		case "enable":
		case "uri":
			uri = l.word(2)
		case "realm":
			realm = l.word(2)
		case "auth":
			login, unset := t.r.lex.expand(l.word(2))
			name, password, _ := strings.Cut(login, ":")
			l.raw = "stats auth " + name + ":..."
			if len(unset)+len(l.unset) > 0 { // The name of the variable must not become the password.
				t.r.unset(l, unset)
				users = append(users, name)
				continue
			}
			users = append(users, name+":"+draft.SHA(password))
			t.r.note(l, draft.Dropped, "the password was plain text; it is hashed now", "`htpasswd -nB "+name+"` makes a better hash")
		case "http-request":
			l.words = l.from(1)
			guards.rules = append(guards.rules, rule{phaseRequest, l})
		case "scope":
			scope = append(scope, orElse(strings.TrimPrefix(l.word(2), "."), t.name))
		case "show-legends":
			service.Items = []draft.Item{{Word: "legends", Value: "true"}}
		case "admin":
			t.r.note(l, draft.Changed, "this URL changes no servers, and a POST gets 405", "use the dashboard, or a `stats socket`")
		default:
			t.r.unconverted(l, "stats", l.word(1), "")
		}
	}
	t.r.draft.Notes.AddCaveat(place(t.stats[0]), "stats uri "+uri, otherPage) // The line may have a password.
	if scope != nil {
		service.Set("scope", draft.OneOrList(scope))
	}
	rules := guards.drafted()
	if users != nil {
		rules = append(rules, guards.statsLogin(realm, users))
	}
	rules = append(rules, draft.Rule{Name: "stats", Do: draft.To{Backend: t.r.service(t.stats[0], service)}})
	when := draft.StartsWith("path", uri)
	if strings.Contains(uri, "?") {
		when = draft.StartsWith("uri", uri)
	} else if uri == "/" {
		when = draft.Always
	}
	for i := range rules {
		rules[i].When = draft.And(when, rules[i].When)
	}
	return rules
}

// statsLogin asks those for a password whom no `stats http-request allow` of t's rules has admitted.
func (t *site) statsLogin(realm string, users []string) draft.Rule {
	login := draft.Rule{Name: "closed", Do: draft.Respond{Status: 403}}
	for _, ru := range t.rules {
		if when, err := t.when(ru.words); err == nil && ru.word(1) == "allow" {
			login.When = draft.And(login.When, draft.Not(when))
		}
	}
	if b, _ := draft.Userlist("", realm, users); b != nil {
		key := b.Text()
		if t.r.tools.logins[key] == "" {
			b.Name = fmt.Sprint("stats-auth-", len(t.r.tools.logins)+1)
			t.r.tools.logins[key] = b.Name
			t.r.draft.Parts = append(t.r.draft.Parts, b)
		}
		login.Do = draft.Change{Auth: t.r.tools.logins[key]}
	}
	return login
}

// service returns the name of the backend with a haproxy block, which it writes once.
func (r *reader) service(l line, block *draft.Block) string {
	key := block.Text()
	if r.tools.services[key] == "" {
		b := &draft.Backend{Place: place(l), Name: draft.Unique("haproxy-"+block.Name, r.taken), Serverless: true}
		b.Rest.Add(block)
		r.tools.services[key], r.tools.backends = b.Name, append(r.tools.backends, b)
	}
	return r.tools.services[key]
}
