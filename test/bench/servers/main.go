// Command servers measures what clients notice when a backend server fails, behind skein, HAProxy,
// nginx and Caddy. It also plays harmless days, on which an impatient balancer would do damage.
// With -apps, the servers are real applications, and it fails if skein treats them worse than its
// previous release and the peers do.
//
// The balancers of a row run at once, each in a network of its own, and get the same requests at
// the same times. test/bench/results/servers.md has the results.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/internal/lab"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "servers:", err)
		os.Exit(1)
	}
}

func run() error {
	if err := lab.Enter(); err != nil {
		return err
	}
	var p programs
	flag.StringVar(&p.skein, "skein", "bin/skein", "the binary to measure")
	flag.StringVar(&p.before, "before", "", "another build of skein, to compare with instead of the other programs")
	flag.StringVar(&p.haproxy, "haproxy", "/usr/sbin/haproxy", "the HAProxy to compare with")
	flag.StringVar(&p.nginx, "nginx", "/usr/sbin/nginx", "the nginx to compare with; two rows need 1.29.4")
	flag.StringVar(&p.caddy, "caddy", "caddy", "the Caddy to compare with")
	rows := new(regexp.Regexp)
	flag.TextVar(rows, "rows", regexp.MustCompile(""), "play only the rows whose name matches this regular expression")
	rounds := flag.Int("rounds", 3, "rounds of each row, which run at once")
	apps := flag.Bool("apps", false, "play the ordinary days of real applications, once each; -before is the previous release")
	seed := flag.Uint64("seed", 0, "decides on the requests")
	out := flag.String("o", "", "also write the table to this file")
	flag.Parse()
	if *rounds < 1 || flag.NArg() > 0 {
		return errors.New("-rounds must be at least 1, and there are no arguments; see -help")
	}
	all, err := p.balancers(*apps)
	if err != nil {
		return err
	}
	var page strings.Builder
	w := io.MultiWriter(os.Stdout, &page)
	unwanted := func(s scenario) bool { return !rows.MatchString(s.name) }
	if *apps {
		err = playDays(w, slices.DeleteFunc(ordinaryDays(), unwanted), all, *seed)
	} else {
		err = playFaults(w, slices.DeleteFunc(scenarios(), unwanted), all, *rounds, *seed)
	}
	if err != nil || *out == "" {
		return err
	}
	return os.WriteFile(*out, []byte(page.String()), 0o644)
}

func playFaults(w io.Writer, rows []scenario, all []balancer, rounds int, seed uint64) error {
	writeHead(w, all, rounds)
	for _, s := range rows {
		cells, err := playRow(s, all, rounds, seed)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(w, "| %s | %s |\n", s.name, strings.Join(cells, " | "))
	}
	return nil
}

// playAll plays the rounds of all balancers at once. Their traffic begins when all have started.
func playAll(s scenario, all []balancer, rounds int, seed uint64) ([]result, []error) {
	results, errs := make([]result, len(all)*rounds), make([]error, len(all)*rounds)
	var running, starting sync.WaitGroup
	starting.Add(len(results))
	for i := range results {
		ready := sync.OnceFunc(func() {
			starting.Done()
			starting.Wait()
		})
		running.Go(func() { results[i], errs[i] = play(s, all[i/rounds], seed+uint64(i%rounds), ready) })
	}
	running.Wait()
	return results, errs
}

func writeHead(w io.Writer, all []balancer, rounds int) {
	var names, versions []string
	for _, b := range all {
		names, versions = append(names, b.name), append(versions, b.version)
	}
	fmt.Fprintf(w, "# When a server fails\n\nMedians of %d rounds on %d CPUs (%s), with %s.\n",
		rounds, runtime.NumCPU(), lab.Processor(), strings.Join(slices.Compact(versions), ", "))
	fmt.Fprintf(w, "A cell is: failed requests (GETs among them) / requests delayed by over 1 s / longest delay. A client gives up after %v.\n\n", patience)
	fmt.Fprintf(w, "| | %s |\n|---|%s\n", strings.Join(names, " | "), strings.Repeat("--:|", len(all)))
}

// playRow returns a cell for each balancer. It is empty for one that lacks a feature of the row.
func playRow(s scenario, all []balancer, rounds int, seed uint64) (cells []string, err error) {
	results, errs := playAll(s, all, rounds, seed)
	for i, b := range all {
		switch err := cmp.Or(errs[i*rounds : (i+1)*rounds]...); {
		case errors.Is(err, errors.ErrUnsupported):
			cells = append(cells, "")
		case err != nil:
			return nil, fmt.Errorf("%s: %w", b.name, err)
		default:
			cells = append(cells, cell(s, results[i*rounds:(i+1)*rounds]))
		}
	}
	return cells, nil
}

func cell(s scenario, rounds []result) string {
	sorted := func(figure func(result) int) (all []int) {
		for _, r := range rounds {
			all = append(all, figure(r))
		}
		slices.Sort(all)
		return all
	}
	median := func(figure func(result) int) int { return sorted(figure)[len(rounds)/2] }
	text := fmt.Sprint(median(func(r result) int { return r.failed }))
	if gets := median(func(r result) int { return r.failedGets }); gets > 0 {
		text += fmt.Sprintf(" (%d)", gets)
	}
	longestMs := median(func(r result) int { return int(r.longest.Milliseconds()) })
	text += fmt.Sprintf(" / %d / %.1f s", median(func(r result) int { return r.delayed }), float64(longestMs)/1000)
	if s.sticky {
		text += fmt.Sprintf(", %d moved", median(func(r result) int { return r.moved }))
	}
	if s.overloads {
		text += fmt.Sprintf(", servers got %d", median(func(r result) int { return r.atServers }))
	}
	if twice := slices.Max(sorted(func(r result) int { return r.doubled })); twice > 0 {
		text += fmt.Sprintf(", **%d POSTs twice**", twice)
	}
	return text
}
