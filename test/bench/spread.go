package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/load"
)

var spreadVIP = netip.MustParseAddr("198.18.0.100")

// spreadRow is one result. Ratio is the median of the rounds' ratios to the table's first row.
type spreadRow struct {
	Row   string
	Value float64
	Unit  string
	Ratio float64
}

// spreadLab is a cluster of three nodes, with a client and a server.
type spreadLab struct {
	options
	ctx    context.Context
	nodes  *fleet.Fleet
	client *lab.Host
}

func runSpread(o options) error {
	if !lab.HostRoot() {
		return errors.New("-spread needs root, because it loads eBPF programs")
	}
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	var t table
	t.add("| row | result | ratio |\n|---|---|---|\n")
	rows, err := measureSpread(o)
	if err != nil {
		return err
	}
	for _, r := range rows {
		t.add("| %s | %.1f %s | %.2f |\n", r.Row, r.Value, r.Unit, r.Ratio)
	}
	time.Sleep(5 * time.Second) // The kernel removes the hosts, which is no other program's load.
	rest, _ := machineTime(func() error { time.Sleep(2 * time.Second); return nil })
	made.end([]float64{rest.busy / rest.wall})
	return o.keep("spread.md", "One address on several nodes", &t, made)
}

func measureSpread(o options) ([]spreadRow, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "skein-bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	world, err := lab.New(slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer world.Close()
	world.Env = []string{"SKEIN_LONG_LEASES=1"} // The load leaves no processor free.
	l := &spreadLab{options: o, ctx: ctx, nodes: &fleet.Fleet{World: world, Dir: dir}}
	if err := l.boot(); err != nil {
		return nil, err
	}
	return l.cost()
}

// boot starts the hosts. Both addresses are held by lb1, and only the first one is spread.
func (l *spreadLab) boot() (err error) {
	if l.nodes.Binary, err = filepath.Abs(l.skein); err != nil {
		return err
	}
	for i, weight := range []int{1, 1000, 1} {
		if _, err := l.nodes.Add(fmt.Sprint("lb", i+1), fmt.Sprint("weight = ", weight)); err != nil {
			return err
		}
	}
	if l.client, err = l.nodes.World.AddHost("client"); err != nil {
		return err
	}
	server, err := l.nodes.World.AddHost("server")
	if err != nil {
		return err
	}
	if _, err := server.Start(lab.Command("/proc/self/exe", "origin", strconv.Itoa(originPort))); err != nil {
		return err
	}
	if err := l.nodes.Boot(l.ctx, func(string, string) {}); err != nil {
		return err
	}
	const vip = "vip %q {\naddress = \"%v/24\"\nprefer = [\"lb1\"]\nspread = %v\n}\n"
	return l.nodes.Node("lb1").Apply(l.ctx, fmt.Sprintf(vip+vip+
		"frontend \"f\" {\nvip = [\"shared\", \"single\"]\nhttp = 80\nbackend = \"b\"\n}\n"+
		"backend \"b\" {\nserver \"s\" { address = \"%v:%d\" }\n}\n",
		"shared", spreadVIP, true, "single", spreadVIP.Next(), false, server.Addr, originPort), "spread")
}

// serveBy drains all nodes but the first n, and waits until that is in force.
func (l *spreadLab) serveBy(n int) error {
	for i, node := range l.nodes.Nodes() {
		args := []string{"node", "enable", node.Name}
		if i >= n {
			args = []string{"node", "drain", node.Name, "--no-wait"}
		}
		if _, err := node.Skein(l.ctx, args...); err != nil {
			return err
		}
	}
	_, err := l.nodes.WaitStatus(l.ctx, fmt.Sprint(n, " nodes to serve"), func(s *document.Status) bool {
		serving := slices.DeleteFunc(s.VIPs[0].Shares, func(s document.Share) bool { return s.Percent == 0 })
		return len(serving) == n && s.VIPs[0].Holder == "lb1" && s.VIPs[1].Holder == "lb1"
	})
	return err
}

func (l *spreadLab) request(j load.Job) (load.Result, error) {
	j.Requests, j.Want, j.For = [][]byte{[]byte(get("/b128"))}, 128, l.length
	r, err := loadFrom(l.client, j)
	if err == nil && r.Errors > 0 {
		err = fmt.Errorf("%d requests to %s have failed", r.Errors, j.Addr)
	}
	return r, err
}

// byTurns fills in the rows from rounds in which each row is measured once.
func (l *spreadLab) byTurns(rows []spreadRow, measure func(row int) (float64, error)) (_ []spreadRow, err error) {
	values, ratios := make([][]float64, len(rows)), make([][]float64, len(rows))
	for round := range l.rounds {
		one := make([]float64, len(rows))
		for turn := range rows {
			i := (turn + round) % len(rows)
			if one[i], err = measure(i); err != nil {
				return nil, err
			}
		}
		for i, v := range one {
			values[i], ratios[i] = append(values[i], v), append(ratios[i], v/one[0])
		}
	}
	for i := range rows {
		rows[i].Value, rows[i].Ratio = median(values[i]), median(ratios[i])
	}
	return rows, nil
}

// cost measures the CPU time of the whole machine for a small request. In the second row the
// holder passes nearly every packet to one other node, which is the director's worst case.
func (l *spreadLab) cost() ([]spreadRow, error) {
	if err := l.serveBy(2); err != nil {
		return nil, err
	}
	const unit = "µs of the machine"
	return l.byTurns([]spreadRow{{Row: "HTTP, served by the holder", Unit: unit}, {Row: "HTTP, passed on by the director", Unit: unit}},
		func(row int) (float64, error) {
			var r load.Result
			used, err := machineTime(func() (err error) {
				r, err = l.request(load.Job{Addr: []netip.Addr{spreadVIP.Next(), spreadVIP}[row].String() + ":80", Conns: 64})
				return err
			})
			return used.busy / float64(r.Requests) * 1e6, err
		})
}
