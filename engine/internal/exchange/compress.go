package exchange

import (
	"bytes"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/internal/once"
	"github.com/skeinlb/skein/engine/loop"
)

// Bounds of compressing, which is the one long work that loops do for a request.
const (
	piece      = 16 << 10 // at once
	lapful     = 64 << 10 // in one iteration; who comes later goes first in the next
	flushAfter = 4 * time.Millisecond
)

// compressor stands before a client that gets its response compressed: it is all that the side that answers sees of the client. What it has taken goes
// out when the body ends, and when the server pauses. Bodies that are there are compressed one after the other: an encoder that is not in the processor's
// caches takes twice the time.
type compressor struct {
	Client // stays when the exchange is over: who has handled its last event settles the client
	x      *Exchange

	// Of the request.
	accepted  coding.Coding // The client prefers this one of its route's codings.
	takesGzip bool          // The client and the route also have gzip.
	tagged    bool          // The request has If-None-Match.
	hasCoding coding.Coding // Its tags are those of a response in this coding.
	resource  once.Resource // of a GET that accepts a coding; otherwise 0

	// Of the store of compressed bodies.
	storable int64 // the length of a whole plain body that is to be compressed; otherwise 0
	once     once.Body

	coding   coding.Coding   // Identity: nothing is compressed
	encoder  *coding.Encoder // nil: it has not been this body's turn yet
	admitted bool            // It is in Group.compressors.
	used     int64           // when it last got a piece, in the loop's time
	keeps    bool            // what came before that: kept
	kept     []byte          // on loan; nil: nothing
	taken    int             // of kept, by the encoder
	whole    bool            // kept is all of the body
	given    int             // of what the encoder has made, to the client
	trailers []byte          // of the body; on loan
	timer    loop.Timer      // set while something that was taken has not gone out
	eager    bool            // events: each goes out at once
	promised bool            // the client waits for a piece in the same call
	held     bool            // something that was taken has not gone out
	ended    bool            // the body is whole
	over     bool            // and the client has all of it
	queued   bool            // for a turn
	ahead    int             // bytes that it has taken since it let others go first
	tag      []byte          // scratch for an ETag
}

// head decides whether the response is compressed, and writes into p what that means. Where another
// client would get it compressed, caches are told.
func (c *compressor) head(p *message.Response) {
	x, z := c.x, c.x.action.Compression
	if z == nil {
		return
	}
	kind := p.Header("content-type")
	compressible := kind != nil && z.Takes(kind) && p.Header("content-encoding") == nil && (p.Length < 0 || p.Length >= z.Minimum) &&
		!has(p, "cache-control", "no-transform")
	if p.Status == 304 {
		c.describeUnchanged(p, compressible)
		return
	}
	if !compressible || p.Status < 200 || p.Status == 204 {
		return
	}
	if addVary(p); p.Status == 206 || p.Header("content-range") != nil {
		return
	}
	if c.accepted == coding.Identity || x.head || message.Bodiless(p) {
		return
	}
	if x.g.tight() || !c.admit() {
		return
	}
	if x.g.haste.Lasts(x.g.Loop.Now(), len(x.g.first)+len(x.g.next)) && c.takesGzip {
		c.accepted = coding.Gzip
	}
	c.coding = c.accepted
	c.eager = coding.Within(coding.Kind(kind), "text/event-stream")
	if c.resource != 0 && p.Status == 200 && p.Body == message.Known && !c.eager {
		c.storable = p.Length
	}
	p.Body, p.Length = message.Unknown, -1
	message.Add(p, encodingField, c.accepted.Name())
	c.codeTag(p, c.accepted)
	for _, name := range [...]string{"accept-ranges", "content-md5", "digest", "content-digest", "repr-digest"} { // of the plain body
		message.Drop(p, name)
	}
}

func addVary(p *message.Response) {
	if !has(p, "vary", "accept-encoding") && !has(p, "vary", "*") {
		message.Add(p, varyField, varyValue)
	}
}

