package draft

import (
	"slices"
	"strings"
)

// This file is about the two headers that skein sends without any setting. HAProxy's rules begin
// with a request that has neither.

const forwardedFor, forwardedProto = "x-forwarded-for", "x-forwarded-proto"

// DropOwnForwarding deletes the rules that only write what skein sends anyway. They stay if another
// rule of the draft changes or compares their header, because their order matters then.
func (d *Draft) DropOwnForwarding() {
	type section struct {
		rules  *[]Rule
		rest   *Block
		scheme string
	}
	var all []section
	trusts := false
	for _, p := range d.Parts {
		switch p := p.(type) {
		case *Frontend:
			all = append(all, section{&p.Rules, &p.Rest, p.scheme()})
			trusts = trusts || p.Rest.Has("trusted")
		case *Backend:
			all = append(all, section{&p.Rules, &p.Rest, ""})
		}
	}
	for _, name := range []string{forwardedFor, forwardedProto} {
		needed := slices.ContainsFunc(all, func(s section) bool {
			return slices.ContainsFunc(*s.rules, func(r Rule) bool {
				return slices.Contains(r.When.headers(), name) || r.changes(name) && !r.repeatsSkein(s.scheme, trusts)
			})
		})
		if needed {
			continue
		}
		for _, s := range all {
			*s.rules = slices.DeleteFunc(*s.rules, func(r Rule) bool {
				if r.changes(name) && r.Above != nil {
					s.rest.Items = append(s.rest.Items, Item{Above: r.Above})
				}
				return r.changes(name)
			})
		}
	}
}

// changes reports whether r changes the request header with that key.
func (r Rule) changes(key string) bool {
	c, _ := r.Do.(Change)
	return slices.Contains(c.Request.names(), key)
}

// repeatsSkein reports whether the change r gives a forwarding header the value that it has anyway.
// scheme is that of all clients, if they have one. With trusts, a proxy's values may be passed on.
func (r Rule) repeatsSkein(scheme string, trusts bool) bool {
	h := r.Do.(Change).Request
	fields := concat(h.Set, h.Add)
	if len(fields) != 1 || trusts && h.Set != nil {
		return false
	}
	value := fields[0].Value.String()
	if has(fields, forwardedFor) {
		return value == Value("client").String()
	}
	switch {
	case r.When.IsNever():
		return true
	case r.When.Given("scheme", "http").IsNever():
		scheme = "https"
	case r.When.Given("scheme", "https").IsNever():
		scheme = "http"
	}
	return has(fields, forwardedProto) && (value == Value("scheme").String() || scheme != "" && value == Quote(scheme))
}

// settleForwarding makes the values that the rules have added on a route replace skein's own.
func (f *Frontend) settleForwarding(r *route, backends map[string]*Backend) {
	h := &r.change.Request
	if slices.Contains(h.names(), forwardedFor) && (f.AppendsClient || r.appendsClient(backends)) {
		h.Add = concat(h.Add, []Field{{Name: "X-Forwarded-For", Value: Value("client")}})
	}
	for _, name := range []string{forwardedFor, forwardedProto} {
		own, rest := h.split(name)
		extendsProxies := name == forwardedFor && f.Rest.Has("trusted") && len(own.Set)+len(own.Remove) == 0
		if !has(own.Add, name) || extendsProxies {
			continue
		}
		rest.Set = append(rest.Set, together(slices.CompactFunc(concat(own.Set, own.Add), func(a, b Field) bool {
			return strings.EqualFold(a.Name, b.Name) && slices.Equal(a.Value, b.Value)
		}))...)
		*h = rest
	}
}

// appendsClient reports whether a backend of r has AppendsClient.
func (r *route) appendsClient(backends map[string]*Backend) bool {
	to, _ := r.do.(To)
	m, mapped := r.do.(Mapped)
	for name, b := range backends {
		if b.AppendsClient && (to.Backend == name || mapped && m.Leads(name)) {
			return true
		}
	}
	return false
}
