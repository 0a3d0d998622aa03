package exchange

import (
	"bytes"
	"strconv"
	"time"

	"github.com/skeinlb/skein/engine/accesslog"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/internal/traces"
	"github.com/skeinlb/skein/engine/plan"
)

const (
	maxTries   = 8                  // attempts at servers that are noted of one request
	traceFlush = int64(time.Second) // how long a span waits for others, at most
	mostTraced = accesslog.MaxMethod + accesslog.MaxTarget + 2*accesslog.MaxHost
)

var (
	traceparent = []byte("traceparent")
	tracestate  = []byte("tracestate")
)

// trace is what is noted of an exchange that is a part of a trace. Where the trace is not sampled that is its name alone, which the access log shows and
// servers hear.
type trace struct {
	x      *Exchange
	own    traces.Context // its span: the request as the client sees it
	parent [8]byte        // the client's; zero: the trace begins here
	next   *trace         // of those that are not in use

	// Where it is sampled.
	text  []byte // method, path, host and User-Agent, one after the other; on loan
	ends  [4]uint16
	asked []byte // the path that servers are asked for, if it is another one; on loan
	tries [maxTries]try
	tried int // may be more than maxTries
}

// try is one attempt to have a server answer.
type try struct {
	span   [8]byte
	server *plan.Server
	from   int64 // in the loop's time, as is to
	to     int64 // 0: it goes on
	status uint16
	why    plan.Failure
}

// beginTrace makes the request a part of a trace: the client's, if it names one. Whether that is sampled is for us to say, unless the client is a trusted
// proxy. What q says of traces is marked as said anew.
func (g *Group) beginTrace(x *Exchange, q *message.Request) {
	s := g.Traces.Settings()
	if s == nil {
		return
	}
	t := g.spareTrace
	if t == nil {
		t = &trace{}
	} else {
		g.spareTrace, t.next = t.next, nil
	}
	x.trace, t.x = t, x
	theirs, ok := callers(q)
	if ok {
		t.own.Trace, t.parent = theirs.Trace, theirs.Span
	} else {
		g.texts.random.Read(t.own.Trace[:])
	}
	g.texts.random.Read(t.own.Span[:])
	if t.own.Sampled = s.All || g.texts.random.Uint64() < s.Sample; ok && x.Front.Trusted != nil && x.Front.Trusts(x.Peer.Addr()) {
		t.own.Sampled = theirs.Sampled
	}
	if !t.own.Sampled {
		return
	}
	t.text = g.Buffers.Get(mostTraced)
	most := [...]int{accesslog.MaxMethod, accesslog.MaxTarget, accesslog.MaxHost, accesslog.MaxHost}
	for i, v := range [...][]byte{q.Method, q.Path, q.Host, q.Header("user-agent")} {
		t.text = traces.AppendASCII(t.text, v[:min(len(v), most[i])])
		t.ends[i] = uint16(len(t.text))
	}
}

// callers is the trace that q belongs to. What it says of traces does not go to a server as it is.
func callers(q *message.Request) (c traces.Context, ok bool) {
	n := 0
	for i := range q.Fields {
		if f := &q.Fields[i]; bytes.EqualFold(f.Name, traceparent) {
			c, ok = traces.Parse(f.Value)
			f.Hop = true
			n++
		}
	}
	if ok = ok && n == 1; !ok { // the state belongs to a trace that ends here
		for i := range q.Fields {
			if f := &q.Fields[i]; bytes.EqualFold(f.Name, tracestate) {
				f.Hop = true
			}
		}
	}
	return c, ok
}

// part is the i-th part of the text.
func (t *trace) part(i int) []byte {
	from := uint16(0)
	if i > 0 {
		from = t.ends[i-1]
	}
	return t.text[from:t.ends[i]]
}

// line is the line that tells a server of the trace; nil: there is none. The first attempt has its span chosen by it.
func (t *trace) line(q *message.Request) []byte {
	if t == nil {
		return nil
	}
	x, g := t.x, t.x.g
	c := t.own
	if c.Sampled {
		g.texts.random.Read(c.Span[:])
		t.tries[0].span = c.Span
		if x.action.Rewrite != nil {
			t.asked = traces.AppendASCII(g.Buffers.Get(accesslog.MaxTarget), q.Path[:min(len(q.Path), accesslog.MaxTarget)])
		}
	}
	g.traceLine = c.AppendLine(g.traceLine[:0])
	return g.traceLine
}

// attempt notes that the request, of which text is the head, is about to be sent to s. Each attempt is a span of its own.
func (t *trace) attempt(s *plan.Server, text []byte) {
	if t == nil || !t.own.Sampled {
		return
	}
	now := t.x.g.Loop.Now()
	t.ended(now)
	if t.tried++; t.tried > maxTries {
		return
	}
	y := &t.tries[t.tried-1]
	if t.tried > 1 {
		t.x.g.texts.random.Read(y.span[:])
		traces.Restamp(text, y.span)
	}
	y.server, y.from, y.to, y.status, y.why = s, now, 0, 0, plan.None
}

// unmade forgets the last attempt: its connection was dead, and nothing has arrived.
func (t *trace) unmade() {
	if t != nil && t.tried > 0 {
		t.tried--
	}
}

// outcome notes what came of the attempt under way: a status, or a failure.
func (t *trace) outcome(status int, why plan.Failure) {
	if t == nil || t.tried == 0 || t.tried > maxTries {
		return
	}
	if y := &t.tries[t.tried-1]; y.to == 0 {
		if status != 0 {
			y.status = uint16(status)
		}
		if y.why == plan.None {
			y.why = why
		}
		if why != plan.None {
			y.to = t.x.g.Loop.Now()
		}
	}
}

