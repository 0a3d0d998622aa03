package node

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/sticky"
	"github.com/skeinlb/skein/vip"
)

// report is what this node observes, for `skein status` on any node. It never waits.
func (n *Node) report() api.NodeReport {
	view, guard, running := n.machine.Views().Get(), n.guard.State().Get(), n.running.Get()
	disk := n.cluster.Disk().Get()
	fit, why := n.fit(running, disk)
	if fit && guard.Connected && !guard.Fit { // the agent thinks well of itself; a loop of it hangs, say
		fit, why = false, guard.Unfit
	}
	r := api.NodeReport{
		Page: n.pageURL(),
		Name: n.conf.Name, Version: n.version, Role: n.conf.Role.String(), At: time.Now(), StartedAt: n.started,
		PID: n.servingPID(), Program: n.onDisk.Get(), Level: n.level,
		Revision: api.RevisionReport{Committed: view.Revision.Number, Running: running.Revision, Error: running.Error},
		Raft:     n.reportRaft(), State: n.reportState(),
		Disk: api.DiskReport{OK: disk == nil, FsyncMs: millis(n.cluster.Stats().Write.Max)},
		Guard: api.GuardReport{
			Running: guard.Connected, Version: guard.Version, Profile: guard.Profile, ProfileWhy: guard.ProfileWhy, Dropped: guard.Dropped, RealTime: guard.RealTime, Gate: guard.Gate,
			LatenessMs: millis(guard.Lateness), Fit: fit, FitReason: why,
			Pair: reportPair(guard.Pair),
		},
		HostUnfit: n.hostUnfit(),
		Penalty:   n.hostPenalty(),
		Blocked:   reportBlocked(n.blocked.Get()),
		Log:       n.reportLog(),
		Tables:    reportTables(n.machine.Tables()),
		Parked:    n.reportParked(guard),
		Flapping:  slices.Sorted(maps.Keys(n.flapping.Get())),
	}
	for _, b := range n.returns.Get() {
		r.Returns = append(r.Returns, api.Return{VIP: b.vip, Node: b.node, InMs: max(time.Until(b.at).Milliseconds(), 0)})
	}
	if disk != nil {
		r.Disk.Error = diskCause(disk)
	}
	if err := n.outdated(); err != nil && !errors.Is(err, cluster.ErrForked) {
		r.Outdated = err.Error()
	}
	r.VIPs, r.Peers = reportHeld(view, guard), n.reportPeers(guard)
	for _, name := range slices.Sorted(maps.Keys(guard.Unable)) {
		r.Guard.Unable = append(r.Guard.Unable, api.UnableVIP{Name: name, Why: guard.Unable[name]})
	}
	if n.engine != nil {
		n.reportTraffic(&r, view)
		r.Short = short(cmp.Or(n.served.now.Get(), view.Config), n.checker.Verdicts().Get())
		r.Absent = absent(view.Config, n.addresses)
		if err := n.engine.Problems().Pages; err != nil {
			r.Revision.Lacks = err.Error()
		}
	}
	r.Alarms = n.alarms(view, guard, running, disk)
	return r
}

// reportHeld is what this node holds.
func reportHeld(view *state.View, guard vip.State) (all []api.HeldVIP) {
	for name, h := range guard.Held {
		held := api.HeldVIP{Name: name, Epoch: h.Epoch.String(), Since: h.Since, LeaseLeftMs: h.LeaseLeft.Milliseconds()}
		if g, in := guard.Routers[name]; in {
			held.VRRP = &api.VRRP{RouterID: g.ID, State: g.State, Active: g.Active, Why: g.Why}
		}
		if view.Config != nil {
			if v := view.Config.VIP(name); v != nil {
				for _, a := range v.Addresses {
					held.Addresses = append(held.Addresses, a.Addr().String())
				}
				held.Interface = v.Interface
			}
		}
		all = append(all, held)
	}
	return all
}

