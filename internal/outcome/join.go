package outcome

import (
	"net"
	"slices"
	"strings"
	"time"
)

// Relapse is the time within which a failure that returns belongs to the same incident.
const Relapse = 5 * time.Minute

// Together is how far apart the beginnings of failures may be that are taken for one incident. On
// other sites and nodes, one fault is noticed some seconds later.
const Together = 15 * time.Second

// Root names something whose fault can explain failures. Those that share one are one incident.
type Root string

// TLSRoot stands for the certificates and the settings of TLS.
const TLSRoot Root = "tls"

// IsServer reports whether r stands for one server. Importers can reach it through exported types.
func (r Root) IsServer() bool { return strings.HasPrefix(string(r), "server ") }

// ServerRoots returns those of a server. One that cannot be reached may have died with its host.
func ServerRoots(address string, unreachable bool) []Root {
	if host, _, err := net.SplitHostPort(address); err == nil && unreachable {
		return []Root{Root("server " + address), Root("host " + host)}
	}
	return []Root{Root("server " + address)}
}

// Roots returns what may have caused the incident.
func (in *Incident) Roots() []Root {
	if in.Alarm != "" {
		return []Root{Root("alarm " + in.Alarm)}
	}
	cause := in.Cause()
	roots := []Root{Root("site " + in.Site)}
	unreachable := false
	switch cause {
	case "no_server", "connect_refused", "connect_timeout":
		unreachable = true
	case "client_alert", "no_certificate", "client_certificate", "handshake_failed", "handshake_closed":
		roots = append(roots, TLSRoot)
	case "out_of_memory", "out_of_descriptors", "handshake_refused", "internal", NotAccepted, NotAcknowledged:
		roots = append(roots, Root(cause))
	default: // Sites with different servers may share a database.
		roots = append(roots, in.symptomRoot())
		// Most requests to a dead machine only wait. Unlike a service that hangs, it also fails connects.
		unreachable = in.Causes["connect_timeout"]+in.Causes["connect_error"]+in.Causes["marked_down"]+in.Causes["no_server"] > 0
	}
	for _, address := range in.Addresses {
		roots = append(roots, ServerRoots(address, unreachable)...)
	}
	return roots
}

// symptomRoot is only a guess, so it joins only what begins together.
func (in *Incident) symptomRoot() Root { return Root(string(in.Cause()) + " " + in.Frontend) }

// Joined is the parts of one incident, from all sites and nodes. It has the ID of the first.
type Joined struct {
	Incident
	IDs, Nodes, Places []string
	roots              []Root
}

// PartOf returns the part that one node has.
func PartOf(node string, in Incident) *Joined {
	return &Joined{Incident: in, IDs: []string{in.ID()}, Nodes: []string{node}, Places: []string{in.Where()}, roots: in.Roots()}
}

// Join joins the parts that have one cause, and returns the results with the newest first.
func Join(parts []*Joined) (all []*Joined) {
	slices.SortStableFunc(parts, func(a, b *Joined) int { return a.Began.Compare(b.Began) })
	counted := slices.DeleteFunc(slices.Clone(parts), func(p *Joined) bool { return p.Alarm != "" })
	for _, part := range parts {
		if part.Alarm != "" && (slices.ContainsFunc(all, part.isNoteOf) || slices.ContainsFunc(counted, part.isNoteOf)) {
			continue
		}
		if i := slices.IndexFunc(all, part.continues); i >= 0 {
			all[i].absorb(part)
		} else {
			all = append(all, part)
		}
	}
	slices.Reverse(all)
	return all
}

// isNoteOf reports whether the alarm j is among the first notes of another incident, and may
// explain that. It then needs no incident of its own.
func (j *Joined) isNoteOf(o *Joined) bool {
	const noticedWithin = time.Minute
	if o.Slow || o.Alarm == j.Alarm {
		return false
	}
	if o.Alarm != "" {
		sameSite := slices.ContainsFunc(j.Sites, func(site string) bool { return slices.Contains(o.Sites, site) })
		return j.Began.Sub(o.Began) <= Together && (sameSite || j.Sites == nil || o.Sites == nil)
	}
	inNotes := o.Began.Sub(j.Began) <= Lead && j.Began.Sub(o.Began) <= noticedWithin
	return inNotes && j.lastsUntil(o.Began) && j.concerns(o)
}

// concerns reports whether an alarm is about what fails in o. One about a whole node concerns all.
func (j *Joined) concerns(o *Joined) bool {
	for backend := range j.Backends {
		if o.Backends[backend] > 0 {
			return true
		}
	}
	if len(j.Backends) == 0 && (j.Sites == nil || o.Site == o.Frontend) {
		return true
	}
	return slices.Contains(j.Sites, o.Site)
}

// lastsUntil reports whether j has gone on until about that time.
func (j *Joined) lastsUntil(at time.Time) bool { return j.Ongoing || at.Sub(j.Last) <= Together }

// continues reports whether j belongs to an earlier incident. One that has ended is reopened only
// by one of its own sites or servers, because a shared host or kind of fault is only a guess.
func (j *Joined) continues(first *Joined) bool {
	together := j.Began.Sub(first.Began) <= Together
	shared := func(r Root) bool { return slices.Contains(first.roots, r) && (together || r != j.symptomRoot()) }
	own := slices.Contains(first.Places, j.Where()) || slices.ContainsFunc(j.roots, func(r Root) bool { return r.IsServer() && shared(r) })
	near := first.lastsUntil(j.Began) || own && j.Began.Sub(first.Last) <= Relapse
	related := near && j.Slow == first.Slow && slices.ContainsFunc(j.roots, shared)
	return related || slices.Contains(first.IDs, j.Continues)
}

func (j *Joined) absorb(o *Joined) {
	j.addCounts(&o.Incident)
	j.Last, j.Ongoing = later(j.Last, o.Last), j.Ongoing || o.Ongoing
	j.Surges, j.Notes = slices.Concat(j.Surges, o.Surges), slices.Concat(j.Notes, o.Notes)
	j.IDs, j.Nodes, j.Places = append(j.IDs, o.IDs...), Union(j.Nodes, o.Nodes), Union(j.Places, o.Places)
	j.roots, j.Addresses = Union(j.roots, o.roots), Union(j.Addresses, o.Addresses)
	j.Sites = Union(j.Sites, o.Sites)
}

// Union returns the names that are in a or b, sorted.
func Union[T ~string](a, b []T) []T {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
