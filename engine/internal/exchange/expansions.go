package exchange

import (
	"net/http"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// expand keeps the results of the texts of b for the request q, which has just been routed and is
// not rewritten yet. It returns false if the request has been refused.
func (r *reroute) expand(b *plan.Backend, q *message.Request) bool {
	if !b.HasTexts() {
		return true
	}
	x := r.x
	v := &x.g.verdict
	x.beginTexts()
	fields := q.Fields
	q.Fields = blanked(fields, &v.Guards)
	ok := x.action.ExpandParams(b, q, x.note, &x.g.texts.asked, &v.Scratch)
	q.Fields = fields
	switch {
	case !ok:
		x.errorPage(errorPage{status: http.StatusBadRequest, kind: plan.ClientMalformed, text: plan.UnfitParam})
	case len(v.Expansions) > maxNote:
		x.Refuse(message.HeadTooLarge)
	default:
		r.keepExpansions(v.Expansions)
		return true
	}
	return false
}

// keepExpansions replaces the kept results by a copy of e.
func (r *reroute) keepExpansions(e plan.Expansions) {
	if r.expansions != nil {
		r.x.g.Buffers.Put(r.expansions)
		r.expansions = nil
	}
	if len(e) > 0 {
		r.expansions = r.x.g.Buffers.Save(nil, e)
	}
}

// Expansions returns the results of the texts of the request's backend.
func (x *Exchange) Expansions() plan.Expansions { return x.reroute.expansions }
