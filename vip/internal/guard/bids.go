package guard

import (
	"slices"

	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/link"
)

// sendBids broadcasts the bids for each segment's VIPs there, and sends all of them to the peers.
func (g *guard) sendBids() {
	now := g.now()
	g.bidOn = g.bidOn[:0]
	for _, v := range g.vips {
		d := v.segment()
		if d == nil || !v.Bidding(now) || slices.Contains(g.bidOn, d.To.Ifindex) {
			continue
		}
		g.bidOn = append(g.bidOn, d.To.Ifindex)
		here := func(i int) bool {
			other := g.vips[i].segment()
			return other != nil && other.To.Ifindex == d.To.Ifindex
		}
		g.wire = g.m.Bids(now, g.wire, here, func(b []byte) { g.bids.Broadcast(d.To.Ifindex, b) })
	}
	g.wire = g.m.Bids(now, g.wire, func(int) bool { return true }, func(b []byte) {
		for i, links := range g.peers {
			for k := 0; k < len(links) && g.m.ReadsBids(i); k++ {
				g.heartbeats[k].send(b, links[k])
			}
		}
	})
}

// segment returns the physical interface of v, or nil if it is on no segment.
func (v *vip) segment() *link.Device {
	if v.dev == nil || v.Routed {
		return nil
	}
	return v.dev.Bottom()
}

// hearBids drains the bids and hellos from all segments.
func (g *guard) hearBids(int) {
	for range batchMax {
		b, index, ok := g.bids.Read(g.rx[:])
		if !ok {
			return
		}
		if lease.IsHello(b) {
			g.m.HearHello(g.now(), index, b)
		} else {
			g.m.HearBid(g.now(), b)
		}
	}
}
