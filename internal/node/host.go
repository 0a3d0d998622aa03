package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/internal/host"
	"github.com/skeinlb/skein/internal/notice"
	"github.com/skeinlb/skein/state"
)

// This file is what the programs and links of this host have to say to people.

// openHost prepares what node.hcl adds to the node.
func (n *Node) openHost() {
	var bad []string
	if n.inherited != nil {
		bad = n.inherited.take.Unfit
	}
	n.checks = host.NewChecks(host.Run, n.conf.Checks, n.conf.Watch, bad, n.inherited != nil, n.log.With("part", "host"))
	for _, c := range n.conf.Notify {
		way := notice.Web(c.URL, c.Headers)
		if len(c.Mail) > 0 {
			way = notice.Mail(c.SMTP, c.From, c.Mail)
		}
		n.notices = append(n.notices, notice.NewSender(way, n.log.With("part", "notify", "notify", c.Name)))
	}
	n.hooks = host.NewHooks(host.Run, host.Ready, n.conf.Hooks, n.conf.Name, n.conf.DataDir, n.log.With("part", "hooks"))
}

// Unready warns of programs in a node.hcl that this host could not run.
func Unready(c *config.Node, text []byte) (found config.Diagnostics) {
	lines := strings.Split(string(text), "\n")
	look := func(p config.Program, pos config.Pos, what, name string) {
		if err := host.Ready(p); err != nil {
			d := config.Diagnostic{Severity: config.Warning, Pos: pos, Summary: fmt.Sprintf("%s %q could not run on this host: %v", what, name, err), Width: len(what)}
			if pos.Line <= len(lines) {
				d.Line = strings.TrimRight(lines[pos.Line-1], "\r")
			}
			found = append(found, d)
		}
	}
	for _, h := range c.Hooks {
		look(h.Program, h.Pos, "hook", h.Name)
	}
	for _, h := range c.Checks {
		look(h.Program, h.Pos, "check", h.Name)
	}
	for _, s := range c.Scripts {
		look(s.Program, s.Pos, "script", s.Name)
	}
	return found
}

// hostUnfit is why this host should hold no address, by the word of its own checks and links.
func (n *Node) hostUnfit() (why []string) {
	if n.checks == nil {
		return nil
	}
	verdicts, _ := n.checks.Watch()
	for _, name := range slices.Sorted(maps.Keys(verdicts)) {
		if v := verdicts[name]; !v.OK {
			why = append(why, name+": "+v.Why)
		}
	}
	return why
}

// hostPenalty is state.NodeHealth.Penalty of this node.
func (n *Node) hostPenalty() int {
	if n.checks == nil {
		return 0
	}
	return n.checks.Penalty()
}

// hookFailureFor is for how long a hook that failed is worth an alarm, if it does not run again.
const hookFailureFor = 24 * time.Hour

// hostAlarms are about checks that fail and hooks that did not work.
func (n *Node) hostAlarms(as *alarm.List, view *state.View) {
	for _, why := range n.hostUnfit() {
		as.Warning("host_unfit", strings.SplitN(why, ": ", 2)[0], "correct the cause: the node then takes addresses again by itself. Until then they move to a fit node, if there is one", "this host is unfit for addresses: %s", why)
	}
	if why := n.routesError.Get(); why != "" {
		as.Critical("routes_not_set", "", "correct `ip_route` of the vip, or the network of this host; skein tries again every few seconds", "routes of a vip could not be set: %s", why)
	}
	for i, s := range n.notices {
		if why := s.Trouble(); why != "" {
			as.Warning("notify_failed", n.conf.Notify[i].Name, "correct the cause, or `notify` in node.hcl. The agent's log and `skein events` have the events that were not sent", "notify %s does not work: %s", n.conf.Notify[i].Name, why)
		}
	}
	if n.hooks == nil {
		return
	}
	for _, f := range n.hooks.Failures() {
		switch {
		case f.Event == "":
			as.Warning("hook_cannot_run", f.Hook, "correct it before an address moves; skein looks at it again every few seconds", "hook %s could not run: %s", f.Hook, f.Why)
		case time.Since(f.At) < hookFailureFor:
			as.Warning("hook_failed", f.Hook, "the agent's log has its output. The alarm ends when the hook has run without an error, or after a day",
				"hook %s failed at %s, on %s: %s", f.Hook, f.At.Format(time.TimeOnly), f.Event, f.Why)
		}
	}
	if view.Config == nil {
		return
	}
	for _, h := range n.conf.Hooks {
		var unknown []string
		for _, name := range h.VIPs {
			if view.Config.VIP(name) == nil {
				unknown = append(unknown, fmt.Sprintf("%q", name))
			}
		}
		if len(unknown) > 0 {
			as.Warning("hook_unknown_vip", h.Name, "`skein vip list` shows the names; correct node.hcl, then `skein node upgrade "+n.conf.Name+"`",
				"hook %s is for a vip that is not in the configuration: %s", h.Name, strings.Join(unknown, ", "))
		}
	}
}

// Absent warns of what this host lacks for a configuration, and what that costs.
func Absent(ctx context.Context, c *config.Config) config.Diagnostics {
	return healthcheck.Absent(ctx, c)
}
