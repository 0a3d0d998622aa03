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
	// checkedWait is how long an apply waits for the first health checks of its servers. They begin within a second.
	checkedWait = 3 * time.Second
	// checkedNamed is how many servers it names that are down.
	checkedNamed = 5
)

// reportChecks waits until each node has checked the servers that changes name, and says which of them are down. Until then a node takes a new
// server to be up. A server that is down is no failure of the apply: it may be started later.
func (c *cli) reportChecks(ctx context.Context, revision uint64, changes []document.Change) {
	changed := changedServersOf(changes)
	if c.Machine() || len(changed) == 0 {
		return
	}
	s := c.awaitChecks(ctx, revision, changed)
	if s == nil {
		return
	}
	p := term.Painter(c.Color(c.ErrTTY))
	warning := func(what string) { fmt.Fprintf(c.ErrOut, "%s %s\n", p.Paint(term.Warn, "warning:"), term.Clean(what)) }
	var backends []string
	named := 0
	for _, b := range s.Backends {
		down := changed.downIn(&b)
		if len(down) == 0 {
			continue
		}
		backends = append(backends, b.Name)
		if len(backends) <= checkedNamed && b.Usable == 0 && !slices.ContainsFunc(b.Servers, func(srv document.ServerStatus) bool { return srv.State == document.ServerPartly }) {
			warning(fmt.Sprintf("backend %q has no usable server: requests are failing", b.Name))
		}
		for _, srv := range down {
			if named++; named <= checkedNamed {
				warning(fmt.Sprintf("server %s/%s is down%s", srv.Backend, srv.Name, whyDown(&srv)))
			}
		}
	}
	if named > checkedNamed {
		warning(fmt.Sprintf("%s more are down", term.Count(named-checkedNamed, "server")))
	}
	if named > 0 {
		of := ""
		if len(backends) == 1 {
			of = " " + backends[0]
		}
		fmt.Fprintf(c.ErrOut, " %s `skein server list%s` shows them; `skein rollback` restores the previous configuration\n", p.Paint(term.Dim, "hint:"), of)
	}
}

// awaitChecks returns the first status in which no check of a server that changes name is pending, or the last one before checkedWait was over.
func (c *cli) awaitChecks(ctx context.Context, revision uint64, changed changedServers) (last *document.Status) {
	ctx, cancel := context.WithTimeout(ctx, checkedWait)
	defer cancel()
	waiting := c.Progress("waiting for the first health checks")
	defer waiting.Stop()
	tick := time.NewTicker(settleLook)
	defer tick.Stop()
	for {
		if s, err := c.node().Status(ctx); err == nil {
			if last = s; !checksPending(s, revision, changed) {
				return s
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return last
		}
	}
}

// checksPending reports whether a node that runs has not said yet how the servers are that changes name.
func checksPending(s *document.Status, revision uint64, changed changedServers) bool {
	for _, n := range s.Nodes {
		if n.Alive && n.Report != nil && n.Report.Revision.Running < revision && n.Report.Revision.Error == "" {
			return true // its report is older than the configuration
		}
	}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			if slices.ContainsFunc(srv.Seen, func(seen document.Seen) bool { return seen.Pending }) && changed.has(&srv) {
				return true
			}
		}
	}
	return false
}

// bringsServers reports whether ch adds or changes a backend or its servers.
func bringsServers(ch document.Change) bool {
	return ch.Kind != "remove" && strings.HasPrefix(ch.Object, `backend "`)
}

// changedServers is the set of the objects of those changes that bring servers.
type changedServers map[string]bool

func changedServersOf(changes []document.Change) changedServers {
	set := changedServers{}
	for _, ch := range changes {
		if bringsServers(ch) {
			set[ch.Object] = true
		}
	}
	return set
}

// has reports whether s or its backend was added or changed.
func (set changedServers) has(s *document.ServerStatus) bool {
	backend := fmt.Sprintf("backend %q", s.Backend)
	return set[backend] || set[fmt.Sprintf("%s server %q", backend, s.Name)] || s.Of != "" && set[fmt.Sprintf("%s servers %q", backend, s.Of)]
}

// downIn returns the changed servers of b that are down. The replicas beside a usable primary are
// meant to get no clients, so they do not count.
func (set changedServers) downIn(b *document.BackendStatus) []document.ServerStatus {
	return slices.DeleteFunc(slices.Clone(b.Servers), func(s document.ServerStatus) bool {
		down := s.State == document.ServerDown || s.State == document.ServerPartly
		return !down || !set.has(&s) || b.Usable > 0 && s.InOtherRole()
	})
}
