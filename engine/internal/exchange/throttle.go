package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// throttle is the filter that keeps an exchange within its bandwidth. It tells the server's side
// that there is no room, and resumes it later. Exchange.Room slows down what the client sends.
type throttle struct {
	Client // It stays when the exchange is over, because the last handler settles it.
	x      *Exchange

	download, upload Meter
}

// Meter lets so much go in one direction, and has it go on when more may go.
type Meter struct {
	plan.Allowance
	x     *Exchange
	slows bool
	timer loop.Timer // set while nothing may go
}

// Room returns how much may go now. Who is told 0 is resumed.
func (m *Meter) Room() int {
	if m.timer.Set() {
		return 0
	}
	g := m.x.g
	n, wait := m.Allowance.Room(g.now())
	if n == 0 {
		g.Loop.SetTimer(&m.timer, g.Loop.Now()+wait)
	}
	return n
}

// Spend notes that so many bytes have gone.
func (m *Meter) Spend(n int) { m.Allowance.Spend(n, m.x.g.now()) }

// Expired goes on.
func (m *Meter) Expired() {
	x := m.x
	from := x.from
	switch {
	case x.stage == tunnel && !x.relay.active:
		from.Resume()
	case m == &x.filters.throttle.upload:
		x.ResumeRequest()
	default:
		x.ResumeResponse()
	}
	from.Settle()
}

func (t *throttle) init(x *Exchange) {
	t.x, t.download.x, t.upload.x = x, x, x
	t.download.timer.Owner, t.upload.timer.Owner = &t.download, &t.upload
}

func (t *throttle) request(q *message.Request) {
	x, b := t.x, t.x.Front.Bandwidth
	if q != nil {
		b = x.action.Bandwidth
	}
	if b != nil && !t.download.slows { // On an internal route, the upload is over.
		t.download.slows, t.upload.slows = b.Allow(q, x.addr, &t.download.Allowance, &t.upload.Allowance)
	}
}

func (t *throttle) applies() bool { return t.download.slows || t.upload.slows }

// Throttled reports whether the bytes of x need a Meter to go from socket to socket.
func (x *Exchange) Throttled() bool { return x.filters.throttle.applies() }

// Meters are for the two directions of a tunnel; nil: any speed will do.
func (x *Exchange) Meters() (request, response *Meter) {
	t := &x.filters.throttle
	if t.upload.slows {
		request = &t.upload
	}
	if t.download.slows {
		response = &t.download
	}
	return request, response
}

// slowsResponse reports whether there may be no room for a piece of the body with the head.
func (t *throttle) slowsResponse() bool { return t.download.slows }

// holdsRequest reports whether the client's body waits for the throttle.
func (t *throttle) holdsRequest() bool { return t.upload.timer.Set() }

// requestRoom returns how much of the n bytes that the server takes may go now.
func (t *throttle) requestRoom(n int) int {
	if n > 0 && t.upload.slows {
		return min(n, t.upload.Room())
	}
	return n
}

// uploaded counts bytes that the client has sent.
func (t *throttle) uploaded(n int) {
	if t.upload.slows {
		t.upload.Spend(n)
	}
}

func (t *throttle) begin(hasBody, _ bool) bool {
	if hasBody && t.download.slows {
		t.Client, t.x.from = t.x.from, t
	}
	return true
}

func (t *throttle) head(*message.Response) {}
func (t *throttle) resume(ready bool) bool { return ready }
func (t *throttle) lags() bool             { return false }

func (t *throttle) release() {
	t.x.g.Loop.StopTimer(&t.download.timer)
	t.x.g.Loop.StopTimer(&t.upload.timer)
	t.download.slows, t.upload.slows = false, false
}

// Room returns how much of the response is taken now.
func (t *throttle) Room() int {
	n := t.Client.Room()
	if n == 0 {
		return 0
	}
	return min(n, t.download.Room())
}

// Write passes on a piece of the response's body.
func (t *throttle) Write(p Piece) bool {
	t.download.Spend(len(p.Data))
	return t.Client.Write(p)
}

// Await sets no deadline for a client that waits for the throttle.
func (t *throttle) Await(what Awaited) {
	if what == Taking && t.download.timer.Set() && t.Client.Room() > 0 {
		what = Nothing
	}
	t.Client.Await(what)
}
