package incident

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// These are the delays. docs/reference/notifications.md states them.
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
	return slices.Concat(failingSites(s), absences(s), parts(s), hidden(s))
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

// parts gives each part of the list its key, its roots and its delay. Stored messages have
// checksums of keys and roots, so those must never change.
func parts(s *document.Status) (all []Problem) {
	var ofCluster []Problem
	nodeTroubled := false
	for _, f := range problems.Parts(s) {
		kind, _ := fact.Named(f.Code)
		name, _, _ := strings.Cut(f.Object, " ")
		node := document.NodeStatus{Name: f.Node}
		if kind.About == fact.Node || kind.Mutual {
			node.Name = name
		}
		if i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == node.Name }); i >= 0 {
			node = s.Nodes[i]
		}
		p := Problem{Key: keyOf(&f), Outage: problems.Impact(&f) > fact.NoReserve, Delay: reserveDelay, What: f.Summary, Hint: f.Hint}
		if p.Outage {
			p.Delay = max(outageDelay, kind.Delay)
		} else if kind.About == fact.Server {
			p.Delay = serverDelay
		}
		if kind == fact.NodeDown || kind == fact.ServersUnreachable {
			p.What += holders(s)
		}
		nodeTroubled = nodeTroubled || node.Name != "" && !p.Outage
		// Kernel forwarding reports unanswered clients only by the alarm.
		ofClients := (kind == fact.ClientsFail || kind == fact.ClientsUnanswered) && node.Report != nil && len(node.Report.Failing) > 0
		maintenance := node.Drained != nil && !p.Outage
		switch {
		case kind.Intended, maintenance, ofClients, kind == fact.BackendDown, kind == fact.ServerFailing:
			continue
		case kind == fact.ServerDown:
			p.Key, p.Roots, p.Subject = "dead "+f.Servers[0], outcome.ServerRoots(f.Servers[0], true), "server "+f.Object
		case kind.About == fact.Backend, kind.About == fact.Server:
			p.Roots = serverRoots(s, name)
		case kind.About == fact.Certificate, kind.Section == fact.Certificates:
			p.Roots = []outcome.Root{outcome.TLSRoot}
			if kind == fact.CertificateExpired { // That does not resolve the warning of its end.
				all = append(all, Problem{Key: strings.Replace(p.Key, f.Code, fact.CertificateEndsSoon.Code, 1), Unknown: true})
			}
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

func keyOf(p *document.Problem) string { return p.Code + " " + p.Node + " " + p.Object }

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
