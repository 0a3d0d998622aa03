package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/state"
)

// The questions of version 0.5.0 are enough to find a takeover, and to refuse one without changes.
func TestComparisonByTheQuestionsOfOlderVersions(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.found("a")
		b := w.join("b", a)
		b.applied(a.configure("# one\n"))
		own, other, err := b.reunion.askReleased(soon(t), "a")
		if err != nil || !other.Leads() || membership.Compare(own, other) != membership.VerdictAgree {
			t.Fatalf("got %+v, %v", other, err)
		}
		time.Sleep(time.Second)
		b.kill()
		a.configure("# two\n")
		a.kill()
		b.start()
		<-b.Started()
		if _, err := b.TakeOver(soon(t), state.Annotation{}); err != nil {
			t.Fatal(err)
		}
		b.kill()
		a.start()
		a.takingOver.Lock() // This keeps the histories apart.
		defer a.takingOver.Unlock()
		b.start()
		time.Sleep(time.Second)
		own, other, err = b.reunion.askReleased(soon(t), "a")
		if err != nil || membership.Compare(own, other) != membership.VerdictYield {
			t.Fatalf("got %+v, %v", other, err)
		}
	})
}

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
