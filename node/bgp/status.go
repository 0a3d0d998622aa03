package bgp

import (
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/node/bgp/speaker"
)

// Status returns the node's sessions and routes, or nil if it has none, and its alarms.
func (a *Announcer) Status() (r *document.BGPReport, alarms fact.Set) {
	s, c := a.speaker.Get(), a.Config.Get()
	if why := a.problem.Get(); why != "" {
		alarms.Add(fact.BGPSpeakerDown, "", "the agent restarts it every second; see `journalctl -u skein` for its output",
			"the BGP speaker is not running, so this node cannot announce VIPs: %s", why)
	}
	if s.TableError != "" {
		alarms.Add(fact.BGPTableFailed, "", "skein retries every few seconds; the agent needs CAP_NET_ADMIN",
			"routes cannot be written into table %d: %s", s.Table, s.TableError)
	}
	for _, name := range a.PartlyRouted(c) {
		alarms.Add(fact.BGPFamilyMissing, name, "correct the BGP session of the other family; the vip moves to a node that has both, if there is one",
			"this node can announce only the IPv4 or only the IPv6 addresses of vip %s", name)
	}
	if !a.uses(c) {
		return nil, alarms
	}
	for _, v := range c.VIPs {
		if v.BGP && len(s.Peers) > 0 && routersOf(s, nil).Count(v.Addresses) == 0 {
			alarms.Add(fact.BGPNoRouter, "", "`skein status` shows the last error of each session",
				"this node has no BGP session with a router, so it cannot announce vip %s", v.Name)
			break
		}
	}
	o := a.outcome.Get()
	if o.failed {
		alarms.Add(fact.BGPChangeFailed, "", "correct the peer block or its secret, or `skein rollback`. If the router is changed to the new settings, the nodes follow automatically",
			"%s; this node and the remaining ones keep the previous settings", o.problem)
	}
	r = &document.BGPReport{Table: s.Table, Routes: a.routes.Get(), SettingsError: o.problem}
	for _, p := range s.Peers {
		peer := peerReport(p)
		r.Peers = append(r.Peers, peer)
		switch {
		case !p.Established && p.Error != "":
			alarms.Add(fact.BGPSessionDown, p.Name, "compare the peer block with the router's configuration, and read the router's log",
				"the BGP session with %s (%s) is down: %s", p.Name, peer.Address, peer.LastError())
		case p.Established && p.BFD == "down" && time.Since(p.Since) > bfdStartMax:
			alarms.Add(fact.BFDDown, p.Name, "enable BFD for this node at the router, and open UDP port 3784 (4784 for multihop) in both directions",
				"BFD with %s (%s) is not up, so only the hold time detects a failure of the path", p.Name, peer.Address)
		}
	}
	return r, alarms
}

func peerReport(p speaker.PeerStatus) document.BGPPeerReport {
	if !strings.Contains(p.Error, p.Mismatch) {
		p.Error += "; previous error: " + p.Mismatch
	}
	return document.BGPPeerReport{
		Name: p.Name, Address: p.Address.Addr().String(), ASN: p.ASN, Established: p.Established, Since: p.Since,
		Routes: p.Routes, Drops: p.Drops, BFD: p.BFD, Error: p.Error, Notification: p.Notification,
	}
}

// bfdStartMax is how long BFD may take to come up. Until then both sides send one packet a second.
const bfdStartMax = 5 * time.Second
