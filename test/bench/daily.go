package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// dailyRound is the length of a round. It contains each periodic task of an idle node.
const dailyRound = 5 * time.Second

// idleAllocationTime is for how long an idle agent's allocations are counted, at least. Go counts
// small objects only when their span is full, so each reading is off by a few thousand.
const idleAllocationTime = 2 * time.Minute

// dailyLoad is the traffic of an ordinary day, far below saturation.
type dailyLoad struct {
	name string
	rate int    // requests a second
	dir  string // of the page
}

var dailyLoads = []dailyLoad{{"0", 0, ""}, {"100", 100, ""}, {"1000", 1000, ""}, {"4000", 4000, ""}, {"1000, files", 1000, staticPath}}

// dailyRow is what the active host of a pair has used at one rate.
type dailyRow struct {
	cpu, wakeUps, p50, p99 []float64 // by round; the first two are per second
	syscalls, allocations  float64   // per second

	began           time.Time
	allocatedBefore float64
}

// runDaily gives the pairs the same visitors by turns.
func runDaily(o options) error {
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	made.Length = dailyRound.String()
	pairs, stop, err := bootPairs(o, []*hostPair{
		{name: "HAProxy with keepalived", haproxy: o.haproxy},
		{name: "nginx with keepalived", nginx: o.nginx},
		{name: "skein", skein: o.skein},
		{name: "skein, failover after 3 s", skein: o.skein, head: `cluster { failover_after = "3s" }`},
	})
	defer stop()
	if err != nil {
		return err
	}
	settling, err := machineTime(func() error { time.Sleep(pairSettles); return nil })
	if err != nil {
		return err
	}
	var t table
	t.add("Counts are per request, and per second when idle. The ratio is that of the CPU time to HAProxy's, and for files to nginx's.\n\n")
	t.add("| requests a second | the active host | CPU, %% of a core | ratio | p50, us | p99, us | system calls | wake-ups | allocations |\n")
	t.add("|--:|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, l := range dailyLoads {
		if !o.rows.MatchString(l.name) {
			continue
		}
		pairs := pairs
		if l.dir == staticPath { // HAProxy serves no files.
			pairs = pairs[1:]
		}
		rows, err := measureDaily(pairs, l, o.rounds)
		if err != nil {
			return err
		}
		per := float64(max(1, l.rate))
		for i, r := range rows {
			t.add("| %s | %s | %.2f | %.2f | %s | %s | %.1f | %.1f | %s |\n", l.name, pairs[i].name,
				100*median(r.cpu), median(r.cpu)/median(rows[0].cpu), unlessZero(median(r.p50)), unlessZero(median(r.p99)),
				r.syscalls/per, median(r.wakeUps)/per, unlessZero(r.allocations/per))
		}
	}
	made.end([]float64{settling.others})
	return o.keep("daily.md", "An ordinary day", &t, made)
}

func unlessZero(figure float64) string {
	if figure == 0 {
		return ""
	}
	return fmt.Sprintf("%.0f", figure)
}

// measureDaily returns a row for each pair. Counting system calls slows them down, so that has a
// round of its own, which also warms the proxy up.
func measureDaily(pairs []*hostPair, l dailyLoad, rounds int) ([]dailyRow, error) {
	rows := make([]dailyRow, len(pairs))
	shown := newProgress(len(pairs) * (rounds + 1))
	defer shown.clear()
	for round := range rounds + 1 {
		for k := range pairs {
			i := (k + round) % len(pairs)
			shown.show("%s a second: %s", l.name, pairs[i].name)
			shown.done++
			measure := rows[i].time
			if round == 0 {
				measure = rows[i].count
			}
			if err := measure(pairs[i], l); err != nil {
				return nil, fmt.Errorf("%s at %s a second: %w", pairs[i].name, l.name, err)
			}
		}
	}
	for i := 0; l.rate == 0 && i < len(rows); i++ {
		time.Sleep(time.Until(rows[i].began.Add(idleAllocationTime)))
		if err := rows[i].countAllocations(pairs[i], time.Since(rows[i].began)); err != nil {
			return nil, fmt.Errorf("%s: %w", pairs[i].name, err)
		}
	}
	return rows, nil
}

