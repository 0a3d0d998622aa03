//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// limitCPU gives a process and its later children quota of CPU time in every second, as CPUQuota
// does for a systemd service. When that is used up, they stand still until the second is over.
func (s *stage) limitCPU(pid int, quota time.Duration) {
	s.t.Helper()
	if os.Getuid() != 0 {
		s.t.Skip("a control group needs root")
	}
	root := "/sys/fs/cgroup"
	limits := [][2]string{{"cpu.max", fmt.Sprint(quota.Microseconds(), " 1000000")}}
	if _, err := os.Stat(root + "/cpu/cpu.cfs_quota_us"); err == nil {
		root += "/cpu"
		limits = [][2]string{{"cpu.cfs_period_us", "1000000"}, {"cpu.cfs_quota_us", fmt.Sprint(quota.Microseconds())}}
	}
	group, err := os.MkdirTemp(root, "skein-lab-")
	s.must(err)
	t := s.t
	t.Cleanup(func() {
		pids, _ := os.ReadFile(filepath.Join(group, "cgroup.procs"))
		for pid := range strings.FieldsSeq(string(pids)) {
			os.WriteFile(filepath.Join(root, "cgroup.procs"), []byte(pid), 0) // It may have ended.
		}
		if err := os.Remove(group); err != nil {
			t.Error(err)
		}
	})
	for _, l := range append(limits, [2]string{"cgroup.procs", strconv.Itoa(pid)}) {
		s.must(os.WriteFile(filepath.Join(group, l[0]), []byte(l[1]), 0))
	}
}

// The holder has enough CPU time for its traffic, but not for starting a second process beside it.
// Its guard took the stalls for a hang, released the address, and all connections were reset.
func TestAnUpgradeOnASlowHostLosesNothing(t *testing.T) {
	alone(t)
	s := newCluster(t, webOf, echoOf)
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, s.config(), "no traffic yet"))
	s.held()
	s.whole()
	holder, epoch := s.holding(), s.epoch()
	var streams []*lab.Stream
	for range 10 {
		st := &lab.Stream{Target: netip.AddrPortFrom(vip, tcpPort), Every: 500 * time.Millisecond}
		s.background("a stream", func(ctx context.Context) error { return st.Run(ctx, s.client) })
		s.until("the stream flows", func() bool { return st.Report().Echoed > 0 })
		streams = append(streams, st)
	}
	s.limitCPU(holder.Agent().Pid, 30*time.Millisecond)
	s.skein(holder, "node", "upgrade", holder.Name)
	s.whole()
	if now := s.epoch(); now != epoch || s.holder() != holder.Name {
		t.Fatalf("the address went from %s to %s (epoch %s, then %s)", holder.Name, s.holder(), epoch, now)
	}
	for _, st := range streams {
		before := st.Report().Echoed
		s.until("the stream still flows", func() bool { return st.Report().Echoed > before })
	}
}
