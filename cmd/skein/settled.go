package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

const (
	// settleWait is how long an apply waits for the addresses that it has brought: the network is asked first whether a new one is
	// free.
	settleWait = 10 * time.Second
	settleLook = 100 * time.Millisecond
	// settleUnable is how long it goes on waiting while every node says that it cannot hold an address. What they say may be about the former one.
	settleUnable = 2 * time.Second
)

// settle waits until clients can reach what changes name, and says so when they cannot: every virtual address is held, and some host has each
// other one. A program that reads along is not kept waiting: the document that it gets is about the nodes.
func (c *cli) settle(ctx context.Context, changes []document.Change) error {
	if c.Machine() {
		return nil
	}
	held, bound := c.awaitHolders(ctx, changedVIPs(changes)), c.allBound(ctx, changedFrontends(changes))
	if held && bound {
		return nil
	}
	return term.Silent(term.ExitDifference)
}

// allBound reports whether some node has each address that the changed frontends listen on, and names those that none has.
func (c *cli) allBound(ctx context.Context, frontends []string) bool {
	if len(frontends) == 0 {
		return true
	}
	s, err := c.node().Status(ctx)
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

// awaitHolders waits until every virtual address of vips is held, and reports whether it is.
func (c *cli) awaitHolders(ctx context.Context, vips []string) bool {
	if len(vips) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	waiting := c.Progress("waiting for a node to hold " + term.List(vips))
	defer waiting.Stop()
	tick := time.NewTicker(settleLook)
	defer tick.Stop()
	var open []document.VIPStatus
	var last *document.Status
	for begin := time.Now(); ctx.Err() == nil; {
		if s, err := c.node().Status(ctx); err == nil {
			if last, open = s, unheld(s, vips); len(open) == 0 {
				return true
			}
			connecting := slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Report != nil && n.Report.BGP != nil })
			if time.Since(begin) >= settleUnable && !connecting && !slices.ContainsFunc(open, func(v document.VIPStatus) bool { return unableEverywhere(s, v.Name) == "" }) {
				break
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	waiting.Stop()
	for _, v := range open {
		what := fmt.Sprintf("vip %q has no active node after %v: it is not assigned yet", v.Name, settleWait)
		if why := unableEverywhere(last, v.Name); why != "" {
			what = fmt.Sprintf("no node is eligible for vip %q: %s", v.Name, why)
		} else if v.Placed != "" {
			what = fmt.Sprintf("vip %q has no active node after %v: it is assigned to %s", v.Name, settleWait, v.Placed)
		}
		c.Complain(what, fmt.Sprintf("`skein vip explain %s` gives the reason", v.Name))
	}
	return false
}

// unableEverywhere is why no node can hold a virtual address, as the first of them says it; "" while one may be able to.
func unableEverywhere(s *document.Status, vip string) (why string) {
	for _, n := range s.Nodes {
		if !n.Alive || n.Role == "witness" {
			continue
		}
		if n.Report == nil {
			return ""
		}
		i := slices.IndexFunc(n.Report.Guard.Unable, func(u document.UnableVIP) bool { return u.Name == vip })
		if i < 0 {
			return ""
		}
		if why == "" {
			why = n.Report.Guard.Unable[i].Why
		}
	}
	return why
}

// changedVIPs are the names of the virtual addresses that an apply has added or changed.
func changedVIPs(changes []document.Change) []string { return changed(changes, "vip") }

// changedFrontends are the names of the frontends that an apply has added or changed.
func changedFrontends(changes []document.Change) []string { return changed(changes, "frontend") }

func changed(changes []document.Change, kind string) (names []string) {
	for _, ch := range changes {
		if name, is := strings.CutPrefix(ch.Object, kind+` "`); is && ch.Kind != "remove" {
			names = append(names, strings.TrimSuffix(name, `"`))
		}
	}
	return names
}

// unheld returns those of the virtual addresses that are not where they belong yet.
func unheld(s *document.Status, vips []string) (open []document.VIPStatus) {
	for _, v := range s.VIPs {
		if slices.Contains(vips, v.Name) && (v.Holder == "" || v.Holder != v.Placed) {
			open = append(open, v)
		}
	}
	return open
}
