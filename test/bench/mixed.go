package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// smallRate is the number of small requests a second beside the heavy work.
const smallRate = 500

// mixture is a row of the table whose load runs beside small requests.
type mixture struct {
	name, row string
	conns     int
}

var mixtures = []mixture{
	{"beside TLS handshakes", "TLS handshakes, ECDSA", 64},
	{"beside downloads of 1 MB", "1 MB", 32},
	{"beside downloads of 1 MB over TLS", "TLS bulk", 32},
	{"beside compression", "gzip of 64 KB", 64},
}

func rowNamed(name string, conns int) row {
	all := rows()
	r := all[slices.IndexFunc(all, func(r row) bool { return r.name == name })]
	r.conns = conns
	return r
}

// mixedFiles adds a port with a server of its own for the small requests. At the origin they would
// wait behind the heavy ones, which says nothing about the proxy.
func mixedFiles() map[string]map[string]string {
	all := files()
	all["skein"]["skein.hcl"] += "frontend \"small\" {\nbind = \"127.0.0.1\"\nhttp = 8220\nservers = \"127.0.0.1:8003\"\n}\n"
	all["haproxy"]["haproxy.cfg"] += "listen small\nmode http\noption httplog\nbind 127.0.0.1:8120\noption forwardfor\nserver s1 127.0.0.1:8003\n"
	all["nginx"]["nginx.conf"] = strings.Replace(all["nginx"]["nginx.conf"], "upstream web {", `
		upstream small { server 127.0.0.1:8003; keepalive 256; keepalive_requests 1000000000; }
		server { listen 127.0.0.1:8320; location / { proxy_pass http://small; } }
		upstream web {`, 1)
	return all
}

// runMixed measures how small requests fare beside heavy ones, and what a proxy delivers at twice
// the load that it can carry.
func runMixed(s *stage, o options, m *machine) error {
	if err := s.startServer(exec.Command("/proc/self/exe", "http-origin", "8003")); err != nil {
		return err
	}
	if err := s.set(setting{name: "mixed", threads: 1, files: mixedFiles(), needs: needed}); err != nil {
		return err
	}
	table := "| case |"
	for _, p := range s.peers {
		table += " " + p.name + " |"
	}
	table += " skein to the better one |\n|---|" + strings.Repeat("--:|", len(s.peers)+1) + "\n"
	fmt.Print(table)
	var others []float64
	add := func(name string, better func(a, b float64) float64, measure func(*peer) (float64, error)) error {
		if !o.rows.MatchString(name) {
			return nil
		}
		values := map[string][]float64{}
		for round := range o.rounds {
			for i := range s.peers {
				p := s.peers[(i+round)%len(s.peers)]
				v, err := measure(p)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", name, p.name, err)
				}
				values[p.name] = append(values[p.name], v)
			}
		}
		line, best := "| "+name+" |", 0.0
		for _, p := range s.peers {
			v := spreadOf(values[p.name])
			if line += fmt.Sprintf(" %.1f [%.1f..%.1f] |", v.Median, v.Q1, v.Q3); p.name != "skein" {
				best = better(cmp.Or(best, v.Median), v.Median)
			}
		}
		line += fmt.Sprintf(" **%.2f** |\n", median(values["skein"])/best)
		table += line
		fmt.Print(line)
		return nil
	}
	for _, x := range mixtures {
		err := add("p99 of small requests in ms, "+x.name, func(a, b float64) float64 { return min(a, b) }, func(p *peer) (float64, error) {
			return s.beside(p, rowNamed(x.row, x.conns), o)
		})
		if err != nil {
			return err
		}
	}
	err := add("thousand responses a second at twice the load, TLS 64 KB", func(a, b float64) float64 { return max(a, b) }, func(p *peer) (float64, error) {
		j := rowNamed("TLS 64 KB", 256).job(p, "")
		j.Warm, j.For = warmUp, o.length
		most, err := s.run(p.name, j)
		if err != nil {
			return 0, err
		}
		others = append(others, most.Others)
		j.Rate = 2 * most.perSecond()
		got, err := s.run(p.name, j)
		return got.perSecond() / 1000, err
	})
	m.end(others)
	end := fmt.Sprintf("\nMedians of %d rounds of %v, with their middle half. The small requests have 128 B, come %d a second, and have a server of their own.\n\n%v\n", o.rounds, o.length, smallRate, m)
	fmt.Print(end)
	if err != nil || o.out == "" || o.rows.String() != "" {
		return err
	}
	return os.WriteFile(filepath.Join(o.out, "mixed.md"), []byte("# Mixed traffic\n\n"+table+end), 0o644)
}

// beside returns the p99 of small requests in milliseconds, while the load of heavy runs.
func (s *stage) beside(p *peer, heavy row, o options) (float64, error) {
	back, small := heavy.job(p, ""), rowNamed("keep-alive 128 B", 16).job(p, "")
	small.Addr = loopback(p.base + 20).String()
	back.Warm, back.For = warmUp, o.length+2*warmUp
	small.Warm, small.For, small.Rate = 2*warmUp, o.length, smallRate
	var wg sync.WaitGroup
	var failed error
	wg.Go(func() { _, failed = s.run(p.name, back) })
	got, err := s.run(p.name, small)
	wg.Wait()
	return got.P99us / 1000, cmp.Or(err, failed)
}
