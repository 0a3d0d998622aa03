package sharing

import (
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine/plan"
)

func TestUsageArrivesWithTheRateAtWhichItWasCounted(t *testing.T) {
	want := []plan.Usage{
		{Key: 1, Count: 2},
		{Key: 2, Ahead: time.Hour, Interval: time.Minute},
		{Key: 3, Open: 4, Interval: time.Minute},
		{Key: 4, Ban: time.Hour, Interval: time.Second},
	}
	if _, got, err := decodeUsage(encodeUsage("api", want)[1:]); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
