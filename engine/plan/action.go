package plan

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/engine/internal/filter"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Action is what is done with a request. Immutable.
type Action struct {
	Name     string   // the route's name, "default" for the frontend's backend, "none" for a 404, "max-forwards"
	Backend  *Backend // nil: Reply answers, Split has several, or Map knows it
	Split    *Split
	Map      *Map
	Reply    *Reply
	Request  *h1.Edits // of the head to the server
	Response *h1.Edits // of the head to the client; Reply has them already, unless values of the request stand in them
	Limits   []*Limit
	Users    *Users       // who may come; nil: everybody
	Asks     *ForwardAuth // whether a request may pass; nil: nobody
	Pages    []*Page      // in the place of error pages; the first for a status counts
	Rewrite  *Rewrite     // nil: the server is asked for what the client asks for

	// Where values of the request stand in what is sent; else nil.
	Values        *Values // to be noted when the request has been routed
	RequestLines  *Lines  // what Request adds
	ResponseLines *Lines  // what Response adds

	RequestChanges, ResponseChanges *Changes // of what clients and servers say in their heads; nil: it stays

	Untraced         bool // what it does is no part of traces
	NeedsCertificate bool // it is for clients that have shown one

	Drop      config.Drop // it is answered by nobody
	Bandwidth *Bandwidth  // of bodies from and to servers; nil: any speed

	Priority int16 // where servers are full: the lowest goes first

	Compression *Compression // of what servers answer; nil: none
	Cache       *Cache       // the same

	MaxBody int64 // It replaces the frontend's limit, as in config.Route.

	Route   *config.Route // It is nil for what the frontend does by itself.
	Auth    auth.Method   // It is the login of any kind; nil: none.
	Filters filter.List   // The responses of servers pass these.

	Rule     *config.Rule            // It is set if the action stands for the access rules of a rule.
	Timeouts *config.BackendTimeouts // Those that are not 0 replace the backend's; nil: none.
	logs     *bool                   // nil: No rule decides whether its requests are logged.

	ExpectErrors bool       // A rule declares failures of its requests as normal.
	variation    *variation // nil: No rule has changed it.

	missing bool // It is the 404 of a request without a route, which is no access rule.

	blocks []config.HeaderEdits // See editResponses.
	steps  []headerStep         // If there are any, Response and ResponseLines are nil.
	always *Action              // It has the edits of the blocks with always; nil: there are none.

	OverridesAltSvc bool // Its response_headers always set or remove that field.
}

// compileTexts compiles the texts of a, whose edits are there.
func (a *Action) compileTexts(p *Plan) error {
	v := a.values()
	var err error
	if a.RequestLines, err = compileLines(a.Request, v); err != nil {
		return err
	}
	if err = a.compileResponseEdits(p, v); err == nil && a.always != nil {
		err = a.always.compileResponseEdits(p, v)
	}
	a.keep(v)
	return err
}

// changes compiles what becomes of fields from clients and servers.
func (a *Action) changes(request, response []config.HeaderEdits, cookies []config.ServerCookies) (err error) {
	v := a.values()
	if a.RequestChanges, err = compileChanges(v, nil, request...); err == nil {
		a.ResponseChanges, err = compileChanges(v, cookies, slices.DeleteFunc(headerBlocks(response), config.HeaderEdits.Varies)...)
	}
	a.keep(v)
	return err
}

// values returns what is to be noted of a request, for texts that are still to be compiled. They are kept by keep.
func (a *Action) values() *Values {
	if a.Values == nil {
		return &Values{}
	}
	return a.Values
}

func (a *Action) keep(v *Values) {
	if len(v.of) > 0 {
		a.Values = v
	}
}

// redirect compiles a reply that sends a client elsewhere.
func (a *Action) redirect(c *config.Route) error {
	if c.Location == nil {
		var err error
		a.Reply, err = newRedirect(c.Redirect, a.fixed())
		return err
	}
	v := a.values()
	t, err := compileText(c.Location, v, escape.URL)
	a.Reply = &Reply{Status: c.Redirect.Status, location: t}
	a.keep(v)
	return err
}

// respond compiles a reply that answers in the place of a server.
func (a *Action) respond(c *config.Route) error {
	if c.Body == nil {
		var err error
		if a.Reply, err = newRespond(c.Respond, a.fixed()); err == nil {
			a.Reply.Delay, a.Reply.Error = c.Respond.Delay, c.Respond.Page
		}
		return err
	}
	v := a.values()
	t, err := compileText(c.Body, v, escape.OfTypes(c.Respond.ContentType, c.Body.OtherTypes...))
	a.Reply = &Reply{Status: c.Respond.Status, Delay: c.Respond.Delay, Error: c.Respond.Page, text: t, contentType: []byte(c.Respond.ContentType)}
	a.keep(v)
	return err
}

// rewrite compiles what servers are asked for.
func (a *Action) rewrite(c *config.Route) error {
	v := a.values()
	var err error
	a.Rewrite, err = compileRewrite(c.Rewrite, v)
	a.keep(v)
	return err
}
