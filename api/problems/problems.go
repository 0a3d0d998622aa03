// Package problems makes the one list of what is wrong, for commands, dashboard and messages.
//
// It detects nothing, has no clock and does no I/O: it arranges the findings and alarms of a status.
// The one rule: a site is in at most one entry, which has only that site's own causes.
//
// It is not meant for other programs.
package problems

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
)

// These bound the names in one text.
const maxSites, maxCauses = 4, 3

// clusterSubject is the subject of what belongs to no site or host.
const clusterSubject = "cluster"

// List returns the problems of a status, the worst first. If c is nil, backends stand for sites.
func List(s *document.Status, c *config.Config) []document.Problem {
	l := newLister(s)
	var ofSites []document.Problem
	if l.troubled() {
		l.deadMachines = deadMachines(s)
		ofSites = l.siteProblems(l.services(c))
	}
	all := append(l.joinSickHosts(l.hostProblems()), ofSites...)
	// A failing site is what an operator asks for first. A lost host outweighs a lost server.
	rank := func(p *document.Problem) int {
		rank := 2 * int(Impact(p))
		if isFailingSite(p) {
			rank++
		}
		if p.Total {
			rank++
		}
		return rank
	}
	slices.SortStableFunc(all, func(a, b document.Problem) int { return rank(&b) - rank(&a) })
	return all
}

// Parts returns what the list is made of, before sites and hosts share entries: the servers that
// are down, and then the other findings. Messages follow each part for as long as it lasts.
func Parts(s *document.Status) (all []document.Problem) {
	if len(s.Findings) == 0 {
		return nil
	}
	l := newLister(s)
	l.deadMachines = deadMachines(s)
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			if c := l.serverCause(&b, &srv); c.code == fact.ServerDown.Code {
				c.summary = c.text
				all = append(all, problemOf([]cause{c}))
			}
		}
	}
	for _, f := range s.Findings {
		if i := slices.IndexFunc(s.Alarms, func(a document.Alarm) bool { return l.isViewOf(f, a) }); i >= 0 {
			f.Hint = s.Alarms[i].Hint
		}
		if f.Code != fact.ServerDown.Code {
			all = append(all, document.Problem{Summary: f.What, Impact: f.Impact, Hint: f.Hint, Code: f.Code, Object: f.Subject, Node: f.Node})
		}
	}
	return all
}

// Impact returns the impact of a problem.
func Impact(p *document.Problem) fact.Impact { return impactNamed(p.Impact) }

func impactNamed(name string) fact.Impact {
	impact, _ := fact.ImpactNamed(name)
	return impact
}

func isFailingSite(p *document.Problem) bool { return p.Sites != nil && Impact(p) > fact.NoReserve }

// Headline sums up a list in one clause, or returns "" if it is empty.
func Headline(all []document.Problem) string {
	if len(all) == 0 {
		return ""
	}
	var sites []string
	for _, p := range all {
		if p.Total || p.Incidents != nil || p.Code == fact.BackendDown.Code {
			sites = append(sites, displayNames(&p)...)
		}
	}
	if !isFailingSite(&all[0]) || len(sites) <= len(all[0].Sites) {
		return all[0].Summary
	}
	return failing(sites)
}

func failing(sites []string) string {
	if len(sites) == 1 {
		return sites[0] + " is failing"
	}
	return textlist.Join(sites, ", ", maxSites) + " are failing"
}

// SiteNames names the first sites, and counts the others.
func SiteNames(sites []string) string { return textlist.Join(sites, ", ", maxSites) }

// DisplayName returns a site of a problem as its owner has written it.
func DisplayName(p *document.Problem, site string) string { return cmp.Or(p.Labels[site], site) }

func displayNames(p *document.Problem) (names []string) {
	for _, site := range p.Sites {
		names = append(names, DisplayName(p, site))
	}
	return names
}

// DisplaySubject returns the subject of a problem with its sites as their owner has written them.
func DisplaySubject(p *document.Problem) string {
	if len(p.Labels) == 0 {
		return p.Subject
	}
	return SiteNames(displayNames(p))
}

// source identifies a finding and its alarm.
type source struct{ code, subject, node string }

