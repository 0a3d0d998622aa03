package coding

import "testing"

func TestHasteOutlastsItsQueue(t *testing.T) {
	var h Haste
	for _, c := range []struct {
		now     int64
		waiting int
		want    bool
	}{{0, 0, false}, {1, 1, false}, {2, 2, true}, {hasteFor, 0, true}, {hasteFor + 2, 1, false}} {
		if got := h.Lasts(c.now, c.waiting); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
