package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
)

// Reach counts the gateways, nodes and hosts that a node reaches on the network of a VIP.
type Reach = fitness.Reach

// Assess combines the evidence about each node with the state. The standings have no ages yet; a
// fitness.Tracker adds them. A balancer without evidence gets no standing.
func (v *View) Assess(evidence map[string]fitness.Evidence) fitness.Standings {
	all := make(fitness.Standings, len(v.Nodes))
	a := assessment{view: v}
	for _, n := range v.Nodes {
		e, known := evidence[n.Name]
		if !known && n.Role == Balancer {
			continue
		}
		facts := append(v.factsOf(n, e), e.Facts...)
		facts.Note(fact.NodeDown, !known) // An unheard witness must not count as a voter.
		all[n.Name] = fitness.StandingOf(facts, a.refine)
		a.addBackends(all[n.Name], e)
		a.addServerReach(all[n.Name], e)
	}
	for _, name := range v.Scope.VIPs {
		if !v.vip(name).Routed() {
			all.AddReach(name, evidence)
		}
	}
	for _, p := range v.Placements {
		if _, member := v.Node(p.Node); !member {
			all[p.Node] = fitness.StandingOf(fact.Set{{Kind: fact.NotAMember}}, a.refine)
		}
	}
	return all
}

// factsOf returns the facts about a node that follow from the state.
func (v *View) factsOf(n Node, e fitness.Evidence) (facts fact.Set) {
	newest := v.Revision.Number
	facts.Note(fact.Witness, n.Role != Balancer)
	facts.Note(fact.NodeDrained, isDrained(v, n.Name))
	facts.Note(fact.RevisionRefused, newest > 0 && e.Failed == newest)
	if newest > 0 && e.Runs != newest { // It may fail with the newest revision as the others have.
		facts.Suspect(fact.ListenerBlocked, fact.RevisionRefused, fact.RevisionMissed, fact.BackendDownOnNode)
	}
	if !e.UnservedKnown {
		facts.Suspect(fact.BackendDownOnNode)
	}
	return facts
}

// vip returns the settings of a VIP, which are empty if this version cannot read them.
func (v *View) vip(name string) *config.VIP {
	if v.Config != nil {
		if c := v.Config.VIP(name); c != nil {
			return c
		}
	}
	return &config.VIP{}
}

// assessment adds to findings what the configuration says. It indexes the backends only once, and
// only if a server is down.
type assessment struct {
	view *View
	vips map[*config.Backend][]string

	// rounds has for each VIP how much later than one node another sees a server behind it fail.
	rounds map[string]time.Duration
	// verdicts has for each VIP the longest verdictTime of its backends.
	verdicts map[string]time.Duration
}

func (a *assessment) index() {
	if a.vips != nil || a.view.Config == nil {
		return
	}
	a.vips, a.rounds = map[*config.Backend][]string{}, map[string]time.Duration{}
	a.verdicts = map[string]time.Duration{}
	behind := config.BackendsOfClients(a.view.Config)
	for _, name := range a.view.Scope.VIPs {
		for _, b := range behind(name) {
			a.vips[b] = append(a.vips[b], name)
			if b.Check != nil {
				a.rounds[name] = max(a.rounds[name], b.Check.Interval+connectTimeout(b.Check))
				a.verdicts[name] = max(a.verdicts[name], verdictTime(b.Check))
			}
		}
	}
}

// refine completes a finding about one VIP.
func (a *assessment) refine(found *fitness.Finding, vip string) {
	switch found.Condition {
	case fitness.Unable:
		found.Cause = "its interface is missing or down there"
		if a.view.vip(vip).BGP {
			found.Cause = "it has no router, or its interface is down"
		}
	case fitness.PortBlocked:
		if a.view.vip(vip).Provider != nil {
			found.Text = "cannot open a port on it, or its provider refuses the node"
		}
	case fitness.TooFewServers:
		a.index()
		found.Patience = a.rounds[vip]
	}
}

