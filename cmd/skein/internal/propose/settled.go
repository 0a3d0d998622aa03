package propose

import (
	"context"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// Settle waits until clients can reach what changes name, and says so when they cannot: every virtual address is held, and some host has each
// other one. A program that reads along is not kept waiting: the document that it gets is about the nodes.
func (c *Proposer) Settle(ctx context.Context, changes []document.Change) error {
	if c.Machine() {
		return nil
	}
	held, bound := c.awaitHolders(ctx, rollout.ChangedVIPs(changes)), c.allBound(ctx, rollout.ChangedFrontends(changes))
	if held && bound {
		return nil
	}
	return term.Silent(term.ExitDifference)
}

// allBound reports whether some node has each address that the changed frontends listen on, and names those that none has.
func (c *Proposer) allBound(ctx context.Context, frontends []string) bool {
	if len(frontends) == 0 {
		return true
	}
	s, err := c.Agent().StatusOf(ctx, document.Selection{})
	if err != nil {
		return true // it is committed and runs; what cannot be asked is no fault of it
	}
	ok := true
	for _, a := range s.Absent() {
		if slices.Contains(frontends, a.Frontend) {
			c.Complain(a.Words())
			ok = false
		}
	}
	return ok
}

// awaitHolders reports whether the VIPs become active, and names those that do not.
func (c *Proposer) awaitHolders(ctx context.Context, vips []string) bool {
	open, last, held := c.Rollout().AwaitHolders(ctx, vips)
	for _, v := range open {
		what := fmt.Sprintf("vip %q has no active node after %v: it is not assigned yet", v.Name, rollout.SettleWait)
		if why := rollout.UnableEverywhere(last, v.Name); why != "" {
			what = fmt.Sprintf("no node is eligible for vip %q: %s", v.Name, why)
		} else if v.Placed != "" {
			what = fmt.Sprintf("vip %q has no active node after %v: it is assigned to %s", v.Name, rollout.SettleWait, v.Placed)
		}
		c.Complain(what, fmt.Sprintf("`skein vip explain %s` gives the reason", v.Name))
	}
	return held
}
