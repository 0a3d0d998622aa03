// Package verify runs haproxy or nginx and skein side by side, and compares how they treat the same
// requests. For keepalived, it compares the programs that they run. It allows only the differences
// of draft.KnownDifferences, and those that the import's report names.
//
// `skein import --verify` and the tests of the importer use the same probes, recording
// servers and comparison. All of it runs on a Bench, which nothing leaves.
//
// It is not meant for other programs.
package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// Report is the result of a comparison with one program.
type Report struct {
	Program     importer.Program
	Probes      int
	Differences []Difference // Those that are opened come first.
	Known       []Difference // They are examples of what the import's report or the manual names.
	Omitted     []draft.Note // These lines were left out of the comparison.

	Allowed []draft.Known // These known differences have occurred.

	Logs     []LogDifference
	Settings []Setting // These timeouts and programs differ.

	// Closed are the ports that the copy serves, and the import of the files themselves does not.
	Closed []uint16

	Drills   int // So many sequences of failures were compared.
	Findings []PoolFinding

	// Inconclusive says that the original has refused every probe, so that agreement proves nothing.
	Inconclusive bool
}

// PoolFinding is a difference in a backend whose servers fail.
type PoolFinding struct {
	draft.Place
	Backend string
	Finding
}

// The number of pairs of probes follows the size of the configuration, within these bounds.
// The upper one keeps a comparison within seconds of CPU time.
const minPairs, maxPairs = 200, 2500

// probeTimeout bounds each probe of a copy, which has no rule that delays a request for long.
const probeTimeout = 5 * time.Second

// maxFiles bounds the files that are made to be served.
const maxFiles = 20_000

// Files compares a harmless copy of the files of one program with its import, which the binary
// skein serves. The program must have called lab.Enter. If logs or drills fail, it returns the
// report on the probes with the error. It calls progress before each step, with what that does.
func Files(ctx context.Context, p importer.Program, files []importer.File, opts importer.Options, skein string, progress func(step string)) (_ *Report, err error) {
	b, err := NewBench()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	b.timeout = probeTimeout
	c := importer.StandIn(p, files, opts, b.Dir)
	if len(c.Listeners) == 0 {
		return nil, fmt.Errorf("the files of %s have no port that probes could be sent to", p)
	}
	values := valuesOf(c)
	name := string(p) + ".conf"
	err = errors.Join(b.Write(name, c.Text), b.makeCertificate(append(c.Hosts, "www.example.com")...)) // `strict_names` reads them.
	for path, text := range c.Files {
		write := b.Write
		if slices.Contains(c.Pages, path) {
			write = b.Publish
		}
		err = errors.Join(err, write(path, text))
	}
	for i, server := range c.Servers {
		err = errors.Join(err, b.Record("tcp", standin.Address(i), server))
	}
	if err != nil {
		return nil, err
	}
	b.Fill(c.Roots, values.Paths)
	b.Fill(c.Roots, values.inDirectories(noIndex+"a.txt"))
	var large []string
	for _, q := range typeQuestions() {
		large = append(large, values.inDirectories(q.below)...)
	}
	b.Fill(c.Roots, large)
	opts.Sites = false
	whole, err := importer.Import(files, opts)
	if err != nil {
		return nil, err
	}
	opts.Read, opts.Glob = os.ReadFile, func(pattern string) []string {
		found, _ := filepath.Glob(pattern)
		return found
	}
	copied := importer.File{Name: filepath.Join(b.Dir, name), Data: []byte(c.Text)}
	res, err := importer.Import([]importer.File{copied}, opts)
	if err != nil {
		return nil, err
	}
	// Drills mostly wait, so they run on benches of their own while the probes are sent.
	var drills sync.WaitGroup
	var failing Report
	var drillErr error
	ctx, cancel := context.WithCancel(ctx)
	defer drills.Wait()
	defer cancel()
	drills.Go(func() { drillErr = failing.drill(ctx, p, c, drillsWith(skein, name, opts)) })

	pairs := min(max(4*len(values.Sites)*len(values.Paths), minPairs), maxPairs)
	random := rand.New(rand.NewPCG(1, 1))
	probes := slices.Concat(values.Probes(random, pairs), values.ask(random, questionsFor(p), 250),
		values.ask(random, typeQuestions(), 100), values.ask(random, sizeQuestions(c.BodyLimits), 40), values.uriProbes(c.URIs))
	if p == importer.HAProxy {
		probes = append(probes, values.bareHostProbes(probes)...)
	}
	sortByRoute(probes)
	progress(fmt.Sprintf("sending %d requests to %s", len(probes), p))
	theirs, err := b.Original(ctx, p, name, Lines(probes))
	if err != nil {
		return nil, err
	}
	progress("sending them to skein")
	ours, err := b.Imported(ctx, skein, res, Lines(probes))
	if err != nil {
		return nil, err
	}
	passed := slices.ContainsFunc(theirs, func(answer string) bool { return !refuses(answer) })
	r := &Report{Program: p, Probes: len(probes), Omitted: c.Omitted, Inconclusive: !passed}
	r.compareWithCopy(whole, res)
	// The user reads the report of the whole files. But only the copy lacks the statistics, without
	// which a port may have nothing to serve.
	closed := slices.DeleteFunc(slices.Clone(res.Notes), func(n draft.Note) bool { return n.Why != draft.NoListener.Why })
	j := NewJudge(&importer.Result{Programs: res.Programs, Text: res.Text, Notes: slices.Concat(whole.Notes, closed)})
	r.Settings = j.compareTimeouts(c.Timeouts, res.Timeouts())
	found := j.Compare(probes, theirs, ours)
	explainHostPort(found, c, probes, theirs, ours)
	original := func(lines []string) ([]string, error) { return b.Original(ctx, p, name, lines) }
	if err := explainFinalSlash(found, res.Notes, original); err != nil {
		return nil, err
	}
	r.sort(b.readable(c, found), res.Notes)
	r.Allowed = j.Allowed()
	progress("comparing logs")
	logged := slices.DeleteFunc(j.Agreed(probes, theirs, ours), func(line string) bool {
		q, _ := parse(line) // Both programs have answered it.
		return slices.Contains(c.URIs, q.target) && j.allows(draft.MonitorLog)
	})
	if r.Logs, err = b.CompareLogs(ctx, p, name, skein, res, c.Logs, logged); err != nil {
		return r, err
	}
	progress("repeating requests without servers")
	b.stopRecorders()
	imported := func(lines []string) ([]string, error) { return b.Imported(ctx, skein, res, lines) }
	if found, err = j.compareWithoutServers(downProbes(random, probes, theirs, ours), original, imported); err != nil {
		return r, err
	}
	r.sort(b.readable(c, found), res.Notes)
	r.Allowed = j.Allowed()
	progress("waiting for the servers that fail")
	drills.Wait()
	r.Drills, r.Findings = failing.Drills, failing.Findings
	r.Omitted = append(r.Omitted, failing.Omitted...)
	return r, drillErr
}

