package replay

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/sample"
	counted "github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// side is one revision of a Change.
type side struct {
	config  *config.Config
	runtime decision.Runtime
	old     bool     // It is the revision before the change.
	unread  []string // This node has not read the sources of these lists.
	assumed *assumptions
	bans    *addressSet

	all       []*listener
	listeners map[uint16][]*listener
	ranges    []*listener                   // These have a range of ports, and are not in listeners.
	routes    map[[2]string]*config.Route   // They are by frontend and name.
	order     map[*config.Route]int         // It is the place of each among those of its frontend.
	byHost    map[[2]string][]*config.Route // They are by frontend and host, which is "" without one.
	fronts    map[string]*config.Frontend
	backends  map[string]*config.Backend
	mayBeDown map[string]bool // Only ACME challenges reach these backends.
	sites     map[string]bool
	rules     map[string]*frontendRules
	passages  map[string][]*config.Route // by frontend; see conditionalPassages

	// These are filled when they are needed. Both sides may have the same Config, with other lists.
	signatures map[*config.Route]string
	lists      map[string]*addressSet
	sets       map[*config.Cond]*addressSet

	// These are used again for each request.
	request h1.Request
	verdict admission.Verdict
	note    []byte
}

// listener is one address of a frontend.
type listener struct {
	config.Listener
	front  *plan.Frontend
	only   netip.Addr // It is the address that clients connect to, if that is certain.
	unsure bool       // The frontend uses a list whose source this node has not read.
	alpn   bool       // A route chooses by the protocols that a client offers.
}

// name returns the name of the frontend, or "" if l is nil.
func (l *listener) name() string {
	if l == nil {
		return ""
	}
	return l.front.Name
}

// anyCertificate stands for the one that a client has shown. Reading it makes a decision unsure.
var anyCertificate = plan.NewCertificate(&x509.Certificate{SerialNumber: new(big.Int)})

// newSide compiles r. current is the revision that the node serves as served.
func newSide(r Revision, current, served *config.Config, assumed *assumptions) (*side, error) {
	c, unread := withSources(r.Config, current, served)
	s := &side{
		config: c, runtime: r.Runtime, unread: unread, assumed: assumed,
		listeners: map[uint16][]*listener{}, routes: map[[2]string]*config.Route{}, order: map[*config.Route]int{},
		byHost: map[[2]string][]*config.Route{}, fronts: map[string]*config.Frontend{}, backends: map[string]*config.Backend{},
		sites: map[string]bool{}, lists: map[string]*addressSet{}, sets: map[*config.Cond]*addressSet{},
		rules: map[string]*frontendRules{}, passages: map[string][]*config.Route{},
		signatures: map[*config.Route]string{}, bans: newAddressSet(config.Bans, nil, r.Lists[config.Bans]),
	}
	p, err := r.CompileAssuming(c, s.assumer)
	if err != nil {
		return nil, err
	}
	for _, b := range c.Backends {
		s.backends[b.Name] = b
	}
	s.mayBeDown = map[string]bool{}
	for _, b := range p.Backends {
		s.mayBeDown[b.Name] = b.ForChallenges
	}
	s.verdict.Sampled = true
	for i, f := range c.Frontends {
		s.fronts[f.Name] = f
		like := listener{front: p.Frontends[i]}
		like.unsure = slices.ContainsFunc(slices.Concat(f.Allow, f.Deny, f.Trusted), func(name string) bool { return slices.Contains(unread, name) })
		like.alpn = slices.ContainsFunc(f.Passages, func(p *config.Passage) bool { return len(p.ALPN)+len(p.Protocols)+len(p.Prefixes) > 0 })
		s.indexRules(f)
		s.passages[f.Name] = conditionalPassages(f)
		for _, route := range f.Routes {
			s.routes[[2]string{f.Name, route.Name}] = route
			s.order[route] = len(s.order)
			hosts := route.Hosts
			if hosts == nil {
				hosts = []string{""}
			}
			for _, host := range hosts {
				s.byHost[[2]string{f.Name, host}] = append(s.byHost[[2]string{f.Name, host}], route)
			}
			if route.Site != nil {
				s.sites[route.Site.Name] = true
			}
		}
		for _, l := range like.front.Listeners {
			one := like
			one.Listener = l
			s.all = append(s.all, &one)
			if !l.Addr.Addr().IsUnspecified() {
				one.only = l.Addr.Addr()
			}
			if l.Last != 0 {
				s.ranges = append(s.ranges, &one)
			} else {
				s.listeners[l.Addr.Port()] = append(s.listeners[l.Addr.Port()], &one)
			}
		}
	}
	return s, nil
}