// request notes in which of its route's codings the client would like the response.
func (c *compressor) request(q *message.Request) {
	c.restoreTags(q)
	c.resource = 0
	if z := c.x.action.Compression; z != nil {
		accept := coding.ParseAccept(q.Header("accept-encoding"))
		c.accepted = accept.Choose(z.Codings)
		c.takesGzip = slices.Contains(z.Codings, coding.Gzip) && accept.Takes(coding.Gzip)
		if c.accepted != coding.Identity && string(q.Method) == "GET" {
			c.resource = once.ResourceOf(q.Authority, q.Path)
		}
	}
}

var (
	varyField     = []byte("Vary")
	varyValue     = []byte("Accept-Encoding")
	encodingField = []byte("Content-Encoding")
)

// has says whether a list in p's fields of that name has a word, in lower case.
func has(p *message.Response, name, word string) bool {
	for i := range p.Fields {
		f := &p.Fields[i]
		if len(f.Name) != len(name) || !bytes.EqualFold(f.Name, []byte(name)) {
			continue
		}
		for list := f.Value; len(list) > 0; {
			var item []byte
			item, list, _ = bytes.Cut(list, []byte{','})
			if bytes.EqualFold(bytes.Trim(item, " \t"), []byte(word)) {
				return true
			}
		}
	}
	return false
}

// begin stands before the client, which has the head. more says that it was promised a piece in the same call.
func (c *compressor) begin(_, more bool) bool {
	if c.coding != coding.Identity {
		c.Client, c.x.from, c.promised = c.x.from, c, more
	}
	return true
}

// Room is how much of the plain body is taken now.
func (c *compressor) Room() int {
	g := c.x.g
	switch {
	case c.once.State() == once.Comparing:
		return ScratchSize
	case c.promised:
		return piece
	case c.ended || c.keeps || c.waits() || c.Client.Room() == 0:
		return 0
	case g.compressed >= lapful:
		c.queue()
		return 0
	}
	return piece
}

// Await sets no deadline for a client that only waits for the body's turn. Otherwise min_rate would
// blame it for a busy loop.
func (c *compressor) Await(what Awaited) {
	if what == Taking && c.queued && !c.waits() && c.Client.Room() > 0 {
		what = Nothing
	}
	c.Client.Await(what)
}

// queue has c go on in the next iteration: before the others in the middle of its share, and behind them when it has had that.
func (c *compressor) queue() {
	if c.queued {
		return
	}
	c.queued = true
	g, t := c.x.g, turn{c.x, c.x.serial}
	switch {
	case c.ahead >= lapful:
		c.ahead = 0
		c.x.Again()
	case c.ahead > 0:
		g.first = append(g.first, t)
	default:
		g.next = append(g.next, t)
	}
}

// waits says that the client has yet to take something.
func (c *compressor) waits() bool {
	return c.once.Has(once.Sending) || c.encoder != nil && c.given < len(c.encoder.Out)
}

// Write compresses a piece of the body, or keeps it until its turn.
func (c *compressor) Write(p Piece) bool {
	switch {
	case c.once.State() == once.Comparing:
		return c.compare(p)
	case c.keeps, c.encoder == nil && c.x.g.compressed >= lapful && !c.eager:
		return c.keep(p)
	case c.encoder == nil:
		c.encoder = c.x.g.encoder(c.coding)
	}
	return c.encode(p)
}

// keep remembers the first pieces of a body until its turn.
func (c *compressor) keep(p Piece) bool {
	g := c.x.g
	c.kept = g.Buffers.Append(c.kept, p.Data)
	c.keeps = true
	c.whole = p.Last
	c.saveTrailers(p)
	c.queue()
	return c.keepPromise(p)
}

func (c *compressor) saveTrailers(p Piece) {
	if len(p.Trailers) > 0 {
		c.trailers = c.x.g.Buffers.Save(c.trailers, p.Trailers)
	}
}

