package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/admin/problems"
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
	worst := fact.Advice
	for _, f := range s.Findings {
		impact, _ := fact.ImpactNamed(f.Impact)
		worst = max(worst, impact)
	}
	for _, a := range s.Alarms {
		worst = max(worst, s.impactOf(a))
	}
	return verdicts[worst]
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
	if a.Code == "" && a.Severity == document.Warning { // Versions without codes give only the severity.
		return fact.Advice
	}
	return fact.NoReserve
}

// raise records a fact about the cluster. Its alarm, its finding and its reason are views of it.
func (s *summary) raise(k *fact.Kind, subject, hint, format string, args ...any) newestFact {
	s.alarm(k, subject, hint, format, args...)
	s.because(k, subject, format, args...)
	return newestFact{s}
}

// newestFact is valid until the next fact is recorded.
type newestFact struct{ of *summary }

// briefly gives the finding a text of its own, which serves as a headline.
func (n newestFact) briefly(format string, args ...any) {
	last, text := len(n.of.Findings)-1, fmt.Sprintf(format, args...)
	n.of.Findings[last].What, n.of.Reasons[last] = text, text
}

// because records a fact that has no alarm.
func (s *summary) because(k *fact.Kind, subject, format string, args ...any) {
	s.explain(document.Alarm{Code: k.Code, Subject: subject}, fmt.Sprintf(format, args...))
}

// explain adds the reason for an alarm.
func (s *summary) explain(a document.Alarm, what string) {
	i := s.impactOf(a)
	s.Reasons = append(s.Reasons, what)
	s.Findings = append(s.Findings, document.Finding{Code: a.Code, Subject: a.Subject, Node: a.Node, Impact: i.String(), What: what})
}

// alarm records a fact that has no finding, such as advice.
func (s *summary) alarm(k *fact.Kind, subject, hint, format string, args ...any) {
	s.Alarms = append(s.Alarms, document.Alarm{
		Code: k.Code, Subject: subject, Severity: document.Severity(k.Severity), What: fmt.Sprintf(format, args...), Hint: hint,
	})
}

// mildAlarm raises one that does no harm yet, so it is only a warning.
func (s *summary) mildAlarm(k *fact.Kind, subject, hint, format string, args ...any) {
	s.alarm(k, subject, hint, format, args...)
	s.Alarms[len(s.Alarms)-1].Severity = document.Warning
}

// collectAlarms adds the alarms of the nodes. Critical ones come first.
func (s *summary) collectAlarms() {
	for _, n := range s.Nodes {
		if n.Report == nil {
			continue
		}
		for _, a := range n.Report.Alarms {
			a.Node = cmp.Or(a.Node, n.Name)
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
