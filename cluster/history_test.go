package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/state"
)

// The loser may lead in that very term. Raft would then replace its log without deposing it.
func TestRequestsFromTheWinnersFormerTermAreRefused(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.found("a")
		winner := &membership.Side{Name: "b"}
		const first = 100_000_000_000
		winner.Lineage, winner.Voters, winner.Leader = membership.Lineage(first), []string{"b"}, "b"
		if v := a.reunion.conclude(a.ownSide(), winner, membership.Parcel{}); v != membership.VerdictFollow {
			t.Fatalf("the verdict is %q", v)
		}
		from, term := raft.RPCHeader{ID: []byte("b")}, a.raft.CurrentTerm()
		for _, request := range []raft.WithRPCHeader{
			&raft.AppendEntriesRequest{RPCHeader: from, Term: term},
			&raft.InstallSnapshotRequest{RPCHeader: from, Term: term, LastLogTerm: first},
		} {
			if err := a.election.Receive(request); !errors.Is(err, errOlderLineage) {
				t.Errorf("%T: got %v", request, err)
			}
		}
	})
}

func TestAComparisonEndsIfTheLogIsReplacedBetweenItsHalves(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.found("a")
		h := handshake{r: &a.reunion, own: a.ownSide()}
		if err := a.beginHistory(soon(t), &membership.Takeover{}, state.Annotation{}); err != nil {
			t.Fatal(err)
		}
		if err := h.exchangeStates(); !errors.Is(err, errCompareAgain) {
			t.Errorf("got %v, want %v", err, errCompareAgain)
		}
	})
}

func TestALoserPausesItsChangesOnce(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.found("a")
		winner := &membership.Side{Name: "b", LogSummary: membership.LogSummary{Lineage: 100}}
		for _, want := range []error{ErrNoLeader, nil} { // The winner never sends its log.
			a.reunion.conclude(a.ownSide(), winner, membership.Parcel{})
			if err := a.command(soon(t), state.Tick{}); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
			time.Sleep(pauseFor)
		}
	})
}
