package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/test/bench/load"
)

// pairSettles is how long the pairs run before they are measured.
const pairSettles = 30 * time.Second

// footprint is what the processes of a host have used so far, and hold now. With a disk of its own,
// the writes are those that the device has received, and otherwise those that the kernel charges.
type footprint struct{ cpuSeconds, wakeUps, writtenBytes, memoryKiB, anonymousKiB float64 }

// runPair measures the holders of several pairs at the same time. Only those that fill a sticky
// table have clients.
func runPair(o options) error {
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	made.Rounds, made.Length = 1, o.pair.String()
	const byVisitor = `sticky "table" { key = query["visitor"] }`
	pairs, stop, err := bootPairs(o, []*hostPair{
		{name: "skein", skein: o.skein, ownDisk: true},
		{name: "skein with an empty sticky table", skein: o.skein, ownDisk: true, site: `sticky "table" { key = client }`},
		{name: "skein with one new sticky entry a second", skein: o.skein, ownDisk: true, site: byVisitor, newVisitors: 1},
		{name: "skein with 100 of them", skein: o.skein, ownDisk: true, site: byVisitor, newVisitors: 100},
		{name: "HAProxy with keepalived at 0.03 s", haproxy: o.haproxy},
	})
	defer stop()
	if err != nil {
		return err
	}
	var marks [2][]footprint
	var machine seconds
	for i, pause := range []time.Duration{pairSettles, o.pair} {
		machine, err = machineTime(func() error {
			var all sync.WaitGroup
			failures := make([]error, len(pairs))
			for k, p := range pairs {
				all.Go(func() { failures[k] = p.sendNewVisitors(pause) })
			}
			all.Wait()
			return errors.Join(failures...)
		})
		if err != nil {
			return err
		}
		for _, p := range pairs {
			f, err := footprintOf(p)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			marks[i] = append(marks[i], f)
		}
	}
	var t table
	t.add("| the holder, over %v | CPU, %% of a core | memory, MiB | of it anonymous | written, MB a day |\n|---|--:|--:|--:|--:|\n", o.pair)
	for i, p := range pairs {
		from, to := marks[0][i], marks[1][i]
		cpu := to.cpuSeconds - from.cpuSeconds
		t.add("| %s | %.2f | %.0f | %.0f | %.0f |\n", p.name, 100*cpu/o.pair.Seconds(), to.memoryKiB/1024, to.anonymousKiB/1024,
			(to.writtenBytes-from.writtenBytes)*24/o.pair.Hours()/1e6)
	}
	made.end([]float64{machine.others})
	return o.keep("pair.md", "An idle pair", &t, made)
}

// sendNewVisitors sends requests with new keys at the pair's rate, and returns after d.
func (p *hostPair) sendNewVisitors(d time.Duration) error {
	t := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return p.client.Dial(ctx, network, netip.AddrPortFrom(spreadVIP, 443).String())
		},
	}
	defer t.CloseIdleConnections()
	begun := time.Now()
	for i := range p.newVisitors * int(d.Seconds()) {
		time.Sleep(time.Duration(i)*time.Second/time.Duration(p.newVisitors) - time.Since(begun))
		r, err := (&http.Client{Transport: t, Timeout: time.Minute}).Get("https://bench.example/b0?visitor=" + rand.Text())
		if err != nil {
			return err
		}
		r.Body.Close()
		if r.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: a visitor gets %s", p.name, r.Status)
		}
	}
	time.Sleep(d - time.Since(begun))
	return nil
}

// footprintOf measures a host that must hold the address. Of the pages of files it counts those of
// the largest process, because the hosts of a lab share them and real ones do not.
func footprintOf(p *hostPair) (f footprint, err error) {
	h := p.holder
	if addrs, _ := h.Addrs(); !slices.ContainsFunc(addrs, func(p netip.Prefix) bool { return p.Addr() == spreadVIP }) {
		return f, fmt.Errorf("%v does not hold the address", h)
	}
	pids, err := p.processes()
	var filesKiB float64
	for _, pid := range pids {
		field := func(file, name string) (value float64) {
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
			_, rest, _ := strings.Cut(string(text), "\n"+name+":")
			if _, missing := fmt.Sscan(rest, &value); missing != nil {
				err = fmt.Errorf("read %s of process %d: %w", name, pid, missing)
			}
			return value
		}
		cpu, ended := load.CPUTime(pid)
		f.cpuSeconds, err = f.cpuSeconds+cpu, cmp.Or(err, ended)
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
		for _, thread := range threads {
			f.wakeUps += field("task/"+filepath.Base(thread)+"/status", "voluntary_ctxt_switches")
		}
		f.writtenBytes += field("io", "write_bytes")
		f.anonymousKiB += field("smaps_rollup", "Pss_Anon")
		filesKiB = max(filesKiB, field("status", "RssFile"))
	}
	f.memoryKiB = f.anonymousKiB + filesKiB
	if err == nil && p.ownDisk {
		f.writtenBytes, err = writtenToDisk(p.holderDir())
	}
	return f, err
}
