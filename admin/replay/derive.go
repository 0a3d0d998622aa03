package replay

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/state"
)

// Bounds of a derivation. What they leave untried is reported as unknown.
const (
	mostPerPath = 2048    // requests for one path of one host
	mostDerived = 400_000 // requests in all, which take a few seconds
)

// Derive returns what a change opens or breaks, without any traffic.
//
// The rules of both revisions divide each value of a request into classes that they treat alike.
// Derive decides one request for each combination of classes, as it decides those of the sample. So
// each finding has a real example. Where the classes are not exactly known, as for a regular
// expression, or are too many, it reports that an opening is unknown.
func Derive(before, after Revision) ([]document.EffectFinding, error) {
	c, err := NewChange(withStandIns(before), withStandIns(after), nil)
	if err != nil {
		return nil, err
	}
	d := &derivation{
		Change: c, sources: slices.Concat(before.Config.Lists, after.Config.Lists), random: rand.New(rand.NewPCG(1, 1)),
		found: map[string]document.EffectFinding{}, edited: map[[2]string]bool{}, frontends: map[frontendKey]string{}, unchanged: map[[3]string]bool{},
		clientsBySets: map[string]dimension{}, triedNetworks: map[*addressSet]networks{},
		ofOtherCase: map[string]document.EffectFinding{},
	}
	for _, m := range d.moves() {
		names := [2]certificateNames{namesAt(c.before, m.before, before.Certificates), namesAt(c.after, m.after, after.Certificates)}
		hosts, exact := d.hosts(m, names)
		for _, host := range hosts {
			d.tryHost(m, host, exact)
			d.tryCertificate(m, host, names)
		}
	}
	for _, f := range d.ofOtherCase {
		d.report(f)
	}
	return document.SortFindings(slices.Collect(maps.Values(d.found))), nil
}

// DeriveOf is Derive for two views of a cluster.
func DeriveOf(before, after *state.View) ([]document.EffectFinding, error) {
	with := func(v *state.View) Revision {
		r := RevisionOf(v)
		r.Config, r.Certificates = v.Certified(), importedCertificates(v)
		return r
	}
	return Derive(with(before), with(after))
}

// withStandIns returns r with a made-up network in the place of each source of a list. It has no
// bans, which could hit the one address that stands for all strangers.
func withStandIns(r Revision) Revision {
	r.Lists = maps.Clone(r.Lists)
	delete(r.Lists, config.Bans)
	r.Config = new(*r.Config)
	r.Config.Lists = slices.Clone(r.Config.Lists)
	for i, l := range r.Config.Lists {
		if l.Source != nil {
			r.Config.Lists[i] = &config.List{Name: l.Name, CIDRs: slices.Concat(l.CIDRs, standIns(l.Source))}
		}
	}
	return r
}

// derivation is the state of Derive.
type derivation struct {
	*Change
	sources []*config.List // They are the lists as written.
	random  *rand.Rand
	spent   int
	found   map[string]document.EffectFinding // by name
	opened  int                               // So many requests have gained access.

	// These remember what is the same for many hosts.
	edited        map[[2]string]bool // by kind and name of a list or map
	unchanged     map[[3]string]bool // by both frontends and the host
	frontends     map[frontendKey]string
	clientsBySets map[string]dimension
	triedNetworks map[*addressSet]networks

	// ofOtherCase has the openings of paths in another letter case, by name. They are reported
	// last, so that they never hide the opening of a path as it is written.
	ofOtherCase map[string]document.EffectFinding
}

