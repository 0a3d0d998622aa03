package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// pass reads `proxy_pass` with what it does to a request on its way.
func (s *site) pass(l location, when draft.Cond, secure bool) (draft.Rule, bool) {
	if l.last("internal").name() != "" {
		shown := slices.ContainsFunc(append(every(s.directive, "error_page"), s.around.all("error_page")...), func(d directive) bool { return strings.HasPrefix(d.arg(len(d.words)-1), l.path) })
		asked := slices.ContainsFunc(append(every(s.directive, "auth_request"), s.around.all("auth_request")...), func(d directive) bool { return strings.HasPrefix(d.arg(1), l.path) })
		_, _, files := s.serves(l)
		files = files && !l.byExpression() && !slices.ContainsFunc(l.inner, func(d directive) bool { return endsRequests(d) || rewrites(d) })
		if !shown && !asked && (files || l.last("alias").name()+l.last("root").name()+l.last("proxy_pass").name() != "") {
			inside := l
			inside.inner = slices.DeleteFunc(slices.Clone(l.inner), func(d directive) bool { return d.name() == "internal" })
			rule, ok := s.pass(inside, when, secure)
			if _, leads := rule.Do.(draft.To); ok && leads && !guards(l.directive) && rule.With.Auth == "" {
				rule.With.Internal, rule.With.Limits = true, nil
				return rule, true
			}
			s.r.note(l.directive, draft.Decide, "servers may use it by X-Accel-Redirect, and it was not converted", "write a route with `internal = true`")
		}
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "internal", When: when, Do: draft.Respond{Status: 404}}, true
	}
	p := l.last("proxy_pass")
	if p.name() == "" {
		p = l.last("grpc_pass")
	}
	if p.name() == "" {
		if l.last("stub_status").name() != "" || l.last("check_status").name() != "" {
			s.r.note(l.directive, draft.Changed, "it responds with 404; `skein status`, `skein top` and the metrics show this", "`metrics` in node.hcl is for Prometheus")
			return draft.Rule{Place: place(l.directive), Above: l.above, Name: "status", When: when, Do: draft.Respond{Status: 404}}, true
		}
		if l.how == "=" && l.path == "/50x.html" && !path.IsAbs(l.last("root").arg(1)) {
			return draft.Rule{}, false // the page that nginx brings along
		}
		if l.last("fastcgi_pass").name() != "" {
			return s.toPrograms(l, when)
		}
		if root, alias, ok := s.serves(l); ok {
			return s.filesOf(l, root, alias, when, secure)
		}
		if slices.ContainsFunc(l.inner, func(d directive) bool { return slices.Contains(handlers, d.name()) }) { // or the next rule has them: a program's text is not for everybody
			s.r.note(l.directive, draft.Decide, "nginx uses another protocol to the server here, which skein does not support", "write a route for these paths, to a backend with a web server")
			return draft.Rule{Place: place(l.directive), Above: l.above, Name: "programs", When: when, Do: draft.Respond{Status: 503}}, true
		}
		s.r.note(l.directive, draft.Changed, "it has no `root`, so nginx looks for files in its own directory; skein responds with 404", "write a route to a backend with `files`, if there are any")
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "nothing", When: when, Do: draft.Respond{Status: 404}}, true
	}
	if t := l.last("try_files"); t.name() != "" {
		s.r.note(t, draft.Decide, "in nginx, this server gets only paths that are files on that host, and "+t.arg(len(t.words)-1)+" the others; here it gets all of them",
			"write a backend with `files` and `otherwise` for the route, or the backend that should get all")
	}
	if m := s.table(l, p); m != nil {
		return s.byMap(l, p, m, when, secure)
	}
	scheme, rest, ok := strings.Cut(p.arg(1), "://")
	if !ok && p.name() == "grpc_pass" {
		scheme, rest, ok = "grpc", p.arg(1), true
	}
	host, uri, hasURI := strings.Cut(rest, "/")
	if before, value, varies := strings.Cut(host, "$"); varies && before != "" && (value == "request_uri" || value == "uri" || strings.HasPrefix(value, "uri$is_args")) {
		host, uri, hasURI = before, "$"+value+strings.TrimPrefix(rest, host), true
	}
	asked := host
	if strings.HasPrefix(host, "unix:") { // unix:/run/app.sock:/uri
		host, uri, _ = strings.Cut(strings.TrimPrefix(rest, "unix:"), ":")
		hasURI = uri != ""
		host, uri, asked = "unix:"+host, strings.TrimPrefix(uri, "/"), "localhost"
	}
	if !ok || strings.Contains(host, "$") {
		s.r.note(p, draft.Decide, "the server is chosen at run time, or is not an address", "write a backend with its servers, and a route")
		return draft.Rule{}, false
	}
	b := s.backend(l, p, strings.HasSuffix(strings.ToLower(scheme), "s"), host)
	do := draft.Change{Request: s.requestHeaders(l, secure), Response: s.responseHeaders(l), Cookies: s.cookies(l), Compression: s.compression(l), Bandwidth: s.bandwidth(l)}
	do.Response.Replace = append(do.Response.Replace, s.impliedRedirect(l)...)
	s.cache(l, p, &do)
	switch {
	case strings.ContainsAny(uri, "$?"):
		if do.Rewrite, ok = s.target(p, l, uri); !ok {
			return draft.Rule{Place: place(l.directive), Above: l.above, Name: "nowhere", When: when, Do: draft.Respond{Status: 503}}, true
		}
	case hasURI && l.how != "~" && l.how != "~*":
		do.Rewrite = s.rewritten(l, l.path, "/"+uri)
	default:
		do.Rewrite = s.rewritten(l, "", "")
	}
	if to, sent := s.sentHost(l, asked); !sent {
		do.Rewrite = append(do.Rewrite, draft.Item{Word: "host", Value: to})
	}
	do.Limits = s.limits(l)
	var refusal int
	if do.Auth, refusal = s.auth(l); refusal != 0 {
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "closed", When: when, Do: draft.Respond{Status: refusal}}, true
	}
	name := strings.Trim(l.path, "/^$~*. ")
	if name == "" || len(name) > 40 {
		name = b.Name
	}
	return draft.Rule{Place: place(l.directive), Above: l.above, Name: name, When: when, Do: draft.To{Backend: b.Name}, With: do}, true
}

