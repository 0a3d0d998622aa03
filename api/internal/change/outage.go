package change

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Outages lists the services that work before the step and would not work after it.
func (s Step) Outages(h Health, now time.Time) []string {
	before, after := s.Before, s.After
	if before.Config == nil || after.Config == nil {
		return []string{}
	}
	found := slices.Concat(
		closedListeners(before.Config, after.Config, s.Commands),
		s.emptyBackends(h),
		lockedFrontends(before, after),
		h.UnreadableSources,
		lostCertificates(before, after, now),
		lostNodes(before, after, h),
	)
	if len(found) > phrase.MaxOutages {
		found = append(found[:phrase.MaxOutages], fmt.Sprintf("and %d more", len(found)-phrase.MaxOutages))
	}
	return append([]string{}, found...)
}

// OutageError returns the error that rejects a change with these outages, or nil if there are none.
func OutageError(found []string) error {
	if len(found) == 0 {
		return nil
	}
	return &document.Error{
		Code: document.CodeOutage, Outages: found, Hint: phrase.ForceHint,
		Message: "this would take a service down: " + strings.Join(found, "; ") + "; nothing was changed",
	}
}

// closedListeners finds a text that is empty or belongs to another cluster. A text that keeps some
// frontends removes the others on purpose.
func closedListeners(before, after *config.Config, cmds []state.Command) []string {
	if before == after || len(before.Frontends) == 0 {
		return nil
	}
	if len(after.Frontends) == 0 {
		return []string{"the configuration has no frontend, so every listener is closed"}
	}
	if slices.ContainsFunc(cmds, func(cmd state.Command) bool {
		c, ok := cmd.(state.SetConfig)
		return ok && (c.Confirm > 0 && !c.Watch || c.Undo > 0) // It ends by itself, or is the way back.
	}) {
		return nil
	}
	names, addresses := map[string]bool{}, map[netip.AddrPort]bool{}
	for _, f := range after.Frontends {
		names[f.Name] = true
		for _, l := range after.Listeners(f) {
			addresses[l.Addr] = true
		}
	}
	var closed []string
	for _, f := range before.Frontends {
		if names[f.Name] || slices.ContainsFunc(before.Listeners(f), func(l config.Listener) bool { return addresses[l.Addr] }) {
			return nil
		}
		closed = append(closed, f.Name)
	}
	return []string{fmt.Sprintf("the configuration has none of the present frontends (%s), so every present listener is closed", phrase.List(closed))}
}

// lostNodes finds a removal after which the nodes that run cannot serve.
func lostNodes(before, after *state.View, h Health) []string {
	if len(after.Nodes) >= len(before.Nodes) || len(after.Config.Frontends) == 0 {
		return nil
	}
	problem := func(v *state.View) string {
		running, balancers := 0, 0
		for _, n := range v.Nodes {
			if !h.dead[n.Name] {
				running++
				if n.Role == state.Balancer {
					balancers++
				}
			}
		}
		var noBalancer, noMajority string
		if balancers == 0 {
			noBalancer = "no running balancer would be left"
		}
		if len(v.Nodes) > 2 && running <= len(v.Nodes)/2 {
			noMajority = fmt.Sprintf("only %d of the remaining %d nodes are up, which is not a quorum", running, len(v.Nodes))
		}
		return cmp.Or(noBalancer, noMajority)
	}
	if why := problem(after); why != "" && problem(before) == "" {
		return []string{why}
	}
	return nil
}
