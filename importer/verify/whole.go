package verify

import (
	"slices"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
)

// compareWithCopy adds what the import of the whole files lacks, and that of their copy has. The
// copy is simpler, so the probes cannot find that.
func (r *Report) compareWithCopy(whole, copied *importer.Result) {
	open := whole.Ports()
	r.Closed = slices.DeleteFunc(copied.Ports(), func(port uint16) bool { return slices.Contains(open, port) })
	for _, n := range whole.Notes {
		inCopy := slices.ContainsFunc(copied.Notes, func(o draft.Note) bool { return o.Why == n.Why })
		named := slices.ContainsFunc(r.Omitted, func(o draft.Note) bool { return o.Place == n.Place })
		if n.Kind == draft.Decide && !inCopy && !named {
			r.Omitted = append(r.Omitted, draft.Note{Place: n.Place, What: n.What})
		}
	}
}
