package document

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/internal/phrase"
)

// Effect is what a change would do to requests. Its numbers are estimates from a sample of the
// recent ones.
type Effect struct {
	Requests    int64   `json:"requests"`
	Connections int64   `json:"connections"` // of TCP and UDP, and denied ones
	Sampled     int     `json:"sampled"`     // so many of both were decided again
	Seconds     float64 `json:"seconds"`     // the age of the oldest of these

	Groups  []EffectGroup `json:"groups"`            // the harmful ones first; traffic that stays as it is has none
	Missing []string      `json:"missing,omitempty"` // nodes whose traffic is not counted
	Errors  int64         `json:"errors,omitempty"`  // recent errors whose route or backend the change touches

	Findings []EffectFinding `json:"findings,omitempty"` // the harmful ones first
}

// EffectKind is a way in which a change affects a request.
type EffectKind string

// The first five kinds are harmful.
const (
	EffectRefused         EffectKind = "refused"          // It is served today, and would be refused.
	EffectOpened          EffectKind = "opened"           // An access rule refuses it today, and it would be served.
	EffectLoginLost       EffectKind = "login_lost"       // It would no longer need its login or certificate.
	EffectCertificateLost EffectKind = "certificate_lost" // Its host would get no certificate that it accepts.
	EffectLoop            EffectKind = "loop"             // It would be redirected without end.

	EffectClosed    EffectKind = "closed"    // It is derived, and would be refused.
	EffectBlocked   EffectKind = "blocked"   // A rule would refuse its client, or a scanner's path.
	EffectAdmitted  EffectKind = "admitted"  // An access rule stays, and would let its client in.
	EffectBackend   EffectKind = "backend"   // It would go to another backend.
	EffectResponse  EffectKind = "response"  // It would get another redirect or response of skein.
	EffectRewritten EffectKind = "rewritten" // Its server would be asked for another host or path.
	EffectNew       EffectKind = "new"       // It has no site today, and would be served.
	EffectUnknown   EffectKind = "unknown"   // It depends on something that the sample lacks.
)

// Harmful reports whether a strict change is refused for k.
func (k EffectKind) Harmful() bool { return slices.Contains(effectKinds[:5], k) }

// EffectGroup is the traffic that a change affects in the same way for the same cause.
type EffectGroup struct {
	Kind        EffectKind `json:"kind"`
	Count       int64      `json:"count"`
	Connections bool       `json:"connections,omitempty"` // it counts connections, not requests
	What        string     `json:"what"`                  // "are currently served; would get 404"
	Cause       string     `json:"cause,omitempty"`       // `route "shop", line 12`
	Examples    []string   `json:"examples,omitempty"`    // hosts with paths, without queries
	Name        string     `json:"name,omitempty"`        // of a harmful one, for the parameter accept
	Unless      string     `json:"unless,omitempty"`      // what the sample lacks, and would spare a request
}

// Merge adds o, which is that of another node or loop.
func (e *Effect) Merge(o *Effect) {
	e.Requests, e.Connections, e.Sampled = e.Requests+o.Requests, e.Connections+o.Connections, e.Sampled+o.Sampled
	e.Seconds, e.Errors = max(e.Seconds, o.Seconds), e.Errors+o.Errors
	type key struct {
		kind                      EffectKind
		connections               bool
		what, cause, name, unless string
	}
	all, index := slices.Concat(e.Groups, o.Groups), map[key]int{}
	e.Groups = []EffectGroup{}
	add := func(g EffectGroup, k key) {
		i, known := index[k]
		if !known {
			i, index[k] = len(e.Groups), len(e.Groups)
			e.Groups = append(e.Groups, EffectGroup{Kind: k.kind, Connections: k.connections, What: k.what, Cause: k.cause, Name: k.name, Unless: k.unless})
		}
		to := &e.Groups[i]
		to.Count += g.Count
		for _, example := range g.Examples {
			if len(to.Examples) < mostExamples && !slices.Contains(to.Examples, example) {
				to.Examples = append(to.Examples, example)
			}
		}
	}
	order := func(a, b EffectGroup) int {
		return cmp.Or(slices.Index(effectKinds, a.Kind)-slices.Index(effectKinds, b.Kind), cmp.Compare(b.Count, a.Count), cmp.Compare(a.What+a.Cause+a.Name, b.What+b.Cause+b.Name))
	}
	slices.SortFunc(all, order)
	for _, g := range all {
		k := key{g.Kind, g.Connections, g.What, g.Cause, g.Name, g.Unless}
		if _, known := index[k]; !known && len(e.Groups) >= mostGroups {
			k = key{kind: g.Kind, connections: g.Connections, what: "more of the kind " + string(g.Kind)}
		}
		add(g, k)
	}
	slices.SortFunc(e.Groups, order)
}