// reportPeers is how this node sees the others.
func (n *Node) reportPeers(guard vip.State) (all []api.PeerReport) {
	reaches := n.cluster.Reaches().Get()
	for name, p := range guard.Peers {
		age := p.Age.Milliseconds()
		if p.Age < 0 {
			age = -1
		}
		said := api.PeerReport{
			Name: name, Alive: p.Alive, Fit: p.Fit, Holds: slices.Clone(p.Held), AgeMs: age, Connections: n.peerFlows.count(name), RTTUs: p.RTT.Microseconds(), Links: reportLinks(p.Links),
		}
		if way, tried := reaches[name]; tried {
			if said.Reached = &way.OK; !way.OK {
				said.ReachError = way.Err.Error()
				if !way.Since.IsZero() {
					said.UnreachedMs = time.Since(way.Since).Milliseconds()
				}
			}
		}
		all = append(all, said)
	}
	return all
}

func (n *Node) reportRaft() api.RaftReport {
	s, lead := n.cluster.Stats(), n.cluster.Leadership().Get()
	r := api.RaftReport{
		State: s.State, Leader: lead.Leader, Quorum: lead.Leader != "", Term: s.Term, LastIndex: s.Last, CommitIndex: s.Commit,
		AppliedIndex: s.Applied, SnapshotIndex: s.SnapshotIndex, LastContactMs: s.LastContact.Milliseconds(),
	}
	for _, w := range n.cluster.Waiting() {
		r.Waiting = append(r.Waiting, api.Waiting{Node: w.Name, ForMs: time.Since(w.Since).Milliseconds(), Why: w.Why})
	}
	for _, m := range n.cluster.Members().Get() {
		if m.Voter {
			r.Voters = append(r.Voters, m.Name)
		} else {
			r.NonVoters = append(r.NonVoters, m.Name)
		}
		if m.Name == n.conf.Name {
			r.Voter = m.Voter
		}
	}
	return r
}

// summed is the checksum of a view.
type summed struct {
	view *state.View
	sum  uint32
}

// reportState is of the newest view, nil before there is one. What was applied is read first: a view that is older than that was still in force
// then. The sum is made anew only for another view, and only when somebody asks.
func (n *Node) reportState() *api.StateReport {
	applied, v := n.cluster.AppliedIndex(), n.machine.Views().Get()
	if !v.Founded() {
		return nil
	}
	s := n.summed.Load()
	if s == nil || s.view != v {
		s = &summed{v, v.Sum()}
		n.summed.Store(s)
	}
	return &api.StateReport{From: v.Index, To: max(v.Index, applied), Sum: s.sum}
}

// reportTraffic adds what the engine has counted and what the checks see.
func (n *Node) reportTraffic(r *api.NodeReport, view *state.View) {
	stats, verdicts := n.engine.Stats(), n.checker.Verdicts().Get()
	checked := map[string]bool{}
	named := map[healthcheck.Key]*config.Server{}
	listeners := map[string][]string{}
	blocked := n.blocked.Get()
	if c := view.Config; c != nil {
		for _, b := range c.Backends {
			checked[b.Name] = b.Check != nil
		}
		for _, f := range c.Frontends {
			for _, l := range c.Listeners(f) {
				if !slices.ContainsFunc(blocked, func(b engine.Blocked) bool { return b.Addr == l.Addr }) {
					listeners[f.Name] = append(listeners[f.Name], l.Addr.String())
				}
			}
		}
	}
	r.Servers = n.served.lost()
	if c := n.served.now.Get(); c != nil {
		for _, b := range c.Backends {
			for _, s := range b.Servers {
				if s.Host != "" {
					named[healthcheck.Key{Backend: b.Name, Server: s.Name}] = s
				}
			}
		}
	}
	var pace paces
	if before, elapsed, ok := n.pace.since(time.Now()); ok {
		pace = pacesOf(before, stats, elapsed)
	}
	for _, f := range stats.Frontends {
		r.Frontends = append(r.Frontends, api.FrontendReport{
			Name: f.Name, Mode: f.Mode.String(), Listeners: listeners[f.Name], Active: f.Open(), Connections: f.Connections,
			Requests: f.Requests, BytesIn: f.BytesIn, BytesOut: f.BytesOut, Handshakes: f.Handshakes, Resumed: f.Resumed, Errors: failures(f.Totals),
			Pace: pace.frontends[f.Name],
		})
	}
	for _, b := range stats.Backends {
		r.Backends = append(r.Backends, api.BackendReport{
			Backend: b.Name, Usable: b.Usable, Panic: b.Panic, Waiting: b.Waiting, Panicked: b.Balance.Panicked, Queued: b.Balance.Queued,
			Redispatched: b.Balance.Redispatched, Repeated: b.Balance.Repeated, OverBudget: b.Balance.OverBudget, Ejected: b.Balance.Ejected, Pace: pace.backends[b.Name],
		})
		for _, s := range b.Servers {
			v, seen := verdicts[healthcheck.Key{Backend: b.Name, Server: s.Name}]
			if !seen {
				v.Up = true // as the engine takes it, until a probe has said something
			}
			sr := api.ServerReport{
				Backend: b.Name, Server: s.Name, Checked: checked[b.Name], Up: v.Up, Since: v.Since, Why: v.Why, Pending: v.Pending, LatencyMs: millis(v.LastLatency),
				Active: s.Active, Requests: s.Requests, EjectedUntil: s.EjectedUntil, Ejections: s.Ejections, Pace: pace.servers[[2]string{b.Name, s.Name}],
			}
			if at := named[healthcheck.Key{Backend: b.Name, Server: s.Name}]; at != nil {
				sr.Address, sr.Of = at.Address.String(), at.Of
			}
			if s.Ramp < 100 {
				sr.RampPercent = s.Ramp
			}
			sr.Agent, sr.Errors = v.Wish.String(), failures(s.Totals)
			for _, f := range s.Failures {
				sr.Failures += f
			}
			r.Servers = append(r.Servers, sr)
		}
	}
}

