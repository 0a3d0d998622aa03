// Package probe tests what traffic does not: the ports of a node that serves no clients, and a disk
// that nothing writes to.
//
// A node asks its peers to probe its ports, and judges the results itself. The one rule: a probe
// that has never succeeded on any node proves nothing, because a firewall may admit only certain
// clients.
package probe

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
)

// Options are the inputs of a Prober.
type Options struct {
	Node  *config.Node
	Log   *slog.Logger
	Views *watch.Value[*state.View]

	// Addresses returns the addresses of this host. It is nil in a simulation, which probes nothing.
	Addresses func() []netip.Addr
	// Clients returns what each frontend has counted.
	Clients func() map[string]vipstate.Clients
	// Holds reports whether this host answers for a VIP.
	Holds func(vip string) bool
	// NetworkLost reports whether this host has lost the network of a VIP, or may have.
	NetworkLost func(vip string) (lost, suspected bool)
	// Unreliable reports whether a peer reaches no server while another node does. Its failed
	// probes and its routes then prove nothing about this host.
	Unreliable func(node string) bool
	// TimeWrite runs a write to the disk, and notices if it hangs.
	TimeWrite func(write func() error) error

	// The connections between the probers of the nodes.
	Listener net.Listener
	Dial     func(ctx context.Context, node string) (net.Conn, error)
}

// Prober is one node's part in the probes. Any goroutine may call its methods.
type Prober struct {
	Options

	disk       diskProbe
	portFacts  watch.Value[fact.Set]
	routes     watch.Value[[]route]
	routeFacts watch.Value[fact.Set]
	recall     chan struct{} // It wakes the rounds when a peer has found one of its ports closed.

	mu sync.Mutex
	// mu guards the following.
	ledger ledger
}

// New returns a Prober that does nothing yet.
func New(o Options) *Prober {
	return &Prober{Options: o, recall: make(chan struct{}, 1)}
}

// Run probes until ctx ends.
func (p *Prober) Run(ctx context.Context) error {
	if p.Addresses == nil {
		return nil
	}
	// Nothing waits for this goroutine, because a write to a disk that hangs cannot be cancelled.
	go p.disk.run(ctx, p.Node.DataDir, p.TimeWrite)
	if p.Node.Role == config.Witness {
		return nil
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { p.serve(ctx) })
	wg.Go(func() { p.compareRoutes(ctx) })
	p.rounds(ctx)
	return nil
}

// Facts has the ports that the host's firewall has closed, and the routes that the host lacks.
func (p *Prober) Facts() []*watch.Value[fact.Set] {
	return []*watch.Value[fact.Set]{&p.portFacts, &p.routeFacts}
}

// Status returns the alarms about the ports, the routes and the disk.
func (p *Prober) Status() fact.Set {
	return slices.Concat(p.portFacts.Get(), p.routeFacts.Get(), p.disk.alarms(p.Node.DataDir))
}

const (
	// roundPause is the least time between the starts of two rounds. A host sends one ICMP error
	// a second to each peer.
	roundPause = 1100 * time.Millisecond

	// addressesEvery is how often the addresses of the host are read again.
	addressesEvery = 30 * time.Second
)

// rounds has the ports probed whenever some are due.
func (p *Prober) rounds(ctx context.Context) {
	links := peerLinks{dial: p.Dial}
	defer links.keep(nil)
	var conf *config.Config
	var listed, unlimitedUntil time.Time
	var poll watch.Timer
	for turn := 0; ; turn++ {
		view, changed := p.Views.Watch()
		began := time.Now()
		if view.Config != conf || began.Sub(listed) >= addressesEvery {
			conf, listed = view.Config, began
			targets := targetsOf(conf, p.Addresses(), p.Node.Advertise)
			if p.Node.Advertise.IsGlobalUnicast() {
				targets = append(targets, clusterTarget(p.Node))
			}
			p.locked(func(l *ledger) { l.follow(targets) })
		}
		peers := vipstate.OtherBalancers(view, p.Node.Name)
		links.keep(peers)
		if len(peers) == 0 {
			p.locked(func(l *ledger) { l.forget() })
			p.publish()
			watch.Next(ctx, nil, changed)
		} else {
			first := turn % len(peers)
			pause := p.pacedRound(ctx, &links, slices.Concat(peers[first:], peers[:first]), &unlimitedUntil)
			p.publish()
			var due time.Time
			p.locked(func(l *ledger) { due = l.next(listed.Add(addressesEvery)) })
			// A round also takes the probes that are nearly due.
			watch.Next(ctx, poll.Within(time.Until(due)), changed, p.recall)
			watch.Next(ctx, watch.At(began.Add(pause)))
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// pacedRound makes a round that the firewall tolerates, and returns the least time until the next.
func (p *Prober) pacedRound(ctx context.Context, links *peerLinks, peers []string, unlimitedUntil *time.Time) (pause time.Duration) {
	// A new limit in the firewall does no harm before a probe fails, so it is seldom looked for.
	gentle, tripped := false, false
	if now := time.Now(); !now.Before(*unlimitedUntil) {
		if gentle = limitsSources(); !gentle {
			*unlimitedUntil = now.Add(addressesEvery)
		}
	}
	p.locked(func(l *ledger) { tripped = l.setGentle(gentle) })
	if tripped {
		return limitForgets
	}
	passed := p.round(ctx, links, peers)
	if !passed {
		*unlimitedUntil = time.Time{}
	}
	switch {
	case !gentle:
		return roundPause
	case passed:
		return gentlePause
	}
	return knocks * gentlePause
}

// round asks the first peer to probe the ports that are due, and the others only if one fails.
func (p *Prober) round(ctx context.Context, links *peerLinks, peers []string) (passed bool) {
	var q request
	p.locked(func(l *ledger) { q = l.request(time.Now(), hasNoSocket, p.Holds) })
	if len(q.Probes) == 0 {
		return true
	}
	standby := expectProbes(q.Probes)
	defer standby.close()
	answers := standby.fill(links.ask(ctx, peers[:1], q))
	passed = len(answers) > 0 && !slices.ContainsFunc(answers[0].Results, func(r result) bool { return !r.Passed })
	if !passed {
		answers = append(answers, standby.fill(links.ask(ctx, peers[1:], q))...)
	}
	p.locked(func(l *ledger) {
		l.record(time.Now(), q, answers, sync.OnceValue(p.Clients))
		l.discount(time.Now(), p.Unreliable)
		l.excuse(p.NetworkLost)
	})
	return passed
}

func (p *Prober) locked(f func(*ledger)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.ledger)
}

// publish passes on what the ledger has found.
func (p *Prober) publish() {
	var facts fact.Set
	p.locked(func(l *ledger) { facts = l.facts() })
	was := p.portFacts.Get()
	if closed, before := len(facts.Alarms()), len(was.Alarms()); closed != before {
		p.Log.Debug("closed ports", "count", closed, "was", before)
	}
	if !reflect.DeepEqual(facts, was) {
		p.portFacts.Set(facts)
	}
}
