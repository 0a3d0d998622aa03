package lease

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file bounds every wait for another node. A node that has seen no holder of a VIP for
// vacancyLimit beyond the detection time tries to take it: by a step if it has a majority, and by
// bids otherwise. Grants and bids still decide, so the rule cannot make a second holder by grants.
//
// A step evicts a holder, so a node must see one that it cannot hear. Each heartbeat therefore
// reports whether the sender's peers hold what is placed on them. Two majorities share a voter, so
// a node with a majority gets that report about every holder that has one.

const vacancyLimit = int64(time.Second)

// sighting is the last evidence that a VIP is served. A new placement counts as such, because its
// node needs time to ask.
type sighting struct {
	node model.NodeID
	at   int64
}

// serves reports whether the last heartbeat of p shows it as the holder of VIP i. A node that
// probes before the first claim counts too, because it may have found a host with an older right.
func (m *Machine) serves(p *peer, i int) bool {
	flags := p.claims[i].flags
	probes := (m.vips[i].placed.First || m.vips[i].unclaimed()) && flags&entryWant != 0 && !p.reportsNoMajority()
	return flags&entryHeld != 0 || probes
}

func (p *peer) reportsNoMajority() bool { return p.flags&(flagBids|flagMajority) == flagBids }

// viewOf returns what this node reports about p.
func (m *Machine) viewOf(p *peer) view {
	return view{node: p.id, suspect: p.suspect, vacant: p.vacant && !p.suspect}
}

// watchHolders updates the sightings from this node's own state, and its views of the peers.
func (m *Machine) watchHolders(now int64) {
	for _, p := range m.peers {
		p.vacant = false
	}
	for i, v := range m.vips {
		if v.held && !v.suspended() {
			v.seen = sighting{m.self, now}
		}
		if k := m.peerIndex(v.knownNode); k >= 0 && !m.serves(m.peers[k], i) {
			m.peers[k].vacant = true
		}
	}
}

// noteHolder takes a heartbeat of p as a sighting for VIP i, if p serves it or vouches for a placed
// node that this one does not hear.
func (m *Machine) noteHolder(now int64, i int, p *peer, msg *Message) {
	v := m.vips[i]
	if m.serves(p, i) {
		v.seen = sighting{p.id, now}
		return
	}
	k := m.peerIndex(v.knownNode)
	if k < 0 || m.peers[k].present() || p.claims[i].epoch != v.known {
		return
	}
	if slices.Contains(msg.views[:msg.nviews], view{node: v.knownNode}) {
		v.seen = sighting{v.knownNode, now}
	}
}

// vacant reports whether the wait for a holder of v is over. It starts again when this node gains
// a majority, because the holder may be returning from the same fault.
func (m *Machine) vacant(now int64, v *VIP) bool {
	if now-v.seen.at < vacancyLimit || v.known == (model.Epoch{}) {
		return false
	}
	wait := max(m.prof.promise, m.tolerance())
	for _, p := range m.peers { // All nodes use the longest time, so that successors keep their order.
		if p.present() || p.id == v.seen.node {
			wait = max(wait, p.detect)
		}
	}
	if v.provided {
		wait += providerWait
	}
	return m.reached(now, max(v.seen.at, m.succession.inTouchFrom)+wait+vacancyLimit)
}
