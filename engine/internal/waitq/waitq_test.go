package waitq

import (
	"math/rand/v2"
	"slices"
	"testing"
)

type server struct{ full bool }

func (s *server) Acquire() bool { return !s.full }

type ticket = Ticket[*server]

// Requests of 32 loops, five priorities and three servers come and go. A sorted slice is the model.
func TestTheOrderIsThatOfOneSortedList(t *testing.T) {
	const limit = 40
	random := rand.New(rand.NewPCG(1, 2))
	var q Queue[*server]
	var model []*ticket
	collect := func(loop, at int, place *server) {
		t.Helper()
		want := model[at]
		if q.Decided(loop) != want || q.Leave(want) != place || q.Decided(loop) != nil {
			t.Fatalf("loop %d does not collect ticket %d with the place %v", loop, at, place)
		}
		model = slices.Delete(model, at, at+1)
	}
	for step := range 20000 {
		switch action := random.IntN(7); {
		case action < 3 || len(model) == 0:
			r := Request{random.IntN(32), int16(random.IntN(5) - 2), random.Uint64N(4)}
			at := 0
			for at < len(model) && model[at].request.Priority <= r.Priority {
				at++
			}
			next := new(ticket)
			joined, ok := q.Join(next, r, limit)
			if ok != (at < limit) || ok && joined.Ahead != at {
				t.Fatalf("step %d: Join = %+v, %v; want position %d", step, joined, ok, at)
			}
			if joined.Displaced {
				collect(joined.DisplacedLoop, limit-1, nil)
			}
			if ok {
				model = slices.Insert(model, at, next)
			}
		case action == 3:
			again := model[random.IntN(len(model))]
			q.Leave(again)
			q.Join(again, again.request, 0)
		default:
			offer := Offer{1 + random.Uint64N(3), random.IntN(4) > 0}
			at := slices.IndexFunc(model, func(t *ticket) bool {
				return t.request.ServerID == offer.ServerID || offer.TakesNew && t.request.ServerID == AnyServer
			})
			s := &server{full: random.IntN(20) == 0}
			wanted := q.Wants(offer)
			loop, granted := q.Grant(offer, s)
			if wanted != (at >= 0) || granted != (wanted && !s.full) {
				t.Fatalf("step %d: wanted %v, granted %v; the first taker is at %d", step, wanted, granted, at)
			}
			if granted {
				collect(loop, at, s)
			}
		}
		if q.Len() != len(model) {
			t.Fatalf("step %d: %d wait, want %d", step, q.Len(), len(model))
		}
	}
}

func TestAWarmQueueAllocatesNothing(t *testing.T) {
	var q Queue[*server]
	s, one := new(server), new(ticket)
	allocations := testing.AllocsPerRun(100, func() {
		q.Join(one, Request{Loop: 3}, 1)
		q.Grant(Offer{1, true}, s)
		q.Leave(q.Decided(3))
	})
	if allocations != 0 {
		t.Errorf("a request allocates %v times", allocations)
	}
}