// failures are the counters of what went wrong that are not zero, by name.
func failures(t plan.Totals) map[string]uint64 {
	m := map[string]uint64{}
	for i, c := range t.Failures {
		if c > 0 && engine.Failure(i) != plan.None {
			m[engine.Failure(i).String()] = c
		}
	}
	return m
}

func reportTables(tables *sticky.Tables) []api.TableReport {
	var ts []api.TableReport
	for _, t := range tables.Stats() {
		ts = append(ts, api.TableReport{
			Backend: t.Name, Entries: uint64(t.Entries), Size: uint64(t.Size), Pending: uint64(t.Pending), Learned: t.Learned, Dropped: t.Dropped,
			Expired: t.Expired, Hits: t.Hits, Misses: t.Misses,
		})
	}
	return ts
}

// alarms are what needs a human on this node, with the next command to type.
func (n *Node) alarms(view *state.View, guard vip.State, running api.Running, disk error) []api.Alarm {
	as := &alarm.List{}
	n.logAlarms(as, view, guard, disk)
	n.serviceAlarms(as, running)
	n.guardAlarms(as, view, guard)
	n.vipAlarms(as, view, guard)
	vrrpAuthAlarms(as, guard)
	n.hostAlarms(as, view)
	for i := range *as {
		(*as)[i].Node = n.conf.Name
	}
	return *as
}

// logAlarms are about this node's part in the log, and its disk.
func (n *Node) logAlarms(as *alarm.List, view *state.View, guard vip.State, disk error) {
	if disk != nil {
		as.Critical("disk_failed", "", diskHint(n.conf.Name, disk), "the disk failed, and this node confirms no changes any more: %s", diskCause(disk))
	}
	if n.called != n.conf.Name {
		as.Warning("node_renamed", "", fmt.Sprintf("write name = %q in node.hcl. To give the node another name: `skein node remove %s` on another node, stop the agent here, move %s away, and join again", n.conf.Name, n.conf.Name, clusterDir(n.conf)),
			"node.hcl calls this node %s; its name in the cluster is %s, and it keeps that", n.called, n.conf.Name)
	}
	*as = append(*as, slowDiskAlarms(n.conf.Name, time.Now(), n.cluster.Stats().Write.Slow)...)
	*as = append(*as, spaceAlarms(n.conf.Name, clusterDir(n.conf), room)...)
	if t := n.cluster.Twin(); !t.At.IsZero() && time.Since(t.At) < twinFor {
		as.Critical("node_cloned", "", "stop the agent at "+t.Addr.Addr().String()+". To make that host a node of its own: write another name in its node.hcl, move its cluster directory away, and type `skein cluster join` there",
			"two hosts run as %s, with one identity: %v has a copy of this one's disk", n.conf.Name, t.Addr.Addr())
	}
	if s := guard.Superseded; s != nil {
		as.Critical("node_superseded", "", leftBehindHint(s.By, clusterDir(n.conf)), "the cluster was recovered without this node, as %s reports (generation %d, here %d)",
			s.By, s.Generation, view.Cluster.Generation)
	}
	if err := n.outdated(); errors.Is(err, cluster.ErrForked) {
		as.Critical("log_diverged", "", fmt.Sprintf("`skein show > FILE` on %s saves its configuration, of revision %d. If that is the right one, apply it on another node. Then remove %s from the cluster and join it again", n.conf.Name, view.Revision.Number, n.conf.Name),
			"the nodes have data from different times: %v", err)
	} else if err != nil {
		as.Critical("version_too_old", "", "install a newer version there, then `skein node upgrade "+n.conf.Name+"`; nothing is lost", "this version of skein is too old to apply the cluster's newest changes: %v", err)
	}
}

