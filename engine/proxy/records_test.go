package proxy

import (
	"slices"
	"testing"
)

func TestRecordsBeginSmallAfterEachPause(t *testing.T) {
	var r recordSizer
	growing := []int{1300, 1300, 1300, 1950, 2925, 4387, 6581, 9871, 14807, 15579}
	for _, c := range []struct {
		at   int64
		want []int
	}{{1e9, growing}, {1.1e9, []int{60_000}}, {2e9, growing}} {
		var got []int
		for left := 60_000; left > 0; left -= got[len(got)-1] {
			got = append(got, r.next(left, c.at))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("at %d ms: pieces of %v, want %v", c.at/1e6, got, c.want)
		}
	}
}