// ended ends the last attempt, if it goes on.
func (t *trace) ended(now int64) {
	if t.tried > 0 && t.tried <= maxTries && t.tries[t.tried-1].to == 0 {
		t.tries[t.tried-1].to = now
	}
}

// end hands over the spans of an exchange that has ended, and gives back what was noted.
func (t *trace) end() {
	x, g := t.x, t.x.g
	if t.text != nil {
		if x.rec.first != 0 { // else it has never begun
			now := g.Loop.Now()
			t.ended(now)
			first := t.serverSpan(now)
			for i := range min(t.tried, maxTries) {
				first = t.clientSpan(i) || first
			}
			if first {
				g.Loop.SetTimer(&g.traceTimer, now+traceFlush)
			}
		}
		g.Buffers.Put(t.text)
		if t.asked != nil {
			g.Buffers.Put(t.asked)
		}
	}
	*t = trace{next: g.spareTrace}
	g.spareTrace, x.trace = t, nil
}

// serverSpan writes the request as its client sees it, after OpenTelemetry's conventions for HTTP.
func (t *trace) serverSpan(now int64) (first bool) {
	x, r, rec := t.x, t.x.g.Traces, &t.x.rec
	wall := x.g.wall(now)
	r.Begin(&t.own, t.parent, traces.Server, t.method(), wall+rec.first, wall+now)
	t.describe(r)
	traces.Text(r, "url.scheme", x.scheme())
	traces.Text(r, "url.path", t.part(1))
	host, port := traces.SplitHost(t.part(2))
	traces.Text(r, "server.address", host)
	if port == 0 {
		port = uint64(x.Port)
	}
	r.Number("server.port", port)
	x.g.addr = x.addr.AppendTo(x.g.addr[:0])
	traces.Text(r, "client.address", x.g.addr)
	x.g.addr = x.Peer.Addr().AppendTo(x.g.addr[:0])
	traces.Text(r, "network.peer.address", x.g.addr)
	r.Number("network.peer.port", uint64(x.Peer.Port()))
	if x.Major > 1 {
		traces.Text(r, "network.protocol.version", string(rune('0'+x.Major)))
	} else {
		traces.Text(r, "network.protocol.version", [2]string{"1.0", "1.1"}[min(x.Minor, 1)])
	}
	traces.Text(r, "user_agent.original", t.part(3))
	traces.Text(r, "skein.frontend", x.Front.Name)
	if x.action != nil {
		traces.Text(r, "skein.route", x.action.Name)
	}
	return r.End(howEnded(r, rec.status, rec.cause, 500))
}

// clientSpan writes the i-th attempt.
func (t *trace) clientSpan(i int) (first bool) {
	x, r := t.x, t.x.g.Traces
	y := &t.tries[i]
	wall := x.g.wall(x.g.Loop.Now())
	c := t.own
	c.Span = y.span
	r.Begin(&c, t.own.Span, traces.Client, t.method(), wall+y.from, wall+y.to)
	t.describe(r)
	scheme, path := "http://", t.part(1)
	if x.Backend() != nil && x.Backend().TLS != nil {
		scheme = "https://"
	}
	if t.asked != nil {
		path = t.asked
	}
	x.g.url = append(append(append(x.g.url[:0], scheme...), t.part(2)...), path...)
	traces.Text(r, "url.full", x.g.url)
	if y.server.Socket != "" {
		traces.Text(r, "server.address", y.server.Socket)
	} else if y.server.Addr.IsValid() {
		x.g.addr = y.server.Addr.Addr().AppendTo(x.g.addr[:0])
		traces.Text(r, "server.address", x.g.addr)
		r.Number("server.port", uint64(y.server.Addr.Port()))
	}
	if i > 0 {
		r.Number("http.request.resend_count", uint64(i))
	}
	traces.Text(r, "skein.backend", y.server.Backend)
	traces.Text(r, "skein.server", y.server.Name)
	why := y.why
	if i == t.tried-1 && why == plan.None {
		why = x.rec.cause
	}
	return r.End(howEnded(r, y.status, why, 400))
}

// method names a span: with a method that nobody knows there would be as many names as clients like.
func (t *trace) method() []byte {
	if m := t.part(0); traces.Known(m) {
		return m
	}
	return unknownMethod
}

var unknownMethod = []byte("HTTP")

// describe says which method was asked for.
func (t *trace) describe(r *traces.Ring) {
	m := t.part(0)
	if traces.Known(m) {
		traces.Text(r, "http.request.method", m)
		return
	}
	traces.Text(r, "http.request.method", "_OTHER")
	traces.Text(r, "http.request.method_original", m)
}

// howEnded says how a span has ended, and whether that is an error: a failure, or a status from bad on.
func howEnded(r *traces.Ring, status uint16, why plan.Failure, bad uint16) bool {
	if status != 0 {
		r.Number("http.response.status_code", uint64(status))
	}
	switch {
	case why != plan.None:
		traces.Text(r, "error.type", why.String())
	case status >= bad:
		var b [5]byte
		traces.Text(r, "error.type", strconv.AppendUint(b[:0], uint64(status), 10))
	default:
		return false
	}
	return status == 0 || status >= bad
}

// traceFlusher hands over what the timer was set for.
type traceFlusher struct{ g *Group }

// Expired hands the spans to the sender.
func (f traceFlusher) Expired() {
	if f.g.Traces.Backlogged() {
		f.g.Loop.SetTimer(&f.g.traceTimer, f.g.Loop.Now()+traceFlush)
		return
	}
	f.g.Traces.Flush()
}
