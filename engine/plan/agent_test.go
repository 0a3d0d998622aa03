package plan

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAnAgentRaisesTheWeightAndSetsTheConnectionLimit(t *testing.T) {
	b := &Backend{Balance: config.LeastConn}
	for _, less := range []int32{0, -200, 100 - MaxShare} {
		s := &Server{Weight: 10, MaxConnections: 1, Live: newLive()}
		s.Less.Store(less)
		b.Servers = append(b.Servers, s)
	}
	if got, want := b.build(nil).shares, []int32{1000, 3000, MaxShare}; !slices.Equal(got, want) {
		t.Errorf("the shares are %v, want %v", got, want)
	}
	s := b.Servers[0]
	s.AgentLimit.Store(2)
	if got := [3]bool{s.Acquire(), s.Acquire(), s.Acquire()}; got != [3]bool{true, true, false} {
		t.Error("maxconn:2 does not admit two connections")
	}
	if s.AgentLimit.Store(-1); !s.Acquire() {
		t.Error("maxconn:0 is a limit")
	}
}

func TestAnAgentsWeightReplacesAnyButZero(t *testing.T) {
	b := &Backend{Balance: config.LeastConn}
	for _, weights := range [][2]int32{{3, 0}, {3, 1}, {0, 5}} {
		s := &Server{Weight: weights[0], Live: newLive()}
		s.AgentWeight.Store(weights[1])
		b.Servers = append(b.Servers, s)
	}
	if got, want := b.build(nil).shares, []int32{3, 1, 0}; !slices.Equal(got, want) {
		t.Errorf("the shares are %v, want %v", got, want)
	}
}
