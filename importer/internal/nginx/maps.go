package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// table makes a map of the `map` whose variable is what a `proxy_pass` names, alone or behind a scheme; nil: there is none, or skein's maps do not
// compare so.
func (s *site) table(l location, pass directive) *draft.Map {
	r := s.r
	scheme, name, ok := strings.Cut(pass.arg(1), "://")
	if !ok {
		scheme, name = "", pass.arg(1)
	}
	if !strings.HasPrefix(name, "$") || pass.name() != "proxy_pass" {
		return nil
	}
	name, rest := variable(name[1:])
	d, known := r.maps["$"+name]
	key, err := text(d.arg(1))
	if !known || rest != "" || err != nil || len(key) != 1 || key[0].Value == "" {
		return nil
	}
	m := &draft.Map{Key: decoded(key[0].Value)}
	if m.Key == `header["host"]` {
		m.Key = "host"
	}
	names := slices.ContainsFunc(d.inner, func(d directive) bool { return d.name() == "hostnames" })
	for _, e := range d.inner {
		if slices.Contains([]string{"hostnames", "volatile"}, e.name()) {
			continue
		}
		keys := []string{strings.ToLower(strings.TrimPrefix(e.name(), `\`))} // nginx compares without regard to case
		if names && strings.HasPrefix(keys[0], ".") {
			keys = []string{keys[0][1:], "*" + keys[0]}
		}
		if e.name() == "include" || e.name() != "default" && slices.ContainsFunc(keys, func(k string) bool {
			return !m.Fits(k) || strings.HasPrefix(e.name(), "~") || m.Key == "path" && strings.Contains(k, "*") || strings.HasPrefix(k, "*") && !names
		}) {
			return nil
		}
		if e.arg(1) == "" {
			if d.last("default").arg(1) != "" {
				return nil
			}
			continue // nowhere, as without an entry
		}
		b := s.valued(l, pass, scheme, e.arg(1))
		if b == nil {
			return nil
		}
		if e.name() == "default" {
			m.Default = b.Name
			continue
		}
		for _, k := range keys {
			m.Add(k, b.Name)
		}
	}
	m.Folds = true
	same := fmt.Sprint(name, m.Entries, m.Default) // Locations with other settings have other backends.
	if r.tables[same] != nil {
		return r.tables[same]
	}
	m.Name = draft.Unique(draft.Name(name), r.tabled)
	r.tables[same] = m
	return m
}

// valued is the backend that the value of an entry names; nil: it names none.
func (s *site) valued(l location, pass directive, scheme, host string) *draft.Backend {
	if scheme == "" {
		var ok bool
		if scheme, host, ok = strings.Cut(host, "://"); !ok {
			return nil
		}
	}
	if strings.ContainsAny(host, "$/") || strings.HasPrefix(host, "unix:") {
		return nil
	}
	return s.backend(l, pass, scheme == "https", host)
}

// byMap is `proxy_pass` to wherever a map leads.
func (s *site) byMap(l location, p directive, m *draft.Map, when draft.Cond, secure bool) (draft.Rule, bool) {
	do := draft.Change{Request: s.requestHeaders(l, secure), Response: s.responseHeaders(l), Cookies: s.cookies(l), Compression: s.compression(l), Limits: s.limits(l), Bandwidth: s.bandwidth(l)}
	s.cache(l, p, &do)
	do.Rewrite = s.rewritten(l, "", "")
	if to, same := s.sentHost(l, ""); !same && to != `""` {
		do.Rewrite = append(do.Rewrite, draft.Item{Word: "host", Value: to})
	} else if !same {
		s.r.note(p, draft.Changed, "nginx sends servers the name in the map as Host; skein sends the host of the request", "`rewrite { host = \"app.internal\" }` in the route changes it")
	}
	var refusal int
	if do.Auth, refusal = s.auth(l); refusal != 0 {
		return draft.Rule{Place: place(l.directive), Above: l.above, Name: "closed", When: when, Do: draft.Respond{Status: refusal}}, true
	}
	return draft.Rule{Place: place(l.directive), Above: l.above, Name: m.Name, When: when, Do: draft.Mapped{Map: m}, With: do}, true
}
