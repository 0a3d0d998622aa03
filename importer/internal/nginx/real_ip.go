package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// realIP is how a server finds the address of a client behind a proxy. nginx has this for each
// server, and skein for a frontend.
type realIP struct {
	proxies string // The networks have blanks between them.
	header  string // It is empty for X-Forwarded-For with real_ip_recursive.
}

const proxyProtocol = "proxy_protocol"

func (s *site) realIP() realIP {
	var nets []string
	for _, d := range s.nearest(location{}, "set_real_ip_from") {
		if d.arg(1) != "unix:" {
			nets = append(nets, d.arg(1))
		}
	}
	if len(nets) == 0 {
		return realIP{}
	}
	if s.stream {
		return realIP{strings.Join(nets, " "), proxyProtocol}
	}
	header := orElse(s.said("real_ip_header").arg(1), "X-Real-IP")
	if strings.EqualFold(header, "X-Forwarded-For") && s.said("real_ip_recursive").arg(1) == "on" {
		header = ""
	}
	return realIP{strings.Join(nets, " "), header}
}

func (s *site) findsClientInHeader() bool {
	return s.realIP().proxies != "" && s.realIP().header != proxyProtocol
}

// judgesAddresses reports whether the address of a client may decide what it gets from s.
func (s *site) judgesAddresses() bool {
	return guards(s.around) || len(every(s.directive, "deny")) > 0 ||
		slices.ContainsFunc(every(s.directive, "if"), func(d directive) bool {
			c, err := s.r.condition(location{}, d.words[1:])
			return err == nil && c.AsksFor("client")
		})
}

// proxies has a frontend believe the proxies that `set_real_ip_from` names. A server that would
// judge another address than in nginx is closed.
func (r *reader) proxies(f *draft.Frontend, sites []*site, proxied bool) {
	i := slices.IndexFunc(sites, (*site).judgesAddresses)
	if i < 0 {
		i = max(0, slices.IndexFunc(sites, func(s *site) bool { return s.realIP() != realIP{} }))
	}
	chosen := sites[i].realIP()
	switch {
	case proxied && chosen.proxies == "":
		chosen = realIP{strings.Join(everybody, " "), proxyProtocol}
		r.note(sites[i].directive, draft.Changed, "every client of this port can claim another address",
			"write the addresses of the proxies in front of skein into the list "+f.Name+"-proxies")
	case proxied:
		chosen.header = proxyProtocol
	}
	for _, s := range sites {
		own := s.realIP()
		if !proxied && own.header == proxyProtocol && own == chosen {
			continue // Clients of this port come by no proxy.
		}
		if own != chosen || s.realIPInLocations() {
			s.otherRealIP()
		}
	}
	if chosen.proxies == "" || !proxied && chosen.header == proxyProtocol {
		return
	}
	b := &draft.Block{Kind: "list", Name: f.Name + "-proxies"}
	b.Set("cidrs", draft.List(strings.Fields(chosen.proxies)))
	r.draft.Parts = append(r.draft.Parts, b)
	if proxied {
		f.Rest.Set(proxyProtocol, draft.Quote(b.Name))
		return
	}
	f.Rest.Set("trusted", draft.Quote(b.Name))
	if chosen.header != "" {
		f.Rest.Set("client_header", draft.Quote(chosen.header))
	}
	if chosen.header != "" && !strings.EqualFold(chosen.header, "X-Forwarded-For") && sites[i].judgesAddresses() {
		// nginx reads the first of several lines, and skein the last. A guard sees them as a list.
		f.Rules = append(f.Rules, draft.Rule{Place: place(sites[i].directive), Name: "two-clients",
			When: draft.Matches("header["+draft.Quote(strings.ToLower(chosen.header))+"]", ","),
			Do:   draft.Respond{Status: 400}})
	}
}

func (s *site) realIPInLocations() bool {
	return slices.ContainsFunc([]string{"set_real_ip_from", "real_ip_header", "real_ip_recursive"},
		func(name string) bool { return len(every(s.directive, name)) > len(s.all(name)) })
}

// otherRealIP notes that skein finds the clients of s in another way than nginx.
func (s *site) otherRealIP() {
	why, way := draft.OneRealIP.Why, draft.OneRealIP.Way
	if !s.judgesAddresses() {
		s.r.note(s.directive, draft.Changed, why, way)
		return
	}
	s.closed = true
	s.r.note(s.directive, draft.Decide, why+": no client gets access", way)
}
