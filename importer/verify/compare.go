package verify

import (
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Probe is a request.
type Probe struct {
	// Line has the method and the URL, and behind each " | " a header, `from ADDRESS`,
	// `to ADDRESS`, `proxied` or `raw`:
	// "GET http://www.example.com/a | X-A: 1 | from 192.0.2.1".
	Line string

	// Resolved is empty for a plain request. An odd one has a spelling or a repeated value that
	// servers read in different ways, and Resolved is the same request with the resolved path.
	Resolved string

	question *question // It is nil for a probe that is made of the configuration's values.
}

// Difference is a probe that the import treats otherwise than the original.
type Difference struct {
	Probe            Probe
	Original, Import string
	Opened           bool // The original refuses the request, and the import does not.

	// Cause is empty, or a difference of every import that explains this one.
	Cause string

	ServersDown bool // No server has accepted connections.

	bySlash bool // The original refuses the request too, if its path has the other final slash.
}

// Lines returns the requests to send for the probes, in the order that Compare expects.
func Lines(probes []Probe) (lines []string) {
	for _, p := range probes {
		if lines = append(lines, p.Line); p.Resolved != "" {
			lines = append(lines, p.Resolved)
		}
	}
	return lines
}

// Compare returns the differences between the answers to Lines(probes), without the known ones. The
// import may refuse any odd request.
func (j *Judge) Compare(probes []Probe, theirs, ours []string) (all []Difference) {
	closed := map[string]bool{} // The original has refused a request for each of these paths.
	for i, line := range Lines(probes) {
		if refuses(theirs[i]) {
			closed[pathOf().FindStringSubmatch(line)[1]] = true
		}
	}
	for _, p := range probes {
		a, b := j.align(p.Line, theirs[0], ours[0], closed, everyAllowance)
		opened := refuses(a) && !refuses(b) && b[0] != '3' // A redirect reaches no server.
		n := 1
		if p.Resolved != "" {
			// A server gets a path above the root as it was sent, and resolves it itself.
			asResolved := p.Resolved != p.Line && !refuses(theirs[1]) &&
				(normalize(p, ours[0]) == normalize(p, ours[1]) || a[:3] == "400" && outcome(b) == outcome(ours[1]))
			fixed := !fromServer(b) && !strings.Contains(b, fileText)
			opened, n = opened && !asResolved && !fixed && !isMalformed(p.Line, a), 2
		}
		stalls := a == stalled || b == stalled // That is no refusal, and it proves no agreement.
		differs := p.Resolved == "" && a != b
		if p.question != nil && p.question.size > 0 && a[:3] != tooLarge && b[:3] != tooLarge {
			opened, differs = false, false // The rest is about Expect, which each program answers in its own way.
		}
		if opened || stalls || differs {
			all = append(all, Difference{Probe: p, Original: a, Import: b, Opened: opened})
		}
		theirs, ours = theirs[n:], ours[n:]
	}
	return all
}

// fileText is how the text of every served file begins.
const fileText = "said file "

var pathOf = draft.Pattern(`^\S+ \S+://[^/]+([^?\s]*)`)

func fromServer(answer string) bool { return strings.Contains(answer, "X-Server=") }

// refuses reports whether an answer is an error that no server has sent.
func refuses(answer string) bool {
	return !fromServer(answer) && answer[0] != '2' && answer[0] != '3'
}

var statusAndServer = draft.Pattern(`^\S+|X-Server=\S+`)

func outcome(answer string) string {
	return strings.Join(statusAndServer().FindAllString(answer, 2), " ")
}

// Kind returns what similar differences have in common: the statuses, the servers, the first
// segment of the path, and the cause.
func (d Difference) Kind() string {
	first, _, isDirectory := strings.Cut(strings.TrimLeft(pathOf().FindStringSubmatch(d.Probe.Line)[1], "/."), "/")
	if !isDirectory && d.Probe.question != nil { // The questions about the root have made-up names.
		first = ""
	}
	return first + " " + outcome(d.Original) + " " + outcome(d.Import) + d.Cause
}
