package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/outcome"
)

// A message names so many sites and so many further problems.
const maxSites, maxOthers = 3, 2

const meanwhileWords, hintWords = ". At the same time: ", ". Next step: "

// describe writes who suffers from the problems of an incident, and why. Readers put a colon
// between the two, so why begins with what explains the failures. Problems may share an incident
// only because they have begun together, and those get a sentence of their own.
func (m *Message) describe(due *Problem, parts []Problem) {
	if i := slices.IndexFunc(parts, func(p Problem) bool { return p.Site != "" }); i >= 0 {
		m.describeSites(&parts[i], parts)
		return
	}
	// The cause of the due problem leads. Causes come first, and a problem is related to itself.
	cause := parts[slices.IndexFunc(parts, due.related)]
	all := []string{cause.What}
	for _, p := range parts {
		all = textlist.Add(all, p.What)
	}
	label := "warning: "
	if due.Outage {
		label = "outage: "
	}
	m.What = label + cause.What + hintWords + cause.nextStep() + meanwhile(all[1:])
}

func (p *Problem) nextStep() string { return cmp.Or(p.Hint, "run `skein status`") }

// describeSites is describe for an incident in which clients fail. first is the leading site.
func (m *Message) describeSites(first *Problem, parts []Problem) {
	var sites, others []string
	var texts []string
	sitesOf := map[string][]string{}
	for _, p := range parts {
		explains := func(o Problem) bool {
			return o.Site != "" && (p.isServer() && o.related(p) || o.Lead == p.Key)
		}
		if p.Site != "" {
			sites, texts = textlist.Add(sites, p.Site), textlist.Add(texts, p.What)
			sitesOf[p.What] = textlist.Add(sitesOf[p.What], p.Site)
		} else if !slices.ContainsFunc(parts, explains) { // A site's text has its servers and certificates.
			others = textlist.Add(others, p.What)
		}
	}
	for i := 0; i < len(texts) && len(texts) > 1; i++ {
		texts[i] = "at " + textlist.Join(sitesOf[texts[i]], ", ", maxSites) + ", " + texts[i]
	}
	m.Why = texts[0] + hintWords + first.nextStep() + meanwhile(append(texts[1:], others...))
	m.Record = first.Record
	slices.Sort(sites)
	names := textlist.Join(sites, ", ", maxSites)
	m.What, m.Sites = "outage: "+names+" is failing", names+" has"
	if len(sites) > 1 {
		m.What, m.Sites = "outage: "+names+" are failing", names+" have"
	}
}

func meanwhile(others []string) string {
	if len(others) == 0 {
		return ""
	}
	return meanwhileWords + textlist.Join(others, "; ", maxOthers)
}

func (in *incident) ending(now time.Time) Message {
	began, minutes := in.At.In(now.Location()).Format("15:04 MST"), outcome.Relapse.Minutes()
	what := fmt.Sprintf("RESOLVED: %s been healthy for %.0f minutes (outage reported at %s)", in.Sites, minutes, began)
	if in.Sites == "" { // A node or a server need not be healthy now: it may have been removed.
		headline, _, _ := strings.Cut(in.What, meanwhileWords)
		headline, _, _ = strings.Cut(headline, hintWords)
		label, problem, _ := strings.Cut(headline, ": ")
		what = fmt.Sprintf("RESOLVED: the %s reported at %s has been over for %.0f minutes (was: %s)", label, began, minutes, problem)
	}
	return Message{ID: in.ID, At: now, Over: true, Outage: in.Outage, What: what}
}
