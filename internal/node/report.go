package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/internal/node/dataplane"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// report is what this node observes, for `skein status` on any node. It never waits.
func (n *Node) report() api.NodeReport {
	view, guard, running := n.machine.Views().Get(), n.guard.State().Get(), n.plane.Running().Get()
	disk := n.cluster.Disk().Get()
	f, drained := n.failover.Status(view, guard), n.drain.Status(guard)
	r := api.NodeReport{
		Page: n.pageURL(),
		Name: n.conf.Name, Version: n.version, Role: n.conf.Role.String(), At: time.Now(), StartedAt: n.started,
		PID: n.servingPID(), Program: n.onDisk.Get(), Level: n.level,
		Revision: api.RevisionReport{Committed: view.Revision.Number, Running: running.Revision, Error: running.Error},
		Raft:     n.reportRaft(), State: n.reportState(),
		Disk:  api.DiskReport{OK: disk == nil, FsyncMs: millis(n.cluster.Stats().Write.Max)},
		Guard: f.Guard, VIPs: f.VIPs, Peers: f.Peers, Flapping: f.Flapping, Returns: f.Returns,
		HostUnfit: n.checks.Unfit(),
		Penalty:   n.checks.Penalty(),
		Log:       n.reportLog(),
		Tables:    dataplane.TableReports(n.machine.Tables()),
		Parked:    drained.Parked,
	}
	for i := range r.Peers {
		r.Peers[i].Connections = n.drain.PeerConnections(r.Peers[i].Name)
	}
	if disk != nil {
		r.Disk.Error = diskCause(disk)
	}
	if err := n.outdated(); err != nil && !errors.Is(err, cluster.ErrForked) {
		r.Outdated = err.Error()
	}
	traffic := n.plane.Status(view.Config)
	r.Frontends, r.Backends, r.Servers, r.Blocked = traffic.Frontends, traffic.Backends, traffic.Servers, traffic.Blocked
	r.Absent, r.Short, r.Revision.Lacks = traffic.Absent, traffic.ShortVIPs, traffic.MissingPages
	var own alarm.List
	n.logAlarms(&own, view, guard, disk)
	n.serviceAlarms(&own)
	r.Alarms = slices.Concat(own, traffic.Alarms, f.Alarms, drained.Alarms, n.announce.Status())
	for i := range r.Alarms {
		r.Alarms[i].Node = n.conf.Name
	}
	return r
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
	for i, s := range n.notices {
		if why := s.Trouble(); why != "" {
			as.Warning("notify_failed", n.conf.Notify[i].Name, "correct the cause, or `notify` in node.hcl. The agent's log and `skein events` have the events that were not sent", "notify %s does not work: %s", n.conf.Notify[i].Name, why)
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

// leftBehindHint is how a node that was left behind comes back.
func leftBehindHint(by, dir string) string {
	return fmt.Sprintf("join it again: stop its agent, move %s away, type `skein cluster token` on %s, and the printed `skein cluster join` here", dir, by)
}
