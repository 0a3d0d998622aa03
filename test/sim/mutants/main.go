// Command mutants breaks rules on purpose, one at a time in a copy that nobody else sees, and shows that each break is found: the guard's
// by the seeded schedules of vip, those of three and five nodes or those of a pair, or those of test/sim for two whole hosts, or by its
// transcripts; a recovery's by the tests of it. A rule whose break is not found is not tested.
//
// It changes no file of the tree: the compiler gets the broken source as an overlay.
package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

// mutant is one rule, broken: in file, old is replaced by new.
type mutant struct {
	Name  string `json:"name"`
	file  string
	old   string
	new   string
	pair  bool     // the schedules of pairs find it
	host  bool     // those of pairs as whole hosts do, see test/sim
	wide  bool     // the wide schedules of test/sim do
	also  []edit   // further changes, where two rules cover each other
	steps bool     // those with successors do
	in    []string // not schedules, but tests, in the first of these packages that finds it
	run   string   // which ones

	Found bool   `json:"found"`
	After int    `json:"after_schedules,omitempty"`
	By    string `json:"by,omitempty"` // what did not hold
}

// edit replaces old by new in a file.
type edit struct{ file, old, new string }

func (m *mutant) edits() []edit { return append([]edit{{m.file, m.old, m.new}}, m.also...) }

var mutants = []*mutant{
	{
		Name: "a lease lasts longer than the promise behind it", file: "vip/internal/lease/profile.go",
		old: "p.lease = p.promise - max(", new: "p.lease = p.promise + max(",
	},
	{
		Name: "a guard that starts is not silent", file: "vip/internal/lease/machine.go",
		old: "return m.start + maxPromise", new: "return m.start",
	},
	{
		Name: "the gate is opened without a lease", file: "vip/internal/lease/around.go",
		old: "if life <= left {", new: "if life <= left+1000*ms {",
	},
	{
		Name: "an older epoch is granted", file: "vip/internal/lease/grant.go",
		old: "v.knownNode == p.id && c.epoch == v.known &&", new: "",
	},
	{
		Name: "a grant counts from when it is heard", file: "vip/internal/lease/grant.go",
		old: "l.until = max(l.until, s.at+s.lease)", new: "l.until = max(l.until, now+s.lease)",
	},
	{
		Name: "a promise to another does not bind", file: "vip/internal/lease/grant.go",
		old: "(v.promised == p.id || v.promUntil <= now)", new: "true",
	},
	{
		Name: "one grant is a majority", file: "vip/internal/lease/grant.go",
		old: "return ends[n-m.quorum()]", new: "return ends[n-1]",
	},
	{
		Name: "released is said before the address is off the link", file: "vip/internal/lease/grant.go",
		old: "if v.released && v.quiet(now) && !v.want {", new: "if v.lostWhy != mayAsk && !v.held {",
	},
	{
		Name: "pair: it is taken while the other node may live on an answer of the tie-break", file: "vip/internal/lease/inquiry.go", pair: true,
		old: "return max(tieLife, m.peers[0].detect) + tieMargin", new: "return 4 * ms",
	},
	{
		Name: "pair of hosts: the guard is not told that they are a pair", file: "node/internal/failover/pair.go", host: true,
		old: "if v.Config == nil || v.Config.Pair == nil || !v.Pair() {", new: "if v.Config == nil || true {",
	},
}

