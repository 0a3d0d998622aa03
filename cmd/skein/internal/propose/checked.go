package propose

import (
	"context"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// checkedNamed is how many servers a change names that are down.
const checkedNamed = 5

// ReportChecks waits until each node has checked the servers that changes name, and says which of them are down. Until then a node takes a new
// server to be up. A server that is down is no failure of the apply: it may be started later.
func (c *Proposer) ReportChecks(ctx context.Context, revision uint64, changes []document.Change) {
	c.reportChecks(ctx, revision, changes, "`skein rollback` restores the previous configuration")
}

// reportChecks is ReportChecks for a change that is undone as wayBack says.
func (c *Proposer) reportChecks(ctx context.Context, revision uint64, changes []document.Change, wayBack string) {
	changed := rollout.ChangedServersOf(changes)
	if c.Machine() || len(changed) == 0 {
		return
	}
	s := c.Rollout().AwaitChecks(ctx, revision, changed)
	if s == nil {
		return
	}
	p := term.Painter(c.Color(c.ErrTTY))
	warning := func(what string) { c.Notef("%s %s", p.Paint(term.Warn, "warning:"), term.Clean(c.Display(what))) }
	var backends []string
	named := 0
	for _, b := range s.Backends {
		down := changed.DownIn(&b)
		if len(down) == 0 {
			continue
		}
		backends = append(backends, b.Name)
		if len(backends) <= checkedNamed && b.Usable == 0 && !slices.ContainsFunc(b.Servers, func(srv document.ServerStatus) bool { return srv.PartlyUsable() }) {
			warning(fmt.Sprintf("backend %q has no usable server: requests are failing", b.Name))
		}
		for _, srv := range down {
			if named++; named <= checkedNamed {
				warning(fmt.Sprintf("server %s/%s is down%s", srv.Backend, srv.Name, draw.WhyDown(&srv)))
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
		fmt.Fprintf(c.ErrOut, " %s `skein server list%s` shows them; %s\n", p.Paint(term.Dim, "hint:"), of, wayBack)
	}
}
