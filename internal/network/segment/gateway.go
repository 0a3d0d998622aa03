package segment

import (
	"net"
	"net/netip"
)

// Gateway is a default gateway on an Ethernet.
type Gateway struct {
	Addr      netip.Addr
	Interface int
	Request   []byte // It is an Ethernet frame that the gateway answers.
}

// Gateways returns the default gateways of IPv4, or else those of IPv6. No request is sent from one
// of vips, because the gateway would then send its packets here.
func Gateways(vips []netip.Addr) (found []Gateway) {
	for _, hops := range defaultHops() {
		for _, h := range hops {
			i, err := net.InterfaceByIndex(h.index)
			if err != nil || len(i.HardwareAddr) != 6 || !h.addr.IsValid() {
				continue
			}
			var l link
			l.learnOwn(i, vips)
			switch mac := [6]byte(i.HardwareAddr); {
			case h.addr.Is4():
				found = append(found, Gateway{h.addr, h.index, arpRequest([6]byte{}, mac, l.own[arp], h.addr)})
			case l.own[nd].IsValid():
				found = append(found, Gateway{h.addr, h.index, solicitation([6]byte{}, mac, l.own[nd], h.addr)})
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}