// moves returns the listeners of both revisions in pairs, without those that decide like another.
// Those with TLS and with IPv4 come first, because they make the best examples.
func (d *derivation) moves() (all []*move) {
	seen, paired := map[string]bool{}, map[*listener]bool{}
	add := func(m *move) {
		l := m.listener()
		key := fmt.Sprint(m.before.name(), " ", m.after.name(), l.TLS, l.Addr.Addr().Is4())
		if l.Mode == config.HTTP || d.before.passages[m.before.name()] != nil {
			key += fmt.Sprint(l.Addr.Port())
		}
		if l.front.UsesDestination || m.after != nil && m.after.front.UsesDestination {
			key += l.Addr.String()
		}
		if !seen[key] {
			seen[key], all = true, append(all, m)
		}
	}
	for _, old := range d.before.all {
		next, _ := d.after.listenerFor(old.Listener, old.Addr.Port())
		paired[next] = true
		add(&move{before: old, after: next})
	}
	for _, next := range d.after.all {
		if paired[next] {
			continue
		}
		// A frontend that moves to another address or port takes its clients along.
		old, _ := d.before.listenerFor(next.Listener, next.Addr.Port())
		if i := slices.IndexFunc(d.before.all, func(l *listener) bool { return l.name() == next.name() && l.Mode == next.Mode }); old == nil && i >= 0 {
			old = &listener{Listener: next.Listener, front: d.before.all[i].front, only: next.only}
		}
		add(&move{before: old, after: next})
	}
	rank := func(m *move) string { return fmt.Sprint(m.listener().Addr.Addr().Is6(), !m.listener().TLS) }
	slices.SortStableFunc(all, func(a, b *move) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// tryHost decides the requests for one host, unless its rules are the same in both revisions.
func (d *derivation) tryHost(m *move, host string, exact bool) {
	key := [3]string{m.before.name(), m.after.name(), host}
	if d.unchanged[key] {
		return
	}
	old, next := d.before.rulesFor(m.before.name(), host), d.after.rulesFor(m.after.name(), host)
	same := 0
	sameFrontend := d.signatureOfFrontend(d.before, old) == d.signatureOfFrontend(d.after, next)
	for sameFrontend && same < min(len(old.routes), len(next.routes)) && d.signature(d.before, old.routes[same]) == d.signature(d.after, next.routes[same]) {
		same++
	}
	sameReadings := d.readings(d.before, old) == d.readings(d.after, next) && !slices.ContainsFunc(old.backends(), d.readsOtherwise)
	if !sameReadings {
		same = 0
	} else if sameFrontend && same == len(old.routes) && same == len(next.routes) {
		d.unchanged[key] = true
		return
	}
	var doubt string
	switch {
	case !sameReadings:
		doubt = "its servers read paths, or find files, in another way"
	case !exact:
		doubt = "a condition on the host has more cases than were tried"
	}
	paths := d.paths(old, next)
	guardsPaths := slices.ContainsFunc(old.routes, func(r *config.Route) bool { return r.Paths != nil && isRule(r) })
	for _, path := range paths.values {
		if d.spent > mostDerived {
			doubt = "the configuration has more cases than were tried"
			break
		}
		d.spent += (len(old.routes) + len(next.routes)) / 100 // Finding the routes of a path takes time too.
		opened, dimensions := d.opened, d.dimensions(m, old, next, path)
		doubt = cmp.Or(d.tryPath(m, host, path, dimensions, false), doubt, paths.doubt)
		// An access rule holds in every letter case, and a route that replaces it may not. Only an
		// opening that the path itself lacks is news: the rest would be repeated under the site's name.
		if variant := inOtherCase(path); guardsPaths && d.opened == opened && variant != path {
			doubt = cmp.Or(d.tryPath(m, host, variant, dimensions, true), doubt)
		}
	}
	if sameFrontend && sameReadings && d.onlyForbidsMore(old.routes, next.routes) {
		return
	}
	// The requests that the unchanged first routes take stay as they are. So only a later rule can
	// be lost.
	f := old.front
	guarded := f.Auth != "" || !sameFrontend && (f.Allow != nil || f.Deny != nil || f.TLS != nil && f.TLS.Clients != nil)
	guarded = guarded || !sameFrontend && slices.ContainsFunc(d.before.passages[f.Name], isGate)
	if doubt != "" && m.after != nil && (guarded || slices.ContainsFunc(old.routes[same:], isRule) || slices.ContainsFunc(old.routes, isGate)) {
		subject := cmp.Or(old.pattern, f.Name)
		d.report(document.EffectFinding{Name: document.EffectUnknown.Of(subject), Kind: document.EffectUnknown, What: "it is unknown whether more is opened", Cause: doubt})
	}
}

// onlyForbidsMore reports whether next is old with further routes that forbid or drop, and
// further rules. Whatever those match, they open nothing.
func (d *derivation) onlyForbidsMore(old, next []*config.Route) bool {
	for _, r := range next {
		if len(old) > 0 && d.signature(d.before, old[0]) == d.signature(d.after, r) {
			old = old[1:]
		} else if !standsForLogin(r) && r.Drop == config.Answered && (r.Respond == nil || r.Respond.Status != http.StatusForbidden) {
			return false
		}
	}
	return len(old) == 0
}

// isRule reports whether r keeps some requests from a server.
func isRule(r *config.Route) bool {
	return r.Auth != "" || r.NeedsCertificate || !serves(r) && (r.Redirect == nil || reads(r, config.FieldClient))
}

// tryPath decides a request for each combination of values, or for some if they are too many. It
// returns why an opening may have been missed, or "".
func (d *derivation) tryPath(m *move, host, path string, dimensions []dimension, onlyOpenings bool) (doubt string) {
	total := 1
	for _, dim := range dimensions {
		total, doubt = min(total*len(dim.values), mostPerPath+1), cmp.Or(doubt, dim.doubt)
	}
	for n := range total {
		q := newRequest(m.listener(), host, path)
		rest := n
		for _, dim := range dimensions {
			i := rest % len(dim.values)
			rest /= len(dim.values)
			if total > mostPerPath && n > 0 { // A route needs few values, and most others make an earlier one match.
				i = 0
				if d.random.IntN(len(dimensions)) < 3 {
					i = d.random.IntN(len(dim.values))
				}
			}
			q.set(dim.operand, dim.values[i])
		}
		if !d.try(m, q, onlyOpenings) || total > mostPerPath {
			doubt = "its conditions have more combinations than were tried"
		}
	}
	return doubt
}

// try decides one request, and reports what the change does to it. It returns false if the request
// depends on more than could be assumed.
func (d *derivation) try(m *move, q *request, onlyOpenings bool) bool {
	e := q.entry()
	d.assumed.given = q.given
	worlds := d.worlds(m, e)
	d.spent += len(worlds)
	for _, w := range worlds {
		w.was.unsure, w.is.unsure = w.was.invalid, w.is.invalid
		kind, what := d.difference(&w.was, &w.is, e)
		switch {
		case kind == document.EffectOpened, kind == document.EffectLoginLost, kind == document.EffectAdmitted:
			d.opened++
		case onlyOpenings:
			continue
		case (kind == document.EffectRefused || kind == document.EffectBlocked) && w.was.reason != admission.NeedsTLS:
			kind = document.EffectClosed // Without traffic, nothing shows that a client needs it.
			if w.is.refused {
				what = "are currently allowed; would " + w.is.gets()
			}
		case kind == document.EffectLoop:
		case kind == document.EffectUnknown && w.was.logins != nil:
			what = "would require other authentication, whose users are unknown"
		default:
			continue
		}
		found := d.found
		if onlyOpenings {
			found = d.ofOtherCase
			what += ", because a rule for their path no longer covers it in another letter case"
		}
		name := kind.Of(d.subject(kind, &w.was, &w.is))
		if _, known := found[name]; !known {
			found[name] = document.EffectFinding{Name: name, Kind: kind, What: what, Cause: d.cause(&w.was, &w.is), Example: q.example(w.assumed, d.sources)}
		}
	}
	return len(worlds) < mostWorlds
}

// report keeps the first finding of each name.
func (d *derivation) report(f document.EffectFinding) {
	if _, known := d.found[f.Name]; !known {
		d.found[f.Name] = f
	}
}

// signature returns all of a route that decides whether a request for one of its hosts is served.
func (d *derivation) signature(s *side, r *config.Route) string {
	if s.signatures[r] != "" {
		return s.signatures[r]
	}
	text := fmt.Sprintf("%q %q %q %q %q %q %v %v %v %v", r.Paths, r.Methods, r.Headers, r.Queries, r.Cookies, r.Auth, r.NeedsCertificate, r.Internal, r.Drop, r.Redirect)
	text += fmt.Sprint(standsForLogin(r), r.Site != nil && r.Site.Plain, d.version(s, "map", r.Map))
	if r.Respond != nil {
		text += fmt.Sprint(r.Respond.Status)
	}
	if r.When != nil {
		text += r.When.String()
	}
	for c := range r.When.Comparisons() {
		if c.Op == config.InList {
			text += d.version(s, "list", c.Value)
		}
	}
	s.signatures[r] = text
	return text
}

// signatureOfFrontend is signature for what applies before and after the routes.
func (d *derivation) signatureOfFrontend(s *side, h hostRules) string {
	f := h.front
	key := frontendKey{s, f.Name, h.rest}
	if text := d.frontends[key]; text != "" {
		return text
	}
	text := fmt.Sprintf("%v %q %q %v", f.Mode, f.Auth, f.ClientHeader, h.rest && f.Backend == "")
	for _, lists := range [][]string{f.Allow, f.Deny, f.Trusted} {
		text += ";" + d.version(s, "list", lists...)
	}
	if t := f.TLS; t != nil {
		text += fmt.Sprint(t.Redirect, t.RedirectPort)
		if t.Clients != nil {
			text += fmt.Sprint(t.Clients.Optional, t.Clients.Names)
		}
	}
	for _, p := range f.Passages {
		text += fmt.Sprint(p.SNI, p.ALPN, p.Protocols, p.Prefixes, p.Backend, p.When != nil, d.version(s, "map", p.Map))
	}
	for _, r := range s.passages[f.Name] {
		text += d.signature(s, r)
	}
	d.frontends[key] = text
	return text
}

type frontendKey struct {
	side *side
	name string
	rest bool
}

// version returns the names of lists or maps, and marks those whose entries differ between the
// revisions with the revision.
func (d *derivation) version(s *side, kind string, names ...string) (text string) {
	for _, name := range names {
		key := [2]string{kind, name}
		if _, known := d.edited[key]; !known && kind == "map" {
			d.edited[key] = !maps.Equal(d.before.entriesOf(name), d.after.entriesOf(name))
		} else if !known {
			d.edited[key] = !maps.Equal(d.before.networksOf(name), d.after.networksOf(name))
		}
		text += fmt.Sprint(name, " ", d.edited[key] && s.old)
		if m := s.config.Map(name); kind == "map" && m != nil {
			text += m.Key.String()
		}
	}
	return text
}

// readings returns the settings of a host's backends that decide which readings of a path have to
// pass the access rules. Derived requests have one reading.
func (d *derivation) readings(s *side, h hostRules) string {
	var all []string
	for _, name := range h.backends() {
		if b := s.backends[name]; b != nil && b.Files != nil {
			all = append(all, fmt.Sprint(b.Files.Index, b.Files.Try))
		} else if b != nil && b.ReadsPaths != nil {
			all = append(all, fmt.Sprint(b.ReadsPaths))
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// readsOtherwise reports whether a backend of both revisions, or the one behind it, has changed
// how it reads paths or finds files.
func (d *derivation) readsOtherwise(name string) bool {
	settings := func(b *config.Backend) string {
		switch {
		case b.Files != nil:
			return fmt.Sprint(b.Files.Index, b.Files.Try)
		case b.FastCGI != nil:
			return fmt.Sprint(b.ReadsPaths, b.FastCGI.Index, b.FastCGI.Front)
		}
		return fmt.Sprint(b.ReadsPaths)
	}
	was, is := d.before.backends[name], d.after.backends[name]
	return was != nil && is != nil && (settings(was) != settings(is) || d.readsOtherwise(was.Otherwise()))
}
