package exchange

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// together is the length up to which a stored body is copied to go with its head; a longer one goes from where it is.
const together = 16 << 10

// stored is the side that answers from the cache.
type stored struct {
	k    *cached
	o    *cache.Object // lent; nil: it is over
	at   cache.Reader
	left int64
}

// give responds with the head p and the body of o, and releases o afterwards. The client gets the
// whole body, a range or 304. said is for Cache-Status, and is nil if no server was asked.
func (k *cached) give(o *cache.Object, p *message.Response, asked cache.Asked, now int64, said []byte) {
	x, g, s := k.x, k.x.g, &k.stored
	s.o, s.at, s.left = o, cache.Reader{}, o.Size()
	p.KeepAlive = true
	if p.Status != http.StatusNoContent {
		if p.Length, p.Body = s.left, message.Known; x.head {
			p.Body = message.NoBody
		}
	}
	if p.Status == http.StatusOK {
		s.choose(asked, p, x.Backend() != nil && x.Backend().Files != nil)
	}
	age := o.Life.Age(now)
	g.age = strconv.AppendInt(g.age[:0], age, 10)
	message.Add(p, ageField, g.age)
	ttl := (o.Life.Fresh - (now - o.Life.Born)) / int64(time.Second)
	if ttl < 0 {
		g.CacheCounts.Stale.Inc()
	}
	if said == nil {
		g.CacheCounts.Hits.Inc()
		g.cacheStatus = strconv.AppendInt(append(g.cacheStatus[:0], "skein; hit; ttl="...), ttl, 10)
		said = g.cacheStatus
	}
	message.Add(p, statusField, said)
	for _, c := range k.cookies {
		message.Add(p, cookieField, c)
	}
	x.File.restore(o.File)
	x.NeverIndex(o.NeverIndexed)
	k.given, x.answered = true, true
	x.to = s
	x.countStatus(p.Status, false)
	bodiless := message.Bodiless(p)
	if !x.give(p, x.Attempt.bindStored(), !bodiless && s.left <= together && !x.filters.throttle.slowsResponse() && x.from.Room() > 0) {
		return
	}
	if bodiless {
		x.finish()
		return
	}
	x.stage = answering
	s.Resume()
}

var (
	cookieField     = []byte("Set-Cookie")
	ageField        = []byte("Age")
	statusField     = []byte("Cache-Status") // RFC 9211
	statusValidated = []byte("skein; fwd=stale; fwd-status=304")
	statusInstead   = []byte("skein; fwd=stale; detail=error") // of the server
	statusMiss      = []byte("skein; fwd=miss")
	statusStored    = []byte("skein; fwd=miss; stored")
	notModified     = []byte("Not Modified")
	partialContent  = []byte("Partial Content")
	notSatisfiable  = []byte("Range Not Satisfiable")
	rangeField      = []byte("Content-Range")
	ofTheWhole      = [...]string{"content-type", "content-encoding", "content-language", "content-length"}
)

// choose makes the answer in p what the conditions and the range of a request come to (RFC 9110 13.2.2).
func (s *stored) choose(asked cache.Asked, p *message.Response, ownFile bool) {
	g, size := s.k.x.g, s.left
	if unchanged(asked, p, ownFile) {
		p.Status, p.Reason, p.Body, p.Length, s.left = http.StatusNotModified, notModified, message.NoBody, size, 0
		for _, name := range ofTheWhole {
			message.Drop(p, name)
		}
		return
	}
	wanted := asked.Header("range")
	if wanted == nil || p.Body == message.NoBody || size == 0 || !still(asked.Header("if-range"), p) {
		return
	}
	var ok bool
	g.spans, ok = message.ParseRanges(g.spans[:0], wanted, size)
	switch {
	case !ok || len(g.spans) > 1: // several parts would need a form of their own: the whole will do
	case len(g.spans) == 0:
		p.Status, p.Reason, p.Length, s.left = http.StatusRequestedRangeNotSatisfiable, notSatisfiable, 0, 0
		g.extent = strconv.AppendInt(append(g.extent[:0], "bytes */"...), size, 10)
		message.Add(p, rangeField, g.extent)
	default:
		r := g.spans[0]
		s.at, s.left = s.o.At(r.At), r.End-r.At
		p.Status, p.Reason, p.Length = http.StatusPartialContent, partialContent, s.left
		g.extent = message.AppendExtent(g.extent[:0], r, size)
		message.Add(p, rangeField, g.extent)
	}
}

// unchanged says that the client has what is stored. The date of an own file must match exactly,
// because a rollback restores an older one.
func unchanged(asked cache.Asked, p *message.Response, ownFile bool) bool {
	if none := asked.Header("if-none-match"); none != nil {
		return message.Names(none, bytes.TrimPrefix(p.Header("etag"), []byte("W/")), true)
	}
	since, changed := asked.Header("if-modified-since"), p.Header("last-modified")
	if since == nil {
		return false
	}
	if changed == nil { // it is as old as the answer at least (RFC 9110 13.1.3)
		changed = p.Header("date")
	}
	if bytes.Equal(since, changed) { // what clients have is what they were told
		return true
	}
	had, err := http.ParseTime(string(since))
	is, err2 := http.ParseTime(string(changed))
	return err == nil && err2 == nil && (is.Equal(had) || is.Before(had) && !ownFile)
}

// still says that what is stored is that of which the client has a part already (If-Range).
func still(had []byte, p *message.Response) bool {
	if len(had) == 0 {
		return had == nil
	}
	return had[0] == '"' && bytes.Equal(had, p.Header("etag")) || bytes.Equal(had, p.Header("last-modified"))
}

// Resume gives the client what it takes, for as long as it is the exchange's turn.
func (s *stored) Resume() {
	x, store := s.k.x, s.k.store
	for range fairPieces {
		room := x.from.Room()
		if room == 0 {
			return
		}
		data := store.Next(s.o, &s.at, int(min(int64(room), s.left)))
		s.left -= int64(len(data))
		if !x.Download(Piece{Data: data, Last: s.left == 0}) {
			return
		}
	}
	x.Again()
}

// fairPieces bounds the pieces of a stored body that one client gets while others wait.
const fairPieces = 16

// End gives back what was lent.
func (s *stored) End(End, plan.Failure) { s.stop() }

func (s *stored) stop() {
	if s.o != nil {
		s.k.store.Release(s.o)
		s.o = nil
	}
}

// Begin, Room and Write have nothing to do: the request has no body.
func (s *stored) Begin(*Exchange, []byte, bool) bool { return true }
func (s *stored) Room() int                          { return 0 }
func (s *stored) Write(Piece) bool                   { return false }
