package state

import (
	"fmt"
	"testing"
)

// Below EntryLevel no revision records its kind, and each keeps the one that it had as the latest.
func TestTheKindOfAnOlderRevisionFollowsFromWhatIsStored(t *testing.T) {
	l := undoCluster(t, EntryLevel-1)
	steps := []struct {
		cmd  SetConfig
		want RevisionKind
	}{
		{SetConfig{Text: []byte("# 1"), Author: "files@lb1"}, ByReload},
		{SetConfig{Text: []byte("# 2"), Author: "ann", Message: "back to revision 1"}, ByApply},
		{SetConfig{Text: []byte("# 1"), Author: "ann", Message: "too slow", Undo: 1}, ByRollback},
		{SetConfig{Text: []byte("# 2"), Author: "ann"}, ByApply},
		{SetConfig{Text: []byte("# 3"), Author: "ann", Message: "server shop/web3 added: sale"}, ByServerCommand},
		{SetConfig{Text: []byte("# 2"), Author: "node lb1"}, ByAutomaticRollback},
		{SetConfig{Text: []byte("# 1"), Author: "ann", Message: "restored: revision 1 of 2026-01-02 03:04"}, ByRestore},
		{SetConfig{Text: []byte("# 3"), Author: "files@lb2"}, ByReload},
	}
	for i, step := range steps {
		step.cmd.BasedOn = uint64(i)
		l.must(step.cmd)
		for n, earlier := range steps[:i+1] {
			r, _ := l.view.FormerRevision(uint64(n + 1))
			if got := l.view.KindOf(r); got != earlier.want {
				t.Errorf("at revision %d, revision %d is %s, want %s", i+1, r.Number, got, earlier.want)
			}
		}
	}
}

func TestARollbackOverSeveralRevisionsTakesAllOfThemBack(t *testing.T) {
	l := undoCluster(t, Level)
	for i, kind := range []RevisionKind{ByReload, ByReload, ByApply} {
		l.must(SetConfig{Text: fmt.Append(nil, "# ", i), BasedOn: uint64(i), Kind: kind})
	}
	l.must(SetConfig{Text: []byte("# 0"), BasedOn: 3, Undo: 1, Kind: ByRollback})
	if got := l.view.OpenRollbacks(); len(got) != 1 || len(got[0].Undone) != 2 {
		t.Errorf("got %+v, want one rollback of two revisions", got)
	}
	l.must(SetConfig{Text: []byte("# 5"), BasedOn: 4, Kind: ByReload})
	if got := l.view.OpenRollbacks(); got != nil {
		t.Errorf("got %+v after a file has run", got)
	}
}
