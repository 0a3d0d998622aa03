package plan

import "math"

// preferUnsuspected returns another server in the place of a suspect one that the balancing method
// has picked. Suspicion only ranks: it returns the same one if no better is left. It picks again
// instead of changing the shares, so the other servers divide the load as they would anyway.
func (b *Backend) preferUnsuspected(suspect *Server, w Want) *Server {
	if w.Hashed || b.mostAreSuspect(w.Now) {
		return suspect
	}
	for s := suspect; s != nil; s = b.pickUsable(w) {
		if !s.Suspicion.Suspect() {
			return s
		}
		w.Tried |= s.Bit()
	}
	return suspect
}

// mostAreSuspect reports whether suspect servers have more than half of the weight in use. The rest
// could not carry their load, or is a canary that is not meant to.
//
// A server that accepts no connection carries nothing either, so it weighs no more than the
// lightest. Otherwise clients would wait for the larger one of two servers after its power loss.
func (b *Backend) mostAreSuspect(now int64) bool {
	r := b.roster.Load()
	var suspect, healthy, silent int64
	lightest := int64(math.MaxInt32)
	for _, k := range r.takers {
		share := int64(r.shares[k])
		lightest = min(lightest, share)
		switch s := &b.Servers[k].Suspicion; {
		case !s.Suspect():
			healthy += share
		case s.ConnectsSlowly(now):
			silent++
		default:
			suspect += share
		}
	}
	return suspect+silent*lightest > healthy
}
