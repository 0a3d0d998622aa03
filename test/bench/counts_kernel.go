package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// countedMetrics is where skein tells its allocations. One proxy runs at a time.
const countedMetrics = "127.0.0.1:8499"

func withMetrics(p *peer) *peer {
	if !isSkein(p) {
		return p
	}
	return wrapped(p, nil, []string{"--metrics", countedMetrics})
}

// countInKernel returns what the running proxy p has done during job, which returns its number of
// requests. The instructions are NaN unless the processor counts them.
func countInKernel(s *stage, p *peer, job func() (float64, error)) (t tally, err error) {
	pids, err := tree(s.running[p.name].cmd.Process.Pid)
	if err != nil {
		return t, err
	}
	before, err := readCounters(p, pids)
	if err != nil {
		return t, err
	}
	events, err := perfStat(pids, func() (err error) { t.requests, err = job(); return err })
	if err != nil {
		return t, err
	}
	after, err := readCounters(p, pids)
	for k := range kinds {
		t.counts[k] = after[k] - before[k]
	}
	t.counts[systemCalls], t.counts[instructions] = events[0], events[1]
	return t, err
}

// perfStat returns the system calls and the instructions in user space of some processes during
// job. A count that perf does not support is NaN.
func perfStat(pids []int, job func() error) ([]float64, error) {
	var list []string
	for _, pid := range pids {
		list = append(list, strconv.Itoa(pid))
	}
	// perf counts while its command runs, which is from the first line to the end of its input.
	cmd := exec.Command("perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter,instructions:u", "-p", strings.Join(list, ","), "sh", "-c", "echo; cat")
	var said bytes.Buffer
	cmd.Stderr = &said
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		return nil, fmt.Errorf("start perf: %w", err)
	}
	_, err := bufio.NewReader(out).ReadString('\n')
	if err == nil {
		err = job()
	}
	if failed := errors.Join(in.Close(), cmd.Wait()); failed != nil {
		return nil, fmt.Errorf("count with perf, which needs root: %w: %s", failed, &said)
	}
	var events []float64
	for line := range strings.Lines(said.String()) {
		if text, _, is := strings.Cut(line, ",,"); is {
			n, notCounted := strconv.ParseFloat(text, 64)
			if notCounted != nil {
				n = math.NaN()
			}
			events = append(events, n)
		}
	}
	if err == nil && len(events) != 2 {
		err = fmt.Errorf("perf has not printed two counts: %s", &said)
	}
	return events, err
}

// readCounters returns the sums that need no perf. The packets are all of this network namespace:
// those of the proxy, and those that its clients and servers send to it.
func readCounters(p *peer, pids []int) (c counts, err error) {
	c[allocations] = math.NaN()
	if isSkein(p) {
		if c[allocations], err = mallocs(http.DefaultClient, countedMetrics); err != nil {
			return c, err
		}
	}
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		for _, status := range threads {
			var sleeps float64
			_, rest, _ := strings.Cut(text(status), "\nvoluntary_ctxt_switches:")
			if _, err := fmt.Sscan(rest, &sleeps); err == nil { // Otherwise the thread has ended.
				c[wakeUps] += sleeps
			}
		}
	}
	snmp, err := os.ReadFile("/proc/net/snmp")
	if err != nil {
		return c, err
	}
	lines := strings.Split(string(snmp), "\n") // The first two have the names and the values of IP.
	c[packets], err = strconv.ParseFloat(strings.Fields(lines[1])[slices.Index(strings.Fields(lines[0]), "InReceives")], 64)
	return c, err
}

// mallocs returns how many objects the skein with the metrics at addr has allocated.
func mallocs(client *http.Client, addr string) (count float64, err error) {
	response, err := client.Get("http://" + addr + "/metrics")
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(response.Body)
	_, value, _ := strings.Cut(string(text), "\ngo_memstats_mallocs_total ")
	_, missing := fmt.Sscan(value, &count)
	return count, errors.Join(err, missing, response.Body.Close())
}
