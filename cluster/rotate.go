package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	// rotationLook is how often a step of a rotation that has to wait is tried again.
	rotationLook = 250 * time.Millisecond
	// awayAfter is how long a node leads before it takes gossip's word that another one is away.
	awayAfter = 3 * time.Second
)

// BeginRotation starts to replace all keys of the cluster. The nodes carry it out by themselves,
// and the replicated state shows how far they are.
func (c *Cluster) BeginRotation(ctx context.Context, a state.Annotation) error {
	v := c.view()
	begin := state.BeginRotation{Number: v.Rotation.Number + 1, By: a.By, At: c.opt.Now()}
	if err := c.allows(state.Encode(begin)); err != nil {
		return err
	}
	var err error
	if begin.CA, begin.Link, err = nextCA(v.CA, v.Cluster.ID, begin.Number, begin.At); err != nil {
		return fmt.Errorf("make the cluster's next authority: %w", err)
	}
	return c.propose(ctx, v.Annotate(begin, a))
}

// followRotation does this node's part of rotations, and the leader's while it leads. Every step
// follows from the replicated state and this node's files alone, so none is lost with a process.
func (c *Cluster) followRotation(ctx context.Context) {
	said := ""
	for {
		v, views := c.opt.Views.Watch()
		var again <-chan time.Time
		if v != nil && v.Rotation.Number > 0 {
			err := c.replaceOwnKeys(ctx, v)
			if l := c.leadership.Get(); l.Self && l.Barrier {
				err = errors.Join(err, c.advanceRotation(ctx, v, l))
			}
			if err != nil && ctx.Err() == nil && err.Error() != said {
				said = err.Error()
				c.log.Info("key rotation is blocked", "why", err)
			}
			if self, ok := v.Node(c.name); err != nil || v.Rotation.Step != "" || ok && self.Rotation < v.Rotation.Number {
				again = time.After(rotationLook)
			}
		}
		if !watch.Next(ctx, again, views) {
			return
		}
	}
}

// advanceRotation takes the leader's next step, if the nodes that are alive are ready for it.
func (c *Cluster) advanceRotation(ctx context.Context, v *state.View, l Leadership) error {
	r := v.Rotation
	if r.Step == "" {
		return nil
	}
	for _, n := range v.Nodes {
		// A node whose heartbeats arrive is not away: with former keys it would take the others for dead.
		alive := n.Name == c.name || c.alive(n.Name) || c.opt.Heard(n.Name)
		if !alive && time.Since(l.Since) < awayAfter || alive && n.Rotation < r.Number {
			return nil
		}
	}
	if r.Step != state.RotatingShared && len(v.Keys.Gossip) > 1 {
		return c.retireKeys(ctx)
	}
	step := state.AdvanceRotation{Number: r.Number, From: r.Step}
	var err error
	switch r.Step {
	case state.RotatingNodes:
		step.Gossip, step.Heartbeat = randomKey(), randomKey()
		step.SealID, step.Seals, err = nextSeals(c.SealKey(), v.Nodes, v.Level() >= state.PostQuantumLevel)
	case state.RotatingShared:
		err = c.appliedByAll(ctx, c.keysIndex(v))
	case state.RotatingStored:
		cmd, err := resealCommand(v, c.SealKey())
		if err != nil {
			return err
		}
		if cmd != nil {
			return c.propose(ctx, cmd)
		}
	}
	if err == nil {
		err = c.propose(ctx, step)
	}
	if err == nil {
		c.log.Info("key rotation advanced", "rotation", r.Number, "step", r.Step)
	}
	return err
}

// keysIndex returns the index of the first view that was seen with the shared keys of v. The index
// of v itself moves on with every command, so a node with a slow disk might never reach it.
func (c *Cluster) keysIndex(v *state.View) uint64 {
	first := c.keysSince.Load()
	if first == nil || !slices.EqualFunc(first.Keys.Heartbeat, v.Keys.Heartbeat, bytes.Equal) {
		first = v
		c.keysSince.Store(v)
	}
	return first.Index
}

func (c *Cluster) alive(node string) bool {
	for _, m := range c.members.Get() {
		if m.Name == node {
			return m.Alive
		}
	}
	return false
}
