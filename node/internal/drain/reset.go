package drain

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// resetsShownFor is how long the node's report has a reset, for the command that waits for a drain.
const resetsShownFor = time.Minute

// lastReset is the last time that connections to a VIP were reset here.
type lastReset struct {
	at          time.Time
	connections int
	why         string
}

// reset closes all connections to addrs.
func (d *Drainer) reset(name string, addrs []netip.Addr, why string) {
	var tcp, quic int
	var err error
	if d.http3 != nil {
		quic = len(d.http3.HTTP3Connections(addrs))
		d.http3.EndHTTP3(addrs)
	}
	if d.sockets != nil {
		tcp, err = d.sockets.Reset(addrs)
	}
	d.noteReset(name, tcp+quic, why, err)
}

// noteReset logs a reset, and keeps it for the node's report.
func (d *Drainer) noteReset(name string, connections int, why string, err error) {
	if connections > 0 || err != nil {
		d.Log.Info("connections reset", "vip", name, "connections", connections, "why", why, "err", err)
	}
	if connections == 0 {
		return
	}
	all := map[string]lastReset{}
	maps.Copy(all, d.lastResets.Get())
	// Clients that have not learned of a move yet add further connections in its first seconds.
	if last := all[name]; last.why == why && time.Since(last.at) < minParked {
		connections += last.connections
	}
	all[name] = lastReset{time.Now(), connections, why}
	d.lastResets.Set(all)
}

// resetsSince returns the last reset of each VIP, if that was after a time.
func (d *Drainer) resetsSince(since time.Time) (resets []document.ConnectionReset) {
	all := d.lastResets.Get()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if r := all[name]; r.at.After(since) {
			resets = append(resets, document.ConnectionReset{VIP: name, Connections: r.connections, Why: r.why, AgoMs: time.Since(r.at).Milliseconds()})
		}
	}
	return resets
}
