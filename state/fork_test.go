package state

import (
	"bytes"
	"testing"
	"time"

	"github.com/skeinlb/skein/state/sticky"
)

// partedLogs returns two logs whose table of that size has the clients 1 and 2 on server 7.
func partedLogs(t *testing.T, size int) (winner, loser *log) {
	spec := table("shop")
	spec.Size = size
	winner, loser = newLog(t), newLog(t)
	for _, l := range []*log{winner, loser} {
		l.must(foundCmd(), SetConfig{Text: []byte("x"), Scope: Scope{Tables: []sticky.Spec{spec}}})
		l.place(7, 1, 2)
		l.must(Tick{ElapsedMs: 1000})
	}
	return winner, loser
}

func (l *log) place(server uint64, clients ...byte) {
	for _, c := range clients {
		l.Tables().Learn(sticky.ID("shop"), sticky.Key{c}, server, time.Minute)
		batch, _ := l.Tables().Drain(1)
		l.must(StickyLearn{Batch: batch})
	}
}

func (l *log) takeOver() { l.must(TakeOver{Node: "lb1", After: l.index}) }

// heal replaces the loser's state, and submits its backlog to the winner.
func heal(t *testing.T, winner, loser *log) {
	if err := loser.Restore(bytes.NewReader(winner.snapshot())); err != nil {
		t.Fatal(err)
	}
	if batch := loser.Tables().Backlog().Oldest(sticky.MaxBatch); batch != nil {
		winner.must(StickyLearn{Batch: batch})
	}
}

func (l *log) wantPlaces(want map[byte]uint64) {
	l.t.Helper()
	for client, server := range want {
		if got, _ := l.Tables().Lookup(sticky.ID("shop"), sticky.Key{client}); got != server {
			l.t.Errorf("client %d is on server %d, want %d", client, got, server)
		}
	}
}

func TestHealingKeepsTheLosersStickyClients(t *testing.T) {
	for _, loserTookOver := range []bool{false, true} {
		winner, loser := partedLogs(t, 10)
		if loserTookOver {
			loser.takeOver()
		} else {
			winner.takeOver()
		}
		loser.place(8, 2, 3, 4)
		loser.must(Tick{ElapsedMs: 1000})
		winner.place(9, 4, 5)
		winner.takeOver()
		heal(t, winner, loser)
		want := map[byte]uint64{1: 7, 2: 8, 3: 8, 4: 9, 5: 9}
		winner.wantPlaces(want)
		loser.wantPlaces(want)
	}
}

func TestHealingEvictsNoLiveStickyEntry(t *testing.T) {
	winner, loser := partedLogs(t, 4)
	winner.takeOver()
	winner.place(9, 5)
	loser.place(8, 3, 4)
	loser.must(Tick{ElapsedMs: 1000})
	heal(t, winner, loser)
	winner.wantPlaces(map[byte]uint64{1: 7, 2: 7, 3: 0, 4: 8, 5: 9})
}

// The node's log has one tick more than that of the survivor, and then the node is off for an hour.
func TestANodeThatWasOffRevivesNoStickyEntry(t *testing.T) {
	winner, loser := partedLogs(t, 10)
	loser.must(Tick{ElapsedMs: 1000})
	winner.takeOver()
	winner.must(Tick{ElapsedMs: 3600_000})
	heal(t, winner, loser)
	winner.wantPlaces(map[byte]uint64{1: 0, 2: 0})
}

func TestATickLogStaysBoundedAndErrsTowardsThePast(t *testing.T) {
	var l tickLog
	const last = 10 * maxTickMarks
	for i := range uint64(last) {
		l.add(i+1, 1000*(i+1))
	}
	if len(l) > maxTickMarks {
		t.Errorf("it has %d marks", len(l))
	}
	if got, wentOn := l.cut(last - 100); got != 1000*(last-100) || !wentOn {
		t.Errorf("a recent index: got %d, %v", got, wentOn)
	}
	if got, _ := l.cut(last / 2); got == 0 || got > 1000*last/2 {
		t.Errorf("an old index: got %d", got)
	}
}
