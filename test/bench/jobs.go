package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// jobWindow is the period of an idle agent's status. A measurement lasts a whole number of them,
// so that the idle cost can be subtracted.
const jobWindow = 5 * time.Second

// job is something that an operator does. do gets the number of the repetition.
type job struct {
	name  string
	times int
	do    func(ctx context.Context, s *manySites, n int) error
}

// command returns a job's function that runs skein, with the repetition in the place of each "#".
func command(lines ...string) func(context.Context, *manySites, int) error {
	return func(ctx context.Context, s *manySites, n int) error {
		for _, line := range lines {
			if _, err := s.asked.Skein(ctx, strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(n)))...); err != nil {
				return err
			}
		}
		return nil
	}
}

// jobs are in the order in which they run. The rollback undoes the reload before it.
var jobs = []job{
	{"status", 5, command("status")},
	{"list the servers of one site", 20, command("server list " + siteName(7))},
	{"route test", 3, command("route test https://" + siteName(7) + "/admin/x")},
	{"drain and enable a server, with --wait", 1, command("server drain --wait app/a", "server enable --wait app/a")},
	{"the same by the API", 20, func(ctx context.Context, s *manySites, _ int) error {
		_, drained := s.api.SetServer(ctx, "app", "a", document.ServerRequest{State: new("drain")})
		_, enabled := s.api.SetServer(ctx, "app", "a", document.ServerRequest{State: new("enabled")})
		return cmp.Or(drained, enabled)
	}},
	{"the same by HAProxy's socket", 20, func(ctx context.Context, s *manySites, _ int) error {
		return cmp.Or(s.tell(ctx, "set server app/a state drain"), s.tell(ctx, "set server app/a state ready"))
	}},
	{"set a map entry", 20, command("map set tenants t#.example app")},
	{"deny an address", 10, command("list add denied 203.0.113.#")},
	{"one change in Consul", 10, func(_ context.Context, s *manySites, _ int) error {
		s.catalog.Update(func(version int) int { return version + 1 })
		time.Sleep(time.Second) // An agent would combine faster changes.
		return nil
	}},
	{"import a certificate", 5, func(ctx context.Context, s *manySites, n int) error {
		file := s.path(fmt.Sprint("extra", n, ".pem"))
		return cmp.Or(s.writeCertificate(file, "extra.example"), command("cert import extra# "+file)(ctx, s, n))
	}},
	{"reload, nothing has changed", 2, command("reload")},
	{"add a site with a certificate, and reload", 1, func(ctx context.Context, s *manySites, n int) error {
		return cmp.Or(s.writeSite(s.sites, ""), command("reload")(ctx, s, n))
	}},
	{"change a site, and reload", 1, func(ctx context.Context, s *manySites, n int) error {
		return cmp.Or(s.writeSite(7, `balance = "least_conn"`), command("reload")(ctx, s, n))
	}},
	{"roll back", 1, command("rollback")},
	{"add a server by the API", 2, func(ctx context.Context, s *manySites, n int) error {
		_, err := s.api.AddServer(ctx, siteName(9), fmt.Sprint("new", n), document.NewServer{Address: serverAddress(1<<20 + n)})
		return err
	}},
}

// runJobs prints the CPU time of each job at each size.
func runJobs(o options) error {
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !o.rows.MatchString(j.name) })
	head, rule, rows := "| ms of CPU time |", "|---|", make([]string, len(chosen)+2)
	var others []float64
	for size := range strings.SplitSeq(o.sites, ",") {
		sites, err := strconv.Atoi(size)
		if err != nil || sites < 10 {
			return fmt.Errorf("-sites: %q is not a number from 10 on", size)
		}
		for _, binary := range slices.DeleteFunc([]string{o.skein, o.before}, func(path string) bool { return path == "" }) {
			var column []float64
			took, err := machineTime(func() (err error) {
				column, err = measureJobs(binary, o.haproxy, sites, chosen)
				return err
			})
			if err != nil {
				return fmt.Errorf("%s with %d sites: %w", binary, sites, err)
			}
			head, rule, others = head+fmt.Sprintf(" %d sites%s |", sites, map[string]string{o.before: ", the other build"}[binary]), rule+"--:|", append(others, took.others)
			for i, seconds := range column {
				rows[i] += fmt.Sprintf(" %.0f |", 1000*seconds)
			}
		}
	}
	var t table
	t.add("A figure is the sum of the command and both hosts, less what the hosts use when idle.\n\n%s\n%s\n", head, rule)
	for i, j := range append(chosen, job{name: "idle, each second"}, job{name: "a reload of HAProxy, on one host"}) {
		t.add("| %s |%s\n", j.name, rows[i])
	}
	made.end(others)
	return o.keep("jobs.md", "An operator's jobs", &t, made)
}

// measureJobs returns the CPU seconds of each job, then of an idle second, and of HAProxy's reload.
func measureJobs(binary, haproxy string, sites int, chosen []job) (column []float64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("/var/tmp", "skein-bench-")
	if err != nil {
		return nil, err
	}
	s := &manySites{dir: dir, sites: sites}
	defer s.close()
	if err := s.boot(ctx, binary); err != nil {
		return nil, err
	}
	time.Sleep(2 * jobWindow) // The start still costs for a while.
	idle, length, err := s.cpuTime(func() error { time.Sleep(2*jobWindow + time.Second); return nil })
	if err != nil {
		return nil, err
	}
	idle /= length.Seconds()
	shown := newProgress(len(chosen))
	defer shown.clear()
	for _, j := range chosen {
		shown.show("%d sites: %s", sites, j.name)
		shown.done++
		used, length, err := s.cpuTime(func() (err error) {
			for n := 0; n < j.times && err == nil; n++ {
				err = j.do(ctx, s, n)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", j.name, err)
		}
		column = append(column, max(0, used-idle*length.Seconds())/float64(j.times))
	}
	reload, err := s.startHAProxy(ctx, haproxy)
	return append(column, idle, reload), err
}
