package drain

import (
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/vip"
)

// translatedShare bounds the listing of translated connections to 1/translatedShare of the time
// while nothing drains. It reads the host's whole table of tracked connections.
const translatedShare = 500

// translatedFlows is the last list of the connections that have no socket, such as those to a
// container's published port. It belongs to drainParked.
type translatedFlows struct {
	flows []vip.Flow
	stale time.Time
}

// each calls f for those to addrs. The end of a drain depends on a fresh list.
func (t *translatedFlows) each(table socketTable, addrs []netip.Addr, fresh bool, f func(vip.Flow)) error {
	if began := time.Now(); fresh || !began.Before(t.stale) {
		t.flows = nil
		if err := table.EachTranslated(addrs, func(fl vip.Flow) { t.flows = append(t.flows, fl) }); err != nil {
			return err
		}
		t.stale = began.Add(min(translatedShare*time.Since(began), time.Minute))
	}
	for _, fl := range t.flows {
		if slices.Contains(addrs, fl.VIP.Addr()) {
			f(fl)
		}
	}
	return nil
}
