package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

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
