package exchange

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// passwordTime is how long a client waits for its password to be checked, turn included.
const passwordTime = 10 * time.Second

// login is a password that is being checked, or a service that is asked, while its exchange waits.
type login struct {
	users *plan.Users
	plan.Credentials

	asks     *plan.ForwardAuth // nil: it is a password
	question *http.Request

	cancel context.CancelFunc // ends the check or the question; nil: none has begun
}

// giveUpLogin ends a check or a question whose result nobody waits for, so that its place is free for others.
func (x *Exchange) giveUpLogin() {
	if l := x.login; l != nil && l.cancel != nil {
		l.cancel()
	}
	x.login = nil
}

// admits says whether the client may come. It returns false with the exchange answered. While the password is still to be checked, x.login is set: the
// request goes on as far as it can without a server, and await does the rest.
func (x *Exchange) admits(q *message.Request) bool {
	if f := x.needs.Asks; f != nil {
		fields := q.Fields
		if x.Front.Vouched != nil { // The service may verify such a header, and return it.
			q.Fields = slices.Concat(fields, x.g.withheld)
		}
		x.login = &login{asks: f, question: f.Question(q, x.asked(q), x.addr)}
		q.Fields = fields
		f.Strip(q)
		return true
	}
	u := x.needs.Users
	if u == nil {
		return true
	}
	keepFirstAuthorization(q)
	if b := x.backend; b != nil && (b.FastCGI != nil || b.Otherwise != nil) {
		x.user = plan.AppendUser(nil, q)
	}
	switch verdict, c := u.Judge(x.g.ID, q); {
	case verdict == plan.Welcome:
		x.liftBars()
	case verdict == plan.Unsure:
		x.login = &login{users: u, Credentials: c}
	case !x.forBars:
		x.refuseLogin()
		return false
	}
	return true
}

// keepFirstAuthorization keeps a server from reading a user's name that was not verified.
func keepFirstAuthorization(q *message.Request) {
	seen := false
	for i := range q.Fields {
		if f := &q.Fields[i]; f.Is("authorization") {
			f.Hop, seen = f.Hop || seen, true
		}
	}
}

// User returns the name of the user who has logged in to a userlist, for FastCGI servers, or nil.
func (x *Exchange) User() []byte {
	if x.forBars {
		return nil
	}
	return x.user
}

// refuseLogin answers a client that has not passed the login.
func (x *Exchange) refuseLogin() {
	g := x.g
	switch r := x.loginPage; {
	case r != nil:
		x.Fail(plan.Unauthorized)
		x.answerHere(r.Head(x.head), nil, r.Body, true)
	case x.needs.Users == nil:
		x.Page(503, plan.AuthService, message.OK)
	default:
		g.challenge = x.needs.Users.Challenge
		x.Page(401, plan.Unauthorized, message.OK)
		g.challenge = nil
	}
}

// await has the password checked beside the loops, and the exchange go on when that is done. text is the request as far as it is there.
func (x *Exchange) await(text []byte) {
	g, serial, l := x.g, x.serial, x.login
	x.retain(text)
	x.from.Await(Nothing)
	if l.asks != nil {
		x.ask()
		return
	}
	g.Loop.SetTimer(&x.timer, g.Loop.Now()+int64(passwordTime))
	l.cancel = g.Passwords(l.Check, func(right bool) {
		if right {
			l.users.Remember(g.ID, &l.Credentials)
		}
		if x.serial == serial {
			x.loggedIn(right)
		}
	})
	if l.cancel == nil {
		x.login = nil
		x.Page(503, plan.PasswordsFull, message.OK)
	}
}

// ask has the service asked beside the loops, and the exchange go on with what that says.
func (x *Exchange) ask() {
	g, serial, l := x.g, x.serial, x.login
	g.Loop.SetTimer(&x.timer, g.Loop.Now()+int64(l.asks.Timeout+passwordTime)) // for the turn; the service has a time of its own
	var said *plan.Permission
	var err error
	l.cancel = g.Ask(func(ctx context.Context) { said, err = l.asks.Ask(ctx, l.question) }, func() {
		if x.serial == serial {
			x.permitted(said, err)
		}
	})
	if l.cancel == nil {
		x.login = nil
		x.Page(503, plan.AuthService, message.OK)
	}
}

// permitted goes on with a request about which the service was asked.
func (x *Exchange) permitted(said *plan.Permission, err error) {
	from := x.from
	if x.login == nil { // that took too long
		return
	}
	x.login = nil
	x.g.Loop.StopTimer(&x.timer)
	if err == nil {
		x.loginPage = said.Reply
	}
	switch refused := err != nil || said.Reply != nil; {
	case refused && x.forBars:
		x.proceed(x.req, false)
	case refused:
		x.refuseLogin()
	case x.backend == nil:
		x.reply(x.action.Reply)
	default:
		x.liftBars()
		if len(said.Lines) > 0 { // behind the first line
			at := bytes.IndexByte(x.req, '\n') + 1
			x.retain(slices.Concat(x.req[:at], said.Lines, x.req[at:]))
		}
		x.proceed(x.req, false)
	}
	from.Settle()
}

// loggedIn goes on with a request whose password has been checked.
func (x *Exchange) loggedIn(right bool) {
	from, l := x.from, x.login
	if l == nil { // that took too long
		return
	}
	x.login = nil
	x.g.Loop.StopTimer(&x.timer)
	if right {
		x.liftBars()
	}
	switch {
	case !right && !x.forBars:
		x.refuseLogin()
	case x.backend == nil:
		x.reply(x.action.Reply)
	default:
		x.proceed(x.req, false)
	}
	from.Settle()
}
