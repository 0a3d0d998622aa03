package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// These are the delays. docs/reference/traffic.md states them.
const (
	clientsDelay = 3 * time.Second  // Other sites and the checks follow meanwhile.
	outageDelay  = 15 * time.Second // A restart of the only server takes less.
	reserveDelay = 30 * time.Second // So does the restart of an agent.
	serverDelay  = 5 * time.Minute  // So does one step of a rolling deployment.

	// The absence of an agent is a problem for so long after its return.
	returnedFor = time.Minute
)

// clusterRoot stands for the majority and the addresses.
const clusterRoot outcome.Root = "cluster"

// A node has a fault, cannot serve, or is gone. Each state has a root of its own, so that a worse
// one is news. The states are indexes into nodeRoots.
const faulty, unfit, gone = 0, 1, 2

func nodeRoots(name string) []outcome.Root {
	return []outcome.Root{outcome.Root("node " + name), outcome.Root("unfit " + name), outcome.Root("gone " + name)}
}

// stateOf returns the state of a node that a finding of the given kind stands for.
func stateOf(n *document.NodeStatus, kind *fact.Kind) int {
	switch r := n.Report; {
	case kind == fact.ServersUnreachable: // Its hellos show that it runs.
		return faulty
	case r == nil:
		return gone
	case kind == fact.NodeDegraded && !r.Guard.Fit && !r.Guard.Unneeded && n.Role != "witness":
		return unfit
	}
	return faulty
}

// hidden returns the lesser problems that the state of a node may hide.
func hidden(s *document.Status) (all []Problem) {
	for _, n := range s.Nodes {
		roots := nodeRoots(n.Name)
		if state := stateOf(&n, fact.NodeDegraded); state != gone { // A drain hides that a node is gone.
			roots = roots[:state]
		}
		for _, root := range roots {
			all = append(all, Problem{Key: string(root), Unknown: true})
		}
	}
	return all
}

// Problems returns all that keeps a status from being OK, unless an operator has chosen it. Causes
// come before their consequences.
func Problems(s *document.Status) []Problem {
	return slices.Concat(failingSites(s), absences(s), backends(s), findings(s), hidden(s))
}

// absences returns the crashes that have just ended, and a time in which no host has run.
func absences(s *document.Status) (all []Problem) {
	var gaps [][]outcome.Gap
	returned := false
	for _, n := range s.Nodes {
		var own []outcome.Gap
		if r := n.Report; r != nil && r.Absence != nil {
			own = []outcome.Gap{{From: r.Absence.From, To: r.Absence.To, Why: outcome.GapReason(r.Absence.Code)}}
			lately := r.At.Sub(r.Absence.To).Abs() < returnedFor
			returned = returned || lately
			if lately && own[0].Why == outcome.Crashed && n.Drained == nil {
				what := "node " + n.Name + " restarted after a crash of its agent or host"
				hint := "look for the cause with `journalctl -u skein` on " + n.Name
				all = append(all, Problem{Key: "crash " + n.Name, Follows: nodeRoots(n.Name)[unfit:], Delay: clientsDelay, What: what, Hint: hint})
			}
		}
		if n.Role != "witness" {
			gaps = append(gaps, own)
		}
	}
	if found := outcome.Blackouts(gaps); returned && len(found) > 0 {
		in := found[0]
		what := fmt.Sprintf("all nodes were down from %s to %s", in.Began.Format("Jan 2 15:04:05"), in.Last.Format("15:04:05 MST"))
		all = slices.Insert(all, 0, Problem{Key: "blackout", Roots: []outcome.Root{clusterRoot}, Outage: true, Delay: clientsDelay, What: what})
	}
	return all
}

// backends returns the servers that are down, with the words of their checks. The findings name
// only some of them, and have no reasons.
func backends(s *document.Status) (all []Problem) {
	counts := func(k *fact.Kind, subject string) bool {
		return slices.ContainsFunc(s.Findings, func(f document.Finding) bool { return f.Code == k.Code && f.Subject == subject })
	}
	uses := map[string]int{}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			if srv.State != document.ServerUp {
				uses[srv.Address]++
			}
		}
	}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			i := slices.IndexFunc(srv.Seen, func(v document.Seen) bool { return !v.Up })
			if i < 0 || !counts(fact.BackendDown, b.Name) && !counts(fact.ServerDown, b.Name+"/"+srv.Name) {
				continue
			}
			what, hint := "server "+srv.Address+" is down", "check the service at "+srv.Address
			if uses[srv.Address] == 1 {
				hint += " (backend " + b.Name + ")"
			}
			if slices.ContainsFunc(srv.Seen, func(v document.Seen) bool { return v.Up }) {
				what += " for " + srv.Seen[i].Node
				hint = "check connectivity from " + srv.Seen[i].Node + " to it, since other nodes reach it"
			}
			what = strings.TrimSuffix(what+": "+outcome.CleanDetail([]byte(srv.Seen[i].Why)), ": ")
			all = append(all, Problem{
				Key: "dead " + srv.Address, Roots: outcome.ServerRoots(srv.Address, true), What: what, Hint: hint,
				Delay: serverDelay, Subject: "server " + b.Name + "/" + srv.Name,
			})
		}
	}
	return all
}

