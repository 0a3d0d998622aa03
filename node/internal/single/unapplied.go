package single

import "github.com/skeinlb/skein/state"

// unapplied returns the backends for which another node reports a choice from beyond v. A node whose
// log stands still needs their gates too, because no choice is settled without its report.
func (c cluster) unapplied(v *state.View) (backends []string) {
	for _, r := range c.reports {
		for name, b := range r.Backends {
			if b.Known.Index > v.Index {
				backends = append(backends, name)
			}
		}
	}
	return backends
}
