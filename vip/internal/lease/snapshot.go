package lease

import (
	"net/netip"

	"github.com/skeinlb/skein/vip/internal/model"
)

// Snapshot is the state of a machine at rest, as far as its setup does not contain it. The machine
// that resumes from it has every promise of this one and no further lease. So the proof covers a
// renewal as it covers a pause.
//
// Later versions read it as JSON, see model.RenewalRevision. Times are those of CLOCK_BOOTTIME, and
// flags are those of heartbeats.
type Snapshot struct {
	Boot        uint64 `json:"boot"`
	Start       int64  `json:"start"`
	VotersIndex uint64 `json:"voters_index"`
	VotersPrior uint64 `json:"voters_prior"`

	// What the guard has measured. Without it, a slow host would get leases that are too short.
	Lateness int64 `json:"lateness"`
	Delay    int64 `json:"delay"`
	DelayAt  int64 `json:"delay_at"`

	Judges map[netip.Addr]answerSnapshot `json:"judges"`
	Peers  map[string]peerSnapshot       `json:"peers"`
	VIPs   map[string]vipSnapshot        `json:"vips"`
}

type answerSnapshot struct {
	Asked int64 `json:"asked"`
	Heard int64 `json:"heard"`
}

// peerSnapshot is a peer as of its last heartbeat. The next guard needs it if the peer fails during
// the exec, and sends no further one.
type peerSnapshot struct {
	Boot   uint64 `json:"boot"`
	Seq    uint64 `json:"seq"`
	SeqOut uint64 `json:"seq_out"`

	Heard        int64          `json:"heard"`
	Interval     int64          `json:"interval"`
	Detect       int64          `json:"detect"`
	Flags        msgFlags       `json:"flags"`
	Reads        model.Formats  `json:"reads"`
	Format       byte           `json:"format"`
	MAC          [6]byte        `json:"mac"`
	VotersIndex  uint64         `json:"voters_index"`
	Applied      uint64         `json:"applied"`
	Acknowledged answerSnapshot `json:"acknowledged"`
	Note         []byte         `json:"note"` // for the peer
}

// vipSnapshot is a VIP whose newest placement is that of the setup.
type vipSnapshot struct {
	Promised      model.NodeID `json:"promised"`
	PromisedEpoch model.Epoch  `json:"promised_epoch"`
	PromisedUntil int64        `json:"promised_until"`
	Claimed       bool         `json:"claimed"`

	Claims map[string]claimSnapshot `json:"claims,omitempty"` // by peer
	Hold   *holdSnapshot            `json:"hold,omitempty"`
}

type claimSnapshot struct {
	Flags entryFlags `json:"flags"`
	MAC   [6]byte    `json:"mac"`
}

type holdSnapshot struct {
	Since      int64            `json:"since"`
	Leases     map[string]int64 `json:"leases"` // their ends, by voter
	GateEnd    int64            `json:"gate_end"`
	GateCloses int64            `json:"gate_closes"`
}

// Snapshot returns the state for the next machine. The caller has found it ReadyForRenewal. This
// machine must send nothing afterwards, unless the renewal fails.
func (m *Machine) Snapshot(now int64) Snapshot {
	s := Snapshot{
		Boot: m.boot, Start: m.start, VotersIndex: m.votersIndex, VotersPrior: m.votersPrior,
		Lateness: m.late.worst(), Delay: m.delays.worst(now), DelayAt: m.delays.last,
		Judges: map[netip.Addr]answerSnapshot{}, Peers: map[string]peerSnapshot{}, VIPs: map[string]vipSnapshot{},
	}
	for k, addr := range m.lone.judges.addrs {
		s.Judges[addr] = m.lone.judges.answers[k].snapshot()
	}
	for _, p := range m.peers {
		s.Peers[p.name] = p.snapshot()
	}
	for i, v := range m.vips {
		s.VIPs[v.Name] = m.snapshotVIP(i)
	}
	return s
}

