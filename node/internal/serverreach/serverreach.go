package serverreach

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fitness"
)

// Judge finds the VIPs whose servers are out of reach. It is not safe for concurrent use.
type Judge struct {
	HasRoute func(netip.Addr) bool // It is nil in a simulation.

	// The lists are made anew when one of these changes.
	config  *config.Config
	members []netip.Addr

	ranked []rankedVIP  // sorted by name
	vips   []vipServers // those of ranked that have a remote server
	units  []vipServers // the same VIPs, with the servers of their groups

	lacksPrimary healthcheck.Memo[bool]
}

// rankedVIP is a VIP that is not routed, with the servers of each backend behind it.
type rankedVIP struct {
	name     string
	interval time.Duration // the longest of its own checks
	own      []backendServers
	group    []backendServers // It is nil without a group.
}

// vipServers has the servers whose checks show whether this host can serve a VIP.
type vipServers struct {
	vip    string
	remote []checkedServer // There is at least one.
	local  []checkedServer // They run on the balancers.

	unchecked   bool // The VIP also has static files, or servers without a check.
	unknown     bool // It has such servers.
	needsRemote bool // A backend has no primary server but remote ones.
}

type checkedServer struct {
	backend string
	*config.Server
}

// Reach returns what the verdicts show under the configuration c, which is nil if none runs. members
// are the addresses of all nodes.
func (j *Judge) Reach(c *config.Config, members []netip.Addr, verdicts Verdicts) fitness.ServerReach {
	if c != nil && (c != j.config || !slices.Equal(members, j.members)) {
		j.list(c, members)
	}
	reach, units := j.judge(j.vips, verdicts), j.judge(j.units, verdicts)
	needless := func(vip string) bool { return slices.Contains(units.Partial.Accepting, vip) }
	refused := append(j.cutOff(reach, units), units.Partial.RemoteRefused...)
	slices.Sort(refused)
	reach.Known = c != nil && reach.Known && units.Known
	reach.Partial.NoPrimary = j.withoutPrimary(verdicts)
	reach.Partial.ByUnit = &fitness.UnitReach{
		Failing: units.Failing, Refused: units.Partial.Refused, RemoteRefused: refused,
		RemoteFailing: slices.DeleteFunc(units.Partial.RemoteFailing, needless),
	}
	return reach
}

// cutOff returns the VIPs whose clients need remote servers that are silent, while a remote server
// of another VIP in the group responds. The host may have lost one of two networks, and its leader
// with it. But its TCP works, so this ranks as a refusal does. If it ranked as silence, a server
// that is dead for all hosts would make a healthy host look as bad as a broken one.
func (j *Judge) cutOff(own, units fitness.ServerReach) (vips []string) {
	p := units.Partial
	listed := slices.Concat(units.Failing, p.Refused, p.RemoteFailing, p.RemoteRefused)
	for _, v := range j.vips {
		if v.needsRemote && own.RemoteSilent(v.vip) && !slices.Contains(listed, v.vip) {
			vips = append(vips, v.vip)
		}
	}
	return vips
}

// judge sorts the VIPs by the responses of their servers.
func (j *Judge) judge(vips []vipServers, verdicts Verdicts) fitness.ServerReach {
	partial := &fitness.PartialReach{}
	reach := fitness.ServerReach{Known: true, Partial: partial}
	routed := func(s checkedServer) bool { return j.HasRoute == nil || s.Lost() || j.HasRoute(s.Address.Addr()) }
	for _, v := range vips {
		remote, cause := bestResponse(v.remote, verdicts)
		local, _ := bestResponse(v.local, verdicts)
		if !slices.ContainsFunc(v.remote, routed) {
			remote, local, reach.Cause = silent, silent, "network unreachable"
			reach.NoRoute = append(reach.NoRoute, v.vip)
		}
		add := func(list *[]string) {
			*list, reach.Cause = append(*list, v.vip), cmp.Or(reach.Cause, cause)
		}
		switch best := max(remote, local); {
		case best == pending, remote == pending:
			reach.Known = false
		case best == silent:
			add(&reach.Failing)
		case best == refused && !v.unchecked:
			add(&partial.Refused)
		}
		switch {
		case v.local == nil && !v.unchecked: // The lists above are complete.
		case remote == silent:
			add(&partial.RemoteFailing)
			if !v.needsRemote {
				partial.Accepting = append(partial.Accepting, v.vip)
			}
		case remote == refused && v.needsRemote:
			add(&partial.RemoteRefused)
		}
	}
	return reach
}

