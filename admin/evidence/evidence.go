// Package evidence gathers what a question to others needs to say of a host and of this process: kernel and limits, addresses, routes and rules, and
// what the process is doing.
//
// It changes nothing and knows nothing of skein but the names of its own tables. The one rule: everything has a bound in size and time, and what
// cannot be had is named in its place.
//
// It is not meant for other programs.
package evidence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
)

// File is one text, or why it could not be had.
type File struct {
	Name string // with its directory: "host/routes.txt"
	Text []byte
	Err  error
}

// Bounds of what is gathered.
const (
	MaxFile     = 2 << 20
	programTime = 3 * time.Second
)

// Cut is text without what goes beyond MaxFile. Of a log the end counts, of anything else the beginning.
func Cut(text []byte, end bool) []byte {
	switch {
	case len(text) <= MaxFile:
		return text
	case end:
		return text[len(text)-MaxFile:]
	}
	return append(slices.Clip(text[:MaxFile]), "\n(cut here)\n"...)
}

// LeakFile lists the goroutines that wait for a channel or a lock that nothing else can reach.
const LeakFile = "process/goroutine-leaks.txt"

// Process returns what this process does: its goroutines, those that have leaked, its heap as pprof
// reads it, its limits and its state. The search for leaks costs one garbage collection.
func Process() []File {
	var goroutines, heap, leaks bytes.Buffer
	errs := []error{
		pprof.Lookup("goroutine").WriteTo(&goroutines, 2),
		pprof.Lookup("heap").WriteTo(&heap, 0),
		pprof.Lookup("goroutineleak").WriteTo(&leaks, 1),
	}
	return []File{
		{"process/goroutines.txt", Cut(goroutines.Bytes(), false), errs[0]},
		{LeakFile, Cut(leaks.Bytes(), false), errs[2]},
		{"process/heap.pb.gz", heap.Bytes(), errs[1]},
		read("process/limits.txt", "/proc/self/limits"),
		read("process/status.txt", "/proc/self/status"),
		read("process/cgroup.txt", "/proc/self/cgroup"),
	}
}

// settings are those of the kernel that matter to a balancer, as patterns below /proc/sys.
var settings = []string{
	"fs/file-max", "fs/file-nr", "fs/nr_open", "kernel/osrelease", "kernel/version", "kernel/sched_rt_runtime_us",
	"net/core/somaxconn", "net/core/netdev_max_backlog", "net/core/rmem_max", "net/core/wmem_max", "net/core/default_qdisc",
	"net/ipv4/ip_forward", "net/ipv4/ip_local_port_range", "net/ipv4/ip_nonlocal_bind", "net/ipv4/ip_unprivileged_port_start", "net/ipv4/tcp_*",
	"net/ipv4/conf/*/arp_*", "net/ipv4/conf/*/rp_filter", "net/ipv4/conf/*/promote_secondaries", "net/ipv4/neigh/default/gc_thresh*",
	"net/ipv6/conf/*/disable_ipv6", "net/ipv6/conf/*/accept_dad", "net/ipv6/ip_nonlocal_bind", "net/netfilter/nf_conntrack_max", "net/netfilter/nf_conntrack_count",
}

// Host says how the host is set up, as far as a balancer depends on it. tables are the tables of nftables that are shown, as in "netdev skein-vip".
func Host(ctx context.Context, tables ...string) []File {
	files := []File{
		{Name: "host/sysctl.txt", Text: sysctls()},
		read("host/os-release.txt", "/etc/os-release"),
		read("host/memory.txt", "/proc/meminfo"),
		read("host/load.txt", "/proc/loadavg"),
		read("host/pressure-cpu.txt", "/proc/pressure/cpu"),
		read("host/sockets.txt", "/proc/net/sockstat"),
		read("host/network-errors.txt", "/proc/net/netstat"),
		addresses(),
		run(ctx, "host/routes.txt", "ip", "route", "show", "table", "all"),
		run(ctx, "host/rules.txt", "ip", "rule"),
		run(ctx, "host/neighbours.txt", "ip", "neighbour"),
	}
	if files[8].Err != nil { // without that program, as the kernel has them
		files[8] = read("host/routes.txt", "/proc/net/route")
	}
	for _, t := range tables {
		words := strings.Fields(t)
		files = append(files, run(ctx, "host/nft-"+words[len(words)-1]+".txt", "nft", append([]string{"list", "table"}, words...)...))
	}
	return files
}

func sysctls() []byte {
	var b bytes.Buffer
	for _, pattern := range settings {
		found, _ := filepath.Glob("/proc/sys/" + pattern)
		for _, path := range found {
			value, err := os.ReadFile(path)
			if err != nil || strings.HasSuffix(path, "fastopen_key") {
				continue
			}
			fmt.Fprintf(&b, "%s = %s\n", strings.ReplaceAll(strings.TrimPrefix(path, "/proc/sys/"), "/", "."), strings.Join(strings.Fields(string(value)), " "))
			if b.Len() > MaxFile {
				return b.Bytes()
			}
		}
	}
	return b.Bytes()
}

func addresses() File {
	var b bytes.Buffer
	links, err := net.Interfaces()
	for _, l := range links {
		fmt.Fprintf(&b, "%d: %s mtu %d %s %s\n", l.Index, l.Name, l.MTU, l.Flags, l.HardwareAddr)
		all, err := l.Addrs()
		if err != nil {
			fmt.Fprintf(&b, "   %v\n", err)
		}
		for _, a := range all {
			fmt.Fprintf(&b, "   %s\n", a)
		}
	}
	return File{"host/addresses.txt", Cut(b.Bytes(), false), err}
}

func read(name, path string) File {
	text, err := os.ReadFile(path)
	return File{name, Cut(text, false), err}
}

// run is what a program says that does nothing but show something.
func run(ctx context.Context, name, program string, args ...string) File {
	ctx, cancel := context.WithTimeout(ctx, programTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = time.Second
	var out, said head
	cmd.Stdout, cmd.Stderr = &out, &said
	err := cmd.Run()
	if err != nil {
		if why, _, _ := strings.Cut(strings.TrimSpace(string(said)), "\n"); why != "" {
			err = errors.New(why[:min(len(why), 500)])
		}
		err = fmt.Errorf("%s %s: %w", program, strings.Join(args, " "), err)
	}
	return File{name, Cut(out, false), err}
}

// head keeps the beginning of what is written to it: a little more than is shown, so that it can be seen that there was more.
type head []byte

func (h *head) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), MaxFile+1-len(*h))]...)
	return len(p), nil
}
