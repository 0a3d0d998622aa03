package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Room is how many bytes of the request's body the server takes now.
func (x *Exchange) Room() int {
	if x.to == nil || x.stage == connecting || x.held > 0 {
		return 0
	}
	n := x.to.Room()
	if n > 0 && x.braked && x.brake.request.slows {
		return min(n, x.brake.request.Room())
	}
	return n
}

// Upload passes a piece of the request's body on to the server. It returns false when no more of it is wanted now.
func (x *Exchange) Upload(p Piece) bool {
	if x.relayed {
		return x.said(p)
	}
	if len(p.Trailers) > 0 && x.Front.Vouched != nil {
		p.Trailers = x.Front.Vouched.StripTrailers(nil, p.Trailers)
	}
	x.retainPiece(p)
	return x.Uploaded(int64(len(p.Data)), p.Last) && x.to.Write(p)
}

// keptBody bounds what is kept of a request whose body comes in pieces, head included. Most calls of APIs are shorter.
const keptBody = 16 << 10

// keptForStreams is the same bound for servers that speak HTTP/2. Such a server ends connections
// with requests unread, which have to be sent again. Until then it has got one flow-control window
// of each, which is 1 MiB at most for the usual servers.
const keptForStreams = 2 << 20

// keepsLong reports whether a request that has outgrown keptBody is kept with n more bytes, which
// it then counts.
func (x *Exchange) keepsLong(n int) bool {
	if !x.backend.HTTP2 || len(x.req)+n > keptForStreams || x.g.gathered+n > maxAllGathered {
		return false
	}
	x.count(n)
	return true
}

// retainPiece keeps a piece of the body behind what is kept of the request, so that it can be sent again as a whole.
func (x *Exchange) retainPiece(p Piece) {
	switch {
	case x.req == nil, x.to == Server(&x.gathering):
		return
	case len(x.req)+len(p.Data)+len(p.Trailers) > keptBody && !x.keepsLong(len(p.Data)):
		x.ForgetRequest()
		return
	case x.body != message.Unknown:
		x.req = append(x.req, p.Data...)
		return
	}
	if len(p.Data) > 0 {
		x.req = message.AppendChunk(x.req, p.Data)
	}
	if p.Last {
		x.req = message.AppendLastChunk(x.req, p.Trailers)
	}
}

// Uploaded counts bytes of the request's body that go to the server with its head, or past the exchange; last says that the body ends with them. It
// returns false, with the request refused, when they are too many.
func (x *Exchange) Uploaded(n int64, last bool) bool {
	if n > 0 {
		x.expects = false
	}
	x.uploaded += n
	if x.braked {
		x.brake.request.Spend(int(n))
	}
	if most := x.maxBody(); most > 0 && x.uploaded > most {
		x.bodyTooLarge()
		return false
	}
	x.whole = last
	return true
}

// maxBody returns the size that the body of the request may have. Below 1 there is no limit.
func (x *Exchange) maxBody() int64 {
	if x.action != nil && x.action.MaxBody != 0 {
		return x.action.MaxBody
	}
	return x.Front.Caps.Body
}

// Aborts says that the exchange is over when its client ends its direction: its backend wants that, and the client has sent all and got nothing.
func (x *Exchange) Aborts() bool {
	return x.backend != nil && x.backend.Aborts && (x.whole || x.held > 0) && !x.answered
}

// Skipped says that the request's body has been read to its end, though nobody wants it.
func (x *Exchange) Skipped() { x.whole = true }

// Refuse answers a request that is malformed, or whose body is: the server sees it cut off, never completed.
func (x *Exchange) Refuse(e message.Error) {
	x.stats().Malformed[e].Inc()
	x.Page(e.Status(), plan.ClientMalformed, e)
}

// BeginRefused begins an exchange that a request makes whose head is not there or not correct, and notes why; n bytes of it have been read, the first
// at first. What never was a request is counted by its failure alone.
func (x *Exchange) BeginRefused(kind plan.Failure, first int64, n int) {
	x.open(first)
	r := &x.rec
	r.cause, r.phase, r.in = kind, plan.PhaseRequest, int64(n)
}
