package failover

import (
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/internal/testkit/sickhosts"
)

// releases are the columns of testdata/moves-of-releases.txt.
var releases = [...]string{"0.10.0", "0.10.1"}

// releaseRows lists the situations of a pair without their last fault, which hits the active host.
func releaseRows() (all []sickhosts.Situation) {
	for _, p := range sickhosts.Placements {
		for _, earlier := range append([]sickhosts.Fault{""}, sickhosts.Faults...) {
			all = append(all, sickhosts.Situation{
				Placement: p, Hosts: 2, Target: sickhosts.Active, Earlier: earlier, EarlierOn: sickhosts.Standby,
			})
		}
	}
	return sickhosts.Varied(all)
}

// releaseMoves returns, by row, a word for each release with a letter for each fault.
func releaseMoves(t *testing.T) map[string][]string {
	text, err := os.ReadFile("testdata/moves-of-releases.txt")
	if err != nil {
		t.Fatal(err)
	}
	moves := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.SplitN(strings.TrimSpace(line), " ", len(releases)+1); words[0] != "#" {
			moves[words[len(releases)]] = words[:len(releases)]
		}
	}
	return moves
}

// After one fault no site is served worse than under the ranking of a release. After two, no site
// is unless another one is served better, or the loss is known.
func TestGeneratedFaultsServeNoSiteWorseThanAReleaseDid(t *testing.T) {
	p, moves, nth := newSituationPlayer(t), releaseMoves(t), 7
	if need.Shortened(t) {
		nth = 47
	}
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		nth = 1
	}
	count := 0
	for _, s := range releaseRows() {
		row := moves[strings.Replace(s.String(), ", 2 hosts:  on the active host", "", 1)]
		if row == nil {
			t.Fatalf("%v: no result of the releases is recorded", s)
		}
		for k, fault := range sickhosts.Faults {
			if count++; count%nth != 0 && (s.Earlier != "" || need.Shortened(t)) {
				continue
			}
			s.Fault = fault
			_, m := p.play(s, 1)
			for r, release := range releases {
				gains, loses := m.world.Compare(m.holder, strings.IndexByte(".M", row[r][k]))
				switch {
				case !loses:
				case s.Expected() == sickhosts.Missed, s.Earlier != "" && (gains || isKnownLoss(s)):
					t.Logf("%v: a site is served worse than by %s, and another one better: %v", s, release, gains)
				default:
					t.Errorf("%v: a site is served worse than by %s", s, release)
				}
			}
		}
	}
}

// isKnownLoss reports whether the ranking leaves the VIP on a host that serves nobody after two
// faults. The list in node/internal/serverreach/doc.go has these.
func isKnownLoss(s sickhosts.Situation) bool {
	alone := s
	alone.Earlier = ""
	switch s.Fault {
	case sickhosts.TCPLost:
		// It looks like a server that ignores the host, for which no site may be given up.
		return alone.Expected() == sickhosts.Missed || s.Grouped && s.Earlier == sickhosts.LocalDown
	case sickhosts.PortClosed:
		// A standby that reaches no remote server may be broken, and its probes with it.
		return s.Placement == "Rl"
	}
	return false
}
