package single

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

const (
	// sharedWritesAfter is how long two MySQL servers must both be writable to count as writers of
	// the same data. Such servers are read-only while they join, or during a backup.
	sharedWritesAfter = time.Minute
	// maxRemovedMarks bounds the replaced primaries that are remembered after their removal from the
	// configuration, which a rollback may undo.
	maxRemovedMarks = 32
)

// role is how the data of a server relates to that of the writer, the server that has the clients.
// The values are stored, and on the wire.
type role string

const (
	// rolePrimary is the writer, or a server that was never seen to differ from it. Poolers of one
	// database, the nodes of Galera and independent caches keep this role.
	rolePrimary role = ""
	// roleUndecided was a standby when the writer was one too, so it may be a second way to the
	// writer. Its next check decides.
	roleUndecided role = "undecided"
	// roleStandby has been a standby. Making it the writer is a promotion.
	roleStandby role = "standby"
	// roleReplaced has not been a standby since a promotion, so it lacks the writes since then.
	roleReplaced role = "replaced"
)

// mark is the role of a server, with a version by which the nodes merge what they have seen.
type mark struct {
	Role  role        `json:"role,omitempty"`
	Epoch state.Epoch `json:"epoch,omitzero"` // of the choice under which it was set
	Step  uint64      `json:"step"`

	// Stray marks a standby that has restarted as a primary beside the writer, often without any
	// data. Its role is roleReplaced, which earlier versions know.
	Stray bool `json:"stray,omitempty"`
	// Overtaken marks a replaced primary that has passed every check since, so the promotion may
	// have been a mistake. One that has failed lacks the writes of a real failover.
	Overtaken bool `json:"overtaken,omitempty"`
}

func (m mark) compare(o mark) int {
	return cmp.Or(m.Epoch.Compare(o.Epoch), cmp.Compare(m.Step, o.Step), cmp.Compare(m.Role, o.Role), m.rank()-o.rank())
}

// rank orders marks that differ only in their flags, which a node of an earlier version drops. A
// node that has seen a failure ends Overtaken for all.
func (m mark) rank() int {
	switch {
	case m.Stray:
		return 1
	case m.Overtaken:
		return -1
	}
	return 0
}

// roles is what the nodes have seen of one replicated database. It is immutable. Its methods do no
// I/O.
type roles struct {
	Marks map[string]mark `json:"marks,omitempty"` // by sighting.id
	Claim claim           `json:"claim,omitzero"`
}

// sighting is a server as this node's check finds it.
type sighting struct {
	id, name string

	probed   bool      // A check has ended.
	up       bool      // by rise and fall
	since    time.Time // up has had its value since then.
	passes   bool      // The last check has found a primary.
	standby  bool      // The last check has found a standby.
	fresh    bool      // That check has not been counted yet.
	disabled bool

	promoted  bool // It has just come up, as the process that followed a primary before.
	restarted bool // Its process has started as a primary.
	followed  bool // A standby is connected to it.
}

// database is a backend whose check seeks the primary, at one moment.
type database struct {
	now     time.Time
	servers []sighting
	epoch   state.Epoch   // of the choice, with balance = "single"
	lag     time.Duration // The checks of two servers see the same event within this time.

	mayShareWrites bool // Several writable servers may have the same data, as with MySQL.
	sharded        bool // Each primary has its own part of the data, and the servers settle their roles.
}

// server returns the zero sighting for a server that the backend does not have.
func (d database) server(id string) sighting {
	if i := slices.IndexFunc(d.servers, func(s sighting) bool { return s.id == id }); i >= 0 {
		return d.servers[i]
	}
	return sighting{}
}

// with returns r with a server in that role. The new mark outranks the one that it replaces.
func (r roles) with(id string, is role, at state.Epoch) roles {
	m := r.Marks[id]
	if m.Role == is {
		return r
	}
	if at.Compare(m.Epoch) > 0 {
		m.Epoch = at
	}
	m.Role, m.Step, m.Stray, m.Overtaken = is, m.Step+1, false, false
	return r.merge(map[string]mark{id: m})
}