// withSources returns c with the networks that the node has read from the sources of its lists.
// It also returns the names of the lists whose source the node does not follow.
func withSources(c, current, served *config.Config) (_ *config.Config, unread []string) {
	find := func(in *config.Config, name string) *config.List {
		if in == nil {
			return nil
		}
		if i := slices.IndexFunc(in.Lists, func(l *config.List) bool { return l.Name == name }); i >= 0 {
			return in.Lists[i]
		}
		return nil
	}
	filled := *c
	filled.Lists = slices.Clone(c.Lists)
	for i, l := range c.Lists {
		if l.Source == nil {
			continue
		}
		old, read := find(current, l.Name), find(served, l.Name)
		if old == nil || read == nil || !reflect.DeepEqual(old.Source, l.Source) || !slices.Equal(old.Except, l.Except) {
			unread = append(unread, l.Name)
			continue
		}
		written := map[netip.Prefix]bool{}
		for _, p := range old.CIDRs {
			written[p] = true
		}
		own := *l
		own.CIDRs = append(slices.DeleteFunc(slices.Clone(read.CIDRs), func(p netip.Prefix) bool { return written[p] }), l.CIDRs...)
		filled.Lists[i] = &own
	}
	return &filled, unread
}

// at returns the listeners that have a port.
func (s *side) at(port uint16) []*listener {
	all := slices.Clip(s.listeners[port])
	for _, l := range s.ranges {
		if l.HasPort(port) {
			all = append(all, l)
		}
	}
	return all
}

// listenerFor returns the listener that takes the clients of old at a port, or nil. unsure reports
// that it takes only those of some addresses.
func (s *side) listenerFor(old config.Listener, port uint16) (found *listener, unsure bool) {
	from := old.Addr.Addr()
	for _, l := range s.at(port) {
		switch to := l.Addr.Addr(); {
		case (l.Mode == config.UDP) != (old.Mode == config.UDP) || to.Is4() != from.Is4():
		case l.Mode == config.HTTP && old.Mode == config.HTTP && l.TLS != old.TLS:
		case to == from:
			return l, l.TLS != old.TLS
		case to.IsUnspecified():
			found, unsure = l, l.TLS != old.TLS
		case from.IsUnspecified() && found == nil:
			found, unsure = l, true
		}
	}
	return found, unsure
}

// outcome is what one revision makes of a request or connection.
type outcome struct {
	front    *plan.Frontend // nil: Nothing listens.
	listener *listener
	route    *config.Route
	rules    []config.RuleMatch
	reason   admission.Reason

	// These describe the request.
	entry              *sample.Entry
	client             netip.Addr
	host, path, agent  string
	method             string
	upgrade, preflight bool // It asks for a tunnel, or is a browser's CORS preflight.

	unsure  bool
	invalid bool // Its head cannot be read.
	refused bool // It gets an error, or no response.
	denied  bool // The frontend's allow or deny refuses it.
	vacant  bool // It is refused by no route, or by one that takes all that is left.

	status   int // It is that of skein's own response.
	location string
	loops    bool   // Its redirects never end.
	backend  string // A split has the names of all its backends.
	backends []string
	shares   []config.Share // Only a split has them.
	target   string         // A server is asked for this, if a rewrite changes it.

	logins      []string
	certificate bool // It needs a client certificate.
	credentials bool // The request has an Authorization or a Cookie.
}

func (o *outcome) visitor() visitor { return visitor{o.client, o.agent} }

// gets describes a response of skein, as a verb.
func (o *outcome) gets() string {
	if o.status == 0 {
		return "get no connection"
	}
	return fmt.Sprint("get ", o.status)
}

// quotedBackends names the backends for a message.
func (o *outcome) quotedBackends() string { return `"` + strings.Join(o.backends, `" or "`) + `"` }

// decide returns the outcome of e at l, which may be nil. destination is valid if it is certain.
func (s *side) decide(l *listener, destination netip.Addr, e *sample.Entry) (o outcome) {
	if l == nil {
		return outcome{entry: e, refused: true, vacant: true}
	}
	f := l.front
	o.front, o.listener, o.unsure, o.entry, o.client = f, l, l.unsure, e, e.Peer
	if f.Denies(e.Peer) {
		o.refused, o.denied = true, true
		return o
	}
	terminates := true
	if f.Passages != nil && (l.TLS || f.Mode == config.TCP) {
		var unsure bool
		f, terminates, unsure = s.pass(l, destination, e)
		o.unsure = o.unsure || unsure
	}
	switch {
	case f.Mode != config.HTTP && f.Backend == nil:
		o.refused, o.vacant = true, true
	case f.Mode != config.HTTP:
		o.backends = []string{f.Backend.Name}
		o.certificate = terminates && l.TLS && f.TLS != nil && f.TLS.Clients.Asks(e.SNI) && !f.TLS.Clients.Optional
	case !e.Request:
		o.backends = []string{"of a route"}
	case s.parse(e):
		conn := admission.Connection{Peer: e.Peer, Destination: e.Destination, Port: e.Port, ProxiedPort: e.ProxiedPort, TLS: e.TLS, QUIC: e.QUIC, SNI: e.SNI}
		if !conn.Destination.IsValid() {
			conn.Destination = destination
		}
		if e.Certificate {
			conn.Certificate = anyCertificate
		}
		s.decideRequest(f, &conn, &o)
	default:
		o.unsure, o.invalid = true, true
	}
	o.backend = strings.Join(o.backends, " or ")
	return o
}

