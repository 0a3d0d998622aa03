package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/node/bgp"
	"github.com/skeinlb/skein/node/internal/announce"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/nodefile"
)

// openHost prepares what node.hcl adds to the node.
func (n *Node) openHost() {
	inherited := n.opts.Inherited.State()
	n.checks = host.NewChecks(host.Run, n.conf.Checks, n.conf.Watch, inherited.Unfit, n.opts.Inherited != nil, n.log.With("part", "host"))
	n.local.file.Set(n.conf)
	nodefile.Protect(n.conf)
	roster, err := nodefile.Roster(n.conf) // A member serves without its secret too.
	n.local.roster.Set(roster)
	n.local.rosterError.Set(err)
	n.local.scripts = host.NewScripts(n.conf.Scripts)
	n.outside.hooks = announce.NewHooks(n.conf, n.machine.Views(), n.log.With("part", "hooks"))
	if n.opts.Inherited != nil {
		n.outside.hooks.Resume((*announce.HookState)(inherited.Hooks))
	}
}

// Unready warns of programs in a node.hcl that this host could not run.
func Unready(c *config.Node, text []byte) (found config.Diagnostics) {
	lines := strings.Split(string(text), "\n")
	for _, p := range host.Unready(c) {
		d := config.Diagnostic{
			Severity: config.Warning, Pos: p.Pos, Width: len(p.Block),
			Summary: fmt.Sprintf("%s %q could not run on this host: %v", p.Block, p.Name, p.Err),
		}
		if p.Pos.Line <= len(lines) {
			d.Line = strings.TrimRight(lines[p.Pos.Line-1], "\r")
		}
		found = append(found, d)
	}
	return found
}

// Absent warns of what this host lacks for a configuration, and what that costs.
func Absent(ctx context.Context, c *config.Config) config.Diagnostics {
	return slices.Concat(healthcheck.Absent(ctx, c), bgp.SubnetWarnings(c), host.MissingInterfaces(c))
}

// absent is Absent for a running node.
func (n *Node) absent(ctx context.Context, c *config.Config) config.Diagnostics {
	found := n.plane.Absent(ctx, c)
	if n.addresses() != nil && !n.witness() {
		found = slices.Concat(found, bgp.SubnetWarnings(c), host.MissingInterfaces(c), host.MissingSubnets(c, n.conf))
	}
	return found
}
