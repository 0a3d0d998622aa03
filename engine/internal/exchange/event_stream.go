package exchange

import (
	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/outcome"
)

// noteEventStream counts a stream of server-sent events at its beginning, as a tunnel is counted.
func (x *Exchange) noteEventStream(p *message.Response) {
	if p.Body == message.Known || p.Status != 200 {
		return
	}
	x.rec.events = coding.Within(coding.Kind(p.Header("content-type")), "text/event-stream")
	if x.rec.events {
		x.countOutcome(outcome.None)
	}
}

// expireEventStream handles a stream that has been quiet for the server's timeout. Its timer keeps
// that interval, because nothing else finds an HTTP/1.1 client that has left, and the stream may
// hold a worker of its server. Silence is no fault of the server.
func (x *Exchange) expireEventStream() {
	t, now := x.Timeouts(), x.g.Loop.Now()
	byRule := x.action.Timeouts != nil && x.action.Timeouts.Server > 0
	deadline := max(x.rec.answered, x.rec.lastSent) + int64(t.Tunnel)
	switch {
	case x.clientHasLeft():
		x.Fail(plan.ClientClosed)
	case x.Backend().DefaultServerTimeout && !byRule && now < deadline:
		x.g.Loop.SetTimer(&x.timer, min(deadline, now+int64(t.Server)))
		return
	default:
		x.Fail(plan.ServerTimeout)
	}
	from := x.from
	x.cut(Reset)
	from.Settle()
}