// serviceAlarms are about what this node runs.
func (n *Node) serviceAlarms(as *alarm.List, running api.Running) {
	if f := n.onDisk.Get().Failed; f != nil {
		went := "continued"
		if f.Restarted {
			went = "was restarted"
		}
		as.Warning("upgrade_failed", "", "correct the cause, then `skein node upgrade "+n.conf.Name+"`", "the upgrade to %s failed, and %s %s: %s", f.Version, n.version, went, f.Why)
	}
	if running.Error != "" {
		as.Critical("revision_refused", "", "correct the cause, then apply the same text again: `skein show > FILE; skein apply FILE`",
			"revision %d is not in force here: %s", running.Tried, running.Error)
	}
	if n.engine != nil {
		stats := n.engine.Problems()
		if stats.Revoked != nil {
			as.Critical("revocation_list_invalid", "", "install a valid revocation list: it is read within a minute", "clients' certificates cannot be checked for revocation: %v", stats.Revoked)
		}
		if stats.Pages != nil {
			as.Warning("error_page_missing", "", "install the file, then apply the same text again: `skein show > FILE; skein apply FILE`", "skein uses its standard page for some errors: %v", stats.Pages)
		}
		switch log, drops := stats.Log, n.dropped.lately(stats.Log.Dropped, time.Now()); {
		case log.Problem != "":
			as.Warning("access_log_failed", "", "correct the cause: skein tries again every second", "the access log is not written: %s; %d lines are lost", log.Problem, log.Dropped)
		case drops:
			as.Warning("access_log_drops", "", "check the program that reads it, or its disk; the alarm ends a minute after the last lost line", "the access log drops lines: %d are lost", log.Dropped)
		}
	}
	if err := n.adminShut.Get(); err != nil {
		as.Warning("admin_port_closed", "", "free the port, and skein opens it by itself; or correct admin in node.hcl, then `skein node upgrade "+n.conf.Name+"`", "the admin port is not open: %v", err)
	}
	if err := n.metricsShut.Get(); err != nil {
		as.Warning("metrics_port_closed", "", "free the port, and skein opens it by itself; or correct metrics in node.hcl, then `skein node upgrade "+n.conf.Name+"`", "the metrics port is not open: %v", err)
	}
	if l := n.reportLog(); l != nil && l.Problem != "" {
		as.Warning("agent_log_failed", "", "restart the program that reads the agent's standard error, for example `systemctl restart systemd-journald`",
			"the agent's own log is not written: %s; %d lines are lost", l.Problem, l.Dropped)
	}
	for _, c := range n.unusableCertificates() {
		as.Critical("certificate_unusable", c.name, "import the certificate again. If that does not help, join the node again: `skein node remove "+n.conf.Name+"` on another node, then `skein cluster join` here",
			"%v", c.err)
	}
}

// guardAlarms are about the guard, and the ways to other hosts.
func (n *Node) guardAlarms(as *alarm.List, view *state.View, guard vip.State) {
	if !guard.Connected {
		as.Critical("guard_down", "", "`systemctl status skein-guard` on that host, or guard.log in its data_dir, says why", "the guard does not run, so this node cannot hold an address: %s", guard.Problem)
	} else if n.conf.Role == config.Balancer && len(view.Scope.VIPs) > 0 && guard.Gate != "" && guard.Gate != "nftables" {
		as.Warning("arp_gate_missing", "", "`modprobe nf_tables` on this host", "the ARP gate does not work, so this host would answer for an address for up to 3 s after its guard hangs: %s", guard.Gate)
	}
	if a := n.lacks.Get(); a.IsValid() {
		as.Warning("advertise_address_missing", "", "give this host the address, or correct advertise in node.hcl; the node waits for the address",
			"other nodes cannot reach this one: %v (advertise) is not an address of this host", a)
	}
	*as = append(*as, n.linkAlarms(guard)...)
	*as = append(*as, n.reachAlarms(time.Now(), n.cluster.Reaches().Get())...)
	*as = append(*as, cutAlarms(n.conf.Name, view, guard.Held, n.reach.Get())...)
}

