package plan

import (
	"fmt"

	"github.com/skeinlb/skein/internal/config"
)

// Split divides the requests of a route among backends. Immutable.
type Split struct {
	Backends []*Backend

	weights []uint64 // of Backends
}

func (p *Plan) compileSplit(shares []config.Share) (*Split, error) {
	if len(shares) == 0 {
		return nil, nil
	}
	s := &Split{}
	for _, c := range shares {
		b := p.pin(c.Backend)
		if b == nil {
			return nil, fmt.Errorf("there is no backend %q", c.Backend)
		}
		s.Backends = append(s.Backends, b)
		s.weights = append(s.weights, uint64(c.Weight))
	}
	markAlternatives(s.Backends)
	return s, nil
}

// Draw returns the backend for a client that belongs to none, by a random number. One that no server serves gets nothing while another one can.
func (s *Split) Draw(random uint64) *Backend {
	var sum, all uint64
	for i, b := range s.Backends {
		all += s.weights[i]
		if b.Takes() {
			sum += s.weights[i]
		}
	}
	any := sum == 0
	if any {
		sum = all
	}
	at := random % sum
	for i, b := range s.Backends {
		if !any && !b.Takes() {
			continue
		}
		if at < s.weights[i] {
			return b
		}
		at -= s.weights[i]
	}
	return s.Backends[0] // one has come back just now
}

// Find returns the first backend that gets new clients and is suitable, or nil.
func (s *Split) Find(suitable func(*Backend) bool) *Backend {
	for i, b := range s.Backends {
		if s.weights[i] > 0 && suitable(b) {
			return b
		}
	}
	return nil
}

// Takes says that some server takes new clients.
func (b *Backend) Takes() bool { return len(b.roster.Load().takers) > 0 }
