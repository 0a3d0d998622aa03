package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// A node gives up its vote before it is removed. This file asks the leader for that, and collects
// what membership.Roles needs to allow it.

// ErrNeeded says that a node cannot be removed, because the rest could not lead without it.
var ErrNeeded = membership.ErrNeeded

const (
	// releaseWait is how long a removal waits for the release. A guard that has just started grants after a second.
	releaseWait = 10 * time.Second
	// releaseFor is how long the leader remembers that a node is to go: longer than the pause until it is asked again.
	releaseFor = 2 * time.Second
)

// leaving is a node that is about to be removed.
type leaving struct {
	name  string
	until time.Time // then whoever asked has given up
	index uint64    // A node of that name that joins after this entry is another one.
}

func (l leaving) is(n state.Node) bool {
	return n.Name == l.name && n.JoinedIndex <= l.index && time.Now().Before(l.until)
}

// release asks the leader to do without a node's vote, until it does or says why it cannot.
func (c *Cluster) release(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, releaseWait+rpcTimeout) // The leader may hang.
	defer cancel()
	for begin := time.Now(); ; {
		_, err := c.ask(ctx, frameRelease, []byte(name))
		switch {
		case errors.Is(err, ErrNoLeader) || errors.Is(err, ErrNoQuorum):
			if v := c.voterSet.Get(); len(v.Names) == 1 && v.Has(name) && name != c.name {
				return fmt.Errorf("%w; %s is the only voter", err, name)
			}
			return err
		case !errors.Is(err, membership.ErrNotYet):
			return err
		case time.Since(begin) >= releaseWait:
			return fmt.Errorf("%w, and the voters did not change within %v: %w",
				ErrNeeded, releaseWait, err)
		}
		if !watch.Next(ctx, time.After(lookSoon)) {
			return fmt.Errorf("%w: %w", ErrNeeded, err)
		}
	}
}

// releases answers on the leader whether a node may be removed now.
func (c *Cluster) releases(ctx context.Context, name string) error {
	if l := c.leadership.Get(); !l.Self || !l.Barrier {
		return ErrNoLeader
	}
	v := c.view()
	roles := c.roles(v)
	if roles.Removable(name) {
		return nil
	}
	var silent []string
	var unready map[string]error
	switch stay := roles.RemainingVoters(name); {
	case len(stay) > 1:
		silent = c.silent(ctx, stay)
	case len(stay) == 0:
		silent, unready = c.probeSuccessors(ctx, v, name)
	}
	if err := c.roles(v).MayLeave(name, silent, unready); err != nil {
		return err
	}
	// The node must not get its vote back while the demotion and the removal are being written.
	c.leaving.Set(leaving{name, time.Now().Add(releaseFor + 4*c.currentPace().Write), v.Index})
	if !c.opt.Confirmed(c.fsm.voters.Load()) {
		return fmt.Errorf("%w: %s; see `skein status`, and stop a node that is out of date",
			membership.ErrNotYet, unconfirmed)
	}
	return fmt.Errorf("%w: %s still votes", membership.ErrNotYet, name)
}

// probeSuccessors asks the other nodes until one could vote in the place of the only voter.
func (c *Cluster) probeSuccessors(ctx context.Context, v *state.View, voter string) (silent []string, unready map[string]error) {
	unready = map[string]error{}
	for _, n := range v.Nodes {
		if n.Name == voter {
			continue
		}
		err := c.ready(ctx, n.Name, true)
		if err == nil {
			return nil, unready
		}
		unready[n.Name] = err
	}
	return c.silent(ctx, slices.Sorted(maps.Keys(unready))), unready
}

// silent returns those of the nodes that do not answer now.
func (c *Cluster) silent(ctx context.Context, nodes []string) []string {
	quiet := make([]bool, len(nodes))
	var all sync.WaitGroup
	for i, name := range nodes {
		if name != c.name {
			all.Go(func() { _, err := c.behind(ctx, name); quiet[i] = err != nil })
		}
	}
	all.Wait()
	var out []string
	for i, name := range nodes {
		if quiet[i] {
			out = append(out, name)
		}
	}
	return out
}

// roles combines the nodes of v with Raft's newest configuration, on the leader.
func (c *Cluster) roles(v *state.View) membership.Roles {
	r := membership.Roles{Leader: c.name, Nodes: v.Nodes}
	if l := c.leaving.Get(); slices.ContainsFunc(v.Nodes, l.is) {
		r.Leaving = l.name
	}
	for _, s := range c.raft.GetConfiguration().Configuration().Servers {
		addr, _ := netip.ParseAddrPort(string(s.Address)) // Roles.Next corrects an invalid one.
		r.Raft = append(r.Raft, state.Member{Name: string(s.ID), Addr: addr, Voter: s.Suffrage == raft.Voter})
	}
	return r
}

// lockRoles keeps a removal and a change of the voters apart, from its check to its commit.
func (c *Cluster) lockRoles(ctx context.Context) (unlock func(), err error) {
	select {
	case c.changingRoles <- struct{}{}:
		return func() { <-c.changingRoles }, nil
	case <-ctx.Done():
		return nil, ErrNoLeader // Nothing was done.
	}
}

// guardRemoval refuses the removal of a voter, and passes all other commands. An earlier release
// proves nothing: it expires, and a new leader does not know of it.
func (c *Cluster) guardRemoval(ctx context.Context, cmd []byte) (unlock func(), err error) {
	name, removes := removedBy(cmd)
	if !removes {
		return func() {}, nil
	}
	if unlock, err = c.lockRoles(ctx); err != nil {
		return nil, err
	}
	if err := c.releases(ctx, name); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// maxRemovalBytes is far above the size of a removal, so large commands need not be decoded.
const maxRemovalBytes = 16 << 10

// removedBy returns the node that an encoded command removes.
func removedBy(encoded []byte) (name string, removes bool) {
	if len(encoded) > maxRemovalBytes {
		return "", false
	}
	cmd, _ := state.Decode(encoded) // The machine refuses a corrupt one.
	if annotated, is := cmd.(state.Annotated); is {
		cmd = annotated.Command
	}
	removal, removes := cmd.(state.RemoveNode)
	return removal.Name, removes
}
