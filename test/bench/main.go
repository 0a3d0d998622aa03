// The load prefers X25519 to P-384, as browsers and OpenSSL do.
//go:debug tlsdemote256ecc=0

// Command bench measures skein beside HAProxy and nginx on this machine, in one run, with the same load and the same
// server.
//
// The proxy under test has a processor for itself; the server and the load share another. CPU time of all of a proxy's processes per
// answer is the figure that counts: on one machine the rate is soon bound by the load. Rounds go A B C, B C A, C A B. It is not a
// test: it passes and fails nothing. docs/reference/performance.md explains the method.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// options are what a run was asked for.
type options struct {
	rows   *regexp.Regexp
	rounds int
	length time.Duration // of a round's counted part, in a closed loop
	programs
	caddy  string
	peers  *regexp.Regexp // that take part in -lines and -counts
	before string
	out    string
	busy   bool
	pair   time.Duration
	sites  string
	what   string
}

func main() {
	if len(os.Args) > 1 {
		if role, ok := roles[os.Args[1]]; ok {
			finish(role(os.Args[2:]))
		}
	}
	// A lab starts this program again as its sweeper.
	if slices.ContainsFunc(os.Args, func(a string) bool {
		return slices.Contains([]string{"forwarding", "spread", "lines", "pair", "daily", "jobs", "lab-sweeper"}, strings.Split(strings.TrimLeft(a, "-"), "=")[0])
	}) {
		if err := lab.Enter(); err != nil {
			finish(err)
		}
	}
	var o options
	rows := flag.String("rows", "", "measure only rows whose name matches this regular expression")
	flag.IntVar(&o.rounds, "rounds", 9, "rounds of every proxy in every row, of each kind")
	flag.DurationVar(&o.length, "length", 1200*time.Millisecond, "how long a round counts")
	flag.StringVar(&o.skein, "skein", "bin/skein", "the binary to measure")
	flag.StringVar(&o.haproxy, "haproxy", installed("").haproxy, "the HAProxy to compare with; by default that in PATH, or else Debian's")
	flag.StringVar(&o.nginx, "nginx", installed("").nginx, "the same for nginx; it needs its stream module")
	flag.StringVar(&o.before, "before", "", "another build of skein: measure the two of them, and nobody else, and write nothing")
	flag.StringVar(&o.out, "out", "test/bench/results", "directory for figures, table and pictures; empty: write nothing")
	flag.BoolVar(&o.busy, "busy", false, "measure and write although the machine is not quiet; the results say so")
	scale := flag.Bool("scale", false, "measure the cost per request over connections, routes and servers instead")
	idle := flag.Bool("idle", false, "measure the memory of idle connections only")
	forwarding := flag.Bool("forwarding", false, "measure forwarding in the kernel instead, as the CPU time of the whole machine; needs root")
	spread := flag.Bool("spread", false, "measure what the director of spread costs instead; needs root")
	mixed := flag.Bool("mixed", false, "measure small requests beside heavy ones, and overload, instead")
	realistic := flag.Bool("real", false, "measure realistic sites at everyday rates instead; needs php-fpm")
	counted := flag.Bool("counts", false, "count instructions, system calls, packets and wake-ups of the rows of -real instead; needs root, perf and valgrind")
	floor := flag.Bool("floor", false, "measure plain HTTP beside a relay that only reads and writes instead")
	keys := flag.Bool("keys", false, "measure full handshakes with P-256, P-384 and ML-DSA instead; needs an nginx with OpenSSL 3.5")
	udp := flag.Bool("udp", false, "measure UDP beside nginx and a bare relay instead")
	cores := flag.Bool("cores", false, "measure skein with more and more event loops instead")
	flag.DurationVar(&o.pair, "pair", 0, "measure two idle hosts for so long instead; 10m includes every periodic write")
	daily := flag.Bool("daily", false, "measure two hosts at 0 to 4,000 requests a second instead; needs root and perf")
	jobs := flag.Bool("jobs", false, "measure an operator's jobs on a pair with many sites instead; needs root")
	flag.StringVar(&o.sites, "sites", "300,3000", "the numbers of sites for -jobs")
	logs := flag.Bool("logs", false, "measure small requests with and without access logs instead")
	lines := flag.Bool("lines", false, "measure far clients and servers over lines with delay, rate and loss instead; needs /dev/net/tun")
	flag.StringVar(&o.caddy, "caddy", "caddy", "the Caddy to compare with over lines")
	peers := flag.String("peers", "", "with -lines or -counts, compare only with peers whose name matches this regular expression")
	draw := flag.Bool("draw", false, "measure nothing; draw the pictures and tables anew from the figures in -out")
	flag.Parse()
	var err error
	if o.rows, err = regexp.Compile(*rows); err != nil {
		finish(fmt.Errorf("-rows: %w", err))
	}
	if o.peers, err = regexp.Compile(*peers); err != nil {
		finish(fmt.Errorf("-peers: %w", err))
	}
	if o.rounds < 1 || o.length < 100*time.Millisecond || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	switch {
	case *draw:
		finish(redraw(o.out))
	case *forwarding:
		o.what = "forwarding"
	case *spread:
		o.what = "spread"
	case *lines:
		o.what = "lines"
	case o.pair > 0:
		o.what = "pair"
	case *daily:
		o.what = "daily"
	case *jobs:
		o.what = "jobs"
	case *udp:
		o.what = "udp"
	case *cores:
		o.what = "cores"
	case *scale:
		o.what = "scale"
	case *mixed:
		o.what = "mixed"
	case *realistic:
		o.what = "real"
	case *counted:
		o.what = "counts"
	case *logs:
		o.what = "logs"
	case *floor:
		o.what = "floor"
	case *keys:
		o.what = "keys"
	case *idle:
		o.what = "idle"
	case o.before != "":
		o.what = "before"
	default:
		o.what = "rows"
	}
	if !inside() {
		os.Exit(enter())
	}
	finish(run(o))
}

