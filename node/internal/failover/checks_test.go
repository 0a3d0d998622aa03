package failover

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/internal/host"
)

// Every second VIP fails a check with a weight of its own. With many, gossip drops only the weights.
func TestChecksOfVIPsSurviveGossip(t *testing.T) {
	for _, size := range []int{4, 256} {
		var vips []string
		failures := map[string][]host.FailedCheck{}
		for i := range size {
			vips = append(vips, fmt.Sprintf("v%03d", i))
			if i%2 == 1 {
				failures[vips[i]] = []host.FailedCheck{{HostCheck: &config.HostCheck{Weight: i}}}
			}
		}
		s := gossipedStanding(Summary{VIPs: vips, Checks: reportChecks(failures, 10, vips)}.Encode(), vips)
		for i, name := range vips {
			if got := s.Against(name); len(got) != i%2 || size == 4 && len(got) == 1 && got[0].Level != 10+i {
				t.Errorf("%s of %d has %v", name, size, got)
			}
		}
	}
}
