package verify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// Setting is a difference that no request shows.
type Setting struct {
	draft.Place
	Subject, Original, Import string
}

// compareTimeouts returns the timeouts of a copy that are not in force after its import. No request
// waits for one: skein's come from its parser, with all its defaults.
func (j *Judge) compareTimeouts(theirs []standin.Timeout, ours []importer.Timeouts) (all []Setting) {
	for _, t := range theirs {
		var values []time.Duration // A server may be in several backends, and a port in several frontends.
		for _, o := range ours {
			if d, has := o.Times[t.Word]; has && (slices.Contains(o.Ports, t.Port) || slices.Contains(o.Servers, t.Server)) {
				standin.Add(&values, d)
			}
		}
		// If the port or the server is missing, the probes show that.
		if values == nil || slices.Contains(values, t.Value) || slices.ContainsFunc(values, func(d time.Duration) bool { return j.allowsTimeout(t, d) }) {
			continue
		}
		var texts []string
		for _, d := range values {
			texts = append(texts, draft.Duration(d))
		}
		s := Setting{t.Place, fmt.Sprintf("the timeout `%s` of %s", t.Word, t.Of), "no limit", strings.Join(texts, " or ")}
		if t.Value > 0 {
			s.Original = draft.Duration(t.Value)
		}
		standin.Add(&all, s)
	}
	return all
}

func (j *Judge) allowsTimeout(t standin.Timeout, ours time.Duration) bool {
	unlimited := (t.Value == 0 || t.Value > draft.MostTime) && ours == draft.MostTime
	if unlimited || t.Unset && ours == draft.UnsetTimeouts[t.Word] {
		return j.allows(draft.UnsetTimeout)
	}
	return t.Port != 0 && t.Value > 0 && ours > t.Value && j.allows(draft.PortTimeout)
}