// addBackends adds a finding for each backend of which the node reaches no server.
func (a *assessment) addBackends(s *fitness.Standing, e fitness.Evidence) {
	if a.view.Config == nil || len(e.Down)+len(e.Unserved) == 0 {
		return
	}
	a.index()
	down := make(map[string]bool, len(e.Down))
	for _, name := range e.Down {
		down[name] = true
	}
	for _, b := range a.view.Config.Backends {
		// Without a check only a node with clients notices, and a full summary omits backends.
		checked := b.Check != nil && slices.Contains(e.Unserved, b.Name)
		up := func(s *config.Server) bool { return !down[b.Name+"/"+s.Name] }
		allDown := len(b.Servers) > 0 && !slices.ContainsFunc(b.Servers, up)
		if a.vips[b] == nil || !checked && !allDown {
			continue
		}
		found := fitness.Finding{
			Condition: fitness.NoServer, VIPs: a.vips[b], Subject: b.Name, Weak: !checked,
			Text: fmt.Sprintf("reaches no server of backend %q", b.Name),
		}
		if checked {
			found.Patience = verdictTime(b.Check)
		}
		s.Add(found)
	}
}

// addServerReach adds the findings for the VIPs of which the node reaches no server at all, or none
// outside the balancers.
func (a *assessment) addServerReach(s *fitness.Standing, e fitness.Evidence) {
	// Checks that pass under an older revision may be those of other servers.
	doubtful := !e.Servers.Known || e.Runs < a.view.Revision.Number
	s.In[fitness.ServersUnreachable].Doubtful = doubtful
	s.In[fitness.RemoteUnreachable].Doubtful = doubtful || !e.UnservedKnown
	add := func(c fitness.Condition, level int, vips []string) {
		for _, name := range vips {
			found := fitness.Finding{Condition: c, Level: level, VIPs: []string{name}, Cause: e.Servers.Cause}
			found.OfHost = slices.Contains(e.Servers.NoRoute, name)
			found.Weak = c == fitness.RemoteUnreachable && slices.Contains(e.Servers.Partial.Accepting, name)
			if !found.OfHost {
				a.index()
				found.Patience = a.verdicts[name]
			}
			s.Add(found)
		}
	}
	add(fitness.ServersUnreachable, fitness.LevelSilent, e.Servers.Failing)
	if p := e.Servers.Partial; p != nil {
		add(fitness.ServersUnreachable, fitness.LevelRefused, p.Refused)
		add(fitness.RemoteUnreachable, fitness.LevelSilent, p.RemoteFailing)
		add(fitness.RemoteUnreachable, fitness.LevelRefused, p.RemoteRefused)
		a.addPrimaries(s, p.NoPrimary)
	}
}

// addPrimaries adds a finding for each of the backends, which have at most their backups left. A
// backend without any server has two findings then, and so is worse. Routed VIPs are left out, as
// for all that only hellos carry.
func (a *assessment) addPrimaries(s *fitness.Standing, backends []string) {
	if a.view.Config == nil || len(backends) == 0 {
		return
	}
	a.index()
	routed := func(name string) bool { return a.view.vip(name).Routed() }
	for _, b := range a.view.Config.Backends {
		if _, listed := slices.BinarySearch(backends, b.Name); !listed || b.Check == nil {
			continue
		}
		if vips := slices.DeleteFunc(slices.Clone(a.vips[b]), routed); len(vips) > 0 {
			s.Add(fitness.Finding{
				Condition: fitness.NoServer, VIPs: vips, Subject: b.Name + "/primary",
				ByBackups: true, Patience: verdictTime(b.Check),
				Text: fmt.Sprintf("has no healthy primary server in backend %q", b.Name),
			})
		}
	}
}

// verdictTime is the longest that a check needs to notice that a server has died or returned. After
// the first result against its verdict, it probes four times as often.
func verdictTime(c *config.Check) time.Duration {
	probes := time.Duration(max(c.Rise, c.Fall))
	return max(c.Interval, c.IntervalDown) + c.Grace + probes*max(connectTimeout(c), c.Interval/4)
}

// connectTimeout is the timeout that sets nodes apart. Only failed connections let the node with
// traffic notice a failure sooner; a missing response takes all nodes equally long.
func connectTimeout(c *config.Check) time.Duration { return cmp.Or(c.ConnectTimeout, c.Timeout) }
