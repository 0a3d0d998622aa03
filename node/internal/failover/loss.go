package failover

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// lossWindow is the time over which lost heartbeats are counted. So a node stays lossy for
	// nearly that long after its last loss.
	lossWindow = 30 * time.Second
	// lossSample is the least time between two samples of a link's counters.
	lossSample = time.Second
	// leastLost is how many heartbeats must be lost within the window to count. Fewer are chance.
	leastLost = 10
	// leastHeartbeats is how many heartbeats a link needs before its loss is known.
	leastHeartbeats = 50

	// A node becomes lossy at lossyPercent, if that is lossyFactor times the loss of the best node.
	// It stays lossy until it is below half of either.
	lossyPercent, lossyFactor = 2, 4

	// A link is full if one of queuedShare heartbeats has waited. That is reached before lossyPercent.
	queuedShare = 20
)

// linkID is one of the heartbeat links to a peer.
type linkID struct {
	peer string
	link int
}

// linkSample has the guard's counters of a link at one time.
type linkSample struct {
	at                     time.Time
	received, lost, queued uint64
}

// lossMeter has the samples of the last lossWindow, the oldest first.
type lossMeter map[linkID][]linkSample

// measure returns the percentage of lost heartbeats for each link on which it is known. An older
// guard counts nothing, so its links are absent.
func (m lossMeter) measure(now time.Time, guard vip.State) map[linkID]float64 {
	percent, seen := map[linkID]float64{}, map[linkID]bool{}
	for name, p := range guard.Peers {
		for k, l := range p.Links {
			id := linkID{name, k}
			seen[id] = true
			samples := m[id]
			if n := len(samples); n > 0 && l.Received < samples[n-1].received { // The guard is a new one.
				samples = nil
			}
			if n := len(samples); n == 0 || now.Sub(samples[n-1].at) >= lossSample {
				samples = append(samples, linkSample{now, l.Received, l.Lost, l.Queued})
			}
			for now.Sub(samples[0].at) > lossWindow {
				samples = samples[1:]
			}
			m[id] = samples
			first, last := samples[0], samples[len(samples)-1]
			lost := last.lost - first.lost
			all := last.received - first.received + lost
			if lost < leastLost {
				lost = 0
			}
			if all >= leastHeartbeats {
				percent[id] = 100 * float64(lost) / float64(all)
			}
		}
	}
	maps.DeleteFunc(m, func(id linkID, _ []linkSample) bool { return !seen[id] })
	return percent
}

// queueIsFull reports whether the heartbeats with every peer have waited in a queue for a good part
// of the window. A full link delays packets before it drops them, and a bad cable does not.
func (m lossMeter) queueIsFull() bool {
	queued := map[string]bool{}
	for id, samples := range m {
		if first, last := samples[0], samples[len(samples)-1]; last.received > first.received {
			queued[id.peer] = queued[id.peer] || queuedShare*(last.queued-first.queued) >= last.received-first.received
		}
	}
	return len(queued) > 0 && !slices.Contains(slices.Collect(maps.Values(queued)), false)
}

// lossReport is the loss of heartbeats from each node, on its worst link, in the order of
// View.Nodes. A byte is the percentage plus one, or 0 if the loss is not known.
type lossReport []byte

// next returns the report for a new measurement. Small changes are left out, because each costs a
// round of gossip.
func (r lossReport) next(nodes []state.Node, percent map[linkID]float64) lossReport {
	next := make(lossReport, len(nodes))
	for i, n := range nodes {
		for k := range vip.MaxLinks {
			if p, known := percent[linkID{n.Name, k}]; known {
				next[i] = max(next[i], byte(p)+1)
			}
		}
		is := int(next[i]) - 1
		if was, known := r.from(i); known && is >= 0 && 4*max(is-was, was-is) < was {
			next[i] = r[i]
		}
	}
	if slices.Max(append(next, 0)) == 0 {
		return nil
	}
	return next
}

// from returns the percentage for the node with that index.
func (r lossReport) from(i int) (percent int, known bool) {
	if i >= len(r) || r[i] == 0 {
		return 0, false
	}
	return int(r[i]) - 1, true
}

// lossByNode attributes the loss to nodes. reports has an entry for each live node. A bad cable
// loses packets with every peer, so a node's loss is that of its best path, in the worse direction.
// Nodes without a measured path are absent.
func lossByNode(nodes []state.Node, reports map[string]lossReport) map[string]int {
	loss := map[string]int{}
	for i, a := range nodes {
		for j, b := range nodes {
			ofA, aLives := reports[a.Name]
			ofB, bLives := reports[b.Name]
			in, inKnown := ofA.from(j)
			out, outKnown := ofB.from(i)
			if i == j || !aLives || !bLives || !inKnown && !outKnown {
				continue
			}
			if least, known := loss[a.Name]; !known || max(in, out) < least {
				loss[a.Name] = max(in, out)
			}
		}
	}
	return loss
}

// lossyNodes returns the nodes that lose far more packets than the best one. was is the last result.
func lossyNodes(loss map[string]int, was map[string]bool) map[string]bool {
	least := 100
	for _, percent := range loss {
		least = min(least, percent)
	}
	lossy := map[string]bool{}
	for name, percent := range loss {
		if was[name] {
			percent *= 2
		}
		if percent >= max(lossyPercent, lossyFactor*least) {
			lossy[name] = true
		}
	}
	return lossy
}
