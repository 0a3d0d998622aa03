package guard

import "github.com/skeinlb/skein/vip/internal/lease"

// act executes what the machine asked for, or queues it (tasks.go). Whatever claims, prolongs or
// announces looks at the lease with a clock read of its own: the process may have been stopped
// since the decision.
func (g *guard) act() {
	for {
		a, ok := g.m.Order()
		if !ok || a.Kind != lease.ActGate {
			g.flushGate()
		}
		if !ok {
			if g.work(); len(g.queue.removed) > 0 {
				g.reportRemoved()
			}
			if a, ok = g.m.Order(); !ok {
				return
			}
		}
		g.execute(a)
	}
}

func (g *guard) execute(a lease.Action) {
	switch a.Kind {
	case lease.ActSend, lease.ActGreet:
		if len(g.queue.removed) > 0 {
			g.reportRemoved()
		}
		g.sendHeartbeat(a)
	case lease.ActAdd:
		g.mutedUntil = 0
		v := g.vips[a.VIP]
		g.log.Info("vip acquired", "vip", v.Name, "epoch", v.HeldEpoch().String(), "on", v.dev.Name, "majority", !v.Alone())
		if v.router != nil {
			g.join(a.VIP, false)
		} else {
			g.enqueue(taskPut, a.VIP)
		}
	case lease.ActRefresh:
		g.enqueue(taskRenew, a.VIP)
	case lease.ActDel:
		g.mutedUntil = 0
		v := g.vips[a.VIP]
		g.leave(a.VIP)
		g.log.Info("vip released", "vip", v.Name, "epoch", v.HeldEpoch().String(), "why", g.m.WhyLost(a.VIP))
		g.enqueue(taskTake, a.VIP)
	case lease.ActGate:
		g.gatherGate(a.VIP)
	case lease.ActProbe:
		g.enqueue(taskProbe, a.VIP)
	case lease.ActProbeAdded:
		g.enqueue(taskProbeAdded, a.VIP)
	case lease.ActAdmit:
		g.enqueue(taskPut, a.VIP)
	case lease.ActAnnounce:
		g.enqueue(taskAnnounce, a.VIP)
	case lease.ActReply:
		g.enqueue(taskReply, a.VIP)
	case lease.ActReport:
		g.dirty = true
	case lease.ActPark:
		g.enqueue(taskPark, a.VIP)
	case lease.ActUnpark:
		g.enqueue(taskUnpark, a.VIP)
	case lease.ActPing:
		g.askJudges()
	case lease.ActBid:
		g.sendBids()
	case lease.ActHello:
		g.wire = g.m.Hellos(g.wire, g.bids.Broadcast)
	}
}

// sendHeartbeat sends a heartbeat.
func (g *guard) sendHeartbeat(a lease.Action) {
	now := g.now()
	if a.Beat && g.m.Told(now, a.Peer) {
		return
	}
	g.m.Fill(now, a, &g.msg)
	g.wire = g.codec.Datagrams(g.wire, &g.msg, func(b []byte) {
		for k, to := range g.peers[a.Peer] {
			g.heartbeats[k].send(b, to)
		}
	})
}
