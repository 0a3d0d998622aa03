package node

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/base/release"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// spaceLow is how little room on the log's file system is worth an alarm: a snapshot is written beside the former one, and the log goes on
// meanwhile.
const spaceLow = 64 << 20

// room is how many bytes can still be written below dir; not known when the file system can't tell.
func room(dir string) (free uint64, known bool) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil || fs.Blocks == 0 {
		return 0, false
	}
	return fs.Bavail * uint64(fs.Bsize), true
}

// spaceAlarms are about a disk that is nearly full. Once it is, the node acknowledges nothing any more.
func spaceAlarms(dir string, room func(dir string) (uint64, bool)) fact.Set {
	free, known := room(dir)
	if !known || free >= spaceLow {
		return nil
	}
	return fact.Set{{
		Kind: fact.DiskNearlyFull,
		What: fmt.Sprintf("disk almost full: %.1f MiB free for %s; once it is full, this node cannot store changes", float64(free)/(1<<20), dir),
		Hint: "free space there (`du -xsh " + dir + "/..` shows what data_dir uses), or give data_dir a file system of its own",
	}}
}

// hostFacts are about this node's disk, and the checks of its host.
func (n *Node) hostFacts() (facts fact.Set) {
	if err := n.cluster.Disk().Get(); err != nil {
		f := facts.Add(fact.DiskFailed, "", diskHint(n.conf.Name, err), "disk failure: this node cannot commit changes: %s", diskCause(err))
		f.Cause = diskCause(err)
	}
	if n.cluster.Pace().Get().Hangs {
		facts.Add(fact.DiskHangs, "", "see `dmesg` on that host, and the storage behind "+n.conf.DataDir+"; the alarm clears when the write completes",
			"disk I/O is stalled: this node cannot commit changes")
	}
	for name, why := range n.checks.Failing {
		f := facts.Add(fact.HostUnfit, name, "fix what the check tests; the node then recovers automatically. Meanwhile its VIPs fail over to a healthy node, if there is one",
			"this host is unhealthy: %s: %s", name, why)
		f.Cause = name + ": " + why
	}
	return facts
}

// logAlarms are about this node's part in the log, and its disk.
func (n *Node) logAlarms(as *fact.Set, view *state.View, guard vip.State) {
	if n.opts.Config.Name != n.conf.Name {
		as.Add(fact.NodeRenamed, "", fmt.Sprintf("write name = %q in node.hcl. To give the node another name: `skein node remove %s` on another node, stop the agent here, move %s away, and join again", n.conf.Name, n.conf.Name, ClusterDir(n.conf)),
			"node.hcl renames this node to %s, which is ignored: its cluster name is %s", n.opts.Config.Name, n.conf.Name)
	}
	*as = append(*as, spaceAlarms(ClusterDir(n.conf), room)...)
	if t := n.cluster.Twin(); !t.At.IsZero() && time.Since(t.At) < twinFor {
		as.Add(fact.NodeCloned, "", "stop the agent at "+t.Addr.Addr().String()+". To make that host a separate node: change name in its node.hcl, move its cluster directory away, and "+n.joinStep(),
			"duplicate node identity %s: %v is a clone of this host", n.conf.Name, t.Addr.Addr())
	}
	if n.cluster.Blank() && n.cluster.Leadership().Get().Leader == "" {
		as.Add(fact.LogEmpty, "", "start the other nodes; if there are none, or they are lost, `skein cluster takeover` on a node that has its data or a snapshot. Without any, stop skein and move "+ClusterDir(n.conf)+" away",
			"this node has no cluster state, and is waiting for a peer to send it")
	} else if n.cluster.Blank() {
		as.Add(fact.LogEmpty, "", "wait for it to catch up; if this persists, start the other nodes and check 7940/tcp to them",
			"joining %s; this node serves once it has caught up", n.cluster.Leadership().Get().Leader)
	}
	if s := guard.Superseded; s != nil {
		as.Add(fact.NodeSuperseded, "", "join it again: stop its agent, move "+ClusterDir(n.conf)+" away, and "+n.joinStep(), "the cluster was recovered without this node, as %s reports (generation %d, here %d)",
			s.By, s.Generation, view.Cluster.Generation)
	}
	if err := n.outdated(); errors.Is(err, cluster.ErrForked) {
		as.Add(fact.LogDiverged, "", fmt.Sprintf("`skein show > FILE` on %s saves its configuration, of revision %d. If that is the right one, apply it on another node. Then remove %s from the cluster and join it again", n.conf.Name, view.Revision.Number, n.conf.Name),
			"the nodes' Raft logs have diverged: %v", err)
	} else if err != nil {
		f := as.Add(fact.VersionTooOld, "", "install a newer version there, then `skein node upgrade "+n.conf.Name+"`; nothing is lost", "this version of skein is too old to apply the cluster's newest changes: %v", err)
		f.Cause = err.Error()
	}
}

// floorAlarms are about peers that are too old for this version. A restart of the service passes no
// check of an upgrade, so only gossip shows them.
func floorAlarms(members []cluster.Member) (as fact.Set) {
	for _, m := range members {
		if version := failover.ReadSummary(m.Meta).Version; m.Alive && release.BelowFloor(version) {
			as.Add(fact.PeerVersionUnsupported, m.Name,
				"install this version on "+m.Name+", then run `systemctl restart skein-guard skein` there",
				"%s runs %s, and this version shares a cluster only with %s or later, so changes and failovers may fail", m.Name, version, release.Floor)
		}
	}
	return as
}

// serviceAlarms are about what this node runs.
func (n *Node) serviceAlarms(as *fact.Set) {
	if err := n.local.admin.Get().err; err != nil {
		as.Add(fact.AdminPortClosed, "", "free the port (skein retries automatically), or change admin in node.hcl and run `skein reload` there", "the admin port is not open: %v", err)
	}
	if err := n.local.metrics.Get().err; err != nil {
		as.Add(fact.MetricsPortClosed, "", "free the port (skein retries automatically), or change metrics in node.hcl and run `skein reload` there", "the metrics port is not open: %v", err)
	}
	if l := n.reportLog(); l != nil && l.Problem != "" {
		as.Add(fact.AgentLogFailed, "", "restart the program that reads the agent's standard error, for example `systemctl restart systemd-journald`",
			"cannot write the agent's log: %s; %d lines lost", l.Problem, l.Dropped)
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
		return "free space there: the node recovers automatically, and nothing is lost"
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
func slowDiskAlarms(now time.Time, slow cluster.SlowWrite) fact.Set {
	if slow.Took == 0 || now.Sub(slow.At) >= slowDiskFor {
		return nil
	}
	return fact.Set{{
		Kind: fact.DiskSlow,
		What: fmt.Sprintf("slow disk: a Raft log write took %v (%v ago), which delays changes", slow.Took.Round(time.Millisecond), now.Sub(slow.At).Round(time.Second)),
		Hint: "find out what else writes to that disk, for example with `iotop`, or give data_dir a disk of its own",
	}}
}

func (n *Node) membersListed() bool { return len(n.local.file.Get().Members) > 0 }

// joinStep is how a host without data becomes a member.
func (n *Node) joinStep() string {
	if n.membersListed() {
		return "start it with its address in members"
	}
	return "run the `skein cluster join` that `skein cluster token` prints on a member"
}