// target is what a `proxy_pass` with values of the request in its path asks for. The query of the client is no part of it, unless it says so.
func (s *site) target(p directive, l location, uri string) (items []draft.Item, ok bool) {
	uri = "/" + strings.TrimPrefix(uri, "/")
	if uri = strings.Replace(uri, "/$request_uri", "$request_uri", 1); uri == "$request_uri" {
		return nil, true
	}
	uri = strings.Replace(uri, "/$uri", "$uri", 1)
	changed := s.rewritten(l, "", "")
	if changed != nil && uri == "$uri$is_args$args" {
		return changed, true
	}
	if !strings.Contains(uri, "?") && !strings.Contains(uri, "$request_uri") && !strings.Contains(uri, "$is_args") {
		uri += "?"
	}
	to, err := s.template(uri)
	expr, fits := draft.Expression(l.path)
	switch {
	case err != nil || !fits || l.onward != nil || changed != nil && strings.Contains(uri, "$uri") || group().MatchString(uri) && l.how != "~" && l.how != "~*":
		s.r.note(p, draft.Decide, "skein cannot make this path for servers: "+uri, "write `rewrite` in the route; until then it responds with 503")
		return nil, false
	case !group().MatchString(uri):
		return []draft.Item{{Word: "path", Value: to.String()}}, true
	case l.how == "~*":
		expr = "(?i)" + expr
	}
	return (&onward{expr, to}).items("", ""), true
}

// nearest are the directives of that name that count for a location: its own, or else those around it, never both.
func (s *site) nearest(l location, name string) []directive {
	for _, d := range []directive{l.directive, s.directive, s.around} {
		if all := d.all(name); len(all) > 0 {
			return all
		}
	}
	return nil
}

// sentHost is the host that servers are asked for. nginx names the server itself, unless it is told to pass the client's on.
func (s *site) sentHost(l location, host string) (text2 string, same bool) {
	for _, d := range s.nearest(l, l.setHeader()) {
		if strings.EqualFold(d.arg(1), "Host") {
			if d.arg(2) == "$proxy_host" {
				break
			}
			t, err := s.text(d.arg(2))
			if err != nil {
				s.r.note(d, draft.Decide, err.Error(), "")
				return "", true
			}
			other := func(l draft.Listener) bool { return l.Port != 80 && l.Port != 443 }
			if d.arg(2) == "$host" && slices.ContainsFunc(s.listeners(), other) {
				s.r.note(d, draft.Changed, "servers get Host with the port that the client has sent", "write `rewrite { host = \"${host}\" }` in the route to remove it")
			}
			if d.arg(2) == "$host" {
				s.r.caveat(d, draft.HostCase)
			}
			if v := t.String(); v == `"${host}"` || v == `"${header["host"]}"` {
				return "", true
			}
			return t.String(), false
		}
	}
	return draft.Quote(host), false
}

