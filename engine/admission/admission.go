// Package admission decides what happens to an HTTP request: who the client is, which route and
// backend take it, and which access rules it has to pass.
//
// It is the only place that makes this decision. The engine acts on the Verdict, and skein route
// test puts it into words. It does no I/O, and allocates nothing once a Verdict's buffers have grown.
// What depends on state stays with the caller: counting limits, checking logins and finding files.
//
// It is not meant for other programs.
package admission

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Connection is what is known of a request besides its head.
type Connection struct {
	Peer        netip.Addr
	Destination netip.Addr // Only a frontend that UsesDestination needs it.
	Port        uint16     // It is the listener's.
	ProxiedPort uint16     // It is the destination in a PROXY header; 0: There is none.
	TLS         bool
	QUIC        bool
	SNI         string            // It is in lower case.
	Certificate *plan.Certificate // nil: The client has shown none.
	Source      variable.Source   // nil: The request is only predicted.

	Challenges *plan.Challenges // These are the node's ACME challenges; nil: none.
	Splitter   Splitter         // nil: A route with a split leaves Verdict.Backend nil.
}

// Splitter chooses one of the backends of a split, by stickiness or by chance.
type Splitter interface {
	Split(s *plan.Split, q *h1.Request, client netip.Addr) *plan.Backend
}

// Reason is why a request gets its Verdict.
type Reason uint8

const (
	Routed           Reason = iota // Its route has a backend or a response.
	Challenge                      // A certificate authority asks for a proof. No rule applies.
	Dropped                        // Its route ends the connection.
	Misdirected                    // Its connection does not lead to its host.
	NeedsCertificate               // The client has shown none.
	NeedsTLS                       // It is redirected to https.
	BodyTooLarge                   // It announces a body above max_body.
)

// Verdict is the decision on one request. The zero value is ready, and can be used again. Its
// slices are valid until then.
type Verdict struct {
	Reason  Reason
	Action  *plan.Action  // It is never nil.
	Backend *plan.Backend // nil: No server gets the request.

	// Status is that of skein's own response, or 0 without one. With Dropped, Misdirected and
	// NeedsCertificate it is final. Otherwise the request has to pass limits and logins first.
	Status   int
	Location []byte // It is set with NeedsTLS.

	Client   netip.Addr // It is the peer, or the client that a trusted proxy names.
	Scheme   string     // It is the scheme that this client has used.
	MaxBody  int64      // Below 1 there is no limit.
	Withheld []h1.Field // These vouched headers were removed from the request.

	Site   *config.Site // It has the host; nil: No site has.
	Logged bool         // The request gets a line in the access log.

	screened bool // A route for the host refuses some clients.

	// Scratch has the access rules to pass, in Guards. Texts and rewrites read the rest.
	plan.Scratch
}

// Decide decides on the request q, which has come to f over c. It removes the headers from q that
// only skein may set, and may replace its path by the normalized one.
func Decide(f *plan.Frontend, c *Connection, q *h1.Request, v *Verdict) {
	f = f.ForHost(q.Host)
	v.Reason, v.Backend, v.Status, v.Rules = Routed, nil, 0, v.Rules[:0]
	v.identify(f, c, q)
	if answer := c.challenge(q); answer != nil {
		v.Reason, v.Action = Challenge, v.Take(answer)
	} else if v.needsTLS(f, c, q) {
		v.redirectToTLS(f, c, q)
	} else {
		v.route(f, c, q)
	}
	v.Logged, v.Site = f.Logs(v.Action)
	v.screened = f.Screens
	v.MaxBody = f.Caps.Body
	if v.Action.MaxBody != 0 {
		v.MaxBody = v.Action.MaxBody
	}
	switch {
	case v.Reason != Routed && v.Reason != Challenge:
	case v.MaxBody > 0 && q.Body == h1.Length && q.Length > v.MaxBody:
		v.Status = http.StatusRequestEntityTooLarge
		v.Reason = BodyTooLarge
	case v.Action.Reply != nil:
		v.Status = v.Action.Reply.Status
	}
}

