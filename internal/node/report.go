package node

import (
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
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/internal/node/dataplane"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// report is what this node observes, for `skein status` on any node. It never waits.
func (n *Node) report() api.NodeReport {
	view, guard, running := n.machine.Views().Get(), n.guard.State().Get(), n.plane.Running().Get()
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
		HostUnfit: n.checks.Unfit(),
		Penalty:   n.checks.Penalty(),
		Log:       n.reportLog(),
		Tables:    dataplane.TableReports(n.machine.Tables()),
		Parked:    n.drain.Status(guard).Parked,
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
	traffic := n.plane.Status(view.Config)
	r.Frontends, r.Backends, r.Servers, r.Blocked = traffic.Frontends, traffic.Backends, traffic.Servers, traffic.Blocked
	r.Absent, r.Short, r.Revision.Lacks = traffic.Absent, traffic.ShortVIPs, traffic.MissingPages
	r.Alarms = n.alarms(view, guard, traffic.Alarms, disk)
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
			Name: name, Alive: p.Alive, Fit: p.Fit, Holds: slices.Clone(p.Held), AgeMs: age, Connections: n.drain.PeerConnections(name), RTTUs: p.RTT.Microseconds(), Links: reportLinks(p.Links),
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

// alarms are what needs a human on this node, with the next command to type.
func (n *Node) alarms(view *state.View, guard vip.State, traffic []api.Alarm, disk error) []api.Alarm {
	as := &alarm.List{}
	n.logAlarms(as, view, guard, disk)
	*as = append(*as, traffic...)
	n.serviceAlarms(as)
	n.guardAlarms(as, view, guard)
	n.vipAlarms(as, view, guard)
	vrrpAuthAlarms(as, guard)
	n.hostAlarms(as)
	*as = append(*as, n.announce.Status()...)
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
func (n *Node) serviceAlarms(as *alarm.List) {
	if f := n.onDisk.Get().Failed; f != nil {
		went := "continued"
		if f.Restarted {
			went = "was restarted"
		}
		as.Warning("upgrade_failed", "", "correct the cause, then `skein node upgrade "+n.conf.Name+"`", "the upgrade to %s failed, and %s %s: %s", f.Version, n.version, went, f.Why)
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
	*as = append(*as, n.drain.Status(guard).Alarms...)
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
