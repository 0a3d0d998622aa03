package exchange

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/engine/accesslog"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// logFlush is how long a line of the access log waits for others, at most.
const logFlush = 100 * time.Millisecond

// cacheServer is in the place of a server's name in lines about answers from the cache, as in HAProxy's.
const cacheServer = "<CACHE>"

// lines is a loop's part of the access log.
type lines struct {
	writer plan.LogWriter
	timer  loop.Timer // set while the block that is being filled has lines
	zero   int64      // the wall clock's time, in ns since 1970, at which the loop's time was 0
	due    int64      // when to look at the wall clock again
}

// logFlusher hands over what the timer was set for.
type logFlusher struct{ g *Group }

// Expired hands the lines to the writer, once that can take them.
func (f logFlusher) Expired() {
	l := &f.g.lines
	if l.writer.Ring.Backlogged() {
		f.g.Loop.SetTimer(&l.timer, f.g.Loop.Now()+int64(logFlush))
		return
	}
	l.writer.Ring.Flush()
}

// noteRequest keeps what the logs and `skein tail` need of a request, whose head will be gone by then.
func (x *Exchange) noteRequest(q *message.Request) {
	r, t := &x.rec, &x.g.texts
	if r.logs == nil && !x.g.Tail.Followed() {
		return
	}
	r.keepsHeaders, t.note = r.logs != nil && r.logs.ReadsHeaders, t.note[:0]
	if r.hasFields() {
		x.beginTexts()
		t.note = r.logs.Values.Note(t.note, q, &t.asked, &x.g.verdict.Scratch)
	}
	x.keepRequest(q, t.note)
}

// noteConnection is noteRequest for a session, or for a request that could not be read.
func (x *Exchange) noteConnection() {
	if t, none := &x.g.texts, &x.g.values.noRequest; x.rec.hasFields() {
		x.beginTexts()
		t.asked.Scheme = ""
		t.note = x.rec.logs.Values.Note(t.note[:0], none, &t.asked, x.describeConnection())
		x.keepRequest(none, t.note)
	}
}

func (x *Exchange) keepRequest(q *message.Request, note []byte) {
	r := &x.rec
	most := min(len(q.Method), accesslog.MaxMethod) + min(len(q.Target), accesslog.MaxTarget) + min(len(q.Host), accesslog.MaxHost)
	r.text = x.g.Buffers.Get(most + len(note))
	r.keep(0, q.Method, accesslog.MaxMethod)
	r.keep(1, q.Target, accesslog.MaxTarget)
	r.keep(2, q.Host, accesslog.MaxHost)
	r.text = append(r.text, note...)
}

// hasFields reports whether the logs need a note of the request.
func (r *record) hasFields() bool { return r.logs != nil && r.logs.Values != nil }

// keep adds one part to the text; a nil one is told from an empty one.
func (r *record) keep(i int, v []byte, most int) {
	r.parts[i] = 0
	if v != nil {
		v = v[:min(len(v), most)]
		r.text = append(r.text, v...)
		r.parts[i] = uint16(len(v)) + 1
	}
}

// part takes the next part off the text.
func (r *record) part(i int, text *[]byte) []byte {
	if r.parts[i] == 0 {
		return nil
	}
	n := int(r.parts[i]) - 1
	v := (*text)[:n:n]
	*text = (*text)[n:]
	return v
}

// wall is what to add to the loop's time, which is now, to have the clock's: nanoseconds since 1970.
func (g *Group) wall(now int64) int64 {
	l := &g.lines
	if now >= l.due {
		l.zero = time.Now().UnixNano() - now
		l.due = now + int64(logFlush)
	}
	return l.zero
}

// log adds the exchange's lines to the access logs.
func (x *Exchange) log(now int64) {
	r, l := &x.rec, &x.g.lines
	if r.text == nil {
		x.noteConnection()
	}
	from := x.source()
	e := from.describe()
	if r.logs.CountsOthers {
		x.countOthers(e)
	}
	note := r.text[len(e.Method)+len(e.Target)+len(e.Host):]
	if l.writer.Write(r.logs, e, note, from) {
		x.g.Loop.SetTimer(&l.timer, now+int64(logFlush))
	}
	r.logs = nil
}

// describe fills in e with what is known of the exchange now.
func (x *Exchange) describe(e *accesslog.Entry) {
	g, r, now := x.g, &x.rec, x.g.Loop.Now()
	e.TLSVersion, e.TLSCipher = x.TLSVersion, x.TLSCipher
	e.ServerAddress, e.ServerSocket, e.DryRun = netip.AddrPort{}, "", ""
	if r.dryRun != nil {
		e.DryRun = r.dryRun.Name
	}
	e.Start, e.Client, e.TCP, e.TLS = g.wall(now)+r.first, netip.AddrPortFrom(x.addr, x.Peer.Port()), x.session, x.TLS
	if e.Peer = x.Peer.Addr(); e.Peer == x.addr {
		e.Peer = netip.Addr{}
	}
	e.Frontend, e.Backend, e.Server = x.Front.Name, "", ""
	e.Site, e.Route = "", ""
	if a := x.action; a != nil && a.Route != nil {
		e.Site, e.Route = a.Route.FirstHost(), a.Name
	}
	e.Subject = x.Certificate.Value("subject")
	e.Subject = e.Subject[:min(len(e.Subject), accesslog.MaxHost)]
	if e.SNI = e.SNI[:0]; x.session {
		e.SNI = append(e.SNI, x.SNI[:min(len(x.SNI), accesslog.MaxHost)]...)
	}
	e.Method, e.Target, e.Host, e.Major, e.Minor = nil, nil, nil, x.Major, x.Minor
	e.Status, e.In, e.Out, e.Retries, e.Ahead = int(r.status), r.in, r.out, int(r.retries), int64(r.ahead)
	e.Moved = r.moved
	e.Cause, e.Code = r.cause.String(), plan.Termination(r.cause, r.phase, x.Backend() == nil)
	e.Request, e.Queue, e.Connect, e.Response, e.Total = r.ready-r.first, -1, -1, -1, now-r.first
	if x.Backend() != nil {
		e.Backend, e.Queue = x.Backend().Name, r.queued
	}
	if s := x.Attempt.server(); s != nil {
		e.Server, e.ServerAddress, e.ServerSocket = s.Name, x.Front.AddressOf(s, x.Port), s.Socket
	} else if x.filters.cache.hasAnswered() {
		e.Server = cacheServer
	}
	if r.connected != 0 {
		e.Connect = r.lost + r.connect
	}
	if r.answered != 0 {
		e.Response = r.answered - r.connected
	}
	if e.Trace = [16]byte{}; x.trace != nil {
		e.Trace = x.trace.own.Trace
	}
	if r.text != nil {
		text := r.text
		e.Method, e.Target, e.Host = r.part(0, &text), r.part(1, &text), r.part(2, &text)
	}
	if x.action == nil { // There was no request, or it could not be read.
		e.Request = -1
	}
}

// countOthers adds what HAProxy's lines say of everybody else: connections of the process and of the frontend, exchanges of the
// backend and of the server, this one included.
func (x *Exchange) countOthers(e *accesslog.Entry) {
	clients, loops := x.g.Host.Clients()
	e.Connections, e.BackendActive, e.ServerActive = clients, 0, 0
	e.FrontendConnections, _ = x.Front.Stats.Now(loops)
	if x.Backend() != nil {
		_, e.BackendActive = x.Backend().Stats.Now(loops)
		e.BackendActive++ // this one has just been counted as ended
	}
	if x.Attempt.server() != nil {
		e.ServerActive = x.Attempt.server().UnderWay()
	}
}