func main() {
	runs := flag.Int("runs", 2000, "schedules to look for each break in")
	out := flag.String("o", "", "file to write the results to")
	only := flag.String("only", "", "break only rules whose name contains this")
	flag.Parse()
	if err := run(*runs, *out, *only); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

var (
	found      = regexp.MustCompile(`seed \d+, after (\d+) schedules: ([^\n]*)`)
	failed     = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)|^panic: (.*)$`)
	foundHosts = regexp.MustCompile(`Test\w+/seed_(\d+)[^\n]*\n\s*\S+_?\w*\.go:\d+: at [^\n:]*: ([^\n]*)`)
)

// hostRuns is in how many schedules of whole hosts a break must be found: each takes about a second.
const hostRuns = 60

func run(runs int, out, only string) error {
	mutants := slices.DeleteFunc(slices.Concat(mutants, guardMutants, vrrpMutants, recoverMutants, successionMutants, wideMutants, historyMutants, loneMutants()), func(m *mutant) bool { return !strings.Contains(m.Name, only) })

	dir, err := os.MkdirTemp("", "skein-mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	missed := 0
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, m := range mutants {
		fmt.Fprintf(os.Stderr, "%s ... ", m.Name)
		if err := m.look(dir, runs); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		switch fmt.Fprintln(os.Stderr, m.After, m.By); {
		case m.Found && m.in != nil:
			fmt.Fprintf(w, "%s\tfound by a test\t%s\n", m.Name, m.By)
		case m.Found:
			fmt.Fprintf(w, "%s\tfound after %d schedules\t%s\n", m.Name, m.After, m.By)
		case m.in != nil:
			missed++
			fmt.Fprintf(w, "%s\tNOT FOUND in %s\n", m.Name, strings.Join(m.in, ", "))
		default:
			missed++
			fmt.Fprintf(w, "%s\tNOT FOUND in %d schedules\n", m.Name, runs)
		}
	}
	w.Flush()
	if out != "" {
		b, err := json.MarshalIndent(mutants, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(out, append(b, '\n'), 0o644); err != nil {
			return err
		}
	}
	if missed > 0 {
		return fmt.Errorf("%d of %d broken rules were not found", missed, len(mutants))
	}
	return nil
}

// overlay writes the broken sources to dir, and returns the file that names them for the compiler.
func (m *mutant) overlay(dir string) (string, error) {
	replace := map[string]string{}
	for i, e := range m.edits() {
		abs, err := filepath.Abs(e.file)
		if err != nil {
			return "", err
		}
		src, err := os.ReadFile(cmp.Or(replace[abs], abs))
		if err != nil {
			return "", fmt.Errorf("%w; run it from the root of the tree", err)
		}
		if n := strings.Count(string(src), e.old); n != 1 {
			return "", fmt.Errorf("%q occurs %d times in %s, want once: the rule has moved", e.old, n, e.file)
		}
		replace[abs] = filepath.Join(dir, fmt.Sprint(i, filepath.Base(e.file)))
		if err := os.WriteFile(replace[abs], []byte(strings.Replace(string(src), e.old, e.new, 1)), 0o644); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, overlay, 0o644)
}

// look plays schedules against the broken code until one finds it.
func (m *mutant) look(dir string, runs int) error {
	file, err := m.overlay(dir)
	if err != nil {
		return err
	}
	if m.in != nil {
		return m.lookIn(file)
	}
	test, found := []string{"-run=^TestSchedules$", "./vip/internal/lease", "-vip.runs", strconv.Itoa(runs)}, found
	if m.pair {
		test[0] = "-run=^TestPairSchedules$"
	}
	if m.steps {
		test[0] = "-run=^TestSuccessionSchedules$"
	}
	if m.host {
		test, found = []string{"-run=^TestPairsHoldUnderRandomTrouble$", "-failfast", "./test/sim", "-sim.pairs", strconv.Itoa(min(runs, hostRuns))}, foundHosts
	}
	if m.wide {
		test, found = []string{"-run=^TestDemandsHoldWhileFaultsLast$", "-failfast", "-vet=off", "./test/sim", "-sim.schedules", strconv.Itoa(runs)}, foundHosts
	}
	said, err := exec.Command("go", append([]string{"test", "-overlay", file, "-count=1", "-timeout=60m"}, test...)...).CombinedOutput()
	if err == nil {
		return nil
	}
	hit := found.FindStringSubmatch(string(said))
	if hit == nil {
		return fmt.Errorf("it does not run: %w\n%s", err, said)
	}
	m.Found, m.By = true, hit[2]
	m.After, _ = strconv.Atoi(hit[1])
	return nil
}

// lookIn runs tests against the broken code, until one finds it.
func (m *mutant) lookIn(overlay string) error {
	for _, pkg := range m.in {
		said, err := exec.Command("go", "test", "-overlay", overlay, "-count=1", "-timeout=10m", "-vet=off", "-run", m.run, pkg).CombinedOutput()
		if err == nil {
			continue
		}
		hits := failed.FindAllStringSubmatch(string(said), -1)
		if hits == nil {
			return fmt.Errorf("it does not run: %w\n%s", err, said)
		}
		last := hits[len(hits)-1] // subtests stand below theirs
		if m.By = pkg + " " + last[1]; last[1] == "" {
			m.By = pkg + " panics: " + last[2]
		}
		m.Found = true
		return nil
	}
	return nil
}
