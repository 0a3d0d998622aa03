package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
)

// verdicts has the verdict for the worst impact.
var verdicts = [...]document.Verdict{
	fact.Advice:        document.OK,
	fact.NoReserve:     document.Degraded,
	fact.ClientsSuffer: document.Degraded,
	fact.Outage:        document.Down,
}

// verdict follows from the worst impact of all findings and alarms, and from nothing else.
func (s *summary) verdict() document.Verdict {
	worst := s.worstFinding()
	for _, a := range s.Alarms {
		worst = max(worst, s.impactOf(a))
	}
	return verdicts[worst]
}

func (s *summary) reasons() []string {
	all := make([]string, len(s.Findings))
	for i, f := range s.Findings {
		all[i] = f.What
	}
	return all
}

func (s *summary) worstFinding() (worst fact.Impact) {
	for _, f := range s.Findings {
		impact, _ := fact.ImpactNamed(f.Impact)
		worst = max(worst, impact)
	}
	return worst
}

// impactOf returns the impact of an alarm by the table. For a code of another version, the node
// that has raised it decides. An impact that this version does not know is not OK.
func (s *summary) impactOf(a document.Alarm) fact.Impact {
	if rule, ok := fact.Named(a.Code); ok {
		if rule == fact.ClientsFail || rule == fact.ClientsUnanswered {
			return problems.FailureImpact(&s.Status, a)
		}
		vip := ""
		if rule.About == fact.VIP {
			vip = a.Subject
		}
		return rule.ImpactOn(rule.WhileServing && problems.Serves(&s.Status, a.Node, vip))
	}
	if sent, ok := fact.ImpactNamed(a.Impact); ok {
		return sent
	}
	return fact.NoReserve
}

func newAlarm(k *fact.Kind, node, subject, hint, what string) document.Alarm {
	return document.Alarm{Code: k.Code, Node: node, Subject: subject, Severity: document.Severity(k.Severity), What: what, Hint: hint}
}

// record adds a fact. Its alarm, its finding and its reason are views of it.
func (s *summary) record(a document.Alarm, reason string) newestFact {
	s.Alarms = append(s.Alarms, a)
	s.explain(a, reason)
	return newestFact{s}
}

// raise records a fact about the cluster.
func (s *summary) raise(k *fact.Kind, subject, hint, format string, args ...any) newestFact {
	what := fmt.Sprintf(format, args...)
	return s.record(newAlarm(k, "", subject, hint, what), what)
}

// newestFact is valid until the next fact is recorded.
type newestFact struct{ of *summary }

// briefly gives the finding a text of its own, which serves as a headline.
func (n newestFact) briefly(format string, args ...any) {
	n.of.Findings[len(n.of.Findings)-1].What = fmt.Sprintf(format, args...)
}

// because records a fact that has no alarm.
func (s *summary) because(k *fact.Kind, subject, format string, args ...any) {
	s.explain(document.Alarm{Code: k.Code, Subject: subject}, fmt.Sprintf(format, args...))
}

// explain adds the finding for an alarm.
func (s *summary) explain(a document.Alarm, what string) {
	s.Findings = append(s.Findings, document.Finding{Code: a.Code, Subject: a.Subject, Node: a.Node, Impact: s.impactOf(a).String(), What: what})
}

// alarm records a fact that has no finding, such as advice.
func (s *summary) alarm(k *fact.Kind, subject, hint, format string, args ...any) {
	s.Alarms = append(s.Alarms, newAlarm(k, "", subject, hint, fmt.Sprintf(format, args...)))
}

// mildAlarm raises one that does no harm yet, so it is only a warning.
func (s *summary) mildAlarm(k *fact.Kind, subject, hint, format string, args ...any) {
	s.alarm(k, subject, hint, format, args...)
	s.Alarms[len(s.Alarms)-1].Severity = document.Warning
}

// collectAlarms adds the alarms of the nodes. Critical ones come first.
func (s *summary) collectAlarms() {
	for _, n := range reporting(s.Nodes) {
		for _, a := range n.Report.Alarms {
			a.Node = cmp.Or(a.Node, n.Name)
			if a.Code == fact.PeerUnreachable.Code {
				a.Hint = s.unlessShortOfCPU(a.Hint, a.Subject, a.Node)
			}
			if slices.Contains(s.Alarms, a) || s.hides(a) {
				continue
			}
			if n.Drained != nil && len(n.Holds) == 0 && s.impactOf(a) <= fact.NoReserve {
				a.Severity = document.Warning // Somebody works on this node.
			}
			s.Alarms = append(s.Alarms, a)
			// A node's summary is a reason already, and names the cause of its lost reserve.
			if i := s.impactOf(a); i > fact.NoReserve || i == fact.NoReserve && n.Summary == "" {
				s.explain(a, a.Node+": "+a.What)
			}
		}
	}
	slices.SortStableFunc(s.Alarms, func(a, b document.Alarm) int { return rank(a.Severity) - rank(b.Severity) })
}

func rank(s document.Severity) int {
	if s == document.Critical {
		return 0
	}
	return 1
}