// Fill makes a file for each path in each directory. A path that others lie below is a directory.
func (b *Bench) Fill(roots, paths []string) {
	paths = append([]string{"/a.txt", "/a.php"}, paths...)
	most := maxFiles / max(len(roots), 1)
	for i := 0; i < len(paths) && len(paths) < most; i++ { // An alias has a path without its beginning.
		if _, rest, below := strings.Cut(strings.TrimPrefix(paths[i], "/"), "/"); below {
			standin.Add(&paths, "/"+rest)
		}
	}
	paths = paths[:min(len(paths), most)]
	slices.SortStableFunc(paths, func(a, b string) int { return len(b) - len(a) })
	for _, root := range roots {
		for _, p := range paths {
			if strings.HasSuffix(p, "/") {
				p += "index.html"
			}
			// The write fails for a directory, and both programs find the same then.
			name := filepath.Join(root, filepath.Clean(p))
			_ = b.Publish(name, fileText+strings.TrimPrefix(name, filepath.Join(b.Dir, "files")))
			padFile(name)
		}
	}
}

// readable gives stand-ins their original names, and puts the opened and the short probes first.
func (b *Bench) readable(c *standin.Copy, all []Difference) []Difference {
	pairs := []string{filepath.Join(b.Dir, "files"), "", " X-Secret=inside", "", fileText, "file "}
	for i, server := range c.Servers {
		pairs = append(pairs, standin.Address(i), server)
	}
	names := strings.NewReplacer(pairs...)
	for i, d := range all {
		all[i].Original, all[i].Import = names.Replace(d.Original), names.Replace(d.Import)
	}
	slices.SortStableFunc(all, func(a, b Difference) int {
		switch {
		case a.Opened == b.Opened:
			return len(a.Probe.Line) - len(b.Probe.Line)
		case a.Opened:
			return -1
		}
		return 1
	})
	return slices.Compact(all)
}
