package failover

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/base/limits"
)

func TestASummaryNamesEveryBlockedAndShortVIP(t *testing.T) {
	for _, n := range []int{3, 9, limits.VIPs} {
		sent := Summary{
			Level: 5, Version: strings.Repeat("v", 64), Stopping: true, DiskFailed: true, HostUnfit: true, Penalty: 1000,
			Runs: math.MaxUint64, Failed: math.MaxUint64, Answers: math.MaxUint64, Down: []string{"shop/s1"},
		}
		for i := range n {
			name := fmt.Sprintf("v%0*d", limits.NameBytes-1, i)
			if sent.VIPs = append(sent.VIPs, name); i%2 == 0 {
				sent.Blocked = append(sent.Blocked, name)
			}
			if i%3 != 0 {
				sent.Short = append(sent.Short, name)
			}
		}
		meta := sent.Encode()
		got := ReadSummary(meta)
		if got.expand(sent.VIPs[1:]) {
			t.Errorf("%d vips: the bits were taken for those of other vips", n)
		}
		if !got.expand(sent.VIPs) || len(meta) > SummaryMax || !slices.Equal(got.Blocked, sent.Blocked) || !slices.Equal(got.Short, sent.Short) {
			t.Errorf("%d vips: %d bytes have %d of %d blocked and %d of %d short ones",
				n, len(meta), len(got.Blocked), len(sent.Blocked), len(got.Short), len(sent.Short))
		}
	}
}
