package speaker

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/netdump"
)

const (
	// tableProtocol marks the speaker's routes. FRR would take those with 186 to 198 for its own.
	tableProtocol = 211
	loopbackIndex = 1
	repairEvery   = 2 * time.Second
)

// table keeps routes in a table of the kernel, with their MED as the metric.
type table struct {
	number  int
	routes  []Route
	problem string
	due     time.Time // of the next repair; zero: none is needed
	swept   bool      // What a killed speaker has left is gone.
}

func (t *table) set(number int, routes []Route) {
	if number == 0 {
		routes = nil
	}
	if number != 0 || t.number != 0 || !t.swept {
		t.number, t.routes, t.swept = number, routes, true
		t.write()
	}
}

// repair writes the table again if that is due, and reports whether the problem has changed.
func (t *table) repair() bool {
	before := t.problem
	if !t.due.IsZero() && time.Now().After(t.due) {
		t.write()
	}
	return t.problem != before
}

func (t *table) write() {
	t.problem, t.due = "", time.Time{}
	if t.number != 0 {
		t.due = time.Now().Add(repairEvery)
	}
	if err := writeTable(t.number, t.routes); err != nil {
		t.problem = err.Error()
	}
}

// writeTable removes a route just before it adds the one with the new metric. In the other order,
// FRR takes the removal for that of the new route.
func writeTable(number int, routes []Route) error {
	have, err := netdump.Routes(&netlink.Route{Protocol: tableProtocol}, netlink.RT_FILTER_PROTOCOL|netlink.RT_FILTER_TABLE)
	if err != nil {
		return fmt.Errorf("list routes: %w", err)
	}
	present := map[netip.Addr][]netlink.Route{}
	for _, h := range have {
		to, _ := netip.AddrFromSlice(h.Dst.IP)
		present[to.Unmap()] = append(present[to.Unmap()], h)
	}
	var failed error
	for _, r := range routes {
		old := present[r.Address]
		delete(present, r.Address)
		if len(old) == 1 && old[0].Table == number && old[0].Priority == int(r.MED) {
			continue
		}
		failed = cmp.Or(removeRoutes(old), failed)
		bits := r.Address.BitLen()
		err := netlink.RouteReplace(&netlink.Route{
			Dst: &net.IPNet{IP: r.Address.AsSlice(), Mask: net.CIDRMask(bits, bits)}, LinkIndex: loopbackIndex,
			Table: number, Priority: int(r.MED), Protocol: tableProtocol,
		})
		if err != nil {
			failed = fmt.Errorf("add the route to %v: %w", r.Address, err)
		}
	}
	for _, stale := range present {
		failed = cmp.Or(removeRoutes(stale), failed)
	}
	return failed
}

func removeRoutes(routes []netlink.Route) (failed error) {
	for _, r := range routes {
		r.Flags = 0 // The kernel reports flags that it does not accept.
		if err := netlink.RouteDel(&r); err != nil && !errors.Is(err, unix.ESRCH) {
			failed = fmt.Errorf("remove the route to %v: %w", r.Dst.IP, err)
		}
	}
	return failed
}