func finish(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(o options) error {
	switch o.what {
	case "forwarding":
		return runForwarding(o)
	case "spread":
		return runSpread(o)
	case "pair":
		return runPair(o)
	case "daily":
		return runDaily(o)
	case "jobs":
		return runJobs(o)
	case "lines":
		return runLines(o)
	}
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	s, err := newStage(o.programs)
	if err != nil {
		return err
	}
	defer s.close()
	switch o.what {
	case "scale":
		return runScale(s, o, made)
	case "udp":
		return runUDP(s, o, made)
	case "cores":
		return runCores(s, o, made)
	case "mixed":
		return runMixed(s, o, made)
	case "real":
		return runReal(s, o, made)
	case "counts":
		return runCounts(s, o, made)
	case "logs":
		return runLogs(s, o, made)
	case "floor":
		return runFloor(s, o, made)
	case "keys":
		return runKeys(s, o, made)
	case "idle":
		return runIdle(s, o, made)
	case "before":
		return runBefore(s, o, made)
	}
	if err := runRows(s, o, made); err != nil {
		return err
	}
	if o.rows.String() == "" {
		return runIdle(s, o, made)
	}
	return nil
}

// write puts figures beside the others, if they are to be written at all.
func (o options) write(name string, v any) error {
	if o.out == "" {
		return nil
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.out, name), append(b, '\n'), 0o644)
}

// table is a result that is printed line by line, and kept as a page of its own.
type table struct{ strings.Builder }

func (t *table) add(format string, args ...any) {
	fmt.Fprintf(io.MultiWriter(os.Stdout, t), format, args...)
}

// keep ends a table with the machine, and writes it unless only some rows were measured.
func (o options) keep(name, title string, t *table, made *machine) error {
	t.add("\n%v\n", made)
	if o.out == "" || o.rows.String() != "" {
		return nil
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.out, name), []byte("# "+title+"\n\n"+t.String()), 0o644)
}

// read takes figures that were written. A file that is not there leaves v as it is.
func read(dir, name string, v any) error {
	b, err := os.ReadFile(filepath.Join(dir, name))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
