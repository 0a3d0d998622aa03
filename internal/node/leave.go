package node

import (
	"context"
	"time"

	"github.com/skeinlb/skein/vip"
)

// Times of an orderly stop.
const (
	politeMost  = 5 * time.Second        // for idle connections to be used once more, and be told to close
	wordSpreads = 300 * time.Millisecond // that this node stops: gossip says it every 200 ms
)

// leave gives everything away in the order in which nothing is lost: the addresses, to nodes that are ready for them, then leadership,
// then what is still under way. Connections that this node has stay with it meanwhile.
func (n *Node) leave(drain time.Duration) {
	n.log.Info("node leaves", "drain", drain)
	n.failover.Leaving().Set(true)
	if !n.witness() { // a witness says nothing, and flaps for nobody
		// A node with nothing to give away has left before its gossip is woken, and would be one that was lost.
		word, enough := context.WithTimeout(context.Background(), wordSpreads)
		_, _ = n.farewell.Wait(word, func(said bool) bool { return said })
		enough()
	}
	if n.failover.WouldFailBack() {
		time.Sleep(wordSpreads)
	}
	// However short the drain is, the addresses move in good order. It begins after that.
	moved := n.failover.GiveAway(context.Background(), drain)
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	if n.cluster.Leadership().Get().Self {
		if err := n.cluster.Transfer(""); err != nil {
			n.log.Info("leadership not handed over", "why", err)
		}
	}
	finish := !moved && !n.failover.OnlyInVRRPGroups()
	if finish {
		// Nobody can take an address over. What is under way is finished while it is still here.
		n.drainEngine(ctx)
	}
	n.failover.Release()
	n.failover.AwaitRelease()
	if finish {
		return
	}
	polite, enough := context.WithTimeout(ctx, min(drain/2, politeMost))
	defer enough()
	_, _ = n.guard.State().Wait(polite, func(s vip.State) bool { return len(s.Parked) == 0 || !s.Connected })
	n.spread.AwaitDrained(polite)
	n.drainEngine(ctx)
	n.upgrade.AwaitPredecessor(ctx)
}

func (n *Node) drainEngine(ctx context.Context) {
	if err := n.plane.Engine().Drain(ctx); err != nil {
		n.log.Info("drain ended early", "why", err)
	}
}
