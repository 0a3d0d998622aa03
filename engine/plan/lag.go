package plan

import (
	"math/rand/v2"

	"github.com/skeinlb/skein/config"
)

// passOverLagging returns another server in the place of s if s lags behind it. It compares s with
// only one server, drawn at random, so none gets more than twice its share however many lag.
//
// Another method, weights and an outlier rule are the operator's own policy, and turn this off.
func (b *Backend) passOverLagging(s *Server, w Want) *Server {
	r := b.roster.Load()
	last := len(r.takers) - 1
	byDefault := b.Balance == config.RoundRobin && r.even && s.Outlier == nil
	if !byDefault || last < 1 {
		return s
	}
	other := b.Servers[r.takers[rand.N(last)]]
	if other == s {
		other = b.Servers[r.takers[last]]
	}
	usable := other.TakesNew() && w.Tried&other.Bit() == 0 && !other.Suspicion.Suspect()
	if usable && s.Suspicion.Lag.Behind(&other.Suspicion.Lag) {
		return other
	}
	return s
}
