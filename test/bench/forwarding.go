package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/load"
)

// The kernel's forwarding runs in no process, so this benchmark measures the whole machine. A
// client, a cluster of three nodes, HAProxy and a server are hosts of a lab. The cost of a way to
// the server is what the machine uses for a request, above what it uses without a balancer.

// way is a way from the client to the server.
type way struct {
	name string
	at   netip.AddrPort
}

// forwardingCost is one cell of the result.
type forwardingCost struct {
	Row     string
	Way     string
	Share   spread
	PerSec  float64
	Errors  uint64
	samples []float64 // Each round has the microseconds of the whole machine for a request.
}

func runForwarding(o options) error {
	if !strings.Contains(text("/proc/self/uid_map"), "4294967295") { // An ordinary user is root only in a user namespace.
		return errors.New("-forwarding needs root, because it loads eBPF programs")
	}
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "skein-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	world, err := lab.New(slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer world.Close()
	world.Env = []string{"SKEIN_LONG_LEASES=1"} // The load leaves no processor free.
	client, ways, err := forwardingLab(world, dir, o.programs)
	if err != nil {
		return err
	}
	rest, err := machineTime(func() error { time.Sleep(2 * time.Second); return nil })
	if err != nil {
		return err
	}
	var t table
	var others []float64
	t.add("| row | way | requests/s | CPU of the machine, µs | added, as a share of HAProxy's | middle half of the rounds | errors |\n")
	t.add("|---|---|---|---|---|---|---|\n")
	for _, r := range rows() {
		if r.to != tcp && r.to != bulk || !o.rows.MatchString(r.title()) {
			continue
		}
		costs := make([]*forwardingCost, len(ways))
		for i, w := range ways {
			costs[i] = &forwardingCost{Row: r.title(), Way: w.name}
		}
		for round := range o.rounds * len(ways) {
			i := (round + round/len(ways)) % len(ways)
			j := load.Job{Addr: ways[i].at.String(), Want: r.want, Conns: r.conns, Close: r.close, For: o.length, Requests: [][]byte{[]byte(r.requests[0])}}
			var result load.Result
			used, err := machineTime(func() (err error) { result, err = loadFrom(client, j); return err })
			if err != nil {
				return fmt.Errorf("%s by %s: %w", r.title(), ways[i].name, err)
			}
			others = append(others, used.others)
			c := costs[i]
			c.samples = append(c.samples, (used.busy-used.wall*rest.busy/rest.wall)/float64(result.Requests)*1e6)
			c.PerSec += float64(result.Requests) / result.Seconds / float64(o.rounds)
			c.Errors += result.Errors
		}
		for _, c := range costs {
			c.Share = addedShare(c.samples, costs[0].samples, costs[1].samples)
			t.add("| %s | %s | %.0f | %.1f | %.2f | %.2f to %.2f | %d |\n",
				c.Row, c.Way, c.PerSec, median(c.samples), c.Share.Median, c.Share.Q1, c.Share.Q3, c.Errors)
		}
	}
	made.end(others)
	return o.keep("forwarding.md", "Forwarding in the kernel beside HAProxy", &t, made)
}

// addedShare compares within each round, because the speed of the machine changes between rounds.
func addedShare(costs, unbalanced, haproxy []float64) spread {
	shares := make([]float64, len(costs))
	for i, cost := range costs {
		shares[i] = (cost - unbalanced[i]) / (haproxy[i] - unbalanced[i])
	}
	return spreadOf(shares)
}