// ReadsRoutes reports whether the last result depends on the host's routes.
func (j *Judge) ReadsRoutes() bool { return j.HasRoute != nil && len(j.vips) > 0 }

// list sorts the servers behind each VIP that is not routed. If only servers have changed, it looks
// only at their backends.
func (j *Judge) list(c *config.Config, members []netip.Addr) {
	if positions, ok := config.ChangedServers(j.config, c); ok && slices.Equal(members, j.members) {
		changed := map[string]*config.Backend{}
		for _, i := range positions {
			changed[c.Backends[i].Name] = c.Backends[i]
		}
		for _, v := range j.ranked {
			v.update(changed, members)
		}
	} else {
		j.ranked = rankedVIPs(c, members)
	}
	j.config, j.members, j.vips, j.units = c, members, nil, nil
	for _, v := range j.ranked {
		own := joinServers(v.name, v.own)
		if own.remote == nil {
			continue
		}
		unit := own
		if v.group != nil {
			unit = joinServers(v.name, v.group)
		}
		j.vips, j.units = append(j.vips, own), append(j.units, unit)
	}
}

func rankedVIPs(c *config.Config, members []netip.Addr) (all []rankedVIP) {
	behind, ofGroup := map[string][]*config.Backend{}, map[string][]*config.Backend{}
	backendsOf := config.BackendsOfClients(c)
	for _, v := range c.VIPs {
		behind[v.Name] = backendsOf(v.Name)
		for _, b := range behind[v.Name] {
			if v.Group != "" && !slices.Contains(ofGroup[v.Group], b) {
				ofGroup[v.Group] = append(ofGroup[v.Group], b)
			}
		}
	}
	byName := func(a, b *config.VIP) int { return cmp.Compare(a.Name, b.Name) }
	for _, v := range slices.SortedFunc(slices.Values(c.VIPs), byName) {
		if interval := longestInterval(behind[v.Name]); !v.Routed() {
			own, group := serversOfEach(behind[v.Name], interval, members), serversOfEach(ofGroup[v.Group], interval, members)
			all = append(all, rankedVIP{v.Name, interval, own, group})
		}
	}
	return all
}

// update sorts the servers of some backends again, which are given by name.
func (v rankedVIP) update(changed map[string]*config.Backend, members []netip.Addr) {
	for _, parts := range [][]backendServers{v.own, v.group} {
		for i := range parts {
			if b := changed[parts[i].backend]; b != nil {
				parts[i] = serversOf(b, v.interval, members)
			}
		}
	}
}

// HasOtherServers reports whether sessions of a VIP's group may lead to a server of which the
// remote checks say nothing: one on a balancer, or one without a check. Static files have no server.
func HasOtherServers(c *config.Config, vip string, group []string, members []netip.Addr) bool {
	var backends []*config.Backend
	backendsOf := config.BackendsOfClients(c)
	for _, name := range group {
		backends = append(backends, backendsOf(name)...)
	}
	v := joinServers(vip, serversOfEach(backends, longestInterval(backendsOf(vip)), members))
	// The configuration lacks the servers that DNS or a source has listed.
	unchecked := func(b *config.Backend) bool { return b.Check == nil && b.Files == nil }
	return v.local != nil || v.unknown || slices.ContainsFunc(backends, unchecked)
}

func longestInterval(backends []*config.Backend) (longest time.Duration) {
	for _, b := range backends {
		if b.Check != nil {
			longest = max(longest, b.Check.Interval)
		}
	}
	return longest
}

// backendServers is the share of one backend in a vipServers.
type backendServers struct {
	backend                  string
	remote, local, onMembers []checkedServer

	unchecked, unknown, needsRemote bool
}

