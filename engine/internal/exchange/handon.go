package exchange

import (
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// HandOn has a server of another backend answer a request of which the present one has answered nothing and taken nothing. All that is a backend's
// (stickiness, balancing, its queue and its bounds) begins anew there; what routes and clients say stays.
func (x *Exchange) HandOn(b *plan.Backend) { x.handOn(b, plan.None) }

// Programs returns the only ones that may answer a request which files have handed on, or nil.
func (x *Exchange) Programs() *config.Programs { return x.programs }

// handOn is HandOn for a request whose end at the present backend is counted as why.
func (x *Exchange) handOn(b *plan.Backend, why plan.Failure) {
	g, r := x.g, &x.rec
	g.Loop.StopTimer(&x.timer)
	x.detach(Closed)
	if x.entered {
		x.backend.Exit()
	}
	x.stage, x.awaiting, x.entered = noServer, false, false
	x.tried, x.retries, x.failed, x.fresh, x.moves, x.learn = 0, 0, false, false, 0, false
	x.key, x.keyed, x.admission = [16]byte{}, false, 0

	r.backend.Active.Add(-1)
	r.backend.Failures[why].Inc()
	if x.programs = nil; x.backend.Files != nil && x.backend.Files.Otherwise == b.Name {
		x.programs = x.backend.Files.Programs
	}
	x.backend = b
	r.backend = b.Stats.Loop(g.ID)
	r.backend.Requests.Inc()
	r.backend.Active.Add(1)
	r.backend.BytesIn.Add(uint64(r.in))
	b.Earn(g.ID)
	g.asking.Parse(x.req, message.Any(x.req))
	x.classify(&g.asking)
	if x.enter() {
		x.dispatch(x.req, false)
	}
}
