package drain

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/node/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// SetForwarding sets the rules that forward packets of connections that other nodes still serve. It
// is called before the guard gets a placement, so a node is ready when it claims an address.
func (d *Drainer) SetForwarding(v *state.View, guard vip.State) {
	if d.rules == nil {
		return
	}
	begin, hands := time.Now(), forwardings(d.Node, v, withoutShares(guard, d.shares.Get()))
	var at, tcp, udp []netip.AddrPort
	tcpRanges, udpRanges := map[netip.AddrPort]uint16{}, map[netip.AddrPort]uint16{}
	if d.http3 != nil {
		for _, l := range d.http3.Listeners() {
			if l.HTTP3 {
				at = append(at, l.Addr)
			}
			switch {
			case l.Last != 0 && l.Mode == config.UDP:
				udpRanges[l.Addr] = l.Last
			case l.Last != 0:
				tcpRanges[l.Addr] = l.Last
			case l.HTTP3 || l.Mode == config.UDP:
				udp = append(udp, l.Addr)
			default:
				tcp = append(tcp, l.Addr)
			}
		}
	}
	d.rules.ServePorts(tcp, udp)
	d.rules.ServeRanges(tcpRanges, udpRanges)
	err := errors.Join(d.rules.ServeQUIC(at, d.QUICMark()), d.rules.SetTunnel(tunnelEnds(d.Node, v)))
	changed, failed := d.rules.Set(hands)
	err = errors.Join(err, failed)
	if changed {
		d.Log.Info("rules for established connections set", "addresses", len(hands), "took", time.Since(begin).Round(10*time.Microsecond))
	}
	if err == nil && !changed && !d.rules.Intact() {
		d.Log.Error("another program removed the nftables rules of a moving address; they are set again")
		err = d.rules.Again()
	}
	if err != nil {
		d.forwardError.Set(err.Error())
		d.Log.Error("established connections cannot be kept when an address moves", "why", err)
		return
	}
	if d.forwardError.Get() != d.openError {
		d.forwardError.Set(d.openError)
	}
}

// QUICMark returns the start of the connection IDs of this node's HTTP/3.
func (d *Drainer) QUICMark() (mark [vip.QUICMark]byte) {
	if d.http3 != nil {
		mark = d.http3.HTTP3Mark()
	}
	return mark
}

// forwardings returns where the node self forwards packets of connections that it does not have.
//
// The nodes that hold a VIP or still serve it form a ring. Each forwards to the one before it, and
// the oldest to the newest. So a packet finds its connection wherever it arrives; clients send to
// the former holder for a moment after a move. A new holder joins as the newest, so packets under
// way keep their path. A node that gets the VIP back keeps its place.
func forwardings(self string, v *state.View, guard vip.State) (hands []vip.Hand) {
	if v.Config == nil {
		return nil
	}
	for _, p := range v.SortedPlacements() {
		c := v.Config.VIP(p.VIP)
		link, linked := guard.Interfaces[p.VIP]
		if w := guard.WithoutMajority; w != nil && w.Apart {
			p = withoutMajority(p, self, v, guard)
		}
		at := slices.Index(p.Ring, self)
		if c == nil || !linked || at < 0 || p.Node != self && !serves(p.VIP, guard.Held, guard.Parked) {
			continue
		}
		hand := vip.Hand{Link: link.Name, Holder: p.Node}
		for i := range len(p.Ring) - 1 {
			name := p.Ring[(at-1-i+len(p.Ring))%len(p.Ring)]
			peer := guard.Peers[name]
			mac, err := net.ParseMAC(peer.MACs[p.VIP])
			node, member := v.Node(name)
			if c.Routed() && !member || !c.Routed() && err != nil || !slices.Contains(peer.Parked, p.VIP) && (vipstate.Gone(peer) || !slices.Contains(peer.Held, p.VIP)) {
				continue
			}
			if hand.Hops++; hand.Hops == 1 && c.Routed() {
				hand.Node = node.Advertise.Addr()
			} else if hand.Hops == 1 {
				hand.To = mac
			}
		}
		if hand.Hops == 0 {
			continue
		}
		for _, a := range c.Addresses {
			hand.Address = a.Addr()
			hands = append(hands, hand)
		}
	}
	return hands
}

// withoutMajority returns p for nodes that pass a VIP on without the log. Any of them may be its
// next holder, so all are in the ring, and all prepare while it has none.
func withoutMajority(p state.Placement, self string, v *state.View, guard vip.State) state.Placement {
	p.Node = cmp.Or(vipstate.LoneHolder(guard, self, p.VIP), self)
	p.Ring = vipstate.OtherBalancers(v, "")
	return p
}

// tunnelEnds returns the addresses of the node self, of the other balancers, and of the VIPs that
// are routed. The nodes of those may be in different subnets.
func tunnelEnds(self string, v *state.View) (own netip.Addr, others, vips []netip.Addr) {
	if v.Config == nil {
		return own, nil, nil
	}
	for _, c := range v.Config.VIPs {
		if c.Routed() {
			vips = append(vips, vipstate.Addresses(v, c.Name)...)
		}
	}
	for _, n := range v.Nodes {
		if n.Name == self {
			own = n.Advertise.Addr()
		} else if n.Role == state.Balancer {
			others = append(others, n.Advertise.Addr())
		}
	}
	return own, others, vips
}

// serves reports whether this node holds a VIP, or still serves its connections.
func serves(name string, held map[string]vip.Holding, parked map[string]vip.Parking) bool {
	_, h := held[name]
	_, p := parked[name]
	return h || p
}
