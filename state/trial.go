package state

// TrialOf reports what has become of a stored revision. pending is true while a watch or a missing
// confirmation may still take it back. undoneBy is the rollback that has done so, or has the
// number 0.
func (v *View) TrialOf(number uint64) (pending bool, undoneBy ConfigRevision) {
	for r, stored := v.FormerRevision(v.Revision.Number); stored && r.Number > number; {
		previous := r.Number - 1
		if v.KindOf(r).IsRollback() {
			previous, _ = v.lastWithTextOf(r)
		}
		if previous < number {
			return false, r
		}
		r, stored = v.FormerRevision(previous)
	}
	return v.Unconfirmed != nil && v.backNumber() < number, ConfigRevision{}
}
