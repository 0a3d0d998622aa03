package verify

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
)

// question is a request that no line of a configuration suggests. It is sent for each directory.
type question struct {
	method, below string
	fields        string // These are headers, as in Probe.Line.
	capitals      bool   // The host is in upper case.
	size          int64  // It announces a body of that size, and only the refusal of that is compared.

	// explains reports whether two answers differ just as one of the caveats says.
	explains func(theirs, ours string) bool
	caveats  []draft.Caveat
}

// noIndex is the name of a directory that has no index.
const noIndex = "no-index/"

// claims are the headers of a proxy in front.
const claims = " | X-Forwarded-For: 198.18.0.8 | X-Real-IP: 198.18.0.8 | X-Forwarded-Host: front.example | X-Forwarded-Proto: ftp"

const tooLarge = "413"

// sizeQuestions ask for the largest body that each limit admits, and for one byte more. nginx has
// the first limit by default.
func sizeQuestions(limits []int64) (all []*question) {
	const mostLimits = 6
	limits = append([]int64{1 << 20}, slices.DeleteFunc(slices.Clone(limits), func(n int64) bool { return n == 0 || n == 1<<20 })...)
	for _, limit := range limits[:min(len(limits), mostLimits)] {
		for _, size := range []int64{limit, limit + 1} {
			fields := fmt.Sprint(" | Expect: 100-continue | Content-Length: ", size)
			all = append(all, &question{method: "POST", below: "a.php", fields: fields, size: size})
		}
	}
	return all
}

func questionsFor(p importer.Program) []*question {
	all := []*question{
		{method: "GET", below: "a?redirect=path"},
		{method: "GET", below: "a?redirect=host"},
		{method: "GET", below: "a?redirect=server"},
		{method: "GET", below: "a?status=404"},
		{method: "GET", below: "a?status=500"},
		{method: "GET", below: "a.php", fields: claims},
		{method: "POST", below: "a.php", fields: " | Content-Type: text/plain | Content-Length: 5"},
		{method: "GET", below: "a%40b", caveats: []draft.Caveat{draft.KeptEscapes, draft.SentPath},
			explains: func(a, b string) bool { return strings.ReplaceAll(a, "%40", "@") == strings.ReplaceAll(b, "%40", "@") }},
	}
	if p != importer.Nginx {
		return all
	}
	return append(all,
		&question{method: "GET", capitals: true, explains: strings.EqualFold, caveats: []draft.Caveat{draft.HostCase}},
		&question{method: "POST", below: "missing"},
		&question{method: "GET", below: noIndex})
}

// inDirectories returns a name below each plain path that ends in a slash.
func (v Values) inDirectories(name string) (all []string) {
	for _, p := range v.Paths {
		if strings.HasSuffix(p, "/") && withPath("PATH", p, false).Resolved == "" {
			all = append(all, p+name)
		}
	}
	return all
}

// ask returns the probes of the questions, for at most so many pairs of a site and a directory.
func (v Values) ask(r *rand.Rand, questions []*question, mostPlaces int) (all []Probe) {
	directories := v.inDirectories("")
	places := r.Perm(len(v.Sites) * len(directories))
	for _, at := range places[:min(len(places), mostPlaces)] {
		site, directory := v.Sites[at%len(v.Sites)], directories[at/len(v.Sites)]
		for _, q := range questions {
			scheme, host, _ := strings.Cut(site.URL, "://")
			if q.capitals {
				host = strings.ToUpper(host)
			}
			line := q.method + " " + scheme + "://" + host + directory + q.below + site.Way + q.fields
			all = append(all, Probe{Line: line, question: q})
		}
	}
	return all
}

// shows reports whether the answers have the difference that q looks for. q may be nil.
func (q *question) shows(theirs, ours string) bool {
	return q != nil && q.explains != nil && theirs != ours && q.explains(theirs, ours)
}

// anyPath stands for the probes that a doubled slash makes differ. nginx has decoded their paths too.
var anyPath = &question{caveats: []draft.Caveat{draft.SingleSlash}, explains: func(theirs, ours string) bool {
	return strings.Contains(theirs, " //") && strings.Replace(theirs, " //", " /", 1) == strings.ReplaceAll(ours, "%40", "@")
}}

// named returns the question whose caveat in the import's report has told of d, or nil.
func (d Difference) named(notes []draft.Note) *question {
	if d.bySlash {
		return otherSlash
	}
	for _, q := range []*question{d.Probe.question, anyPath} {
		if !d.Opened && q.shows(d.Original, d.Import) && slices.ContainsFunc(notes, func(n draft.Note) bool {
			return slices.Contains(q.caveats, draft.Caveat{Why: n.Why, Way: n.Way})
		}) {
			return q
		}
	}
	return nil
}

// sort adds the differences to the report. Of those that the notes name, it keeps one a question.
// Of those with a cause it keeps the first, which is an opened one if there is any.
func (r *Report) sort(all []Difference, notes []draft.Note) {
	causes := map[string]bool{}
	for _, d := range all {
		if d.Cause != "" {
			switch {
			case causes[d.Cause]:
			case d.Opened:
				r.Differences = append(r.Differences, d)
			default:
				r.Known = append(r.Known, d)
			}
			causes[d.Cause] = true
			continue
		}
		if q := d.named(notes); q == nil {
			r.Differences = append(r.Differences, d)
		} else if !slices.ContainsFunc(r.Known, func(o Difference) bool { return o.named(notes) == q }) {
			r.Known = append(r.Known, d)
		}
	}
}