func serversOfEach(backends []*config.Backend, interval time.Duration, members []netip.Addr) (all []backendServers) {
	for _, b := range backends {
		all = append(all, serversOf(b, interval, members))
	}
	return all
}

// serversOf sorts the servers of b by their places.
//
// The ranking waits only for the VIP's own checks, which run at least once in interval. So a slower
// check elsewhere in its group counts as none: its last result may be older than the fault.
func serversOf(b *config.Backend, interval time.Duration, members []netip.Addr) backendServers {
	v, hasLocalPrimary := backendServers{backend: b.Name}, false
	for _, s := range b.Servers {
		switch at := s.Address.Addr(); {
		case b.Check == nil, b.Check.Interval > interval, s.Root != "":
			v.unchecked, v.unknown = true, v.unknown || s.Root == ""
		case s.Socket != "", at.IsLoopback():
			v.local = append(v.local, checkedServer{b.Name, s})
		case slices.Contains(members, at):
			v.onMembers = append(v.onMembers, checkedServer{b.Name, s})
		default:
			v.remote = append(v.remote, checkedServer{b.Name, s})
			continue
		}
		hasLocalPrimary = hasLocalPrimary || !s.Backup
	}
	v.needsRemote = v.remote != nil && !hasLocalPrimary
	return v
}

// joinServers lists the checked servers by which a VIP is judged. One on this host responds whatever
// the network does. All nodes must judge by the same servers, so those on the other members count
// as local too, unless there are no remote ones.
func joinServers(vip string, parts []backendServers) vipServers {
	v, remote := vipServers{vip: vip}, 0
	for i := range parts {
		remote += len(parts[i].remote)
	}
	v.remote = slices.Grow(v.remote, remote)
	var onMembers []checkedServer
	for i := range parts {
		p := &parts[i]
		v.remote, v.local, onMembers = append(v.remote, p.remote...), append(v.local, p.local...), append(onMembers, p.onMembers...)
		v.unchecked, v.unknown, v.needsRemote = v.unchecked || p.unchecked, v.unknown || p.unknown, v.needsRemote || p.needsRemote
	}
	if v.remote == nil {
		v.remote = onMembers
	} else {
		v.local = append(v.local, onMembers...)
	}
	return v
}

// response is what the last checks of some servers show of the path to them. Higher is better.
type response int

const (
	silent response = iota
	refused
	pending // A server has no result yet.
	answered
)

// bestResponse also returns one of the errors. The first failure of a server counts, because the
// ranking waits as long as the verdicts need.
func bestResponse(servers []checkedServer, verdicts Verdicts) (best response, cause string) {
	for _, s := range servers {
		switch last, seen := verdicts.Lookup(healthcheck.Key{Backend: s.backend, Server: s.Name}); {
		case s.Lost():
			cause = cmp.Or(cause, "the server has no address")
		case last.Answered:
			return answered, ""
		case last.Rejected:
			best, cause = max(best, refused), cmp.Or(cause, last.Why)
		case seen && !last.Up, last.Failing:
			cause = cmp.Or(cause, last.Why)
		case last.Checks == 0:
			best = pending
		default:
			return answered, ""
		}
	}
	return best, cause
}

// withoutPrimary returns the checked backends that have backups, and no primary server that is up.
func (j *Judge) withoutPrimary(verdicts Verdicts) (names []string) {
	if j.config == nil {
		return nil
	}
	for i, lacks := range j.lacksPrimary.Update(j.config.Backends, verdicts, func(b *config.Backend) bool { return lacksPrimary(b, verdicts) }) {
		if lacks {
			names = append(names, j.config.Backends[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

func lacksPrimary(b *config.Backend, verdicts Verdicts) bool {
	isPrimary := func(s *config.Server) bool { return !s.Backup }
	isBackup := func(s *config.Server) bool { return s.Backup }
	serves := func(s *config.Server) bool { return !s.Backup && IsUp(b, s, verdicts) }
	hasBoth := slices.ContainsFunc(b.Servers, isBackup) && slices.ContainsFunc(b.Servers, isPrimary)
	return b.Check != nil && hasBoth && !slices.ContainsFunc(b.Servers, serves)
}