// setHeader returns the directive that sets the headers of requests in l.
func (l location) setHeader() string {
	if l.last("grpc_pass").name() != "" {
		return "grpc_set_header"
	}
	return "proxy_set_header"
}

// requestHeaders reads `proxy_set_header` or `grpc_set_header`, without what skein writes by itself.
func (s *site) requestHeaders(l location, secure bool) (h draft.Headers) {
	h.Remove = slices.DeleteFunc(s.cleared(l, "more_clear_input_headers"), draft.Controlled)
	word := l.setHeader()
	upgrades := func(d directive) bool { return strings.EqualFold(d.arg(1), "Upgrade") && d.arg(2) != "" }
	if !slices.ContainsFunc(s.nearest(l, word), upgrades) { // nginx passes it on only if it is told to.
		h.Remove = append(h.Remove, "Upgrade")
	}
	if !slices.ContainsFunc(s.nearest(l, word), func(d directive) bool { return strings.EqualFold(d.arg(1), "X-Forwarded-For") }) && !s.findsClientInHeader() {
		s.r.caveat(l.directive, draft.ProxyInFront) // nginx passes the client's header on.
	}
	for _, d := range s.nearest(l, word) {
		name, value := strings.ToLower(d.arg(1)), d.arg(2)
		same := func(f draft.Field) bool { return strings.EqualFold(f.Name, name) }
		switch {
		case slices.Contains([]string{"host", "upgrade", "connection", "keep-alive", "te", "content-length", "transfer-encoding", "expect", "proxy-connection"}, name), name == "accept-encoding" && value == "$http_accept_encoding", name == "early-data":
			continue
		case name == "x-forwarded-for" && (value == "$proxy_add_x_forwarded_for" || value == "$remote_addr") && !s.findsClientInHeader():
			if value != "$remote_addr" {
				s.r.caveat(d, draft.ProxyInFront)
			}
			continue
		case name == "x-forwarded-for" && value == "$proxy_add_x_forwarded_for" && !slices.ContainsFunc(h.Set, same):
			// skein itself would append the address of the proxy in front, and nginx appends the client's.
			h.Set = append(h.Set, draft.Field{Name: d.arg(1), Value: draft.Text{{Value: `replace(header["x-forwarded-for"], "(.)$", "$1, ")`}, {Value: "client"}}})
			continue
		case name == "x-forwarded-proto" && (value == "$scheme" || value == "https" && secure):
			continue
		case name == "x-forwarded-proto" && strings.HasPrefix(value, "$"):
			s.r.note(d, draft.Changed, "servers get the scheme of the client's connection", "if a proxy in front of skein decrypts TLS, write that proxy into `trusted`")
			continue
		case value == "":
			h.Remove = append(h.Remove, d.arg(1))
			continue
		}
		if _, is := s.copies(l, d); is {
			continue
		}
		t, err := s.text(assignments{"$server_name": s.serverName()}.expand(value))
		if err != nil && !draft.Controlled(name) && diagnostic().MatchString(value) {
			s.r.note(d, draft.Changed, err.Error()+", so servers do not get this header", "")
			h.Remove = append(h.Remove, d.arg(1))
			continue
		} else if err != nil && draft.Controlled(name) {
			s.r.note(d, draft.Decide, err.Error(), "")
			continue
		} else if err != nil { // servers trust it, and would get the client's
			s.r.note(d, draft.Decide, err.Error()+"; until you decide, skein removes this header from requests", "")
			h.Remove = append(h.Remove, d.arg(1))
			continue
		}
		t = s.r.draft.Credential(place(d), word, "server", draft.Field{Name: d.arg(1), Value: t})
		if i := slices.IndexFunc(h.Set, same); i < 0 {
			h.Set = append(h.Set, draft.Field{Name: d.arg(1), Value: t})
		} else if !slices.Equal(h.Set[i].Value, t) { // nginx sends a line for each.
			h.Add = append(h.Add, draft.Field{Name: d.arg(1), Value: t})
		}
	}
	return h
}

