package drain

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A forwarded packet keeps the client's address, so a switch with port security drops it. Neither
// node can see that alone. The one that forwards reports it over the cluster's own connection, and
// the one that drains compares that with what it has received. No packet with a foreign address is
// sent as a test, because hosters treat that as abuse.

const (
	// reportLag is how much older than its report a forwarded packet may be.
	reportLag = 3 * time.Second
	// missGap is the least time between two reports that count. It makes one of all that have piled
	// up during a pause, and is also the time that new rules get before the first.
	missGap = 1500 * time.Millisecond
	// missesForgotten is longer than TCP's longest pause between retransmissions.
	missesForgotten = 3 * time.Minute

	// After so many reports without a packet, the status says so, and then the connections are reset.
	missesToReport, missesToReset = 2, 3

	// maxNudged bounds the clients that are made to send a packet after a miss.
	maxNudged = 16
	// blockedAlarmFor ends the alarm, because without a drain nothing can show a repair.
	blockedAlarmFor = 24 * time.Hour
)

// forwardReport is a peer's last report that it has forwarded packets of an address to this node.
type forwardReport struct {
	node string
	at   time.Time
}

// delivery is what one drain has shown of the path from the node that forwards.
type delivery struct {
	began   time.Time
	arrived bool      // A packet has arrived since then.
	misses  int       // Reports in a row that came without a packet.
	counted time.Time // The last of them, or began.
	from    string    // The node that has sent it.
}

// step returns the state after the newest report, and the time of the last packet that arrived.
func (v delivery) step(report forwardReport, received time.Time) delivery {
	v.arrived = v.arrived || received.After(v.began)
	switch sinceMiss := report.at.Sub(v.counted); {
	case report.at.Sub(received) < reportLag:
		v.misses = 0
	case sinceMiss >= missesForgotten:
		v.misses, v.counted, v.from = 1, report.at, report.node
	case sinceMiss >= missGap:
		v.misses, v.counted, v.from = v.misses+1, report.at, report.node
	}
	return v
}

func (v delivery) blocked() bool { return v.misses >= missesToReset }

// status returns document.ParkedVIP.Forwarding.
func (v delivery) status() document.Forwarding {
	switch {
	case v.misses >= missesToReport:
		return document.ForwardingLost
	case v.arrived:
		return document.ForwardingArrives
	}
	return ""
}

// followDeliveries reports to the peers what the rules have forwarded, and judges their reports.
// next has the node to which the rules forward, for each VIP that has connections here.
func (d *Drainer) followDeliveries(view *state.View, guard vip.State, next map[string]string) {
	before := d.deliveries.Get()
	if len(next)+len(before) == 0 {
		return
	}
	sent, received, err := d.rules.Activity()
	if err != nil {
		return // The rules are being restored, and have counted nothing meanwhile.
	}
	now, lastLook := time.Now(), d.activityRead
	d.activityRead = now
	reports, deliveries := map[string][]netip.Addr{}, map[string]delivery{}
	for name, node := range next {
		var arrival time.Time
		addrs := vipstate.Addresses(view, name)
		for _, a := range addrs {
			if sent[a].After(lastLook) && now.Sub(sent[a]) < reportLag/2 {
				reports[node] = append(reports[node], a)
			}
			if received[a].After(arrival) {
				arrival = received[a]
			}
		}
		if _, parked := guard.Parked[name]; !parked || d.cutOff(name) {
			continue
		}
		v, known := before[name]
		if !known {
			v = delivery{began: now, counted: now}
		}
		deliveries[name] = v.step(d.peerFlows.lastForward(addrs), arrival)
		d.noteBlocked(name, deliveries[name])
	}
	d.deliveries.Set(deliveries)
	if len(reports) > 0 {
		d.forwardedTo.Set(reports)
	}
}

// cutOff reports whether the network of a VIP is away, while the cluster may use another one.
func (d *Drainer) cutOff(name string) bool {
	if d.NetworkLost == nil {
		return false
	}
	lost, suspected := d.NetworkLost(name)
	return lost || suspected
}

// noteBlocked begins or ends the alarm of a VIP.
func (d *Drainer) noteBlocked(name string, v delivery) {
	all := map[string]delivery{}
	_, alarmed := d.blocked.Get()[name]
	switch {
	case v.blocked():
		maps.Copy(all, d.blocked.Get())
		all[name] = v
	case alarmed && v.status() == document.ForwardingArrives:
		maps.Copy(all, d.blocked.Get())
		delete(all, name)
	default:
		return
	}
	d.blocked.Set(all)
}

// nudge makes some clients of addrs send an acknowledgement. Their own retransmissions become rare,
// and would take a minute to confirm a miss.
func (d *Drainer) nudge(ctx context.Context, own []flow, addrs []netip.Addr) {
	var some []vip.Flow
	for _, k := range own {
		if len(some) < maxNudged && slices.Contains(addrs, k.vip()) {
			some = append(some, k.connection())
		}
	}
	if len(some) > 0 {
		_, _ = d.sockets.Tickle(ctx, some) // Without it, the retransmissions decide.
	}
}

func (d *Drainer) addBlockedAlarms(alarms *fact.Set) {
	all := d.blocked.Get()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if v := all[name]; time.Since(v.counted) < blockedAlarmFor {
			alarms.Add(fact.HandoverBlocked, name,
				"turn off port security or the IP filter for "+v.from+`, or set failover_after = "3s" so that a pause moves no VIP`,
				"connections to vip %s were reset, because the network drops the packets that %s forwards to this node", name, v.from)
		}
	}
}