// keepPromise sends the head by itself if the client waits for a piece, and nothing follows p.
func (c *compressor) keepPromise(p Piece) bool {
	if c.promised && !p.More {
		c.promised = false
		return c.Client.Write(Piece{})
	}
	return true
}

// encode compresses a piece of the body.
func (c *compressor) encode(p Piece) bool {
	g, e := c.x.g, c.encoder
	c.used = g.Loop.Now()
	if len(p.Data) > 0 {
		e.Encode(p.Data)
		g.compressed += len(p.Data)
		c.ahead += len(p.Data)
		c.held = true
	}
	c.once.Copy(p.Data)
	switch {
	case p.Last:
		e.Finish()
		c.once.Keep(e.Out)
		c.ended, c.held = true, false
		c.saveTrailers(p)
	case p.More:
		return true
	case c.promised || c.eager && c.held:
		e.Flush()
		c.held = false
	case c.held:
		g.Loop.SetTimer(&c.timer, g.Loop.Now()+int64(flushAfter))
	}
	return c.push()
}

// push gives the client what it takes of what has been made. It returns false when the client is gone.
func (c *compressor) push() bool {
	for e, pieces := c.encoder, 0; c.waits() || c.promised || c.ended && !c.over; pieces++ {
		room := c.Client.Room()
		if room == 0 && !c.promised {
			return true
		}
		c.promised = false
		var p Piece
		switch {
		case c.once.State() != once.Sending:
			p.Data = e.Out[c.given:min(len(e.Out), c.given+max(room, 1))]
			c.given += len(p.Data)
		case pieces == fairPieces:
			c.x.Again()
			return true
		default:
			p.Data = c.once.Next(max(room, 1))
		}
		if c.ended && !c.waits() {
			p.Last, p.Trailers, c.over = true, c.trailers, true
		}
		if !c.Client.Write(p) {
			return false
		}
	}
	if c.encoder != nil && c.once.State() != once.Copying { // The store wants all of Out.
		c.encoder.Out, c.given = c.encoder.Out[:0], 0
	}
	return true
}

// resume gives the client more. It returns false when the server's side has nothing to do for now, or never again.
func (c *compressor) resume(ready bool) bool {
	if c.coding == coding.Identity {
		return ready
	}
	c.queued = false
	g := c.x.g
	for c.keeps {
		if !c.push() || c.waits() {
			return false
		}
		if g.compressed >= lapful {
			c.queue()
			return false
		}
		if c.encoder == nil {
			c.encoder = g.encoder(c.coding)
		}
		if !c.encode(c.nextKept()) {
			return false
		}
	}
	if c.kept != nil {
		g.Buffers.Put(c.kept)
		c.kept = nil
	}
	if !c.push() {
		return false
	}
	if c.over {
		if c.x.stage != hearing { // else the rest of the request ends it
			c.x.finish()
		}
		return false
	}
	return !c.waits()
}

// Expired sends what the server has said before it paused.
func (c *compressor) Expired() {
	from := c.Client
	switch {
	case c.once.State() == once.Comparing:
		c.once.TimeOut(c.x.g.Loop.Now())
		c.keeps = true
		c.queue()
	case c.queued: // it is not the server who pauses
		c.x.g.Loop.SetTimer(&c.timer, c.x.g.Loop.Now()+int64(flushAfter))
	case c.held && !c.ended:
		c.encoder.Flush()
		c.held = false
		c.push()
	}
	from.Settle()
}

// release gives back what c had on loan.
func (c *compressor) release() {
	g := c.x.g
	g.Loop.StopTimer(&c.timer)
	c.once.Close()
	if c.admitted {
		c.vacate()
		if c.encoder != nil {
			g.putEncoder(c.encoder)
		}
	}
	for _, b := range [...][]byte{c.kept, c.trailers} {
		if b != nil {
			g.Buffers.Put(b)
		}
	}
	*c = compressor{Client: c.Client, x: c.x, timer: c.timer, tag: c.tag}
}

// lags says that the client has not got all of a body that is compressed.
func (c *compressor) lags() bool { return c.coding != coding.Identity && !c.over }
