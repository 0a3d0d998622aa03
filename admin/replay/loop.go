package replay

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
)

// mostRedirects is how many redirects browsers follow (Fetch Standard, 4.4).
const mostRedirects = 20

// loops reports whether the redirects that begin with o, the outcome of e, never end. It follows
// them to the request's own host and to hosts that routes name. Any other may be served elsewhere.
func (s *side) loops(o outcome, e *sample.Entry) bool {
	if o.location == "" {
		return false
	}
	// What is assumed for the further requests must not count as an assumption about e.
	defer func(made int) { s.assumed.made = s.assumed.made[:made] }(len(s.assumed.made))
	first := o.host
	for range mostRedirects {
		if o.status/100 != 3 || o.location == "" || o.unsure || s.setsCookie(&o) {
			return false
		}
		var l *listener
		if e, l = s.follow(&o, e); l == nil {
			return false
		}
		o = s.decide(l, l.only, e)
		if o.host != first && !strings.HasSuffix(o.host, "."+first) && s.rulesFor(l.front.Name, o.host).pattern != o.host {
			return false
		}
	}
	return true
}

// setsCookie reports whether a redirect changes the client's next request.
func (s *side) setsCookie(o *outcome) bool {
	if !reads(o.route, config.FieldCookie, config.FieldHeader) {
		return false
	}
	return slices.ContainsFunc(o.route.ResponseHeaders.Blocks(), func(e config.HeaderEdits) bool {
		return slices.ContainsFunc(slices.Concat(e.Set, e.Add), func(h config.Header) bool { return strings.EqualFold(h.Name, "set-cookie") }) ||
			slices.ContainsFunc(slices.Concat(e.SetText, e.AddText), func(h config.HeaderText) bool { return strings.EqualFold(h.Name, "set-cookie") })
	})
}

// follow returns the request that a client sends after the redirect o, and its listener, or nil.
func (s *side) follow(o *outcome, e *sample.Entry) (*sample.Entry, *listener) {
	to, err := url.Parse(o.location)
	if err != nil || !s.parse(e) {
		return nil, nil
	}
	q, next, l := &s.request, *e, o.listener
	// A proxy in front may send both schemes to the same port. Only a real request shows that.
	proxied := q.ForwardedProto()
	if proxied != "" && !e.TLS && s.assumed.given == nil {
		proxied = cmp.Or(to.Scheme, proxied)
	} else if to.Host != "" {
		port, _ := strconv.ParseUint(cmp.Or(to.Port(), map[string]string{"http": "80", "https": "443"}[to.Scheme]), 10, 16)
		next.ProxiedPort = 0
		next.Port, next.TLS, next.SNI, proxied = uint16(port), to.Scheme == "https", "", ""
		if next.TLS {
			next.SNI = strings.ToLower(to.Hostname())
		}
		at := l.Listener
		at.TLS = next.TLS
		l, _ = s.listenerFor(at, next.Port)
	}
	var head bytes.Buffer
	fmt.Fprintf(&head, "%s %s HTTP/1.1\r\nHost: %s\r\n", methodAfter(o.status, o.method), to.RequestURI(), cmp.Or(to.Host, string(q.Authority)))
	if proxied != "" {
		fmt.Fprintf(&head, "X-Forwarded-Proto: %s\r\n", proxied)
	}
	for _, f := range q.Fields {
		if !f.Is("host") && !f.Is("x-forwarded-proto") {
			fmt.Fprintf(&head, "%s: %s\r\n", f.Name, f.Value)
		}
	}
	next.Head = append(head.Bytes(), "\r\n"...)
	return &next, l
}
