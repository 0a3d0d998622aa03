package draft

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
)

// JoinWildcards moves each listener on one address into the frontend that listens on all addresses
// of that port. skein cannot have both, so its rules apply there by the address of the connection.
func (d *Draft) JoinWildcards() {
	var all []*Frontend
	for _, p := range d.Parts {
		if f, is := p.(*Frontend); is {
			all = append(all, f)
		}
	}
	wideOn := map[int][]*Frontend{} // by port
	for _, f := range all {
		for _, l := range f.Listeners {
			if a, err := netip.ParseAddr(l.Address); err == nil && a.IsUnspecified() && !slices.Contains(wideOn[l.Port], f) {
				wideOn[l.Port] = append(wideOn[l.Port], f)
			}
		}
	}
	for _, f := range all {
		had := len(f.Listeners)
		f.Listeners = slices.DeleteFunc(slices.Clone(f.Listeners), func(l Listener) bool {
			return slices.ContainsFunc(wideOn[l.Port], func(wide *Frontend) bool { return d.join(wide, f, l) })
		})
		if had > 0 && len(f.Listeners) == 0 {
			d.Parts = slices.DeleteFunc(d.Parts, func(p Part) bool { return p == Part(f) })
		}
	}
}

// join reports whether wide serves the listener l of f from now on.
func (d *Draft) join(wide, f *Frontend, l Listener) bool {
	one, err := netip.ParseAddr(l.Address)
	if err != nil || one.IsUnspecified() || wide.UDP != f.UDP {
		return false
	}
	i := slices.IndexFunc(wide.Listeners, func(w Listener) bool {
		if w.Port != l.Port {
			return false
		}
		all, err := netip.ParseAddr(w.Address)
		return err == nil && all.IsUnspecified() && all.Is4() == one.Is4()
	})
	if i < 0 {
		return false
	}
	w := &wide.Listeners[i]
	if w.TLS != l.TLS || wide != f && (f.TCP || wide.TCP || f.settings() != wide.settings()) {
		d.Notes.Add(Note{Place: l.Place, Kind: Decide, What: fmt.Sprintf("frontend %q", f.Name),
			Why: fmt.Sprintf("frontend %q listens on all addresses of port %d, with other settings", wide.Name, l.Port),
			Way: "write the addresses of that frontend into its `bind`"})
		return false
	}
	w.Certificates = concat(w.Certificates, l.Certificates)
	if wide == f {
		return true
	}
	if f.Original != wide.Original {
		d.Notes.Add(Note{Place: l.Place, Kind: Changed, What: fmt.Sprintf("frontend %q", f.Name),
			Why: fmt.Sprintf("this address became a part of frontend %q, and has its name, timeouts, logs and X-Forwarded-For", wide.Name)})
	}
	here := At(l.Address)
	if slices.ContainsFunc(wide.Listeners, func(o Listener) bool { return o.Port != l.Port }) {
		here = And(here, Equal("port", strconv.Itoa(l.Port)))
	}
	last := Rule{Place: f.Place, Name: f.Name, Do: Respond{Status: 404}}
	if f.Backend != "" {
		last.Do = To{f.Backend}
	}
	rules := concat(f.Rules, []Rule{last})
	for i := range rules {
		rules[i].When = And(here, rules[i].When)
		rules[i].from = cmp.Or(rules[i].from, f.Place)
	}
	wide.Rules = append(rules, wide.Rules...)
	for i, r := range wide.FileRules {
		wide.FileRules[i].When = And(Not(here), r.When)
	}
	for _, r := range f.FileRules {
		r.When = And(here, r.When)
		wide.FileRules = append(wide.FileRules, r)
	}
	return true
}

// settings returns the text of Rest without its loose comments.
func (f *Frontend) settings() string {
	return (&Block{Items: slices.DeleteFunc(slices.Clone(f.Rest.Items), func(i Item) bool { return i.key() == "" })}).Text()
}
