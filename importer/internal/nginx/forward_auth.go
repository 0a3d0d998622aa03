package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// toldToService are the headers that a forward_auth sends, with the values of nginx that say the same.
var toldToService = map[string][]string{
	"content-length": {""}, "connection": {"", "close"}, "host": {"$proxy_host"}, "cookie": {"$http_cookie"}, "authorization": {"$http_authorization"},
	"x-forwarded-method": {"$request_method"}, "x-original-method": {"$request_method"}, "x-forwarded-proto": {"$scheme"}, "x-forwarded-host": {"$http_host", "$host"},
	"x-forwarded-uri": {"$request_uri"}, "x-forwarded-for": {"$remote_addr", "$proxy_add_x_forwarded_for"},
	"x-original-uri": {"$request_uri"}, "x-original-url": {"$scheme://$http_host$request_uri", "$scheme://$host$request_uri"},
}

// withinService is what the location of a service may say.
var withinService = []string{"internal", "proxy_pass", "proxy_pass_request_body", "proxy_set_header", "proxy_http_version", "proxy_redirect", "proxy_buffering", "proxy_buffers", "proxy_buffer_size", "access_log"}

// forwardAuth writes the block for the `auth_request` d of a location, and returns its name, or why it would not do the same.
func (s *site) forwardAuth(l location, d directive) (name, why string) {
	if _, on := s.active(l, "auth_basic"); on {
		return "", "a route has one `auth`, and this location asks for a password too"
	}
	if slices.ContainsFunc(s.nearest(l, "error_page"), func(d directive) bool {
		refusal := slices.Contains(d.words, "401") || slices.Contains(d.words, "403")
		return refusal && !s.page(l, d).Has("redirect")
	}) {
		return "", "skein sends clients the response of the service, not the `error_page` for 401 or 403"
	}
	to, url, why := s.service(d.arg(1))
	if why != "" {
		return "", why
	}
	b := &draft.Block{Kind: "forward_auth"}
	b.Set("url", draft.Quote(url))
	var copied []string
	for _, h := range s.nearest(l, l.setHeader()) {
		if set, is := s.copies(l, h); is {
			copied, s.r.done[set.id()] = append(copied, h.arg(1)), true
		}
	}
	if len(copied) > 0 {
		b.Set("copy_headers", draft.OneOrList(copied))
	}
	for _, i := range to.all("proxy_pass_request_body") {
		s.r.done[i.id()] = true
	}
	s.r.note(d, draft.Changed, "clients that the service refuses get its whole response; nginx sends its own page for 401 and 403, and 500 for other statuses", "")
	key := b.Text()
	if s.r.services[key] == "" {
		b.Name = draft.Unique(draft.Name(d.arg(1)), s.r.lists)
		s.r.services[key], s.r.copying[b.Name] = b.Name, len(copied) > 0
		s.r.draft.Parts = append(s.r.draft.Parts, b)
	}
	return s.r.services[key], ""
}

// service finds the location that answers an `auth_request`, and the URL that it asks.
func (s *site) service(uri string) (to location, url, why string) {
	found, _ := s.landings("", uri)
	to = found[0].location
	scheme, rest, _ := strings.Cut(to.last("proxy_pass").arg(1), "://")
	host, _, _ := strings.Cut(rest, "/")
	if upstream, is := s.r.upstreamsOf[s.r.upstreamName(host)]; is {
		host = s.r.oneServer(upstream, to.last("proxy_pass"))
	}
	if strings.ContainsAny(uri, "$?") || !strings.HasPrefix(uri, "/") || scheme != "http" || host == "" || strings.Contains(rest, "$") || strings.HasPrefix(host, "unix:") {
		return to, "", "a `forward_auth` asks a fixed URL, and " + uri + " has no `proxy_pass` to one with http"
	}
	for _, i := range to.inner {
		if !slices.Contains(withinService, i.name()) && !(slices.Contains(logins, i.name()) && i.arg(1) == "off") {
			return to, "", "a `forward_auth` has no `" + i.name() + "`"
		}
	}
	for _, h := range s.nearest(to, "proxy_set_header") { // the service would get the client's own header of that name
		if !slices.Contains(toldToService[strings.ToLower(h.arg(1))], h.arg(2)) {
			return to, "", "skein does not send the service `" + h.args() + "`"
		}
	}
	return to, "http://" + host + to.passedPath(uri), ""
}

// oneServer returns the address of the server that stands for an upstream in a URL, or "".
func (r *reader) oneServer(upstream, pass directive) string {
	servers := slices.DeleteFunc(slices.Clone(upstream.all("server")), func(d directive) bool { return slices.Contains(d.words, "down") })
	i := slices.IndexFunc(servers, func(d directive) bool { return !slices.Contains(d.words, "backup") })
	if i < 0 {
		return ""
	}
	address := servers[i].arg(1)
	if len(servers) > 1 {
		r.note(pass, draft.Decide, "a `forward_auth` asks one URL, so no other server takes over from "+address,
			"give the backend a frontend on 127.0.0.1, and write that into `url`")
	}
	r.note(pass, draft.Changed, "the service gets "+address+" as Host, and not the name of the upstream", "")
	return address
}

// copies finds the `auth_request_set` by which a `proxy_set_header` passes on the service's header of the same name.
func (s *site) copies(l location, header directive) (set directive, is bool) {
	if _, on := s.active(l, "auth_request"); !on {
		return set, false
	}
	for _, set := range s.nearest(l, "auth_request_set") {
		if set.arg(1) == header.arg(2) && strings.EqualFold(set.arg(2), "$upstream_http_"+strings.ReplaceAll(header.arg(1), "-", "_")) {
			return set, true
		}
	}
	return set, false
}
