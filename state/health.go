package state

import (
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rank"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
)

// NodeHealth is what the leader's node knows of a node.
type NodeHealth struct {
	Alive bool // false only when its death is confirmed, not when it merely has not been heard
	Fit   bool // it serves traffic

	Missed bool // Its heartbeats do not arrive. It keeps what it has, and gets nothing.

	Well     time.Duration // for how long it has been alive and fit without a break, and nothing below has changed, as far as the leader has seen
	Flapping bool          // it was lost too often of late: it gets an address only when nobody else can take it
	Coming   bool          // it is about to serve the newest configuration, and worth waiting for with what nobody had before
	Stopping bool          // its agent was asked to stop, and is about to: it keeps what it has until it has given it away, and gets nothing
	Short    []string      // VIPs behind which it sees fewer healthy servers than their minimum_servers
	Down     []string      // servers that it finds down, "backend/server", as it said last; of many not all
	Unable   []string      // VIPs that it cannot hold: their interface is missing or down there
	Runs     uint64        // the revision that it serves, as it said last; 0: it has not said
	Failed   uint64        // the revision that it could not put in force, as it said last; 0: none
	Blocked  []string      // VIPs at which it cannot open a port: another program has it there
	Stalled  bool          // Its disk has failed, or hangs while it lacks a change. It could not apply a placement.
	Unheard  bool          // its gossip has not arrived, as after a start, an upgrade or a partition: that no fault is known of it says nothing

	HostUnfit bool // its host's own checks or links say that it should hold no address; it keeps what no other node can take
	Penalty   int  // of an unfit host: the sum of the weights of its failed checks; 0: more than any sum

	Rank rank.Rank // its routers, its sources of servers and its loss of packets

	// Unserved has the sorted backends of which no server passes its check there. It may lack some
	// unless UnservedKnown is set.
	Unserved      []string
	UnservedKnown bool

	StalledFor time.Duration // as far as the leader has seen

	Reach   map[string]Reach // by VIP
	Settled time.Duration    // for how long that has been so, as far as the leader has seen
	Kept    time.Duration    // and for how long it has not become more
}

// StallPatience is how long a stalled holder keeps its VIPs.
const StallPatience = fact.StallPatience

// Fitter reports whether the checks of h's host rank it above o's.
func (h NodeHealth) Fitter(o NodeHealth) bool {
	lighter := fitness.HostFinding(h.Penalty, "").Level < fitness.HostFinding(o.Penalty, "").Level
	return o.HostUnfit && (!h.HostUnfit || lighter)
}

// Standings translates what is known of the nodes into their conditions, without ages. It judges
// nothing.
func (v *View) Standings(health map[string]NodeHealth) fitness.Standings {
	all := make(fitness.Standings, len(v.Nodes))
	servers := serverFindings{view: v}
	for _, n := range v.Nodes {
		h, known := health[n.Name]
		if !known && n.Role == Balancer {
			continue
		}
		s := v.standing(n, h)
		servers.addTo(s, h)
		all[n.Name] = s
	}
	v.addReach(all, health)
	for _, p := range v.Placements {
		if _, member := v.Node(p.Node); !member {
			all[p.Node] = &fitness.Standing{}
			all[p.Node].AddIf(true, fitness.NotMember)
		}
	}
	return all
}

func (v *View) standing(n Node, h NodeHealth) *fitness.Standing {
	s, newest := &fitness.Standing{}, v.Revision.Number
	s.AddIf(n.Role != Balancer, fitness.Witness)
	s.AddIf(!h.Alive, fitness.Down)
	s.AddIf(!h.Fit, fitness.Unfit)
	s.AddIf(isDrained(v, n.Name), fitness.Drained)
	s.AddIf(h.Stalled, fitness.DiskStalled)
	s.AddIf(h.Stopping, fitness.Stopping)
	s.AddIf(h.Missed, fitness.Silent)
	s.AddIf(newest > 0 && h.Failed == newest, fitness.Refused)
	s.AddIf(h.Flapping, fitness.Flapping)
	s.AddIf(h.Unheard, fitness.Unheard)
	if h.HostUnfit {
		s.Add(fitness.HostFinding(h.Penalty, ""))
	}
	for _, name := range h.Unable {
		cause := "its interface is missing or down there"
		if v.vip(name).BGP {
			cause = "it has no router, or its interface is down"
		}
		s.Add(fitness.Finding{Condition: fitness.Unable, VIPs: []string{name}, Cause: cause})
	}
	for _, name := range h.Blocked {
		f := fitness.Finding{Condition: fitness.PortBlocked, VIPs: []string{name}}
		if v.vip(name).Provider != nil {
			f.Text = "cannot open a port on it, or its provider refuses the node"
		}
		s.Add(f)
	}
	// A node that does not run the newest revision yet may fail with it as the others have.
	behind := newest > 0 && h.Runs != newest
	s.In[fitness.PortBlocked].Doubtful = behind
	s.In[fitness.Refused].Doubtful = behind
	s.In[fitness.Outdated].Doubtful = behind
	s.In[fitness.NoServer].Doubtful = behind || !h.UnservedKnown
	return s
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

// serverFindings makes the findings about servers. It looks at the configuration only once, and
// only if a server is down.
type serverFindings struct {
	view *View
	vips map[*config.Backend][]string

	// rounds has for each VIP how much later than one node another sees a server behind it fail.
	rounds map[string]time.Duration
}

func (f *serverFindings) index() {
	f.vips, f.rounds = map[*config.Backend][]string{}, map[string]time.Duration{}
	for _, name := range f.view.Scope.VIPs {
		for _, b := range f.view.Config.BackendsBehind(name) {
			f.vips[b] = append(f.vips[b], name)
			if b.Check != nil {
				f.rounds[name] = max(f.rounds[name], b.Check.Interval+b.Check.Timeout)
			}
		}
	}
}

func (f *serverFindings) addTo(s *fitness.Standing, h NodeHealth) {
	if f.vips == nil && f.view.Config != nil && len(h.Short)+len(h.Down)+len(h.Unserved) > 0 {
		f.index()
	}
	for _, name := range h.Short {
		s.Add(fitness.Finding{Condition: fitness.TooFewServers, VIPs: []string{name}, Patience: f.rounds[name]})
	}
	if f.vips == nil {
		return
	}
	down := make(map[string]bool, len(h.Down))
	for _, name := range h.Down {
		down[name] = true
	}
	for _, b := range f.view.Config.Backends {
		// Without a check only a node with clients notices, and a node of 0.4.0 names only servers.
		checked := b.Check != nil && slices.Contains(h.Unserved, b.Name)
		up := func(s *config.Server) bool { return !down[b.Name+"/"+s.Name] }
		allDown := len(b.Servers) > 0 && !slices.ContainsFunc(b.Servers, up)
		if f.vips[b] == nil || !checked && !allDown {
			continue
		}
		found := fitness.Finding{
			Condition: fitness.NoServer, VIPs: f.vips[b], Subject: b.Name, Weak: !checked,
			Text: fmt.Sprintf("reaches no server of backend %q", b.Name),
		}
		if checked {
			found.Patience = verdictTime(b.Check)
		}
		s.Add(found)
	}
}

// verdictTime is the longest that a check needs to notice that a server has died or returned. After
// the first result against its verdict, it probes four times as often.
func verdictTime(c *config.Check) time.Duration {
	probes := time.Duration(max(c.Rise, c.Fall))
	return max(c.Interval, c.IntervalDown) + c.Grace + probes*max(c.Timeout, c.Interval/4)
}
