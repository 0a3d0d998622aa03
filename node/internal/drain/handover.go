package drain

import (
	"errors"
	"net/netip"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// SetForwarding sets the rules that forward packets of connections that other nodes still serve. It
// is called before the guard gets a placement, so a node is ready when it claims an address.
func (d *Drainer) SetForwarding(v *state.View, guard vip.State) {
	defer d.forwarding.Set(guard)
	if v.Config != nil {
		d.followGateways(v.Config)
	}
	// Before the guard's first report, the rules of the previous agent are better than none.
	if d.rules == nil || guard.PID == 0 {
		return
	}
	d.noteUnanswered(v, guard)
	begin, hands := time.Now(), d.forwardings(v, withoutShares(guard, d.shares.Get()))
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
	stranded := d.stranded.take()
	if len(stranded) > 0 {
		d.rules.ForgetClosed()
	}
	changed, failed := d.rules.Set(hands)
	if len(stranded) > 0 {
		d.stranded.disowned.Set(stranded)
	}
	err = errors.Join(err, failed)
	if changed {
		d.Log.Debug("rules for established connections set", "addresses", len(hands), "took", time.Since(begin).Round(10*time.Microsecond))
	}
	if err == nil && !changed && !d.rules.Intact() {
		d.Log.Error("another program removed the nftables rules for a switchover, or changed them; restoring them")
		err = d.rules.Again()
	}
	if err != nil {
		d.forwardError.Set(err.Error())
		d.Log.Error("established connections cannot be kept in a switchover", "why", err)
		return
	}
	d.followDeliveries(v, guard, nextNodes(d.Node, v, guard, hands))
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

func addressesOf(v *state.View, vips []string) (addrs []netip.Addr) {
	for _, name := range vips {
		addrs = append(addrs, vipstate.Addresses(v, name)...)
	}
	return addrs
}
