package drain

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// peerFlows has the connections that the peers have reported. Any goroutine may use it.
type peerFlows struct {
	mu sync.Mutex
	// mu guards the following.
	known   map[string]map[flow]struct{} // by node
	updated map[string]time.Time         // when each node's last frame arrived

	unanswered map[string]map[flow]struct{} // by node; see noteUnanswered
	forwards   map[netip.Addr]forwardReport
	stranded   []flow // Peers have given these up, and their clients are not woken yet.

	hasStranded watch.Value[struct{}] // It is set when stranded has grown.
}

// note takes in an entry of a node's stream that is no change of its list. The caller holds p.mu.
func (p *peerFlows) note(node string, sign byte, k flow) {
	switch {
	case sign == '>':
		p.forwards[k.vip()] = forwardReport{node, time.Now()}
	case sign == '!' && len(p.stranded) < maxFlows:
		p.stranded = append(p.stranded, k)
		p.hasStranded.Set(struct{}{})
	}
}

// takeStranded returns the stranded connections to addrs, and forgets all.
func (p *peerFlows) takeStranded(addrs []netip.Addr) (flows []vip.Flow) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range p.stranded {
		if slices.Contains(addrs, k.vip()) {
			flows = append(flows, k.connection())
		}
	}
	p.stranded = nil
	return flows
}

// lastForward returns the newest report for one of addrs.
func (p *peerFlows) lastForward(addrs []netip.Addr) (last forwardReport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range addrs {
		if r := p.forwards[a]; r.at.After(last.at) {
			last = r
		}
	}
	return last
}

// list returns a node's connections to addrs. Those that it has reported stay known: it may only be
// cut off from this node, and it sends nothing but changes.
func (p *peerFlows) list(node string, addrs []netip.Addr) []vip.Flow {
	p.mu.Lock()
	defer p.mu.Unlock()
	flows := takeFlows(p.unanswered[node], addrs)
	for k := range p.known[node] {
		if slices.Contains(addrs, k.vip()) {
			flows = append(flows, k.connection())
		}
	}
	return flows
}

// common returns those of own that a node has too, unless its list is older than since.
func (p *peerFlows) common(node string, own []flow, since time.Time) (both []flow) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.updated[node].Before(since) {
		return nil
	}
	for _, k := range own {
		if _, has := p.known[node][k]; has {
			both = append(both, k)
		}
	}
	return both
}

// setUnanswered adds connections that a node has not reported to the next list of it.
func (p *peerFlows) setUnanswered(node string, flows []vip.Flow) {
	p.mu.Lock()
	defer p.mu.Unlock()
	unknown := map[flow]struct{}{}
	for _, f := range flows {
		if _, known := p.known[node][flowOf(f)]; !known {
			unknown[flowOf(f)] = struct{}{}
		}
	}
	if p.unanswered == nil {
		p.unanswered = map[string]map[flow]struct{}{}
	}
	p.unanswered[node] = unknown
}

const (
	dialTimeout  = 5 * time.Second // to reach a node, and until the next attempt
	writeTimeout = 2 * time.Second // for a node to take a frame
	keepFlowsFor = time.Minute     // for a peer's list, after its stream has ended
)

// sendTo sends this node's connections to one peer until ctx ends.
func (d *Drainer) sendTo(ctx context.Context, name string) {
	for ctx.Err() == nil {
		own, changed := d.longLived.Watch()
		reports, reported := d.forwardedTo.Watch()
		stranded, disowned := d.stranded.disowned.Watch()
		if len(own)+len(reports[name])+len(stranded) == 0 {
			watch.Next(ctx, nil, changed, reported, disowned)
			continue
		}
		d.dialAndSend(ctx, name)
		watch.Next(ctx, time.After(dialTimeout))
	}
}

// dialAndSend keeps one stream until it breaks. A peer that is down gets the whole list later.
func (d *Drainer) dialAndSend(ctx context.Context, name string) {
	dial, cancel := context.WithTimeout(ctx, dialTimeout)
	conn, err := d.Cluster.Dial(dial, name, cluster.ALPNFlows)
	cancel()
	if err != nil {
		return
	}
	d.sendOver(ctx, conn, name)
}

