//go:build e2e

package importer_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/importer/verify"
)

var (
	rounds    = flag.Uint64("import.rounds", usualRounds, "generated configurations for each program")
	firstSeed = flag.Uint64("import.seed", 1, "the seed of the first one")
	shrink    = flag.Bool("import.shrink", true, "shrink a configuration that has a difference")
)

// A generated configuration refuses in skein whatever it refuses in the original. If its report has
// nothing to decide, plain requests also get the same answers.
func TestGeneratedFilesMeanTheSame(t *testing.T) {
	testGenerated(t, generator.nginx, generator.haproxy, generator.probes, (*stand).difference)
}

// Clients, servers and logs observe the same with a generated file and with its import.
func TestGeneratedFilesForwardAndLogTheSame(t *testing.T) {
	testGenerated(t, generator.observedNginx, generator.observedHAProxy, generator.observedProbes, (*stand).observedDifference)
}

// testGenerated judges the files of each seed, and shrinks one that has a difference.
func testGenerated(t *testing.T, nginx, haproxy func(generator) node, probesOf func(generator) []verify.Probe,
	judge func(*stand, *testing.T, string, node, []verify.Probe) string) {
	t.Parallel()
	w := newStand(t)
	for name, generate := range map[string]func(generator) node{"nginx.conf": nginx, "haproxy.cfg": haproxy} {
		for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				g := generator{rand.New(rand.NewPCG(seed, 0))}
				file := generate(g)
				probes := probesOf(g)
				difference := judge(w, t, name, file, probes)
				if difference == "" {
					return
				}
				t.Log("found a difference")
				// Each try starts two programs, so a line that has to stay is not tried again.
				for i, less := 0, file.smaller(); *shrink && i < len(less); {
					if d := judge(w, t, name, less[i], probes); d != "" {
						file, difference, less = less[i], d, less[i].smaller()
					} else {
						i++
					}
				}
				t.Errorf("%s\n%s", difference, file)
			})
		}
	}
}

// observedDifference describes the first difference in an answer or a log.
func (s *stand) observedDifference(t *testing.T, name string, file node, probes []verify.Probe) string {
	res := s.imported(t, idea{sites: len(file.String())%2 == 1, files: []importer.File{{Name: name, Data: []byte(file.String())}}})
	if res.Found.HasErrors() {
		return fmt.Sprintf("the import is not valid: %v\n%s", res.Found, res.Text)
	}
	theirs, ours := s.play(t, name, res, verify.Lines(probes))
	for _, d := range verify.NewJudge(res).Compare(probes, theirs, ours) {
		if d.Opened || !bySlash(d, file, res.Notes) {
			return fmt.Sprintf("%s\n-- it: %s\n-- skein: %s\n%s", d.Probe.Line, d.Original, d.Import, res.Text)
		}
	}
	found, err := s.CompareLogs(t.Context(), res.Programs[name], name, s.binary, res, generatedLogs, verify.NewJudge(res).Agreed(probes, theirs, ours))
	must(t, err)
	if found != nil {
		return fmt.Sprintf("the %s log\n-- it: %s\n-- skein: %s\n%s", found[0].Log, found[0].Original, found[0].Import, res.Text)
	}
	return ""
}

// namesDifference matches the notes about plain requests that get other responses. None of them
// excuses a request that only the original refuses.
var namesDifference = regexp.MustCompile("`real_ip` settings differ|whose `(try_files|index)` leads here|" +
	"do not run as the `index`|response headers of this location")

// difference describes the first probe that the import of a file treats wrongly.
func (s *stand) difference(t *testing.T, name string, file node, probes []verify.Probe) string {
	res := s.imported(t, idea{
		sites: len(file.String())%2 == 1,
		files: []importer.File{{Name: name, Data: []byte(file.String())}},
		beside: []importer.File{
			{Name: "users", Data: []byte(standin.Htpasswd)},
			{Name: "403.http", Data: []byte(errorFile)},
		},
	})
	if res.Found.HasErrors() {
		return fmt.Sprintf("the import is not valid: %v\n%s", res.Found, res.Text)
	}
	named := slices.ContainsFunc(res.Notes, func(n draft.Note) bool {
		return n.Kind == draft.Decide || namesDifference.MatchString(n.Why)
	})
	theirs, ours := s.play(t, name, res, verify.Lines(probes))
	for _, d := range verify.NewJudge(res).Compare(probes, theirs, ours) {
		if d.Opened || !named && !bySlash(d, file, res.Notes) {
			return fmt.Sprintf("%s\n-- it: %s\n-- skein: %s\n%s", d.Probe.Line, d.Original, d.Import, res.Text)
		}
	}
	return ""
}

// bySlash reports whether skein refuses a location's path without its final slash, as a note says.
func bySlash(d verify.Difference, file node, notes []draft.Note) bool {
	url, _, _ := strings.Cut(strings.Fields(d.Probe.Line)[1], "?")
	return (strings.HasPrefix(d.Import, "401") || strings.HasPrefix(d.Import, "403")) &&
		strings.Contains(file.String(), " /"+strings.SplitN(url, "/", 4)[3]+"/ {") &&
		slices.ContainsFunc(notes, func(n draft.Note) bool { return strings.Contains(n.Why, "final slash") })
}
