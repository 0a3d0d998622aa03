package drain

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/vip"
)

// growingTable has one more translated connection at each listing, which takes 10 ms.
type growingTable struct {
	blindFlows
	listings int
}

func (g *growingTable) EachTranslated(addrs []netip.Addr, f func(vip.Flow)) error {
	time.Sleep(10 * time.Millisecond)
	g.listings++
	for range g.listings {
		f(vip.Flow{VIP: netip.AddrPortFrom(addrs[0], 80)})
	}
	return nil
}

func TestTranslatedConnectionsAreListedSeldomUnlessADrainNeedsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var flows translatedFlows
		table, addrs := &growingTable{}, []netip.Addr{netip.MustParseAddr("192.0.2.10")}
		for _, step := range []struct {
			after time.Duration
			fresh bool
			want  int
		}{{0, false, 1}, {4 * time.Second, false, 1}, {0, true, 2}, {5 * time.Second, false, 3}} {
			time.Sleep(step.after)
			got := 0
			if err := flows.each(table, addrs, step.fresh, func(vip.Flow) { got++ }); err != nil || got != step.want {
				t.Errorf("%+v: got %d connections and %v", step, got, err)
			}
		}
	})
}