// vipAlarms are about addresses and who has them.
func (n *Node) vipAlarms(as *alarm.List, view *state.View, guard vip.State) {
	for _, name := range slices.Sorted(maps.Keys(guard.Routers)) {
		r := guard.Routers[name]
		if r.Differs != "" {
			as.Critical("vrrp_addresses_differ", name, "configure the same addresses on both, link-local ones included. Until then the other router ignores this node and keeps the address",
				"vip %s: another router of its VRRP group has other addresses: %s", name, r.Differs)
		}
		if _, here := guard.Held[name]; !here || r.State == "active" {
			continue
		}
		hint := "`skein vip explain " + name + "` gives the reason"
		if r.Active != "" {
			hint += "; the address comes here when that router stops"
		}
		as.Warning("vrrp_not_active", name, hint, "vip %s is not on this node's link: %v", name, r)
	}
	if why := n.handing.Get(); why != "" && len(view.Scope.VIPs) > 0 {
		as.Warning("handover_unavailable", "", "`modprobe nf_tables` on this host, then restart the agent; the kernel needs nftables' netdev family",
			"established connections do not survive when an address moves here: %s", why)
	}
	for _, a := range n.strays.Get() {
		as.Critical("address_stray", a, "remove it with `ip addr del`, and from the program or file that adds it, for example keepalived or the network configuration. Otherwise two hosts answer for the address when skein stops here",
			"%s is on an interface of this host, which is not its holder", a)
	}
	for _, c := range guard.Conflicts {
		if c.Stranger {
			as.Critical("address_conflict", c.Address.String(), "find the machine with that MAC and remove the address there", "a machine that is not a node uses a virtual address: %v", c)
		}
	}
	if n.cluster.Leadership().Get().Self {
		flapping := n.flapping.Get()
		for _, name := range slices.Sorted(maps.Keys(flapping)) {
			if _, member := view.Node(name); !member {
				continue // it was removed meanwhile
			}
			as.Warning("node_flapping", name, "read the logs of its agent and its guard for the reason: `journalctl -u skein -u skein-guard` on that host", "%s was lost %d times within %v: it gets addresses only when no other node can, until %s",
				name, flapLosses, flapWindow, flapping[name].Format(time.TimeOnly))
		}
	}
}

// diskCause is why a disk failed, without what that means for the node.
func diskCause(err error) string {
	return strings.TrimPrefix(err.Error(), cluster.ErrDisk.Error()+": ")
}

// diskHint is what to do about a write that failed. A disk that is full or read-only has lost nothing.
func diskHint(node string, err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "free space there, then restart the agent; nothing is lost"
	case errors.Is(err, syscall.EROFS):
		return "the file system became read-only, usually after a disk error: see `dmesg`. Mount it writable again, then restart the agent"
	}
	return "repair the disk, then restart the agent. If the data is lost: `skein node remove " + node + "` on another node and join again"
}

// twinFor is for how long another host that has shown itself as this node is worth an alarm: it comes back as soon as somebody starts it.
const twinFor = 10 * time.Minute

// slowDiskFor is for how long a slow write is worth an alarm.
const slowDiskFor = 10 * time.Minute

// slowDiskAlarms are about a disk that would hold up a fail-over, or just has.
func slowDiskAlarms(node string, now time.Time, slow cluster.SlowWrite) []api.Alarm {
	if slow.Took == 0 || now.Sub(slow.At) >= slowDiskFor {
		return nil
	}
	return []api.Alarm{{
		Code: "disk_slow", Severity: api.Warning, Node: node,
		What: fmt.Sprintf("a write to the log took %v, %v ago: the disk is slow, and a failover waits for three to five writes", slow.Took.Round(time.Millisecond), now.Sub(slow.At).Round(time.Second)),
		Hint: "find out what else writes to that disk, for example with `iotop`, or give data_dir a disk of its own",
	}}
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
