package rollout

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

const (
	// SettleWait is how long an apply waits for the addresses that it has brought: the network is
	// asked first whether a new one is free.
	SettleWait = 10 * time.Second
	settlePoll = 100 * time.Millisecond
	// settleUnable is how long it goes on waiting while every node says that it cannot hold an
	// address. What they say may be about the former one.
	settleUnable = 2 * time.Second
)

// AwaitHolders waits until every virtual address of vips is held, and reports whether it is. If
// not, it returns the others, and the last status.
func (c *Cluster) AwaitHolders(ctx context.Context, vips []string) (open []document.VIPStatus, last *document.Status, held bool) {
	if len(vips) == 0 {
		return nil, last, true
	}
	ctx, cancel := context.WithTimeout(ctx, SettleWait)
	defer cancel()
	waiting := c.Progress("waiting for a node to hold " + term.List(vips))
	defer waiting.Stop()
	tick := time.NewTicker(settlePoll)
	defer tick.Stop()
	for begin := time.Now(); ctx.Err() == nil; {
		if s, err := c.Agent.StatusOf(ctx, document.Selection{}); err == nil {
			last, open = s, unheld(s, vips)
			if len(open) == 0 {
				return nil, last, true
			}
			connecting := slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Report != nil && n.Report.BGP != nil })
			if time.Since(begin) >= settleUnable && !connecting && !slices.ContainsFunc(open, func(v document.VIPStatus) bool { return UnableEverywhere(s, v.Name) == "" }) {
				break
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return open, last, false
}

// UnableEverywhere is why no node can hold a virtual address, as the first of them says it; ""
// while one may be able to.
func UnableEverywhere(s *document.Status, vip string) (why string) {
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

// ChangedVIPs are the names of the virtual addresses that an apply has added or changed.
func ChangedVIPs(changes []document.Change) []string { return changed(changes, "vip") }

// ChangedFrontends are the names of the frontends that an apply has added or changed.
func ChangedFrontends(changes []document.Change) []string { return changed(changes, "frontend") }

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
