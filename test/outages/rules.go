package outages

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
)

var (
	share   = regexp.MustCompile(`(\d+) % of requests`)
	command = regexp.MustCompile("`skein ([^`]*)`")
)

// Commands returns the arguments of the skein commands in a text.
func Commands(text string) (all []string) {
	for _, match := range command.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

// Untruths returns what a status says against the record. Until it is settled, a status may lack a
// fault, but must not invent one.
func (s *Story) Untruths(status *document.Status, sites []document.Site, second int, settled bool) (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	states := problems.Sites(status, sites)
	mayBeDown := s.Has(SickHost, second) && !settled
	anyDown := mayBeDown
	for i, site := range s.Sites {
		var p document.Problem
		if k := slices.IndexFunc(status.Problems, func(p document.Problem) bool { return slices.Contains(p.Sites, site.Name) }); k >= 0 {
			p = status.Problems[k]
		}
		state := states[slices.IndexFunc(states, func(h problems.Site) bool { return h.Name == site.Name })].State
		total := s.Total(i, second) != None
		anyDown = anyDown || total
		broken := map[string]bool{
			"it is partly served":    !total && !mayBeDown && (p.Total || state == problems.Down),
			"the reload is harmless": strings.Contains(p.Text()+p.Hint, "rollback"),
			"a move would not help":  strings.Contains(p.Hint, "vip move"),
			"the list disagrees":     (state == problems.OK) != (problems.Impact(&p) == fact.Advice),
		}
		if settled {
			s.judgeSettled(broken, i, second, &p, state)
		}
		for truth, contradicted := range broken {
			if contradicted {
				all = append(all, fmt.Sprintf("%s is %s (%s -> %s), but %s", site.Name, state, p.Text(), p.Hint, truth))
			}
		}
	}
	if down := status.Verdict == document.Down; down && !anyDown || settled && anyDown && !down && !s.Has(PortTaken, second) {
		all = append(all, "the verdict is "+string(status.Verdict))
	}
	// Sites differ in whether they have lost some servers or all.
	if settled && len(s.Faults) == 1 && s.Has(DeadMachine, second) && len(status.Problems) > 2 {
		all = append(all, fmt.Sprintf("one dead machine makes %d problems", len(status.Problems)))
	}
	return all
}

// judgeSettled adds to broken each truth about a site, and whether its problem contradicts that.
func (s *Story) judgeSettled(broken map[string]bool, i, second int, p *document.Problem, state problems.State) {
	site := s.Sites[i]
	truth := 100 * site.failed / max(site.recorded, 1)
	said := truth
	if match := share.FindStringSubmatch(p.Effect); match != nil {
		said, _ = strconv.Atoi(match[1]) // The expression has matched digits.
	}
	fails := state != problems.OK && state != problems.Degraded
	// The judge needs five failures in ten seconds. A broken page has a window of its own.
	aboveThresholds := float64(truth)*site.Rate >= 100 || s.hits(BrokenPage, i, second) && site.Rate > 2
	wrongState := fails && truth == 0 || !fails && aboveThresholds
	broken[fmt.Sprintf("%d %% fail", truth)] = max(said-truth, truth-said) > 10 || wrongState

	played := func(kinds ...Kind) bool {
		return slices.ContainsFunc(kinds, func(k Kind) bool { return s.hits(k, i, second) })
	}
	says := func(words string) bool { return strings.Contains(p.Text(), words) }
	total := s.Total(i, second)
	broken["all requests fail"] = total != None && total != PortTaken && !p.Total
	broken["its servers return no errors"] = says("5xx") && !played(BrokenPage, SomeErrors, OnlyErrors)
	broken["its servers do not hang"] = says("waiting for a response") && !played(Hang)
	broken["timeouts.response ends its requests"] = total == Hang && !says("timeouts.response")
	broken["other pages fail too"] = says("only requests for") && total != PortTaken && played(SomeErrors, OnlyErrors, Hang)
	broken["its machines run"] = (says("is down") || says("no usable")) && !s.Has(DeadMachine, second)
}