func sourceOf(f document.Finding) source { return source{f.Code, f.Subject, f.Node} }

// object is something that a finding is about.
type object struct {
	kind fact.Object
	name string
}

func (s source) object() object {
	kind, _ := fact.Named(s.code)
	name, _, _ := strings.Cut(s.subject, " ")
	return object{kind.About, name}
}

// lister is a status with its indexes.
type lister struct {
	*document.Status
	backends map[string]*document.BackendStatus
	alarms   map[source]document.Alarm
	findings map[object][]document.Finding
	listed   map[source]bool // An entry stands for these.

	deadMachines map[string]deadMachine
}

func newLister(s *document.Status) *lister {
	l := &lister{
		Status: s, backends: map[string]*document.BackendStatus{}, alarms: map[source]document.Alarm{},
		findings: map[object][]document.Finding{}, listed: map[source]bool{},
	}
	for i, b := range s.Backends {
		l.backends[b.Name] = &s.Backends[i]
	}
	for _, a := range s.Alarms {
		if a.Code != "" {
			l.alarms[source{a.Code, a.Subject, a.Node}] = a
		}
	}
	for _, f := range s.Findings {
		about := sourceOf(f).object()
		l.findings[about] = append(l.findings[about], f)
	}
	return l
}

// troubled spares a healthy cluster the walk through its configuration.
func (l *lister) troubled() bool {
	fails := func(s document.ServerStatus) bool { return s.Failing() != "" }
	return l.Verdict != document.OK || slices.ContainsFunc(l.Backends, func(b document.BackendStatus) bool {
		return slices.ContainsFunc(b.Servers, fails)
	})
}

// hostProblems returns the findings and alarms that no site has taken.
func (l *lister) hostProblems() []document.Problem {
	all := []document.Problem{}
	rest := slices.DeleteFunc(slices.Clone(l.Alarms), func(a document.Alarm) bool {
		return l.listed[source{a.Code, a.Subject, a.Node}]
	})
	for _, f := range l.Findings {
		if l.listed[sourceOf(f)] || isOfServer(f.Code) {
			continue
		}
		p := hostProblem(document.Alarm{Code: f.Code, Subject: f.Subject, Node: f.Node, What: f.What, Hint: f.Hint})
		i := slices.IndexFunc(rest, func(a document.Alarm) bool { return l.isViewOf(f, a) })
		if i >= 0 {
			p = hostProblem(rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
		p.Summary, p.Impact = f.What, f.Impact
		all = append(all, p)
	}
	for _, a := range rest {
		all = append(all, hostProblem(a))
	}
	return all
}

// isViewOf reports whether a finding is about the same fact as an alarm, which has the next step.
func (l *lister) isViewOf(f document.Finding, a document.Alarm) bool {
	switch f.Code {
	case fact.CertificateAwaited.Code:
		return a.Subject == f.Subject && a.Code == fact.CertificateNotIssued.Code
	case fact.CertificateEndsSoon.Code:
		return a.Subject == f.Subject && (a.Code == fact.CertificateExpiring.Code || a.Code == fact.CertificateNotRenewed.Code)
	case fact.NodeDegraded.Code:
		explains := func(other document.Finding) bool { return other.Explains(a) }
		return f.Explains(a) || hostProblem(a).Subject == f.Subject && impactNamed(a.Impact) > fact.Advice && !slices.ContainsFunc(l.Findings, explains)
	}
	return f.Explains(a)
}

func hostProblem(a document.Alarm) document.Problem {
	subject := cmp.Or(a.Node, clusterSubject)
	if about := (source{code: a.Code, subject: a.Subject}).object(); about.kind == fact.Node && a.Node == "" {
		subject = cmp.Or(about.name, subject)
	}
	return document.Problem{
		Subject: subject, Summary: a.Text(), Impact: a.Impact, Cause: withoutLabel(a.What, subject), Hint: a.Hint,
		Code: a.Code, Object: a.Subject, Node: a.Node,
	}
}

// withoutLabel avoids "lb1: lb1: ..." where the subject is shown beside a text.
func withoutLabel(text, subject string) string { return strings.TrimPrefix(text, subject+": ") }
