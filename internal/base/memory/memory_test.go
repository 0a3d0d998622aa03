package memory

import (
	"testing"
	"testing/fstest"
)

func TestTheLowestLimitCounts(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	for want, root := range map[int64]fstest.MapFS{
		4 << 30: {"proc/self/cgroup": file("0::/a\n"), "sys/fs/cgroup/a/memory.max": file("max\n")},
		1 << 30: {
			"proc/self/cgroup": file("0::/a/b\n"), "sys/fs/cgroup/a/b/memory.max": file("2147483648\n"),
			"sys/fs/cgroup/a/memory.high": file("1073741824\n"),
		},
		256 << 20: {"proc/self/cgroup": file("5:cpu:/\n4:memory:/docker/1\n"), "sys/fs/cgroup/memory/memory.limit_in_bytes": file("268435456\n")},
	} {
		root["proc/meminfo"] = file("MemTotal:        4194304 kB\nMemFree: 1 kB\n")
		if got := lowestLimit(root, cgroupsOf(root)).bytes; got != want {
			t.Errorf("got %d MiB, want %d", got>>20, want>>20)
		}
	}
}