// forwardingLab starts all hosts. The first way has no balancer, and the second has HAProxy.
func forwardingLab(world *lab.World, dir string, with programs) (client *lab.Host, ways []way, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	skein, err := filepath.Abs(with.skein)
	if err != nil {
		return nil, nil, err
	}
	nodes, hosts := &fleet.Fleet{World: world, Binary: skein, Dir: dir}, map[string]*lab.Host{}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		if _, err := nodes.Add(name); err != nil {
			return nil, nil, err
		}
	}
	for _, name := range []string{"client", "haproxy", "server"} {
		h, err := world.AddHost(name)
		if err != nil {
			return nil, nil, err
		}
		hosts[name] = h
		for key, value := range map[string]string{"ip_local_port_range": "10000 65000", "tcp_tw_reuse": "1", "tcp_congestion_control": congestion} {
			if err := h.Sysctl("net.ipv4."+key, value); err != nil {
				return nil, nil, err
			}
		}
	}
	vip, server := netip.MustParseAddr("198.18.0.100"), netip.AddrPortFrom(hosts["server"].Addr, originPort)
	ways = []way{
		{"no balancer", server}, {"HAProxy", netip.AddrPortFrom(hosts["haproxy"].Addr, 80)},
		{"nat", netip.AddrPortFrom(vip, 80)}, {"direct", netip.AddrPortFrom(vip.Next(), originPort)},
	}
	text := fmt.Sprintf("vip \"public\" { address = [\"%v/24\", \"%v/24\"] }\nbackend \"b\" {\nserver \"s\" { address = \"%v\" }\n}\n", vip, vip.Next(), server)
	for _, w := range ways[2:] {
		text += fmt.Sprintf("frontend %q {\nbind = [\"%v\"]\ntcp = %d\nforwarding = %q\nbackend = \"b\"\n}\n", w.name, w.at.Addr(), w.at.Port(), w.name)
	}
	file, first := filepath.Join(dir, "haproxy.cfg"), nodes.Nodes()[0]
	err = os.WriteFile(file, fmt.Appendf(nil, "global\n nbthread 1\n maxconn 1000\nlisten l\n mode tcp\n option splice-auto\n"+
		" timeout connect 5s\n timeout client 1m\n timeout server 1m\n bind %v\n server s %v\n", ways[1].at, server), 0o644)
	for _, step := range []func() error{
		func() error {
			_, err := hosts["haproxy"].Start(lab.Command(with.haproxy, "-db", "-f", file))
			return err
		},
		func() error {
			_, err := hosts["server"].Start(lab.Command("/proc/self/exe", "origin", strconv.Itoa(originPort)))
			return err
		},
		func() error { return nodes.Boot(ctx, func(string, string) {}) },
		func() error { return first.Apply(ctx, text, "forwarding") },
		func() error { _, err := nodes.WaitWhole(ctx); return err },
		func() error {
			script, err := first.Skein(ctx, "server", "prepare", "b")
			if err == nil {
				_, err = hosts["server"].Output(ctx, "sh", "-ec", "PATH=$PATH:/usr/sbin\n"+script)
			}
			return err
		},
	} {
		if err == nil {
			err = step()
		}
	}
	return hosts["client"], ways, err
}

func loadFrom(h *lab.Host, j load.Job) (r load.Result, err error) {
	in, err := json.Marshal(j)
	if err != nil {
		return r, err
	}
	var out, problems bytes.Buffer
	cmd := lab.Command("/proc/self/exe", "load")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(in), &out, &problems
	p, err := h.Start(cmd)
	if err == nil {
		err = p.Err()
	}
	if err != nil {
		return r, fmt.Errorf("%w: %s", err, &problems)
	}
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.Requests == 0 {
		return r, errors.Join(err, fmt.Errorf("no request was answered: %s", &out))
	}
	return r, nil
}

// seconds are the length of a measurement, and the time that all processors have worked in it.
type seconds struct {
	wall, busy float64
	others     float64 // So many processors worked for programs outside the benchmark.
}

// machineTime subtracts the idle time, which the kernel measures. It only samples the busy time.
func machineTime(f func() error) (seconds, error) {
	unused := func() (sum float64) {
		fields := strings.Fields(text("/proc/stat"))
		for _, i := range []int{4, 5, 8} { // idle, waiting for a disk, taken by a hypervisor
			ticks, _ := strconv.ParseFloat(fields[i], 64)
			sum += ticks / 100
		}
		return sum
	}
	ownBefore, err := benchmarkTime()
	if err != nil {
		return seconds{}, err
	}
	began, before := time.Now(), unused()
	if err := f(); err != nil {
		return seconds{}, err
	}
	wall := time.Since(began).Seconds()
	worked := wall*float64(runtime.NumCPU()) - (unused() - before)
	own, err := benchmarkTime()
	return seconds{wall, worked, max(0, worked-(own-ownBefore)) / wall}, err
}

// benchmarkTime returns the CPU seconds of this process, its descendants and its ended children.
func benchmarkTime() (float64, error) {
	var ended unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_CHILDREN, &ended); err != nil {
		return 0, fmt.Errorf("read the CPU time of ended children: %w", err)
	}
	pids, err := tree(os.Getpid())
	if err != nil {
		return 0, err
	}
	sum := time.Duration(ended.Utime.Nano() + ended.Stime.Nano()).Seconds()
	for _, pid := range pids {
		used, err := load.CPUTime(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}
