package control

import (
	"encoding/binary"
	"sync"

	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/vip/internal/model"
)

// A note is the only packet that is not JSON, because the guard must pass it on without allocating:
// noteMark (1), the other node (8), the note. An agent sends notes only after Welcome.Notes, and a
// guard only to an agent that has sent one.
const (
	noteMark = 1
	noteLen  = 1 + 8 + note.Size
)

// AppendNote appends the packet of a note to or from a node.
func AppendNote(b []byte, node model.NodeID, n note.Note) []byte {
	return append(binary.BigEndian.AppendUint64(append(b, noteMark), uint64(node)), n[:]...)
}

// ParseNote reads a packet if it is a note.
func ParseNote(b []byte) (node model.NodeID, n note.Note, ok bool) {
	if len(b) != noteLen || b[0] != noteMark {
		return 0, n, false
	}
	return model.NodeID(binary.BigEndian.Uint64(b[1:])), note.Note(b[9:]), true
}

// Mailbox has the notes of an agent that its guard has not got yet, at most one for each node. The
// zero value is ready, and any goroutine may use it.
type Mailbox struct {
	mu      sync.Mutex
	names   map[model.NodeID]string
	waiting map[model.NodeID]note.Note
	receive func(node string, n note.Note)
}

// Put replaces the note that waits for a node.
func (m *Mailbox) Put(node string, n note.Note) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names == nil {
		m.names = map[model.NodeID]string{}
	}
	if m.waiting == nil {
		m.waiting = map[model.NodeID]note.Note{}
	}
	id := model.IDOf(node)
	m.names[id], m.waiting[id] = node, n
}

// Take removes and returns the notes that wait.
func (m *Mailbox) Take() map[model.NodeID]note.Note {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.waiting
	m.waiting = nil
	return taken
}

// SetReceiver sets the function that Deliver calls.
func (m *Mailbox) SetReceiver(f func(node string, n note.Note)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.receive = f
}

// Deliver passes on a note from a node for which one was put before.
func (m *Mailbox) Deliver(from model.NodeID, n note.Note) {
	m.mu.Lock()
	name, receive := m.names[from], m.receive
	m.mu.Unlock()
	if name != "" && receive != nil {
		receive(name, n)
	}
}