// responseHeaders reads `add_header` and `proxy_hide_header`.
func (s *site) responseHeaders(l location) (h draft.Headers) {
	for _, module := range []string{"proxy", "fastcgi", "grpc"} {
		for _, d := range s.nearest(l, module+"_hide_header") {
			if s.mayUse(l, module) && !slices.ContainsFunc(s.nearest(l, module+"_pass_header"), func(p directive) bool { return strings.EqualFold(p.arg(1), d.arg(1)) }) {
				standin.Add(&h.Remove, d.arg(1))
			}
		}
	}
	h.Remove = append(h.Remove, s.cleared(l, "more_clear_headers")...)
	h.Set = s.moreHeaders(l)
	h.Add = s.added(s.nearest(l, "add_header"))
	for _, d := range s.nearest(l, "add_header") {
		if strings.EqualFold(d.arg(1), "ETag") || strings.EqualFold(d.arg(1), "Last-Modified") { // nginx replaces these.
			standin.Add(&h.Remove, d.arg(1))
			s.r.note(d, draft.Changed, "conditional requests are still compared with the original value", "")
		}
	}
	h.Set = append(h.Set, s.expiry(l)...)
	s.setTypes(l, &h)
	if l.last("proxy_pass").name() != "" {
		h.Replace = s.replaced(l)
	}
	return h
}

// moreHeaders reads `more_set_headers`, which also applies to the responses of nginx itself.
func (s *site) moreHeaders(l location) (set []draft.Field) {
	const more = "more_set_headers"
	for _, d := range slices.Concat(s.around.all(more), s.all(more), l.all(more)) {
		for _, field := range d.words[1:] {
			name, value, _ := strings.Cut(field, ":")
			if t, err := s.text(strings.TrimSpace(value)); err == nil && name != "" && name[0] != '-' {
				set = slices.DeleteFunc(set, func(f draft.Field) bool { return strings.EqualFold(f.Name, strings.TrimSpace(name)) })
				set = append(set, draft.Field{Name: strings.TrimSpace(name), Value: t, Always: true})
			} else {
				s.r.note(d, draft.Decide, "skein cannot set "+field, "write `response_headers`")
				if strings.HasPrefix(field, "-") { // The rest is for some statuses or types.
					break
				}
			}
		}
	}
	return set
}

// mayUse reports whether a response of l may come from a server of that module.
func (s *site) mayUse(l location, module string) bool {
	all := append(s.fallbacks(l), l)
	for _, d := range s.nearest(l, "error_page") {
		to, _, _ := s.pageLocation(d.arg(len(d.words) - 1))
		all = append(all, to)
	}
	_, _, files := s.serves(l) // An index may be a program.
	return files && module == "fastcgi" || slices.ContainsFunc(all, func(l location) bool { return l.last(module+"_pass").name() != "" })
}

// cleared are the headers that `more_clear_headers` or `more_clear_input_headers` remove. Those of all blocks around a location add up.
func (s *site) cleared(l location, word string) (names []string) {
	for _, d := range slices.Concat(s.around.all(word), s.all(word), l.all(word)) {
		if strings.HasPrefix(d.arg(1), "-") {
			s.r.note(d, draft.Decide, "skein cannot remove headers by status or type", "write `remove` for all requests or responses of a route")
			continue
		}
		for _, name := range d.words[1:] {
			if strings.Contains(name, "*") {
				s.r.note(d, draft.Decide, "skein can remove headers only by their names", "write each name into `remove`")
			} else {
				names = append(names, name)
			}
		}
	}
	return names
}

// diagnostic matches the variables that only say where and when a request was served.
var diagnostic = draft.Pattern(`\$\{?(upstream_\w+|request_time|msec|time_iso8601|time_local|hostname|server_addr|nginx_version)\b`)

// added reads `add_header`.
func (s *site) added(all []directive) (fields []draft.Field) {
	for _, d := range all {
		if slices.Contains([]string{"host", "connection", "content-length", "transfer-encoding", "upgrade", "keep-alive"}, strings.ToLower(d.arg(1))) {
			s.r.note(d, draft.Dropped, "it has no effect in a response, or skein sets it itself", "")
			continue
		}
		if diagnostic().MatchString(d.arg(2)) {
			s.r.note(d, draft.Changed, "clients do not get this header; the access log has server and times, and the header `Cache-Status` shows what the cache did", "")
			continue
		}
		if s.quic() && draft.AnnouncesHTTP3(d.arg(1), d.arg(2)) {
			s.r.note(d, draft.Dropped, "skein announces HTTP/3 to clients itself", "")
			continue
		}
		t, err := s.text(d.arg(2))
		if err != nil {
			s.r.note(d, draft.Decide, err.Error(), "")
		}
		if len(t) > 0 { // nginx sends no empty header.
			always := d.arg(3) == "always"
			fields = append(fields, draft.Field{Name: d.arg(1), Value: t, NotOnErrors: !always, Always: always})
		}
	}
	return fields
}