// ReplayRequest asks a node what a configuration with its runtime changes would do to its traffic.
type ReplayRequest struct {
	Text  string        `json:"text"`            // the whole configuration
	Lists []ReplayEntry `json:"lists,omitempty"` // what commands have set
	Maps  []ReplayEntry `json:"maps,omitempty"`  // likewise
}

// ReplayEntry is an entry that a command has set on a list or a map.
type ReplayEntry struct {
	Name    string `json:"name"`              // of the list or map
	Key     string `json:"key"`               // in a list, a network
	Backend string `json:"backend,omitempty"` // of a map; "": the key has no entry
	In      bool   `json:"in,omitempty"`      // of a list; false: the network is taken out
}

var effectKinds = []EffectKind{
	EffectRefused, EffectOpened, EffectLoginLost, EffectCertificateLost, EffectLoop,
	EffectClosed, EffectBlocked, EffectAdmitted, EffectBackend, EffectResponse, EffectRewritten, EffectNew, EffectUnknown,
}

// Bounds of an Effect.
const (
	mostExamples = 3
	mostGroups   = 50
)

// Of returns the name of the finding of this kind about a site, a route or a host.
func (k EffectKind) Of(subject string) string { return string(k) + ":" + subject }

// Refusal returns the error of a strict change with this effect, or nil if it does no harm besides
// the accepted findings. e may be nil.
func (e *Effect) Refusal(accepted []string) *Error {
	if e == nil {
		return nil
	}
	var lines, names []string
	add := func(kind EffectKind, name, line string) {
		// What is closed offline is refused once it has traffic, so either name accepts it.
		closed := strings.Replace(name, EffectRefused.Of(""), EffectClosed.Of(""), 1)
		known := name != "" && (slices.Contains(accepted, name) || slices.Contains(accepted, closed) || slices.Contains(names, name))
		if kind.Harmful() && !known {
			lines, names = append(lines, line), append(names, name)
		}
	}
	for _, g := range e.Groups {
		what := "requests"
		if g.Connections {
			what = "connections"
		}
		// A count would differ from that of the plan, which has read the sample a moment earlier.
		add(g.Kind, g.Name, fmt.Sprintf("recent %s (such as %s) %s: %s", what, phrase.List(g.Examples), g.What, g.Cause))
	}
	harm := "harm recent traffic"
	if lines == nil {
		harm = "do harm"
	}
	for _, f := range e.Findings {
		if f.Example != nil {
			add(f.Kind, f.Name, fmt.Sprintf("requests such as %s %s: %s", f.Example.withoutValues(), f.What, f.Cause))
		}
	}
	if lines == nil {
		return nil
	}
	if more := len(lines) - phrase.MaxOutages; more > 0 {
		lines = append(lines[:phrase.MaxOutages], fmt.Sprintf("and %d more, see `skein plan`", more))
	}
	hint := fmt.Sprintf("to proceed anyway, add --accept %s to the command, or accept= with the same value to the API request", strings.Join(names, ","))
	return &Error{Code: CodeOutage, Outages: lines, Effect: e, Hint: hint, Message: "this would " + harm + ": " + strings.Join(lines, "; ")}
}
