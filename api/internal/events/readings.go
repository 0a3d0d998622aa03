package events

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func (o *detector) nodes(s *document.Status) (all []reading) {
	if s.AsOf.Leader != "" {
		all = append(all, reading{key: "leader", state: s.AsOf.Leader, event: func(was string) document.Event {
			return document.Event{Kind: document.EventCluster, Name: s.AsOf.Leader, What: s.AsOf.Leader + " is the new leader", Why: "the previous leader was " + was}
		}})
	}
	for _, n := range s.Nodes {
		if !n.Reachable && o.subjects["node "+n.Name] == nil {
			continue // it begins
		}
		f := reading{key: "node " + n.Name, state: "here"}
		if !n.Reachable {
			f.state = "gone"
			if n.Alive && hears(s, n.Name) {
				f.delay = settleSilent
			}
			f.delay = max(f.delay, pauseDelay(s))
		}
		f.event = func(string) document.Event {
			if f.state == "gone" && n.Drained != nil {
				return document.Event{Kind: document.EventNode, Name: n.Name, What: "node " + n.Name + " is down", Why: "it is drained", Severity: document.Warning}
			}
			if f.state == "gone" {
				return document.Event{Kind: document.EventNode, Name: n.Name, What: "node " + n.Name + " is down", Why: cmp.Or(n.Summary, n.Error), Severity: document.Critical}
			}
			return document.Event{Kind: document.EventNode, Name: n.Name, What: "node " + n.Name + " is up again"}
		}
		all = append(all, f)
		if r := n.Report; r != nil {
			all = append(all, reading{key: "version " + n.Name, state: r.Version, event: func(was string) document.Event {
				return document.Event{Kind: document.EventNode, Name: n.Name, What: "node " + n.Name + " runs " + r.Version, Why: "previous version: " + was}
			}})
		}
	}
	return all
}

// hears reports whether the guard of the node that was asked hears another one's, or knows nothing
// of it.
func hears(s *document.Status, name string) bool {
	for _, n := range s.Nodes {
		if n.Name != s.AsOf.Node || n.Report == nil {
			continue
		}
		for _, p := range n.Report.Peers {
			if p.Name == name {
				return p.Alive
			}
		}
	}
	return true
}

func (o *detector) vips(s *document.Status) (all []reading) {
	for _, v := range s.VIPs {
		key, at := "vip "+v.Name, v.Holder
		// The first holder may come and go between two statuses. But a placement on an absent node
		// is from before this agent, and so is the failover from there.
		absent := func(n document.NodeStatus) bool { return n.Name == v.Placed && !n.Reachable }
		if o.subjects[key] == nil && !slices.ContainsFunc(s.Nodes, absent) {
			at = cmp.Or(at, v.Placed)
		}
		if at == "" {
			continue // for a moment; an alarm tells of more
		}
		all = append(all, reading{key: key, state: at, event: func(was string) document.Event {
			return o.moveEvent(s, &v, was)
		}})
	}
	return all
}

// retakes has a finding for each address, which changes when its holder has taken it back.
func retakes(s *document.Status) (all []reading) {
	for _, v := range s.VIPs {
		r := s.ReportOf(v.Holder)
		if r == nil {
			continue
		}
		for _, p := range r.Provided {
			if p.VIP != v.Name {
				continue
			}
			all = append(all, reading{key: "retake " + p.Address, state: p.RetakenAt.UTC().Format(time.RFC3339Nano), event: func(string) document.Event {
				if p.RetakenAt.IsZero() {
					return document.Event{}
				}
				return document.Event{
					Kind: document.EventVIP, Name: v.Name, Severity: document.Warning, Why: p.RetakenFrom + " had it",
					What: fmt.Sprintf("vip %s: %s reclaimed %s at the provider", v.Name, v.Holder, p.Address),
				}
			}})
		}
	}
	return all
}

// servers yields one reading at a time, because there may be many thousands in each round.
func servers(s *document.Status) iter.Seq[reading] {
	return func(yield func(reading) bool) {
		for i := range s.Backends {
			b := &s.Backends[i]
			for k := range b.Servers {
				srv := &b.Servers[k]
				if srv.Chosen != nil && !yield(chosenReading(b.Name, srv.Name, srv.Chosen)) {
					return
				}
				if len(srv.Seen) > 0 && !yield(serverReading(b.Name, srv)) {
					return
				}
			}
		}
	}
}

func serverReading(backend string, srv *document.ServerStatus) reading {
	up := 0
	for i := range srv.Seen {
		if srv.Seen[i].Up {
			up++
		}
	}
	state, delay := "up", time.Duration(0)
	if up == 0 {
		state = "down"
	} else if up < len(srv.Seen) {
		state, delay = "down for some nodes", settlePartly
	}
	return reading{key: "server " + backend + "/" + srv.Name, state: state, delay: delay, event: func(string) document.Event {
		var why []string
		for _, seen := range srv.Seen {
			if !seen.Up && seen.Why != "" && !slices.Contains(why, seen.Why) {
				why = append(why, seen.Why)
			}
		}
		name := backend + "/" + srv.Name
		e := document.Event{Kind: document.EventServer, Name: name, What: "server " + name + " is " + state, Why: strings.Join(why, "; ")}
		if state != "up" {
			e.Severity = document.Warning
		}
		return e
	}}
}

// chosenReading makes an event of each change of a backend's chosen server.
func chosenReading(backend, server string, c *document.Chosen) reading {
	return reading{key: "choice " + backend, state: server, event: func(was string) document.Event {
		e := document.Event{Kind: document.EventServer, Name: backend + "/" + server, Why: c.Why}
		e.What = fmt.Sprintf("server %s now receives all traffic instead of %s", e.Name, was)
		if c.By == "" {
			e.Severity = document.Warning
		}
		return e
	}}
}

// certificates are those that the cluster orders by itself. What operators do to others is in the
// history.
func certificates(s *document.Status) (all []reading) {
	for _, c := range s.Certificates {
		r := c.Renewal
		if r == nil {
			continue
		}
		about := document.Event{Kind: document.EventCertificate, Name: c.Name}
		all = append(all, reading{key: "certificate " + c.Name, state: c.NotAfter.Format(time.DateTime), event: func(string) document.Event {
			e := about
			e.What = "certificate " + c.Name + " was issued, and is valid until " + c.NotAfter.UTC().Format(time.DateOnly)
			return e
		}}, reading{key: "renewal of " + c.Name, state: strconv.FormatBool(r.Failures == 0), event: func(string) document.Event {
			if r.Failures == 0 {
				return document.Event{}
			}
			e := about
			e.What, e.Why, e.Severity = "certificate "+c.Name+" could not be ordered", r.Error, document.Warning
			return e
		}})
	}
	return all
}
