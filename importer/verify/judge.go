package verify

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
)

// Judge compares what the original and an import do. It allows a difference only by an entry of
// draft.KnownDifferences.
type Judge struct {
	nginx     bool
	permitted map[draft.Code]bool
	met       map[draft.Code]bool
	internal  []string // The paths of internal routes begin with these.
}

var (
	trusted  = draft.Pattern(`(?m)^\s*trusted\s*=`)
	hasLimit = draft.Pattern(`(?m)^limit "`)

	// internalRoute matches the first path of a route with `internal`.
	internalRoute = draft.Pattern(`(?m)^\s*(?:when|path)\s*= [^"\n]*"(/[^"*]*).*\n\s*internal\s*= true`)

	// byBackend matches the condition of headers that differ between files and their programs.
	byBackend = draft.Pattern(`(?m)^\s*when\s*= backend [=!]= "[^"]`)
)

// NewJudge returns the judge of an import.
func NewJudge(res *importer.Result) *Judge {
	j := &Judge{permitted: map[draft.Code]bool{}, met: map[draft.Code]bool{}}
	j.nginx = slices.Contains(slices.Collect(maps.Values(res.Programs)), importer.Nginx)
	for _, k := range draft.KnownDifferences {
		reported := slices.ContainsFunc(res.Notes, func(n draft.Note) bool { return n.Why == k.Caveat.Why })
		j.permitted[k.Code] = !k.MustBeReported || reported
	}
	if trusted().Match(res.Text) { // The original names its proxies, so the report need not ask for them.
		j.permitted[draft.ClientsChain] = true
	}
	j.permitted[draft.IndexHeaders] = j.nginx && byBackend().Match(res.Text)
	for _, m := range internalRoute().FindAllSubmatch(res.Text, -1) {
		j.internal = append(j.internal, string(m[1]))
	}
	j.permitted[draft.UncountedDenial] = j.nginx && hasLimit().Match(res.Text)
	return j
}

// allows reports whether the difference with that code is allowed, and records that it has occurred.
func (j *Judge) allows(code draft.Code) bool {
	if j.permitted[code] {
		j.met[code] = true
	}
	return j.permitted[code]
}

// Allowed returns the known differences that have occurred.
func (j *Judge) Allowed() []draft.Known {
	return slices.DeleteFunc(slices.Clone(draft.KnownDifferences), func(k draft.Known) bool { return !j.met[k.Code] })
}

// pairing is a request with the answers of both programs.
type pairing struct {
	request
	theirs, ours answer
	nginx        bool
	internal     []string        // as in Judge
	closed       map[string]bool // The original has refused a request for each of these paths.
}

// allowance removes one known difference from the answers of a pairing, and nothing else.
type allowance struct {
	code   draft.Code
	remove func(*pairing)
}

// align returns two answers to a probe without the differences of the allowances.
func (j *Judge) align(line, theirs, ours string, closed map[string]bool, all []allowance) (_, _ string) {
	q, err := parse(line)
	if err != nil || theirs == ours {
		return theirs, ours
	}
	j.met[draft.Framing] = true // An answer lacks these headers.
	x := &pairing{request: q, theirs: parseAnswer(theirs), ours: parseAnswer(ours), nginx: j.nginx, internal: j.internal, closed: closed}
	for _, a := range all {
		if x.theirs.equal(x.ours) {
			break
		}
		if !j.permitted[a.code] {
			continue
		}
		before := *x
		before.theirs.headers, before.ours.headers = maps.Clone(x.theirs.headers), maps.Clone(x.ours.headers)
		a.remove(x)
		if !x.theirs.equal(before.theirs) || !x.ours.equal(before.ours) {
			j.met[a.code] = true
		}
	}
	return x.theirs.String(), x.ours.String()
}

// Align removes the known differences of headers and pages from two answers to a probe. Unlike
// Compare, it allows no other status, port or address.
func (j *Judge) Align(line, theirs, ours string) (_, _ string) {
	return j.align(line, theirs, ours, nil, slices.Concat(ofRequests, ofResponses))
}

// everyAllowance has them in the order in which they apply.
var everyAllowance = slices.Concat([]allowance{{draft.RelativeRedirect, absoluteLocation}}, ofSpellings, ofRequests, ofOutcomes, ofResponses)
