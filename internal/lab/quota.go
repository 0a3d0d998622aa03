package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// LimitCPU gives a process and its later children quota of CPU time in every period, as CPUQuota
// does for a systemd service. It needs root. The returned function removes the limit.
func LimitCPU(pid int, quota, period time.Duration) (remove func() error, err error) {
	root := "/sys/fs/cgroup"
	limits := [][2]string{{"cpu.max", fmt.Sprint(quota.Microseconds(), period.Microseconds())}}
	if _, err := os.Stat(root + "/cpu/cpu.cfs_quota_us"); err == nil {
		root += "/cpu"
		limits = [][2]string{{"cpu.cfs_period_us", fmt.Sprint(period.Microseconds())}, {"cpu.cfs_quota_us", fmt.Sprint(quota.Microseconds())}}
	}
	group, err := os.MkdirTemp(root, "skein-lab-")
	if err != nil {
		return nil, fmt.Errorf("make a control group: %w", err)
	}
	remove = func() error {
		pids, _ := os.ReadFile(filepath.Join(group, "cgroup.procs"))
		for pid := range strings.FieldsSeq(string(pids)) {
			_ = os.WriteFile(filepath.Join(root, "cgroup.procs"), []byte(pid), 0) // It may have ended.
		}
		return os.Remove(group)
	}
	for _, l := range append(limits, [2]string{"cgroup.procs", strconv.Itoa(pid)}) {
		if err := os.WriteFile(filepath.Join(group, l[0]), []byte(l[1]), 0); err != nil {
			return nil, errors.Join(fmt.Errorf("limit the CPU time: %w", err), remove())
		}
	}
	return remove, nil
}
