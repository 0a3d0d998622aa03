package failover

import (
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/vip"
)

// pauseAftermath is how long gossip, Raft and the API of a node need to recover from its pause.
const pauseAftermath = 3 * time.Second

// mayBePaused reports whether a pause within the grace period explains the absence of a peer.
func mayBePaused(p vip.PeerState, c *config.Config) bool {
	switch last := p.LastPause; {
	case c == nil:
		return false
	case len(p.Awaited) > 0 && p.Stalled:
		return true
	case !p.Alive:
		return p.AgentAlive && p.Age < c.FailoverAfter+c.Grace()
	default:
		return last.Number > 0 && last.Length <= c.FailoverAfter+c.Grace() && last.Ago < pauseAftermath
	}
}

func lastPause(p vip.PeerState) *document.Pause {
	last := p.LastPause
	if last.Number == 0 {
		return nil
	}
	return &document.Pause{Number: last.Number, LengthMs: last.Length.Milliseconds(), AgoMs: last.Ago.Milliseconds()}
}

// Severed reports whether this node's connections to a VIP hang although its heartbeats may arrive:
// it has been removed, or clients have not reached it for the grace period.
func (f *Controller) Severed(name string) bool {
	o := f.judged.Get()
	if o.View == nil || o.View.Config == nil {
		return false
	}
	_, member := o.View.Node(f.Node.Name)
	return !member || f.Cluster.RemovedBy() != "" || o.Standings.Severed(name, f.Node.Name, o.View.Config.Grace())
}
