package exchange

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Bounds of the bodies that are gathered in memory: of each, and of all on a loop. The rest
// of a body waits in a temporary file.
const (
	maxGathered    = 16 << 20
	maxAllGathered = 64 << 20
)

// gathering is the server side that stands in for one that wants requests whole (plan.Backend.Gathers): a program that serves one connection at a time
// would be held by each client that sends slowly. What the disk has no room for goes on as it comes. Only a FastCGI server has to know its length: there, the client has to say it.
type gathering struct {
	x    *Exchange
	done bool
}

// gathers says that the request is not fit for its server yet.
func (x *Exchange) gathers() bool {
	return x.backend.Gathers && !x.gathered && !x.session && (x.body == message.Unknown || !x.whole)
}

// gather begins with what there is of the request, and returns it when that is all; else nil.
func (x *Exchange) gather(text []byte) []byte {
	end := bytes.Index(text, []byte("\r\n\r\n")) + 4
	all := append(x.g.Buffers.Get(len(text)), text[:end]...) // text may be what is kept
	if x.body == message.Unknown {
		all = message.AppendData(all, text[end:])
	} else {
		all = append(all, text[end:]...)
	}
	x.ForgetRequest()
	x.req = all
	x.count(len(all))
	if x.whole {
		x.measure()
		return x.req
	}
	x.gathering = gathering{x: x}
	x.to, x.stage = &x.gathering, asked
	if x.expects {
		x.Again()
	}
	x.ResumeRequest()
	return nil
}

func (x *Exchange) count(n int) {
	x.counted += n
	x.g.gathered += n
}

// measure ends the gathering: what had no length has one now, in the place where its head said that.
func (x *Exchange) measure() {
	x.gathered, x.complete = true, x.whole
	if x.body != message.Unknown || !x.whole {
		return
	}
	head := bytes.Index(x.req, []byte("\r\n\r\n")) + 4
	const unknown = "\r\nTransfer-Encoding: chunked\r\n"
	if at := bytes.Index(x.req[:head], []byte(unknown)); at >= 0 {
		length := int64(len(x.req) - head)
		if x.upload != nil {
			length += x.upload.Len()
		}
		known := fmt.Appendf(x.g.body[:0], "\r\nContent-Length: %d\r\n", length)
		if spare := len(unknown) - len(known); spare >= 0 {
			copy(x.req[spare:], x.req[:at]) // What is before it moves, and not the body.
			copy(x.req[at+spare:], known)
			x.req = x.req[spare:]
		} else {
			x.req = slices.Replace(x.req, at, at+len(unknown), known...)
		}
		x.body = message.Known
	}
}

// opening is what a server gets of text at once. What has been gathered may be long, and goes on behind its head as the server takes it.
func (x *Exchange) opening(text []byte) []byte {
	x.held = 0
	if !x.gathered || x.backend.FastCGI != nil && x.upload == nil {
		return text
	}
	x.whole = x.complete
	if x.upload == nil && x.body != message.Unknown && len(text) <= 2*ScratchSize {
		return text
	}
	x.whole, x.held = false, bytes.Index(text, []byte("\r\n\r\n"))+4
	return text[:x.held]
}

// handTurns bounds the pieces of what was gathered that go to a server in a row.
const handTurns = 16

// hand passes on what was gathered, as far as the server takes it. It returns false as long as that is not all.
func (x *Exchange) hand() bool {
	serial := x.serial
	for range handTurns {
		room := x.to.Room()
		if room == 0 {
			return false
		}
		var p Piece
		if x.upload == nil || x.held < len(x.req) {
			p.Data = x.req[x.held:min(len(x.req), x.held+room)]
			x.held += len(p.Data)
		} else {
			x.ForgetRequest() // The file is read only once.
			if p.Data = x.upload.Next(room); x.upload.Err() != nil {
				x.Page(http.StatusServiceUnavailable, plan.Internal, message.OK)
			}
			if len(p.Data) == 0 {
				return false
			}
		}
		if x.held >= len(x.req) && (x.upload == nil || x.upload.Len() == 0) {
			x.held, x.whole, p.Last = 0, x.complete, x.complete
		}
		if !x.to.Write(p) || x.serial != serial {
			return false
		}
		if x.held == 0 {
			if !x.whole { // the rest is not kept
				x.ForgetRequest()
			}
			return true
		}
	}
	x.Again()
	return false
}

// Room is a scratch, until all is there.
func (r *gathering) Room() int {
	if r.done {
		return 0
	}
	if s := r.x.upload; s != nil {
		return min(s.Room(), ScratchSize)
	}
	return ScratchSize
}

// Write takes a piece of the body. The server gets it at the end of the iteration, when no handler is in the middle of something.
func (r *gathering) Write(p Piece) bool {
	x := r.x
	if x.upload == nil && len(p.Data) > 0 && (len(x.req)+len(p.Data) > maxGathered || x.g.gathered+len(p.Data) > maxAllGathered) {
		x.upload = x.newSpool(math.MaxInt64)
	}
	if x.upload != nil {
		x.upload.Write(p.Data)
	} else {
		x.req = append(x.req, p.Data...)
		x.count(len(p.Data))
	}
	if p.Last {
		r.done = true
		x.Again()
	}
	return true
}

// Resume tells the client to go on that waits for that, and sends the request to a server once it is there.
func (r *gathering) Resume() {
	x := r.x
	if x.expects {
		message.Answer(&x.g.page, http.StatusContinue, "Continue", 0, true)
		if serial := x.serial; !x.Interim(&x.g.page) || x.serial != serial {
			return
		}
	}
	if !r.done && x.upload != nil && x.upload.Full() {
		if r.done = true; x.body == message.Unknown && x.backend.FastCGI != nil {
			x.Page(http.StatusLengthRequired, plan.BodyTooLarge, message.OK)
			return
		}
	}
	if r.done {
		x.measure()
		x.to, x.stage, x.awaiting = nil, noServer, false
		x.g.Loop.StopTimer(&x.timer)
		x.dispatch(x.req, false)
	}
}

// Begin and End have nothing to do: what is gathered is the exchange's.
func (r *gathering) Begin(*Exchange, []byte, bool) bool { return true }
func (r *gathering) End(End, plan.Failure)              {}