// Resume makes a new machine the continuation of the one that s was taken from. configure passes it
// the setup of that one and the facts of the host. The machine decides nothing before the next
// input, so the caller first passes it the heartbeats that have arrived meanwhile.
func (m *Machine) Resume(now int64, s Snapshot, configure func() error) error {
	m.renewal.resuming = true
	if err := configure(); err != nil {
		return err
	}
	m.renewal, m.prof = renewal{longUntil: now + maxPromise}, longest
	m.boot, m.start, m.listenTo = s.Boot, s.Start, 0
	m.votersIndex, m.votersPrior = s.VotersIndex, s.VotersPrior
	m.late.add(now, s.Lateness)
	if s.Delay > 0 {
		m.delays = delays{n: 2, last: s.DelayAt, since: s.DelayAt, cur: s.Delay}
	}
	m.lone.judges.life = maxPromise
	for addr, a := range s.Judges {
		m.Reached(a.Heard, addr, a.Asked)
	}
	for _, p := range m.peers {
		p.restore(now, s.Peers[p.name])
	}
	m.chooseRules()
	for i, v := range m.vips {
		m.restoreVIP(now, i, s.VIPs[v.Name])
	}
	return nil
}

func (a answer) snapshot() answerSnapshot { return answerSnapshot{a.asked, a.heard} }

func (p *peer) snapshot() peerSnapshot {
	out := p.notes.out
	return peerSnapshot{
		Boot: p.boot, Seq: p.seq, SeqOut: p.seqOut,
		Heard: p.heard, Interval: p.interval, Detect: p.detect, Flags: p.flags, Reads: p.reads, Format: p.format,
		MAC: p.mac, VotersIndex: p.votersIndex, Applied: p.applied, Acknowledged: p.acknowledged.snapshot(), Note: out[:],
	}
}

func (p *peer) restore(now int64, s peerSnapshot) {
	// One number is skipped, so that the peer takes the pause for a lost heartbeat. It would remember
	// a delay for delayMemory.
	p.boot, p.seq, p.seqOut, p.window = s.Boot, s.Seq, s.SeqOut+1, ^uint64(0)
	p.ever, p.heard, p.presentSince, p.wasFit = true, s.Heard, now, s.Flags&flagFit != 0
	p.interval, p.detect, p.flags, p.reads, p.format = s.Interval, s.Detect, s.Flags, s.Reads, s.Format
	p.mac, p.votersIndex, p.applied = s.MAC, s.VotersIndex, s.Applied
	p.acknowledged, p.told = answer{s.Acknowledged.Asked, s.Acknowledged.Heard}, maxPromise
	copy(p.notes.out[:], s.Note)
}

func (m *Machine) snapshotVIP(i int) vipSnapshot {
	v := m.vips[i]
	s := vipSnapshot{Promised: v.promised, PromisedEpoch: v.promEpoch, PromisedUntil: v.promUntil, Claimed: v.claimed}
	for _, p := range m.peers {
		if flags := p.claims[i].flags & (entryWant | entryHeld | entryUnable); flags != 0 {
			Again(&s.Claims)[p.name] = claimSnapshot{flags, p.claims[i].mac}
		}
	}
	if !v.held {
		return s
	}
	s.Hold = &holdSnapshot{Since: v.heldSince, Leases: map[string]int64{}, GateEnd: v.gateEnd, GateCloses: v.gateCloses}
	if v.own.epoch == v.heldEpoch {
		s.Hold.Leases[m.name] = v.own.until
	}
	for _, p := range m.peers {
		if l := p.leases[i]; l.epoch == v.heldEpoch {
			s.Hold.Leases[p.name] = l.until
		}
	}
	return s
}

func (m *Machine) restoreVIP(now int64, i int, s vipSnapshot) {
	v := m.vips[i]
	v.promised, v.promEpoch, v.promUntil = s.Promised, s.PromisedEpoch, s.PromisedUntil
	v.claimed, v.added = s.Claimed, nil // The setup may still withhold what has proved to be free.
	for _, p := range m.peers {
		// The claim has no sequence number, so only the next one can be granted.
		p.claims[i] = claim{epoch: v.known, flags: s.Claims[p.name].Flags, mac: s.Claims[p.name].MAC}
	}
	h := s.Hold
	if h == nil {
		return
	}
	v.own = lease{v.known, h.Leases[m.name]}
	for _, p := range m.peers {
		p.leases[i] = lease{v.known, h.Leases[p.name]}
	}
	v.want, v.held, v.onLink = true, true, true
	v.heldSince, v.heldEpoch, v.refreshAt = h.Since, v.known, now
	v.gateEnd, v.gateCloses, v.gateAt = h.GateEnd, h.GateCloses, now
	v.announcer.begin(now) // A client may have asked while the gate was being replaced.
}
