package lease

import (
	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/vip/internal/model"
)

// The tail of a datagram is a sequence of fields: kind (1), length (1), value. A reader skips the
// kinds that it does not know.
const (
	tailNote = 1

	wireNote = 2 + note.Size
)

// notes are the newest notes between this node's agent and that of a peer.
type notes struct {
	out, in note.Note
	passed  note.Note // The agent has got this one last.
}

// SetNote sets the note that all further heartbeats to a peer carry.
func (m *Machine) SetNote(to model.NodeID, n note.Note) {
	if i := m.peerIndex(to); i >= 0 {
		m.peers[i].notes.out = n
	}
}

// NextNote returns a note that has arrived and has not been returned yet.
func (m *Machine) NextNote() (from model.NodeID, n note.Note, ok bool) {
	for _, p := range m.peers {
		if p.notes.in != p.notes.passed && p.notes.in != (note.Note{}) {
			p.notes.passed = p.notes.in
			return p.id, p.notes.in, true
		}
	}
	return 0, n, false
}

// tailSize returns how many bytes appendTail adds.
func (m *Message) tailSize() int {
	if m.note == (note.Note{}) {
		return 0
	}
	return wireNote
}

func (m *Message) appendTail(b []byte) []byte {
	if m.note == (note.Note{}) {
		return b
	}
	return append(append(b, tailNote, note.Size), m.note[:]...)
}

func (m *Message) readTail(b []byte) {
	m.note = note.Note{}
	for len(b) >= 2 && len(b) >= 2+int(b[1]) {
		kind, value := b[0], b[2:2+int(b[1])]
		if kind == tailNote && len(value) >= note.Size {
			m.note = note.Note(value)
		}
		b = b[2+len(value):]
	}
}
