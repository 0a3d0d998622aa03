package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// health is what the nodes said of themselves, for the choice of a node that could take an address: what a leader looks at, as far as
// it can be asked for. Who is flapping, the leader says.
func (s *Status) health() map[string]state.NodeHealth {
	flapping := s.flapping()
	h := map[string]state.NodeHealth{}
	for _, n := range s.Nodes {
		r := n.Report
		if r == nil {
			h[n.Name] = state.NodeHealth{}
			continue
		}
		known := state.NodeHealth{
			Alive: true, Fit: r.Guard.Running && r.Guard.Fit && r.Revision.Running == s.Revision.Number,
			Short: r.Short, Flapping: slices.Contains(flapping, n.Name), HostUnfit: len(r.HostUnfit) > 0, Penalty: r.Penalty,
			Rank: r.rank(),
		}
		for _, server := range r.Servers {
			if server.Checked && !server.Up {
				known.Down = append(known.Down, server.Backend+"/"+server.Server)
			}
		}
		for _, u := range r.Guard.Unable {
			known.Unable = append(known.Unable, u.Name)
		}
		for _, v := range s.VIPs {
			if len(blockedAt(r, &v)) > 0 || refusedByProvider(r, &v) {
				known.Blocked = append(known.Blocked, v.Name)
			}
		}
		h[n.Name] = known
	}
	return h
}

// refusedByProvider reports whether the provider of v does not let the node take it.
func refusedByProvider(r *NodeReport, v *VIPStatus) bool { return providerRefusal(r, v) != nil }

// providerRefusal returns the alarm with the cause of that, or nil.
func providerRefusal(r *NodeReport, v *VIPStatus) *Alarm {
	for i, a := range r.Alarms {
		if a.Code == "provider_unusable" && strings.HasPrefix(a.Subject, v.Name+" ") {
			return &r.Alarms[i]
		}
	}
	return nil
}

// blockedAt are the listeners that a node cannot open and that clients of v would reach: 0.0.0.0 stands for all addresses of its family, and so does ::.
func blockedAt(r *NodeReport, v *VIPStatus) (at []string) {
	for _, b := range r.Blocked {
		listener, err := netip.ParseAddrPort(b.Address)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(v.Addresses, func(text string) bool {
			a, err := netip.ParsePrefix(text)
			return err == nil && (a.Addr() == listener.Addr() || listener.Addr().IsUnspecified() && a.Addr().Is4() == listener.Addr().Is4())
		}) {
			at = append(at, b.Address)
		}
	}
	return at
}

// flapping are the nodes that the leader gives an address only when no other one can take it.
func (s *Status) flapping() []string {
	for _, n := range s.Nodes {
		if n.Leader && n.Report != nil {
			return n.Report.Flapping
		}
	}
	return nil
}

// against is what speaks against giving a VIP to a node that its guard knows nothing of, line by line.
func (s *Status) against(n *NodeStatus, vip string) (lines []string) {
	if n.Role != string(state.Balancer) || n.Report == nil {
		return nil
	}
	if n.Drained != nil {
		lines = append(lines, "drained"+by(n.Drained.By)+": it gets no address until `skein node enable "+n.Name+"`")
	}
	if e := n.Report.Revision.Error; e != "" {
		lines = append(lines, fmt.Sprintf("nodes with the newest configuration take precedence; this node refused it: %s", e))
	}
	if len(n.Report.HostUnfit) > 0 {
		lines = append(lines, "nodes whose hosts are fit take precedence; this one is unfit: "+strings.Join(n.Report.HostUnfit, "; "))
	}
	if n.Report.Penalty > 0 {
		lines = append(lines, fmt.Sprintf("among unfit nodes, the lowest weight of failed checks takes precedence; here it is %d", n.Report.Penalty))
	}
	for _, v := range s.VIPs {
		if at := blockedAt(n.Report, &v); v.Name == vip && len(at) > 0 {
			lines = append(lines, "nodes that can open all ports take precedence; this one cannot open "+strings.Join(at, " and "))
		}
	}
	if slices.Contains(n.Report.Short, vip) {
		lines = append(lines, "nodes that see enough healthy servers take precedence; this one sees fewer than minimum_servers")
	}
	for _, what := range n.Report.defectsFor(vip) {
		lines = append(lines, "better nodes take precedence; this node "+what)
	}
	if slices.Contains(s.flapping(), n.Name) {
		lines = append(lines, "it failed too often in the last minutes: it gets an address only when no other node can take it")
	}
	return lines
}

// judgeShort tells who sees too few servers behind a VIP.
func (s *Status) judgeShort() {
	for _, v := range s.VIPs {
		var who []string
		for _, n := range s.Nodes {
			if n.Report != nil && slices.Contains(n.Report.Short, v.Name) {
				who = append(who, n.Name)
			}
		}
		if len(who) == 0 {
			continue
		}
		see := "sees"
		if len(who) > 1 {
			see = "see"
		}
		what := fmt.Sprintf("vip %q: %s %s fewer healthy servers than its minimum_servers", v.Name, strings.Join(who, " and "), see)
		s.because("too_few_servers", v.Name, "%s", what)
		s.alarm("too_few_servers", v.Name, Warning, "`skein server list` shows what each node sees. The vip moves to a node that sees enough, if there is one", "%s", what)
	}
}

// preferNotes says where a configuration prefers what can hold no address. That may be meant: a node that is yet to join.
func preferNotes(v *state.View, conf *config.Config) (notes []string) {
	for _, c := range conf.VIPs {
		var others []string // that may have been meant
		for _, n := range v.Nodes {
			if !slices.Contains(c.Prefer, n.Name) {
				others = append(others, n.Name)
			}
		}
		for _, name := range c.Prefer {
			switch n, member := v.Node(name); {
			case !member:
				notes = append(notes, fmt.Sprintf("vip %q prefers %q, which is not a node of this cluster: %s", c.Name, name,
					suggest(name, others, "this takes effect when it joins")))
			case n.Role != state.Balancer:
				notes = append(notes, fmt.Sprintf("vip %q prefers %q, which is a %s and holds no addresses", c.Name, name, n.Role))
			}
		}
	}
	return append(notes, routerNotes(v, conf.BGP)...)
}