// withStray returns r with a standby marked as a stray.
func (r roles) withStray(id string, at state.Epoch) roles {
	m := r.with(id, roleReplaced, at).Marks[id]
	m.Stray = true
	return r.merge(map[string]mark{id: m})
}

// overtakes reports whether s takes the clients from a writer that still serves. That one is about
// to be demoted or stopped, and all writes that it gets until then would be lost.
func (r roles) overtakes(s sighting) bool {
	return s.promoted && !s.disabled && r.Marks[s.id].Role == roleStandby
}

// merge returns r with the newer mark of each server. The order of merges does not matter.
func (r roles) merge(marks map[string]mark) roles {
	for id, m := range marks {
		if m.compare(r.Marks[id]) > 0 {
			next := map[string]mark{}
			maps.Copy(next, r.Marks)
			next[id] = m
			r.Marks = next
		}
	}
	return r
}

// promote returns the roles after writer has been given the clients. It depends only on the marks,
// so a node that has missed the moment, or has crashed in it, comes to the same result.
func (r roles) promote(d database, writer string) roles {
	if r.Marks[writer].Role == rolePrimary {
		return r
	}
	for _, s := range d.servers {
		was := r.Marks[s.id].Role
		wasStandby := was == roleStandby || was == roleUndecided
		promotedApart := s.up && s.passes && s.since.Sub(d.server(writer).since).Abs() > d.lag
		switch {
		case s.id == writer:
			r = r.with(s.id, rolePrimary, d.epoch)
		case wasStandby && promotedApart:
			r = r.with(s.id, roleStandby, d.epoch)
		case wasStandby || s.standby:
			r = r.with(s.id, roleUndecided, d.epoch)
		default:
			m := r.with(s.id, roleReplaced, d.epoch).Marks[s.id]
			m.Overtaken = was == rolePrimary && s.up && s.passes
			r = r.merge(map[string]mark{s.id: m})
		}
	}
	return r
}

// observe returns the roles after the fresh checks. The writer keeps its role even while it is
// read-only, so that a promotion replaces it unless it is still a standby then.
func (r roles) observe(d database, writer string) roles {
	w := d.server(writer)
	for _, s := range d.servers {
		if !s.fresh || s.id == writer {
			continue
		}
		m := r.Marks[s.id]
		if m.Overtaken && !s.passes {
			m.Overtaken = false
			r = r.merge(map[string]mark{s.id: m})
		}
		is := m.Role
		bothPass := s.passes && w.passes
		bothLongUp := s.up && w.up && min(d.now.Sub(s.since), d.now.Sub(w.since)) >= sharedWritesAfter
		// One check is too little to set a primary apart, but it shows that a replaced one was rebuilt.
		isStandby := s.standby && (!s.up || is == roleReplaced)
		switch {
		case isStandby && w.standby:
			is = roleUndecided
		case isStandby, is == roleUndecided && !s.passes && !w.standby:
			is = roleStandby
		case is == roleUndecided && bothPass, is == roleStandby && d.mayShareWrites && bothPass && bothLongUp:
			is = rolePrimary
		case is == roleStandby && bothPass && s.up && s.restarted:
			r = r.withStray(s.id, d.epoch)
			continue
		case (m.Stray || m.Overtaken) && s.passes && s.followed && w.standby:
			is = roleStandby // The operator has turned the replication around, so this is a switchover.
		}
		r = r.with(s.id, is, d.epoch)
	}
	return r
}

// prune drops the marks of servers that have left the backend, but for some replaced primaries.
func (r roles) prune(d database) roles {
	var removed []string
	for id := range r.Marks {
		if d.server(id).id == "" {
			removed = append(removed, id)
		}
	}
	if removed == nil {
		return r
	}
	slices.SortFunc(removed, func(a, b string) int { return cmp.Or(r.Marks[b].compare(r.Marks[a]), cmp.Compare(a, b)) })
	r.Marks = maps.Clone(r.Marks)
	kept := 0
	for _, id := range removed {
		if r.Marks[id].Role == roleReplaced && kept < maxRemovedMarks {
			kept++
		} else {
			delete(r.Marks, id)
		}
	}
	return r
}
