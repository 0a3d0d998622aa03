package agent

import (
	"net"

	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/vip/internal/control"
)

// SendNote implements note.Carrier.
func (a *Agent) SendNote(node string, n note.Note) {
	if a.carriesNotes.Load() {
		a.notes.Put(node, n)
		a.poke()
	}
}

// OnNote implements note.Carrier.
func (a *Agent) OnNote(f func(node string, n note.Note)) { a.notes.SetReceiver(f) }

// writeNotes sends the notes that wait.
func (a *Agent) writeNotes(conn *net.UnixConn) {
	for to, n := range a.notes.Take() {
		if a.carriesNotes.Load() { // The guard may have been replaced by an older one.
			_, _ = conn.Write(control.AppendNote(nil, to, n)) // The reader notices a broken socket.
		}
	}
}