// DecideInternal finds the internal route of f for q, which a server has asked for in the place of
// its response. The client has passed its rules already. v.Backend is nil if no route has one.
func DecideInternal(f *plan.Frontend, c *Connection, q *h1.Request, client netip.Addr, v *Verdict) {
	v.Reason, v.Status, v.Client, v.Scheme = Routed, 0, client, scheme(f, c, q)
	v.describe(c)
	v.Action = f.Internal.Route(q, client, &v.Scratch)
	v.Backend = v.Action.Backend
	f.Internal.NameFiles(v.Action, v.Backend, q, client, &v.Scratch)
}

// identify finds the client and its scheme, and removes the vouched headers.
func (v *Verdict) identify(f *plan.Frontend, c *Connection, q *h1.Request) {
	v.Client, v.Scheme, v.Withheld = c.Peer, scheme(f, c, q), v.Withheld[:0]
	if f.Trusted != nil {
		v.Client = f.Client(q, c.Peer)
	}
	if f.Vouched != nil {
		v.Withheld = f.Vouched.Withhold(v.Withheld, q)
	}
	v.describe(c)
}

// describe sets what conditions and texts know of the connection.
func (v *Verdict) describe(c *Connection) {
	s := &v.Scratch
	s.SNI, s.Scheme, s.Port = c.SNI, v.Scheme, cmp.Or(c.ProxiedPort, c.Port)
	s.Certificate, s.Destination, s.Source = c.Certificate, c.Destination, c.Source
}

// scheme returns the scheme that the client has used, which a trusted proxy may name.
func scheme(f *plan.Frontend, c *Connection, q *h1.Request) string {
	switch {
	case f.Trusted != nil && f.Trusts(c.Peer) && q.ForwardedProto() != "":
		return q.ForwardedProto()
	case c.TLS:
		return "https"
	}
	return "http"
}

func (c *Connection) challenge(q *h1.Request) *plan.Action {
	if c.Challenges == nil {
		return nil
	}
	return c.Challenges.Answer(q.Path)
}

// route finds the route and its backend, and applies the rules that need no state.
func (v *Verdict) route(f *plan.Frontend, c *Connection, q *h1.Request) {
	s, sent := &v.Scratch, q.Path
	a := f.ApplyRules(f.Route(q, v.Client, s), q, sent, v.Client, s)
	v.Action, v.Backend = a, a.Backend
	if a.Map != nil {
		v.Backend = s.Mapped
	} else if a.Split != nil && c.Splitter != nil {
		v.Backend = c.Splitter.Split(a.Split, q, v.Client)
	}
	if v.Backend != nil {
		f.JudgeFiles(v.Backend, s)
		f.NameFiles(a, v.Backend, q, v.Client, s)
	}
	switch {
	case a.Drop != config.Answered:
		v.Reason = Dropped
	case c.TLS && f.Selective() && misdirected(f, c, q, s):
		v.Reason, v.Status = Misdirected, http.StatusMisdirectedRequest
	case c.Certificate == nil && (s.Guards.Certificate || f.NeedsCertificate(q, s)):
		v.Reason, v.Status = NeedsCertificate, http.StatusForbidden
	}
}

// misdirected reports whether the request is for a host that its connection does not lead to. Over
// TCP, the routes by name have seen the connection's own name. Over QUIC they have not.
func misdirected(f *plan.Frontend, c *Connection, q *h1.Request, s *plan.Scratch) bool {
	return f.Misdirected(q, c.SNI, s) || c.QUIC && f.PassesThrough(c.SNI)
}

// StatusOfBar returns the status of a request whose file is barred by a route that does not drop.
func StatusOfBar(route *plan.Action) int {
	if route.Reply != nil && route.Reply.Status >= 400 {
		return route.Reply.Status
	}
	return http.StatusForbidden
}

// Logins yields each login that the request has to pass, once. It also yields the reading whose
// route demands it, or nil for the request's own route.
func (v *Verdict) Logins(yield func(plan.LoginMethod, *plan.Reading) bool) {
	g := &v.Guards
	first := g.Login.Method
	isRule := func(m plan.LoginMethod) func(plan.Reading) bool {
		return func(r plan.Reading) bool { return r.Rule.Auth == m }
	}
	if first != nil && (first == v.Action.Auth || !slices.ContainsFunc(g.Others, isRule(first))) && !yield(first, nil) {
		return
	}
	for i := range g.Others {
		m := g.Others[i].Rule.Auth
		if m != nil && m != v.Action.Auth && slices.IndexFunc(g.Others, isRule(m)) == i && !yield(m, &g.Others[i]) {
			return
		}
	}
}
