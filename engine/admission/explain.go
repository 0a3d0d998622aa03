package admission

import (
	"strconv"

	"github.com/skeinlb/skein/engine/plan"
)

// maxShown bounds the part of a path that an explanation repeats.
const maxShown = 200

// AppendExplanation appends why the access rule of another reading applies to a request, and what
// changes that. It appends nothing for a rule that matches the plain reading.
func AppendExplanation(dst []byte, r *plan.Reading) []byte {
	if rule := r.Rule.Rule; rule != nil {
		if r.Path == nil {
			return dst
		}
		dst = append(dst, rule.Title...)
	} else if r.Rule.Route == nil {
		dst = append(dst, "the rule of the frontend"...)
	} else {
		dst = strconv.AppendQuoteToASCII(append(dst, "route "...), r.Rule.Name)
	}
	dst = append(dst, " applies because a server could "...)
	switch {
	case r.Head && r.Rule.Rule != nil:
		return append(dst, "treat HEAD like GET"...)
	case r.Head:
		return append(dst, `treat HEAD like GET; an earlier route with method = "HEAD" makes an exception`...)
	case r.Values:
		return append(dst, "use another value of a header, cookie or parameter, or the method in upper case; send each value once and plainly"...)
	}
	if r.Case {
		dst = append(dst, "ignore the letter case of "...)
	} else {
		dst = append(dst, "read the path as "...)
	}
	dst = append(dst, r.Path[:min(len(r.Path), maxShown)]...)
	dst = append(dst, "; reads_paths in a backend states how its HTTP servers read paths"...)
	if r.Rule.Rule != nil {
		return dst
	}
	return append(dst, ", and an earlier route makes an exception"...)
}