func findings(s *document.Status) (all []Problem) {
	var ofCluster []Problem
	nodeTroubled := false
	for _, f := range s.Findings {
		kind, _ := fact.Named(f.Code)
		impact, _ := fact.ImpactNamed(f.Impact)
		name, _, _ := strings.Cut(f.Subject, " ")
		node := document.NodeStatus{Name: f.Node}
		if kind.About == fact.Node || kind.Mutual {
			node.Name = name
		}
		if i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == node.Name }); i >= 0 {
			node = s.Nodes[i]
		}
		p := Problem{Key: f.Code + " " + f.Node + " " + f.Subject, Outage: impact > fact.NoReserve, Delay: reserveDelay, What: f.What}
		if p.Outage {
			p.Delay = max(outageDelay, kind.Delay)
		} else if kind.About == fact.Server {
			p.Delay = serverDelay
		}
		if i := slices.IndexFunc(s.Alarms, f.Explains); i >= 0 {
			p.Hint = s.Alarms[i].Hint
		} else if i := slices.IndexFunc(s.Alarms, func(a document.Alarm) bool { return explainsNode(a, node.Name) }); i >= 0 {
			p.Hint = s.Alarms[i].Hint
		}
		if kind == fact.NodeDown {
			p.Hint = cmp.Or(p.Hint, "check the host "+name+" and its network, and run `systemctl status skein` there")
			p.What += holders(s)
		}
		if kind == fact.ServersUnreachable {
			p.What += holders(s)
		}
		nodeTroubled = nodeTroubled || node.Name != "" && !p.Outage
		// A node of 0.5.0 reports failing clients only by the alarm.
		ofClients := (kind == fact.ClientsFail || kind == fact.ClientsUnanswered) && node.Report != nil && len(node.Report.Failing) > 0
		maintenance := node.Drained != nil && !p.Outage
		switch {
		case kind.Intended, maintenance, ofClients, kind == fact.BackendDown, kind == fact.ServerDown, kind == fact.ServerFailing:
			continue
		case kind.About == fact.Backend, kind.About == fact.Server:
			p.Roots = serverRoots(s, name)
		case kind.About == fact.Certificate, kind.Section == fact.Certificates:
			p.Roots = []outcome.Root{outcome.TLSRoot}
		case node.Name != "":
			roots, state := nodeRoots(node.Name), stateOf(&node, kind)
			p.Roots, p.Follows = roots[state:state+1], roots[state+1:]
			p.Key += " " + string(roots[state])
		case p.Outage:
			p.Roots = []outcome.Root{clusterRoot}
		default:
			ofCluster = append(ofCluster, p)
			continue
		}
		all = append(all, p)
	}
	if nodeTroubled { // The cluster has lost its reserve with that node.
		return all
	}
	return append(all, ofCluster...)
}

// explainsNode reports whether an alarm is a reason why the named node is unhealthy.
func explainsNode(a document.Alarm, node string) bool {
	kind, _ := fact.Named(a.Code)
	about := a.Node == node || kind.About == fact.Node && a.Subject == node
	return node != "" && about && a.Impact != fact.Advice.String()
}

// holders names the nodes that serve the VIPs, as a further clause.
func holders(s *document.Status) string {
	var nodes []string
	for _, v := range s.VIPs {
		nodes = outcome.Union(nodes, []string{v.Holder})
	}
	if len(nodes) == 0 || nodes[0] == "" {
		return ""
	}
	return "; all VIPs are on " + strings.Join(nodes, ", ")
}

// serverRoots returns those of "backend" or of "backend/server".
func serverRoots(s *document.Status, name string) (roots []outcome.Root) {
	for _, b := range s.Backends {
		if !strings.HasPrefix(name, b.Name) {
			continue
		}
		for _, srv := range b.Servers {
			if name == b.Name || name == b.Name+"/"+srv.Name {
				roots = append(roots, outcome.ServerRoots(srv.Address, srv.State == document.ServerDown)...)
			}
		}
	}
	return roots
}
