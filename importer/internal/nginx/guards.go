package nginx

import (
	"slices"

	"github.com/skeinlb/skein/importer/draft"
)

// This file is about what keeps clients out in nginx and cannot be converted. What it guards answers 503 until somebody decides.

const untilDecided = "; until you decide, all requests that it may apply to get 503"

// modules are the directives of modules that decide who may come.
var modules = []string{
	"auth_jwt", "auth_jwt_enabled", "auth_oidc", "auth_ldap", "auth_pam", "auth_gss", "auth_digest", "auth_radius", "shib_request", "js_access",
	"access_by_lua", "access_by_lua_block", "access_by_lua_file", "rewrite_by_lua", "rewrite_by_lua_block", "rewrite_by_lua_file",
	"modsecurity",
}

// narrowings are the directives with which nginx refuses more than skein can.
var narrowings = []struct {
	name, why, way string
	applies        func(*site, location, directive) bool
}{
	{
		"disable_symlinks", "skein follows the symbolic links that stay below the directory, whoever owns them",
		"check the links there, and delete the line",
		func(s *site, l location, _ directive) bool { _, _, files := s.serves(l); return files },
	},
	{
		"ssl_verify_depth", "skein accepts a client's chain of any length that its authorities permit",
		"check which intermediate authorities exist, and delete the line",
		func(s *site, l location, d directive) bool { // A larger depth is written to admit more.
			_, verifies := s.active(l, "ssl_verify_client")
			return verifies && (d.arg(1) == "0" || d.arg(1) == "1")
		},
	},
}

// logins are all directives that ask who a client is.
var logins = append([]string{"auth_basic", "auth_request"}, modules...)

// active is the directive of that name that counts for a location, unless it says "off".
func (s *site) active(l location, name string) (d directive, on bool) {
	all := s.nearest(l, name)
	if len(all) == 0 {
		return d, false
	}
	return all[0], all[0].arg(1) != "off"
}

func (s *site) wantsLogin(l location) bool {
	return slices.ContainsFunc(logins, func(name string) bool { _, on := s.active(l, name); return on })
}

// incomplete reports whether a file is missing that may guard the location.
func (s *site) incomplete(l location) bool { return len(s.nearest(l, "include")) > 0 }

// auth is the userlist or the forward_auth of a location. If skein cannot ask clients as nginx does, all get the status refusal.
func (s *site) auth(l location) (name string, refusal int) {
	if s.incomplete(l) || s.unlimited(l) {
		return "", 503
	}
	for _, m := range modules {
		if d, on := s.active(l, m); on {
			s.r.done[d.id()] = true
			s.r.note(d, draft.Decide, "skein has no `"+m+"`"+untilDecided,
				orElse(matters[m], "let the servers check it, or write a `forward_auth`, and use it with `auth`"))
			refusal = 503
		}
	}
	for _, g := range narrowings {
		if d, on := s.active(l, g.name); on && g.applies(s, l, d) {
			s.r.done[d.id()] = true
			s.r.note(d, draft.Decide, g.why+untilDecided, g.way)
			refusal = 503
		}
	}
	if refusal != 0 {
		return "", refusal
	}
	if d, on := s.active(l, "auth_request"); on {
		s.r.done[d.id()] = true
		name, why := s.forwardAuth(l, d)
		if why != "" {
			s.r.note(d, draft.Decide, why+untilDecided, matters["auth_request"])
			return "", 503
		}
		return name, 0
	}
	name, closed := s.userlist(l)
	if closed {
		return "", 403
	}
	return name, 0
}

// refusing reports whether a block keeps requests from its servers, also by a redirect.
func refusing(d directive) bool {
	return len(d.all("return")) > 0 || slices.ContainsFunc(d.all("rewrite"), outside) || d.last("include").missing()
}

// unknownIf notes an `if` that cannot be converted, and closes the location or server that it guards.
func (s *site) unknownIf(d directive, when draft.Cond) []draft.Rule {
	const why, way = "skein has no such `if`", "write a route with `when`"
	if !refusing(d) {
		s.r.note(d, draft.Decide, why, way)
		return nil
	}
	s.r.note(d, draft.Decide, why+untilDecided, way)
	return []draft.Rule{draft.Closed(place(d), when)}
}

// unknownPaths notes a location whose expression cannot be converted. If it guards its paths, it closes those that match without the look-around.
func (s *site) unknownPaths(l location, host draft.Cond) []draft.Rule {
	why, way := "skein's regular expressions (RE2) do not support "+l.path, "write it without look-around and back references"
	if !refusing(l.directive) && !l.guarded() && l.last("internal").name() == "" {
		s.r.note(l.directive, draft.Decide, why, way)
		return nil
	}
	l.path, _ = draft.Wider(l.path)
	when, ok := l.when()
	if !ok {
		when = l.within
	}
	s.r.note(l.directive, draft.Decide, why+untilDecided, way)
	return []draft.Rule{draft.Closed(place(l.directive), draft.And(host, when))}
}

// passGuarded is pass, but where that fails, the next location does not get the requests.
func (s *site) passGuarded(l location, when draft.Cond) (draft.Rule, bool) {
	r, ok := s.pass(l, when, s.secure)
	if !ok && l.path != "/50x.html" {
		return draft.Closed(place(l.directive), when), true
	}
	return r, ok
}
