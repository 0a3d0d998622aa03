package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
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
	return limit(pid, root, limits)
}

// LimitMemory has the kernel end a process that takes more than so many bytes from now on, as
// MemoryMax does for a systemd service. It is otherwise like LimitCPU.
func LimitMemory(pid int, bytes int64) (remove func() error, err error) {
	if _, err := os.Stat("/sys/fs/cgroup/memory/memory.limit_in_bytes"); err == nil {
		return limit(pid, "/sys/fs/cgroup/memory", [][2]string{{"memory.limit_in_bytes", fmt.Sprint(bytes)}})
	}
	return limit(pid, "/sys/fs/cgroup", [][2]string{{"memory.max", fmt.Sprint(bytes)}})
}

// limit moves a process into a new control group below root, whose files get these values.
func limit(pid int, root string, limits [][2]string) (remove func() error, err error) {
	group, err := os.MkdirTemp(root, "skein-lab-")
	if err != nil {
		return nil, fmt.Errorf("make a control group: %w", err)
	}
	remove = func() error {
		// A process that is exiting cannot be moved, and needs some periods of its quota to finish.
		for end := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
			pids, _ := os.ReadFile(filepath.Join(group, "cgroup.procs"))
			for pid := range strings.FieldsSeq(string(pids)) {
				_ = os.WriteFile(filepath.Join(root, "cgroup.procs"), []byte(pid), 0) // It may have ended.
			}
			if err := os.Remove(group); !errors.Is(err, syscall.EBUSY) || time.Now().After(end) {
				return err
			}
		}
	}
	// A process without root reads its limits there, as in the groups that systemd makes.
	if err := os.Chmod(group, 0o755); err != nil {
		return nil, errors.Join(err, remove())
	}
	for _, l := range append(limits, [2]string{"cgroup.procs", strconv.Itoa(pid)}) {
		if err := os.WriteFile(filepath.Join(group, l[0]), []byte(l[1]), 0); err != nil {
			return nil, errors.Join(fmt.Errorf("set up a control group: %w", err), remove())
		}
	}
	return remove, nil
}

// ShowCgroups lets the programs of h read their limits of memory. The host's own /sys lacks them.
func (h *Host) ShowCgroups() error {
	const dir = "/sys/fs/cgroup"
	_, notFirst := os.Stat(dir + "/memory/memory.limit_in_bytes")
	return h.ns().do(func() error {
		if there, _ := os.ReadDir(dir); len(there) > 0 {
			return nil // The host has no /sys of its own.
		}
		if notFirst != nil {
			return os.NewSyscallError("mount", unix.Mount("none", dir, "cgroup2", 0, ""))
		}
		return errors.Join(unix.Mount("none", dir, "tmpfs", 0, ""), os.Mkdir(dir+"/memory", 0o755),
			unix.Mount("none", dir+"/memory", "cgroup", 0, "memory"))
	})
}
