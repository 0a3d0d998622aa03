package filesync

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
)

func TestTheMemoryIsWrittenAfterAFailureAndOnlyIfItHasChanged(t *testing.T) {
	h := &host{T: t, dir: filepath.Join(t.TempDir(), "missing")}
	m, want := openMemory(h.dir), loaded{Sum: "a", Text: "b", Change: change{1, 2}, Pending: pending{"c", 3}, Origin: origin{Sum: "d", Node: "e", Path: "f"}}
	m.objects["configuration"] = want
	m.save()
	h.must(os.Mkdir(h.dir, 0o700))
	m.save()
	if got := openMemory(h.dir).objects["configuration"]; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	h.must(os.Remove(filepath.Join(h.dir, memoryFile)))
	m.save()
	if len(openMemory(h.dir).objects) != 0 {
		t.Error("an unchanged memory was written again")
	}
}

func TestAFileCountsAsChangedIfAReunionHasDroppedItsChange(t *testing.T) {
	history := func(second int64) *state.View {
		return &state.View{History: []state.Past{{Index: 1, At: time.Unix(1, 0)}, {Index: 5, At: time.Unix(second, 0)}}}
	}
	l := loaded{Sum: "a", Change: changeAt(history(2), 5)}
	if own, other := l.noveltyOf("a", history(2)), l.noveltyOf("a", history(3)); own != unchanged || other != changed {
		t.Errorf("got %v in its own history and %v in another, want %v and %v", own, other, unchanged, changed)
	}
}

func TestTheBootIDStaysTheSame(t *testing.T) {
	if first, second := BootID(), BootID(); first == "" || first != second {
		t.Errorf("got %q and %q", first, second)
	}
}