func (r *dailyRow) time(p *hostPair, l dailyLoad) error {
	from, err := footprintOf(p)
	if err != nil {
		return err
	}
	start := time.Now()
	latency, visiting := p.visit(l)
	took := time.Since(start).Seconds()
	to, err := footprintOf(p)
	r.cpu = append(r.cpu, (to.cpuSeconds-from.cpuSeconds)/took)
	r.wakeUps = append(r.wakeUps, (to.wakeUps-from.wakeUps)/took)
	r.p50, r.p99 = append(r.p50, latency.P50), append(r.p99, latency.P99)
	return cmp.Or(visiting, err)
}

func (r *dailyRow) count(p *hostPair, l dailyLoad) error {
	if _, err := p.allocations(); err != nil { // The first reading fills caches.
		return err
	}
	first, err1 := p.allocations() // Reading the metrics allocates too, so that is measured first.
	from, err2 := p.allocations()
	r.allocatedBefore, r.began = from+(from-first), time.Now()
	visited := make(chan error, 1)
	go func() {
		_, err := p.visit(l)
		visited <- err
	}()
	calls, counting := p.syscalls()
	r.syscalls = calls / dailyRound.Seconds()
	if err := errors.Join(err1, err2, counting, <-visited); err != nil || l.rate == 0 {
		return err
	}
	return r.countAllocations(p, dailyRound)
}

// countAllocations ends the count that r.count has begun.
func (r *dailyRow) countAllocations(p *hostPair, took time.Duration) error {
	to, err := p.allocations()
	r.allocations = (to - r.allocatedBefore) / took.Seconds()
	return err
}

// visitLatency is the output of the role "visitors", in microseconds.
type visitLatency struct{ P50, P99 float64 }

// visit runs a round of visitors on the pair's client.
func (p *hostPair) visit(l dailyLoad) (latency visitLatency, err error) {
	out, err := p.client.Output(context.Background(), "/proc/self/exe", "visitors", strconv.Itoa(l.rate), l.dir)
	if err != nil {
		return latency, err
	}
	err = json.Unmarshal([]byte(out), &latency)
	return latency, err
}

// playVisitors is the role "visitors". Its arguments are those of a dailyLoad.
func playVisitors(args []string) error {
	rate, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	toVIP := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, spreadVIP.String()+":443")
	}
	all, err := visitors{rate, args[1], dailyRound, toVIP}.run()
	if err != nil {
		return err
	}
	var latency visitLatency
	if len(all) > 0 {
		latency = visitLatency{median(all), quantile(all, .99)}
	}
	return json.NewEncoder(os.Stdout).Encode(latency)
}

// syscalls counts the system calls of the active host for a round.
func (p *hostPair) syscalls() (float64, error) {
	pids, err := p.processes()
	if err != nil {
		return 0, err
	}
	var list []string
	for _, pid := range pids {
		list = append(list, strconv.Itoa(pid))
	}
	out, err := exec.Command("perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", strings.Join(list, ","),
		"sleep", fmt.Sprint(dailyRound.Seconds())).CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("count system calls with perf: %w: %s", err, out)
	}
	count, _, _ := strings.Cut(string(out), ",")
	return strconv.ParseFloat(count, 64)
}

// allocations returns how many objects the active agent has allocated, or 0 for another proxy.
func (p *hostPair) allocations() (count float64, err error) {
	if p.skein == "" {
		return 0, nil
	}
	client := http.Client{Timeout: dailyRound, Transport: &http.Transport{DialContext: p.holder.Dial, DisableKeepAlives: true}}
	return mallocs(&client, pairMetrics)
}
