package lease

import "slices"

// moveUnderWay reports whether the node that VIP i moves away from still holds it. A step that
// replaces the target of that move is planned too, so the former holder keeps its connections.
func (m *Machine) moveUnderWay(i int) bool {
	v := m.vips[i]
	yields := func(p *peer) bool { return p.id != v.knownNode && !p.suspect && p.claims[i].flags&entryHeld != 0 }
	return v.planned && (v.held || slices.ContainsFunc(m.peers, yields))
}
