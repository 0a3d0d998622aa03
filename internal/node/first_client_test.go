package node

import (
	"log/slog"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// toldEngine keeps the ticket keys and challenges that it is given.
type toldEngine struct {
	slowEngine
	tickets    []engine.TicketKey
	challenges []engine.Challenge
}

func (e *toldEngine) SetCertificates([]*engine.Certificate) error { return nil }
func (e *toldEngine) SetTicketKeys(k []engine.TicketKey) error    { e.tickets = k; return nil }
func (e *toldEngine) SetChallenges(c []engine.Challenge) error    { e.challenges = c; return nil }

// A new process accepts on sockets on which clients wait already. One of them may resume a TLS session, and one may be an authority.
func TestTicketKeysAndChallengesAreThereBeforeTheFirstClient(t *testing.T) {
	first, _, stop := holding(t)
	stop()
	sealed, err := first.cluster.SealKey().Seal(cert.TicketPurpose, cert.NewSealKey())
	if err != nil {
		t.Fatal(err)
	}
	v := *first.machine.Views().Get()
	v.Tickets = []state.TicketKey{{Number: 1, Key: sealed}}
	v.ManagedCertificates = []state.Managed{{Index: 9, Order: &state.Order{
		Challenges: []state.Challenge{{Kind: "http-01", Name: "shop.example.com", Token: "t", Answer: "t.key"}},
	}}}
	log := slog.New(slog.DiscardHandler)
	e := &toldEngine{}
	n := &Node{machine: state.New(), cluster: first.cluster, checker: healthcheck.New(log), log: log, engine: e}
	n.machine.Views().Set(&v)
	tickets, challenges := 0, 0
	e.meanwhile = func() { tickets, challenges = len(e.tickets), len(e.challenges) }
	if err := n.put(&v); err != nil {
		t.Fatal(err)
	}
	if tickets != 1 || challenges != 1 {
		t.Errorf("the engine had %d ticket keys and %d challenges when it began to accept, want one of each", tickets, challenges)
	}
}
