package exchange

import (
	"math/rand/v2"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// allotment is the server that a waiting request for a tunnel prefers while all servers restart. A
// tunnel stays for hours, so the first server back would otherwise keep all of them. The client is
// not bound to that server, so the preference must never cost it the request.
type allotment struct {
	server *plan.Server // It is nil if the request prefers none.
	ends   int64        // It is 0 until another server is back.
}

// allottedWait is how long a tunnel waits for its allotted server after another one is back.
const allottedWait = time.Second

// allotServer draws one of the restarting servers by weight, if the request asks for a tunnel.
func (a *attempt) allotServer() {
	b, g := a.backend, a.x.g
	choosesItself := b.Balance == config.First || b.Balance == config.Hash || b.Balance == config.SourceHash
	if !a.x.Upgrades() || a.allotted.server != nil || choosesItself {
		return
	}
	var sum int32
	for _, s := range b.Servers {
		if weight := s.EffectiveWeight(); weight > 0 && !s.Backup && g.awaits(s) {
			sum += weight
			if rand.Int32N(sum) < weight {
				a.allotted.server = s
			}
		}
	}
}

// allottedServer is ownServer for a request with an allotment. It returns nil if that server is
// full, or returns too late.
func (a *attempt) allottedServer() (s *plan.Server, restarting bool) {
	s, now := a.allotted.server, a.x.g.now()
	if a.allotted.ends == 0 && a.backend.AcceptsConnections() {
		a.allotted.ends = now + int64(allottedWait)
	}
	expired := a.allotted.ends != 0 && now >= a.allotted.ends
	if expired || s.Backend != a.backend.Name {
		return nil, false
	}
	if s.Restart.KeepsClients(now) {
		return s, true
	}
	isBack := s.TakesNew() && !s.Restart.Refuses()
	if a.queued() && isBack && hasPlace(s) {
		return s, false
	}
	return nil, false
}
