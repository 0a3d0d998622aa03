//go:build e2e

package importer_test

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/importer"
)

var (
	rounds    = flag.Uint64("import.rounds", usualRounds, "generated configurations for each program")
	firstSeed = flag.Uint64("import.seed", 1, "the seed of the first one")
)

// A generated configuration refuses in skein whatever it refuses in the original. If its report has
// nothing to decide, plain requests also get the same answers.
func TestGeneratedFilesMeanTheSame(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	w := newStand(t, slog.New(slog.DiscardHandler))
	for name, generate := range map[string]func(generator) node{"nginx.conf": generator.nginx, "haproxy.cfg": generator.haproxy} {
		for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				g := generator{rand.New(rand.NewPCG(seed, 0))}
				file := generate(g)
				probes, difference := w.difference(t, name, file, g.probes(40))
				if difference == "" {
					return
				}
				for less := file.smaller(); len(less) > 0; {
					if _, d := w.difference(t, name, less[0], probes); d != "" {
						file, difference, less = less[0], d, less[0].smaller()
					} else {
						less = less[1:]
					}
				}
				t.Errorf("%v\n%s\n%s", probes, difference, file)
			})
		}
	}
}

// listed matches differences that docs/importing.md lists: a header that only trusted proxies may
// send, the framing of a body, and the port in Host.
var listed = regexp.MustCompile(` (X-Real-Ip|Content-Length)=\S*|:81\b`)

// difference returns the first probe that the import of a file treats wrongly, and how.
func (s *stand) difference(t *testing.T, name string, file node, probes []probe) (wrong []probe, how string) {
	i := idea{
		files:  []importer.File{{Name: name, Data: []byte(file.String())}},
		beside: []importer.File{{Name: "users", Data: []byte(passwords)}},
	}
	res := i.imported(t)
	if res.Found.HasErrors() {
		return nil, fmt.Sprintf("the import is not valid: %v\n%s", res.Found, res.Text)
	}
	if len(probes) == 0 {
		return nil, ""
	}
	var lines []string
	for _, p := range probes {
		lines = append(lines, p.line, p.resolved)
	}
	theirs, ours := s.play(t, s.other(t, i, res.Programs), lines), s.play(t, s.skein(t, res), lines)
	for n, p := range probes {
		a, b := listed.ReplaceAllString(theirs[2*n], ""), listed.ReplaceAllString(ours[2*n], "")
		asResolved := ours[2*n] == ours[2*n+1] && !refuses(theirs[2*n+1])
		own := b[0] == '3' || p.odd && strings.HasSuffix(b, " said") // No server and no file is reached.
		opened := refuses(a) && !refuses(b) && !own && !asResolved
		if opened || !p.odd && !undecided(res) && !alike(p.line, a, b) {
			return []probe{p}, fmt.Sprintf("-- it: %s\n-- skein: %s\n%s", a, b, res.Text)
		}
	}
	return nil, ""
}

// alike reports whether two answers to a request differ only as docs/importing.md lists it.
func alike(request, theirs, ours string) bool {
	if toDirectory.MatchString(theirs) {
		return strings.HasPrefix(ours, "405") || toDirectory.FindString(ours) == toDirectory.FindString(theirs)
	}
	source := theirs[0] == '2' && !strings.Contains(theirs, "X-Server=") && strings.Contains(request, ".php")
	return theirs == ours || refuses(ours) && (refuses(theirs) || source)
}

var toDirectory = regexp.MustCompile(`^301 Location=\S*/(admin|api|css)/\S*`)

// refuses reports whether an answer is an error that no server has sent. A request with several
// faults may get the status of any of them.
func refuses(answer string) bool {
	return !strings.Contains(answer, "X-Server=") && answer[0] != '2' && answer[0] != '3'
}
