// Package memory tells how much memory this process may use.
package memory

import (
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// program is what the program's own pages and the guard take beside the budget.
const program = 56 << 20

// leastBudget is the smallest budget.
const leastBudget = 64 << 20

// Limit is the lowest limit of the host and of the cgroups of the process.
type Limit struct {
	bytes int64
	group string // This cgroup has the limit. It is empty if the host has.
}

// ReadLimit returns the current limit, which takes a few files to read.
func ReadLimit() Limit {
	root := os.DirFS("/")
	return lowestLimit(root, cgroupsOf(root))
}

// Budget returns what the process may allocate under the limit, and under its resource limit.
func (l Limit) Budget() int64 {
	var data unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_DATA, &data) == nil && data.Cur < uint64(l.bytes) {
		l.bytes = int64(data.Cur)
	}
	return max(leastBudget, l.bytes/4*3-program)
}

// Sockets returns the buffers of sockets that count against the limit. Only a cgroup of version 2
// counts them.
func (l Limit) Sockets() int64 {
	if l.group == "" {
		return 0
	}
	return max(0, field(os.DirFS("/"), path.Join(l.group, "memory.stat"), "sock"))
}

// cgroupsOf returns the directories of the process's cgroups for memory, with all their parents.
func cgroupsOf(root fs.FS) (dirs []string) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // Without it there is no cgroup.
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		top := "sys/fs/cgroup"
		switch {
		case len(fields) < 3:
			continue
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			top += "/memory"
		case fields[1] != "":
			continue
		}
		for dir := path.Clean("/" + fields[2]); ; dir = path.Dir(dir) {
			if dirs = append(dirs, path.Join(top, dir)); dir == "/" {
				break
			}
		}
	}
	return dirs
}

func lowestLimit(root fs.FS, groups []string) Limit {
	lowest := Limit{bytes: field(root, "proc/meminfo", "MemTotal:") << 10}
	if lowest.bytes <= 0 {
		lowest.bytes = math.MaxInt64
	}
	for _, dir := range groups {
		for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			if n := field(root, path.Join(dir, name), ""); n > 0 && n < lowest.bytes {
				lowest = Limit{n, dir}
			}
		}
	}
	return lowest
}

// field returns the number behind a word at the start of a line of a file, or -1.
func field(root fs.FS, name, word string) int64 {
	text, _ := fs.ReadFile(root, name) // A missing file sets no limit.
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if word != "" && (len(words) < 2 || words[0] != word) || len(words) == 0 {
			continue
		}
		if n, err := strconv.ParseInt(words[min(len(word), 1)], 10, 64); err == nil {
			return n
		}
	}
	return -1
}
