package exchange

import (
	"cmp"
	"net/http"
	"net/netip"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/sample"
	"github.com/skeinlb/skein/internal/outcome"
)

// sampleRequest offers a request to the sample. path is the one that the client has sent.
func (x *Exchange) sampleRequest(q *message.Request, path []byte) {
	g := x.g
	now := g.Loop.Now()
	group, due := g.Sample.Due(now, x.Front.Name, x.action.Name, q)
	if !due {
		return
	}
	c, judged := &g.connection, q.Path
	rec := sample.Record{
		At: g.wall(now) + now, Port: c.Port, ProxiedPort: c.ProxiedPort, Frontend: x.Front.Name, Peer: c.Peer, Client: uint32(outcome.HashClient(x.addr)), Destination: c.Destination,
		TLS: c.TLS, QUIC: c.QUIC, Certificate: c.Certificate != nil,
	}
	q.Path = path
	x.rec.sampled = g.Sample.Add(rec, group, now, c.SNI, q, g.verdict.Withheld)
	q.Path = judged
}

// SampleConnection offers a connection without requests to the sample: one of TCP or UDP, or one
// that its frontend has denied. It returns the number of its record, or 0.
func (g *Group) SampleConnection(f *plan.Frontend, port uint16, peer netip.Addr, sni string) uint64 {
	if g.Sample == nil {
		return 0
	}
	now := g.Loop.Now()
	name := sni
	if f.Guarded() && f.Denies(peer) {
		name = " denied" // No server has this name.
	}
	group, due := g.Sample.Due(now, f.Name, name, nil)
	if !due {
		return 0
	}
	return g.Sample.Add(sample.Record{At: g.wall(now) + now, Port: port, Frontend: f.Name, Peer: peer, Client: uint32(outcome.HashClient(peer))}, group, now, sni, nil, nil)
}

// finishSample notes how an exchange of the sample has ended.
func (g *Group) finishSample(r *record, session, expectsErrors bool) {
	status := int(r.status)
	switch {
	case g.Sample == nil:
		return
	case expectsErrors: // A watch must find nothing wrong with it.
		g.Sample.Finish(r.sampled, min(cmp.Or(status, http.StatusOK), http.StatusOK), 0, false)
		return
	case r.cause.Blames() && status < 400, session && r.cause != plan.None && r.connected == 0:
		status = sample.Failed
	case r.callFailed:
		status = http.StatusInternalServerError
	case session:
		status = 200
	}
	inUse := r.status == http.StatusSwitchingProtocols || session && r.in > 0 && r.out > 0
	cut := inUse && (r.cause == plan.ClientTimeout || r.cause == plan.ServerTimeout)
	g.Sample.Finish(r.sampled, status, time.Duration(g.Loop.Now()-r.first), cut)
}