// mayHave reports whether the request may have a value for o.
func (s *side) mayHave(o config.Operand) bool {
	switch q := &s.request; o.Field {
	case config.FieldHeader:
		return slices.ContainsFunc(q.Fields, func(f h1.Field) bool { return f.LooksLike(o.Name) })
	case config.FieldQuery:
		return q.Query != nil
	case config.FieldCookie:
		return q.Header("cookie") != nil
	}
	return true
}

func (s *side) parse(e *sample.Entry) bool {
	return s.request.Parse(e.Head, h1.Limits{Head: len(e.Head) + 1, Fields: len(e.Head)}) == h1.OK && s.request.N > 0
}

func (s *side) decideRequest(f *plan.Frontend, conn *admission.Connection, o *outcome) {
	q, v := &s.request, &s.verdict
	o.credentials = q.Header("authorization") != nil || q.Header("cookie") != nil
	if strings.HasPrefix(string(q.Path), plan.ChallengePath) { // The node may have answered it.
		o.unsure = true
	}
	o.host, o.path = strings.TrimRight(strings.ToLower(string(q.Host)), "."), string(h1.PlainPath(q.Path, nil))
	o.agent, v.Unsure = string(q.Header("user-agent")), false
	o.method, o.upgrade = string(q.Method), q.Upgrade != nil
	o.preflight = o.method == "OPTIONS" && q.Header("access-control-request-method") != nil
	admission.Decide(f, conn, q, v)
	a := v.Action
	o.route, o.status, o.unsure = a.Route, v.Status, o.unsure || v.Unsure
	o.rules = slices.Clone(v.Rules)
	if a.Rule != nil {
		o.route = a.Rule.Refusal
	}
	o.refused = v.Reason == admission.Dropped || v.Status >= 400
	if r := a.Route; r == nil {
		o.vacant = v.Status == 404
	} else {
		o.vacant = o.refused && v.Status < 500 && !serves(r) && takesAll(r)
	}
	o.reason, o.client = v.Reason, v.Client
	o.certificate = v.Guards.Certificate || f.NeedsCertificate(q, &v.Scratch)
	for m := range v.Logins {
		o.logins = append(o.logins, m.Name())
	}
	if o.refused {
		return
	}
	if a.Values != nil {
		asked := plan.Asked{Client: v.Client, Scheme: v.Scheme, Port: cmp.Or(conn.ProxiedPort, conn.Port), SNI: conn.SNI, ID: func(b []byte) []byte { return b }}
		s.note = a.Values.Note(s.note[:0], q, &asked, &v.Scratch)
	}
	switch {
	case v.Reason == admission.NeedsTLS:
		o.location = string(v.Location)
	case a.Reply != nil && a.Reply.Varies():
		made, _ := a.Reply.Make(s.note, nil)
		o.location = string(made.Location)
	case a.Reply != nil:
		o.location = string(a.Reply.Head(false).Header("location"))
	case a.Split != nil:
		o.shares = a.Split.Shares()
		for _, b := range a.Split.Backends {
			o.backends = append(o.backends, b.Name)
		}
	default:
		o.backends = []string{v.Backend.Name}
	}
	if a.Rewrite != nil && v.Status == 0 {
		sent := string(q.Authority) + string(q.Path)
		if _, err := a.Rewrite.Apply(q, s.note, &v.Scratch, nil); err != h1.OK {
			o.refused, o.status = true, err.Status()
		} else if target := string(q.Authority) + string(q.Path); target != sent {
			o.target = target
		}
	}
}

// example names an entry for people, without its query.
func (s *side) example(e *sample.Entry) string {
	const most = 80
	if !e.Request || !s.parse(e) {
		return strings.TrimSpace(fmt.Sprintf("%s port %d", e.SNI, e.Port))
	}
	text := string(s.request.Host) + counted.CleanPath(s.request.Path)
	return text[:min(len(text), most)]
}
