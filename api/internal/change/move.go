package change

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
)

// Move is an operator's request to move a VIP and its group.
type Move struct {
	Status *document.Status
	View   *state.View
	VIP    string
	To     string // If it is empty, the cluster chooses.
}

// Target returns To, or else the node that the cluster would choose.
func (m Move) Target() (string, error) {
	if m.To != "" {
		return m.To, nil
	}
	placer := status.Placer(m.Status, m.View)
	if to := placer.Target(m.VIP); to != "" {
		return to, nil
	}
	return "", noTarget(placer, m.VIP)
}

// Check returns why the VIP cannot move to To, or would not stay there.
func (m Move) Check() error {
	if err := refuseTarget(status.Placer(m.Status, m.View), m.VIP, m.To); err != nil {
		return err
	}
	if m.Status.ReportOf(m.To) == nil { // The move could not be seen to be done.
		return document.Errorf(document.CodeConflict, "`skein status` says why", "%s cannot take over: its API is not responding", m.To)
	}
	return checkVRRP(m.Status, state.Unit(m.View, m.VIP))
}

// refuseTarget returns why a VIP cannot be moved to a node, or would not stay there; or nil.
func refuseTarget(p state.Placer, vip, node string) error {
	if _, member := p.View.Node(node); !member {
		names := slices.Sorted(maps.Keys(p.Standings))
		return document.Errorf(document.CodeNotFound, phrase.Suggest(node, names, "`skein node list` shows all"), "there is no node %q", node)
	}
	if p.View.Placements[vip].Node == node {
		return document.Errorf(document.CodeConflict, "`skein vip show "+vip+"`", "vip %q is on %s already", vip, node)
	}
	switch verdict := p.Standings.Judge(p.Unit(vip), node); {
	case verdict.Keeps:
		return nil
	case verdict.Can:
		return document.Errorf(document.CodeConflict, "correct that on "+node+" first, or the vip would move away again", "%s %v", node, verdict.Because)
	case verdict.Because.Condition == fitness.Drained:
		return document.Errorf(document.CodeConflict, "`skein node enable "+node+"` puts it back", "%s %v", node, verdict.Because)
	default:
		return document.Errorf(document.CodeConflict, "`skein vip explain "+vip+"` shows all nodes", "%s %v", node, verdict.Because)
	}
}

// noTarget says of each node that could have taken a VIP why it cannot.
func noTarget(p state.Placer, name string) error {
	var whys []string
	for _, n := range p.View.Nodes {
		if n.Role != state.Balancer || n.Name == p.View.Placements[name].Node {
			continue
		}
		if err := refuseTarget(p, name, n.Name); err != nil {
			whys = append(whys, err.Error())
		}
	}
	if len(whys) == 0 {
		return document.Errorf(document.CodeConflict, "`skein node list` shows all", "no other node can take vip %q", name)
	}
	return document.Errorf(document.CodeConflict, "`skein node list` shows all", "no other node can take vip %q: %s", name, strings.Join(whys, "; "))
}

// LeaderLags reports whether the target's own report would change the leader's answer. If the
// leader has no target, any node's report counts.
func (m Move) LeaderLags() bool {
	s, v, vip := m.Status, m.View, m.VIP
	leader := status.Placer(s, v)
	to := cmp.Or(m.To, leader.Target(vip))
	for i, n := range s.Nodes {
		if to != "" && n.Name != to {
			continue
		}
		own := state.Placer{View: v, Standings: maps.Clone(leader.Standings)}
		own.Standings[n.Name] = s.ReportedStanding(&s.Nodes[i])
		leaderAccepts := refuseTarget(leader, vip, n.Name) == nil
		nodeAccepts := refuseTarget(own, vip, n.Name) == nil
		if leaderAccepts != nodeAccepts {
			return true
		}
	}
	return false
}

// Reached reports whether the VIP and its group are on To already and will stay there. v may be
// newer than View.
func (m Move) Reached(v *state.View) bool {
	unit := state.Unit(v, m.VIP)
	for _, vip := range m.Status.VIPs {
		there := v.Placements[vip.Name].Node == m.To && vip.Holder == m.To
		settled := there && vip.Returns == nil && !vip.VRRP.Standby()
		if slices.Contains(unit, vip.Name) && !settled {
			return false
		}
	}
	return len(unit) > 0
}

// checkVRRP refuses VIPs that are not this cluster's to move: of a VRRP group whose active router
// is none of its nodes.
func checkVRRP(s *document.Status, unit []string) error {
	for i := range s.VIPs {
		v := &s.VIPs[i]
		switch g := v.VRRP; {
		case !g.Standby() || !slices.Contains(unit, v.Name):
		case g.Active != "":
			return document.Errorf(document.CodeConflict, "stop that router, or lower its priority; to make another node the backup: `skein node drain "+v.Holder+"`",
				"vip %q cannot be moved: %s, a router of VRRP group %d outside this cluster, has the address, and %s is its backup", v.Name, g.Active, g.RouterID, v.Holder)
		case g.Why != "":
			return document.Errorf(document.CodeConflict, "correct that, or `skein node drain "+v.Holder+"`", "vip %q cannot be moved: %s does not take part in VRRP group %d: %s", v.Name, v.Holder, g.RouterID, g.Why)
		default:
			return document.Errorf(document.CodeConflict, "try again in some seconds; `skein vip explain "+v.Name+"` shows the progress",
				"vip %q cannot be moved yet: %s is still finding out whether another router of VRRP group %d is active", v.Name, v.Holder, g.RouterID)
		}
	}
	return nil
}

// Claims returns the VIPs of the group whose addresses the move takes from another host, or an error
// if that needs a confirmation. Without one, a VIP that serves its other addresses merely moves.
func (m Move) Claims(confirmed bool) (vips []string, _ error) {
	for _, name := range state.Unit(m.View, m.VIP) {
		node := m.View.Placements[name].Node
		r := m.Status.ReportOf(node)
		if r == nil || !slices.Contains(r.Guard.Disputed, name) {
			continue
		}
		if node != m.To {
			if err := m.Check(); err != nil {
				return nil, err
			}
		}
		held := slices.ContainsFunc(r.VIPs, func(h document.HeldVIP) bool { return h.Name == name })
		switch {
		case confirmed:
			vips = append(vips, name)
		case !held, node == m.To:
			line := fmt.Sprintf("another machine answers for an address of vip %q, and would lose its traffic", name)
			return nil, &document.Error{Code: document.CodeOutage, Outages: []string{line}, Message: line + "; nothing was changed", Hint: phrase.ForceHint}
		}
	}
	return vips, nil
}
