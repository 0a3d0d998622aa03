package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/acme"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/node/internal/provisional"
	"github.com/skeinlb/skein/state"
)

// coupleOrders: certificates that the configuration names as "acme:..." -> their authority, by the node that leads.
// Without a leader, a node that serves clients renews them for itself.
func (n *Node) coupleOrders(ctx context.Context) {
	o := acme.Options{
		Node: n.conf.Name, Version: n.opts.Version, Log: n.log.With("part", "acme"), Views: n.machine.Views(), Propose: n.Propose, Seal: sealer{n.cluster},
		Alive: n.heardOf, Answered: n.answered, Transport: n.opts.Authorities, Fill: n.filledACME,
		Scripts: n.local.scripts.Run, Grace: provisional.SubmitTime,
	}
	leading, overlay := acme.New(o), n.survivor.overlay
	o.Views, o.Propose, o.Answered, o.Grace = overlay.Views(), overlay.Store, n.answeredHere, 0
	alone := acme.New(o)

	var retrying sync.WaitGroup
	defer retrying.Wait()
	retrying.Go(func() {
		// An attempt before the files are applied would fail as before, and lengthen the next pause.
		if n.local.files.AwaitStart(ctx) == nil {
			n.local.filesReloaded.Each(ctx, func(time.Time) { n.retryOrders(ctx) })
		}
	})

	var current *acme.Keeper
	var running sync.WaitGroup
	stop := func() {}
	defer running.Wait()
	for {
		lead, led := n.cluster.Leadership().Watch()
		leaderless, changed := overlay.Alone().Watch()
		var guardChanged <-chan struct{}
		var wanted *acme.Keeper
		if lead.Self && (lead.Barrier || current == leading) {
			wanted = leading
		} else if leaderless && !n.witness() {
			guard, next := n.guard.State().Watch()
			guardChanged = next
			if len(guard.Held) > 0 || len(overlay.Views().Get().Scope.VIPs) == 0 {
				wanted = alone
			}
		}
		if wanted != current {
			stop()
			running.Wait()
			current = wanted
			if wanted != nil {
				keeping, cancel := context.WithCancel(ctx)
				stop = cancel
				running.Go(func() { wanted.Run(keeping) })
			}
		}
		if !watch.Next(ctx, nil, led, changed, guardChanged) {
			return
		}
	}
}

// retryOrders has failed orders tried again, after a start or a reload. It waits for a leader.
func (n *Node) retryOrders(ctx context.Context) {
	const attempts = 5 // The view of a node that has just started may be behind.
	for range attempts {
		if _, err := n.cluster.Leadership().Wait(ctx, func(l cluster.Leadership) bool { return l.Leader != "" && (l.Barrier || !l.Self) }); err != nil {
			return
		}
		if acme.RetryFailed(ctx, n.machine.Views().Get(), n.Propose) == nil || !watch.Next(ctx, time.After(time.Second)) {
			return
		}
	}
}

// answeredHere returns when this node answers the challenges of that index.
func (n *Node) answeredHere(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if _, err := n.plane.Challenges().Wait(ctx, func(newest uint64) bool { return newest >= index }); err != nil {
		return fmt.Errorf("%s cannot answer the ACME challenge yet: %w", n.conf.Name, err)
	}
	return nil
}

// heardOf reports whether a node lives, as far as gossip knows.
func (n *Node) heardOf(node string) bool {
	return slices.ContainsFunc(n.cluster.Members().Get(), func(m cluster.Member) bool { return m.Name == node && m.Alive })
}

// answerTime is how long nodes may take to learn of a challenge: gossip needs a second or two, and a node that has died is known to be dead later.
const answerTime = 30 * time.Second

// answered returns when every balancer that lives answers the challenges that the command at index has brought. An authority asks from several
// places at once, and each may meet another node.
func (n *Node) answered(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if !n.witness() {
		if err := n.answeredHere(ctx, index); err != nil {
			return err
		}
	}
	members, err := n.cluster.Members().Wait(ctx, func(all []cluster.Member) bool { return n.silent(all, index) == "" })
	if err != nil {
		return fmt.Errorf("%s cannot answer the ACME challenge yet: %w", n.silent(members, index), err)
	}
	return nil
}

// silent is another balancer that lives and does not know the challenges of that command; "": there is none.
func (n *Node) silent(members []cluster.Member, index uint64) string {
	for _, b := range n.machine.Views().Get().Nodes {
		if b.Role != state.Balancer || b.Name == n.conf.Name {
			continue
		}
		if slices.ContainsFunc(members, func(m cluster.Member) bool {
			return m.Name == b.Name && m.Alive && failover.ReadSummary(m.Meta).Answers < index
		}) {
			return b.Name
		}
	}
	return ""
}

// fill is the configuration of a view with its secrets in their places: to be served, and never to be shown.
func (n *Node) fill(v *state.View) (*config.Config, error) {
	return v.Fill(v.Config, n.cluster.SealKey().Open)
}

// filledACME is what a view says of certificate authorities, with its secrets.
func (n *Node) filledACME(v *state.View) (*config.ACME, error) {
	c, err := n.fill(v)
	if err != nil {
		return nil, err
	}
	return c.ACME, nil
}