// sendOver sends over conn until either end closes it. The peer sends nothing. When it ends it has
// lost the list, which then has to be sent again even if nothing has changed.
func (d *Drainer) sendOver(ctx context.Context, conn net.Conn, peer string) {
	ended := make(chan struct{})
	go func() { // It ends with conn.
		defer close(ended)
		_, _ = io.Copy(io.Discard, conn)
	}()
	defer func() { conn.Close(); <-ended }()
	var sent []flow
	var reports map[string][]netip.Addr
	_, reported := d.forwardedTo.Watch() // An earlier report would be out of date.
	stranded, disowned := d.stranded.disowned.Watch()
	for {
		own, changed := d.longLived.Watch()
		if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return
		}
		entries := appendForwarded(appendChanges(nil, sent, own), reports[peer])
		if writeChanges(conn, appendStranded(entries, stranded)) != nil {
			return
		}
		sent, reports, stranded = own, nil, nil
		select {
		case <-disowned:
			stranded, disowned = d.stranded.disowned.Watch()
		case <-reported:
			reports, reported = d.forwardedTo.Watch()
		case <-changed:
		case <-ended:
			return
		case <-ctx.Done():
			return
		}
	}
}

// sendToPeers keeps a stream to every other balancer.
func (d *Drainer) sendToPeers(ctx context.Context) {
	streams := map[string]context.CancelFunc{}
	var wg sync.WaitGroup
	defer wg.Wait()
	d.Views.Each(ctx, func(v *state.View) {
		for name, stop := range streams {
			if m, ok := v.Node(name); !ok || m.Role != state.Balancer {
				stop()
				delete(streams, name)
			}
		}
		for _, m := range v.Nodes {
			if m.Name == d.Node || m.Role != state.Balancer || streams[m.Name] != nil {
				continue
			}
			one, stop := context.WithCancel(ctx)
			streams[m.Name] = stop
			wg.Go(func() { d.sendTo(one, m.Name) })
		}
	})
}

// receiveFromPeers accepts the peers' streams until ctx ends.
func (d *Drainer) receiveFromPeers(ctx context.Context) {
	l := d.Cluster.FlowListener()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		c, err := l.Accept()
		if err != nil {
			return // The listener is closed.
		}
		wg.Go(func() {
			defer c.Close()
			stop := context.AfterFunc(ctx, func() { c.Close() })
			defer stop()
			d.receive(c)
		})
	}
}

// receive reads one stream. A peer's former list stays until the first frame of its new stream.
func (d *Drainer) receive(c net.Conn) {
	from, ok := c.(*cluster.PeerConn)
	if !ok {
		return
	}
	var known map[flow]struct{}
	defer func() { // If the peer has died, its list is needed in a moment.
		time.AfterFunc(keepFlowsFor, func() {
			d.peerFlows.mu.Lock()
			defer d.peerFlows.mu.Unlock()
			clear(known)
		})
	}()
	for {
		frame, err := readFrame(c)
		if err != nil {
			return
		}
		d.peerFlows.mu.Lock()
		if known == nil {
			known = map[flow]struct{}{}
			if d.peerFlows.known == nil {
				d.peerFlows.known = map[string]map[flow]struct{}{}
				d.peerFlows.updated = map[string]time.Time{}
				d.peerFlows.forwards = map[netip.Addr]forwardReport{}
			}
			d.peerFlows.known[from.Node] = known
		}
		err = readChanges(frame, known, func(sign byte, k flow) { d.peerFlows.note(from.Node, sign, k) })
		d.peerFlows.updated[from.Node] = time.Now()
		d.peerFlows.mu.Unlock()
		if err != nil {
			d.Log.Warn("cannot decode a peer's connection list", "node", from.Node, "err", err)
			return
		}
	}
}

// PeerConnections returns how many connections of a peer are known here.
func (d *Drainer) PeerConnections(node string) int {
	p := &d.peerFlows
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.known[node])
}
