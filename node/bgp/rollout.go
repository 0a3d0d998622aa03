package bgp

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/bgp/speaker"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

const (
	// trialMax is how long new sessions have to come up, and trialSteady how long they must stay.
	trialMax, trialSteady = 8 * time.Second, time.Second
	// handOverMax is how long a node waits for its VIPs to move away before it restarts sessions.
	handOverMax = 6 * time.Second
	// lagMax is how long a node waits for an earlier one that has not reported on the settings.
	lagMax = 5 * time.Second
	// formerDownMax is how long the former sessions may be down before the new settings are tried
	// out of turn: the router may have been changed to them. After each failure the time doubles, up
	// to formerDownMost, because BIRD refuses a node for a minute or more after an error.
	formerDownMax, formerDownMost = 2 * time.Second, 5 * time.Minute
)

// rollout brings new session settings to one node after the other. It has no clock and does no I/O.
// The zero rollout has no former sessions, so it uses the first settings at once.
type rollout struct {
	settings uint32
	phase    vipstate.Phase
	since    time.Time // When the phase began.
	reason   string    // Why the new sessions have failed.
	blocker  string    // The node whose failure keeps this one waiting.

	inUse    []speaker.Peer
	replaced []speaker.Peer // The former sessions that the settings end.
	needed   int            // So many of the new sessions must come up.

	onTrial  bool      // The new sessions are in use, and have not proved themselves yet.
	switched time.Time // When onTrial last changed.
	formerUp time.Time // When one of replaced was last established, or was started again.
	patience time.Duration
}

// rolloutFacts are the inputs of one step.
type rolloutFacts struct {
	settings uint32
	wanted   []speaker.Peer
	sessions []speaker.PeerStatus
	others   []neighbour
	serving  bool // This node announces routes.
	retry    bool // The operator has applied the same text again.
}

// neighbour is another live balancer that takes part.
type neighbour struct {
	vipstate.BGPReport
	name    string
	earlier bool // Its turn is before this node's.
}

// settingsID is the same on all nodes that run the same session settings.
func settingsID(clusterID string, c *config.Config) uint32 {
	h := sha256.New()
	fmt.Fprintln(h, clusterID)
	if c != nil && c.BGP != nil {
		for _, p := range c.BGP.Peers {
			fmt.Fprintf(h, "%v %v %d %d %q %q %d %d\n", p.Address, p.Source, p.ASN, p.LocalASN, p.Nodes, p.Password, p.HoldTime, p.BFD)
		}
	}
	return binary.BigEndian.Uint32(h.Sum(nil))
}

// step returns the peers that the speaker must have now.
func (r *rollout) step(now time.Time, f rolloutFacts) []speaker.Peer {
	if f.settings != r.settings {
		r.begin(now, f)
	}
	if !r.onTrial && r.established(f, r.replaced, now) > 0 {
		r.formerUp, r.patience = now, formerDownMax
	}
	if f.retry && r.phase == vipstate.Failed && !r.onTrial {
		r.enter(now, vipstate.Trying)
	}
	if r.phase == vipstate.Waiting && r.hasTurn(now, f) {
		r.enter(now, vipstate.Trying)
	}
	switch {
	case r.onTrial:
		r.judge(now, f)
	case r.phase == vipstate.Trying:
		if !f.serving || len(f.others) == 0 || now.Sub(r.since) >= handOverMax || r.formerUp != now {
			r.onTrial, r.switched = true, now
		}
	case r.phase == vipstate.Failed && now.Sub(r.formerUp) >= r.patience:
		r.onTrial, r.switched = true, now
	}
	if r.onTrial || !r.pending() {
		return f.wanted
	}
	return append(slices.Clone(r.replaced), without(f.wanted, r.added(f))...)
}

// pending reports whether the node has not taken the settings on for good.
func (r *rollout) pending() bool {
	return r.phase != vipstate.Unaffected && r.phase != vipstate.Succeeded
}

// handsOver returns the sessions that are about to end. They count as down already, so that the VIPs
// make a planned move.
func (r *rollout) handsOver() []speaker.Peer {
	if r.phase == vipstate.Trying && !r.onTrial {
		return r.replaced
	}
	return nil
}

