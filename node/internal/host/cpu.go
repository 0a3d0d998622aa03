package host

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"
)

// CPU measures how long programs wait for a processor. Any goroutine may use it.
type CPU struct {
	Root fs.FS // of the host; nil measures nothing

	mu sync.Mutex
	// mu guards the following.
	at            time.Time
	stolen, total uint64 // in ticks, at that time
	percent       int
}

// WaitPercent returns the share of the last seconds in which skein could not run: because of other
// programs, a quota, or a hypervisor that has given the processors to other guests.
func (c *CPU) WaitPercent(now time.Time) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Root == nil || now.Sub(c.at) < 2*time.Second {
		return c.percent
	}
	stolen, total := c.ticks()
	c.percent = c.pressure()
	if c.total > 0 && total > c.total && stolen >= c.stolen {
		c.percent = max(c.percent, int(100*(stolen-c.stolen)/(total-c.total)))
	}
	c.at, c.stolen, c.total = now, stolen, total
	return c.percent
}

// read returns "" for a file that this kernel or container lacks.
func (c *CPU) read(name string) string {
	text, _ := fs.ReadFile(c.Root, name)
	return string(text)
}

// pressure reads the kernel's average of ten seconds. That of the service also shows its quota.
func (c *CPU) pressure() int {
	_, group, _ := strings.Cut(c.read("proc/self/cgroup"), "0::")
	for _, name := range []string{path.Join("sys/fs/cgroup", strings.TrimSpace(group), "cpu.pressure"), "proc/pressure/cpu"} {
		var share float64
		if _, err := fmt.Sscanf(c.read(name), "some avg10=%f", &share); err == nil {
			return int(share)
		}
	}
	return 0
}

// ticks reads the first line of /proc/stat. Steal time is its eighth number, and the numbers after
// that are parts of the earlier ones.
func (c *CPU) ticks() (stolen, total uint64) {
	line, _, _ := strings.Cut(c.read("proc/stat"), "\n")
	fields := strings.Fields(line)
	if len(fields) < 9 {
		return 0, 0
	}
	for _, field := range fields[1:9] {
		stolen, _ = strconv.ParseUint(field, 10, 64) // Anything else counts as zero.
		total += stolen
	}
	return stolen, total
}
