package failover

import (
	"maps"
	"math"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

// lossFindings are the percentages of lost heartbeats.
type lossFindings struct {
	links map[linkID]float64 // of those that this node receives
	lossy map[string]int     // of the nodes that are lossy
}

// published returns the standings for document.NodeReport.
func (o observation) published() map[string][]document.Defect {
	all := make(map[string][]document.Defect, len(o.Standings))
	for node, standing := range o.Standings {
		defects := []document.Defect{}
		for _, f := range standing.Against(o.View.Scope.VIPs...) {
			defects = append(defects, document.Defect{
				Code: f.Condition.String(), What: f.String(), Level: f.Level, VIPs: f.VIPs, Subject: f.Subject, Weak: f.Weak,
			})
		}
		all[node] = defects
	}
	return all
}

// addStanding adds the standings, this node's defects and the loss of heartbeats to s.
func (f *Controller) addStanding(s *Status, guard vip.State) {
	judged := f.judged.Get()
	if judged.View != nil {
		o := f.observe()
		s.Standings, s.SickHosts = o.published(), o.sick
	}
	for _, d := range s.Standings[f.Node.Name] {
		c, _ := fitness.Named(d.Code)
		if f.Node.Role == config.Balancer && (c.Rule().Effect == fact.Ranks || c == fitness.Stopping) {
			s.Defects = append(s.Defects, d)
		}
	}
	loss := lossFindings{f.linkLoss.Get(), judged.lossy}
	for i := range s.Peers {
		p := &s.Peers[i]
		for k := range vip.MaxLinks {
			percent := math.Round(10*loss.links[linkID{p.Name, k}]) / 10
			p.LossPercent = max(p.LossPercent, percent)
			if k < len(p.Links) {
				p.Links[k].LossPercent = percent
			}
		}
	}
	s.Alarms = append(s.Alarms, lossAlarms(f.Node.Name, guard, loss)...)
	if judged.View != nil && len(judged.lossy) == 0 && !f.OwnRank().Full {
		s.Alarms = append(s.Alarms, heavyLossAlarms(judged.View.Config, guard, loss.links)...)
	}
}

// heavyLossPercent is a loss at which many TCP handshakes and responses take seconds.
const heavyLossPercent = 10

// heavyLossAlarms is for the active node of a pair. Neither host can tell whose link is bad, so
// nothing moves. But if the loss is heavy on the network of a VIP, the operator has to find out.
func heavyLossAlarms(c *config.Config, guard vip.State, links map[linkID]float64) (as fact.Set) {
	if c == nil || len(guard.Peers) != 1 {
		return nil
	}
	for name, p := range guard.Peers {
		for k, l := range p.Links {
			percent := links[linkID{name, k}]
			at, _ := netip.ParseAddrPort(l.Addr) // The zero address is in no network.
			carriesClients := func(v *config.VIP) bool {
				onLink := func(network netip.Prefix) bool { return network.Contains(at.Addr()) }
				return vipstate.Answers(guard, v.Name) && slices.ContainsFunc(v.Addresses, onLink)
			}
			if percent >= heavyLossPercent && slices.ContainsFunc(c.VIPs, carriesClients) {
				as.Add(fact.HeavyPacketLoss, "", "check the cables, network cards and switch ports of both hosts",
					"packet loss: %.0f %% of the heartbeats from %s are lost on the clients' network", percent, name)
				return as
			}
		}
	}
	return nil
}

// lossAlarms reports whether this node is lossy, and the links that lose heartbeats.
func lossAlarms(self string, guard vip.State, loss lossFindings) (as fact.Set) {
	if percent, lossy := loss.lossy[self]; lossy {
		as.Add(fact.PacketLoss, "", "check this host's cable, network card and switch port; its VIPs fail over to a node without loss, if there is one",
			"packet loss: this node loses %d %% of its heartbeats with every peer", percent)
	}
	for _, name := range slices.Sorted(maps.Keys(guard.Peers)) {
		for k, l := range guard.Peers[name].Links {
			if percent := loss.links[linkID{name, k}]; percent >= lossyPercent {
				as.Add(fact.HeartbeatLoss, name+" "+l.Addr, "check the network between "+l.Addr+" and this host",
					"packet loss from %s on link %d (%s): %.0f %% of heartbeats", name, k+1, l.Addr, percent)
			}
		}
	}
	return as
}
