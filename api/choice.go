package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// providerRefusal returns why the provider of v does not let the node take it, or nil.
func providerRefusal(r *NodeReport, v *VIPStatus) *Alarm {
	for i, a := range r.Alarms {
		if a.Code == fact.ProviderUnusable.Code && strings.HasPrefix(a.Subject, v.Name+" ") {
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
		s.because(fact.TooFewServers, v.Name, "%s", what)
		s.alarm(fact.TooFewServers, v.Name, "`skein server list` shows what each node sees. The vip moves to a node that sees enough, if there is one", "%s", what)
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