func (r *rollout) enter(now time.Time, p vipstate.Phase) {
	r.phase, r.since, r.blocker = p, now, ""
}

// begin starts on new settings. Those that end no established session, or begin none in its place,
// apply at once.
func (r *rollout) begin(now time.Time, f rolloutFacts) {
	*r = rollout{settings: f.settings, since: now, inUse: r.inUse, replaced: without(r.inUse, f.wanted)}
	r.needed = min(r.established(f, r.replaced, now), len(r.added(f)))
	if r.needed > 0 {
		r.phase = vipstate.Waiting
	} else {
		r.adopt(f)
	}
}

func (r *rollout) adopt(f rolloutFacts) { r.inUse, r.replaced, r.onTrial = f.wanted, nil, false }

// added returns the sessions that the settings begin.
func (r *rollout) added(f rolloutFacts) []speaker.Peer { return without(f.wanted, r.inUse) }

// without returns the peers whose sessions are not among others.
func without(peers, others []speaker.Peer) []speaker.Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(p speaker.Peer) bool {
		return slices.ContainsFunc(others, func(o speaker.Peer) bool { return o.Session == p.Session })
	})
}

// statusOf returns the status of those of the peers that were started by the last switch.
func (r *rollout) statusOf(f rolloutFacts, peers []speaker.Peer) []speaker.PeerStatus {
	return slices.DeleteFunc(slices.Clone(f.sessions), func(s speaker.PeerStatus) bool {
		return s.Since.Before(r.switched) || !slices.ContainsFunc(peers, func(p speaker.Peer) bool { return isStatusOf(s, p) })
	})
}

func isStatusOf(s speaker.PeerStatus, p speaker.Peer) bool {
	return s.Address == p.Session.Address && s.ASN == p.Session.ASN
}

// established counts the peers whose sessions have been up since by or longer.
func (r *rollout) established(f rolloutFacts, peers []speaker.Peer, by time.Time) (n int) {
	for _, s := range r.statusOf(f, peers) {
		if s.Established && !s.Since.After(by) {
			n++
		}
	}
	return n
}

// hasTurn reports whether a waiting node may restart its sessions.
func (r *rollout) hasTurn(now time.Time, f rolloutFacts) bool {
	turn, proved := true, false
	r.blocker = ""
	for _, o := range f.others {
		switch {
		case o.Settings != r.settings:
			turn = turn && (!o.earlier || now.Sub(r.since) >= lagMax)
		case o.Phase == vipstate.Succeeded:
			proved = true
		case o.Phase == vipstate.Failed:
			turn, r.blocker = false, o.name
		case o.Phase == vipstate.Trying, o.Phase == vipstate.Waiting && o.earlier:
			turn = false
		}
	}
	return turn || proved && now.Sub(r.formerUp) >= formerDownMax
}

// judge ends a trial whose result is known. After a failure the former sessions return.
func (r *rollout) judge(now time.Time, f rolloutFacts) {
	added := r.added(f)
	if r.established(f, added, now.Add(-trialSteady)) >= r.needed {
		r.enter(now, vipstate.Succeeded)
		r.adopt(f)
		return
	}
	possible, reason := len(added), "the router has not responded"
	for _, s := range r.statusOf(f, added) {
		switch {
		case s.Mismatch != "": // It says more than a session that was only closed.
			reason = fmt.Sprintf("peer %q: %s", s.Name, peerReport(s).LastError())
			possible--
		case !s.Established && s.Error != "" && possible == len(added):
			reason = fmt.Sprintf("peer %q: %s", s.Name, peerReport(s).LastError())
		}
	}
	limit := trialMax
	if r.established(f, added, now) >= r.needed {
		limit += trialSteady
	}
	if possible >= r.needed && now.Sub(r.switched) < limit {
		return
	}
	r.reason = reason
	r.enter(now, vipstate.Failed)
	r.onTrial, r.switched, r.formerUp = false, now, now
	r.patience = min(max(2*r.patience, trialMax), formerDownMost)
}

// problem returns why the settings do not apply on this node, or "".
func (r *rollout) problem() string {
	switch {
	case r.phase == vipstate.Failed:
		return "the BGP session did not come back up with the new settings: " + r.reason
	case r.blocker != "":
		return "the new BGP settings have failed on " + r.blocker
	}
	return ""
}
