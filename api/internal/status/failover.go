package status

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
)

// Placer decides as the leader does, or as this node would in its place.
func Placer(s *document.Status, v *state.View) state.Placer {
	return state.Placer{View: v, Standings: s.Standings(), Leader: cmp.Or(s.AsOf.Leader, s.AsOf.Node)}
}

// judgeFailover finds out what the death of each holder would do. It is a reason only if nothing
// else is, because any other reason is closer to the cause.
func (s *summary) judgeFailover(f Input) {
	placer := Placer(&s.Status, f.View)
	units, next := placer.Units(), placer.Takers()
	for i := range s.VIPs {
		v := &s.VIPs[i]
		if v.Holder == "" || v.Holder != v.Placed && s.AsOf.Quorum && !s.servesAlone() { // It moves.
			continue
		}
		unit := units[v.Name]
		unit.Holder = v.Holder
		v.Failover = s.predictFailover(placer.Standings, unit, v, next(v.Name, v.Holder))
	}
	if s.verdict() != document.OK || len(s.Nodes) == 1 {
		return
	}
	if i := slices.IndexFunc(s.VIPs, func(v document.VIPStatus) bool { return v.Failover != nil && !v.Failover.Survives }); i >= 0 {
		s.because(fact.NoFailover, s.VIPs[i].Name, "%s", s.FailoverWords())
	}
}

// predictFailover returns what would happen if next, which may be empty, had to take v.
func (s *summary) predictFailover(all fitness.Standings, u fitness.Unit, v *document.VIPStatus, next string) *document.Failover {
	for _, n := range s.Nodes { // Without heartbeats, one of two takes over with no placement.
		if next == "" && len(s.Nodes) == 2 && n.Name != v.Holder && n.Drained == nil && s.broadcastsOnly(n.Name) && s.servesAlone() {
			next = n.Name
		}
	}
	if next == "" {
		return &document.Failover{Why: "no other node can take over"}
	}
	r := s.ReportOf(next)
	if r == nil {
		return &document.Failover{Next: next, Why: "its API is not responding"}
	}
	if why := s.LeaseObstacle(next, v.Holder); why != "" && !s.TakesWithoutQuorum(next, v) {
		return &document.Failover{Why: why}
	}
	if lack := all.Shortfall(u, next); lack != nil {
		return &document.Failover{Next: next, Why: "it " + lack.String()}
	}
	if slices.ContainsFunc(s.Alarms, func(a document.Alarm) bool { return a.Code == fact.MoveTakenBack.Code && a.Subject == v.Name+" "+next }) {
		return &document.Failover{Next: next, Why: "traffic did not follow the last switchover to it"}
	}
	for _, a := range r.Alarms {
		rule, _ := fact.Named(a.Code)
		if rule.WhileServing && a.Severity == document.Critical && (rule.About != fact.VIP || a.Subject == v.Name) {
			return &document.Failover{Next: next, Why: a.What}
		}
	}
	return &document.Failover{Survives: true, Next: next}
}
