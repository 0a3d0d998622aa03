package lease

import (
	"encoding/binary"

	"github.com/skeinlb/skein/vip/internal/model"
)

// A hello may have a second part with the agent's health report, which the guards pass on without
// reading it. It follows the first tag:
//
//	28  boot (8)   36  counter (8)   44  generation (8)   52  length (2)   54  report
//	    tag over the whole hello
const (
	healthStart = helloSize + wireTag
	healthText  = healthStart + 26
)

// peerHealth is the newest health report of a peer.
type peerHealth struct {
	text          string // It is empty if the peer's health is unknown.
	boot, counter uint64
	at            int64
}

// appendHealth completes a hello. The report of an agent that does not work may be out of date, so
// it is replaced by an empty one.
func (m *Machine) appendHealth(hello []byte) []byte {
	text := m.host.Health
	if !m.agentAlive || !m.fit || m.superseded() || len(text) > model.MaxHealth {
		text = ""
	}
	m.helloCount++
	for _, n := range [...]uint64{m.boot, m.helloCount, m.former.generation} {
		hello = binary.BigEndian.AppendUint64(hello, n)
	}
	hello = append(binary.BigEndian.AppendUint16(hello, uint16(len(text))), text...)
	c := m.former.own
	return append(hello, c.tag(c.keys[0], hello)...)
}

// hearHealth reads the second part of a hello from p, if it has a valid and new one.
func (m *Machine) hearHealth(now int64, p *peer, hello []byte) {
	if len(hello) < healthText {
		return
	}
	be, head := binary.BigEndian, hello[healthStart:]
	end := healthText + int(be.Uint16(head[24:]))
	if len(hello) < end+wireTag || m.former.own.signer(hello[:end+wireTag]) < 0 {
		return
	}
	boot, counter, generation := be.Uint64(head), be.Uint64(head[8:]), be.Uint64(head[16:])
	if generation < m.former.generation || !p.isNewHealth(now, boot, counter) {
		return
	}
	h := &p.health
	h.boot, h.counter, h.at = boot, counter, now
	if text := hello[healthText:end]; h.text != string(text) { // Only a change allocates.
		h.text = string(text)
		m.report()
	}
}

// isNewHealth rejects repeated reports. Only heartbeats prove a boot number. A guard may also
// restart while they are blocked, so another number then counts once the last report has expired.
func (p *peer) isNewHealth(now int64, boot, counter uint64) bool {
	switch {
	case boot == p.health.boot:
		return counter > p.health.counter
	case p.present():
		return boot == p.boot
	}
	return now-p.health.at >= helloLife
}

// expireHealth drops the reports of peers whose hellos have stopped.
func (m *Machine) expireHealth(now int64) {
	for _, p := range m.peers {
		if p.health.text != "" && now-p.health.at >= helloLife {
			p.health.text = ""
			m.report()
		}
	}
}
