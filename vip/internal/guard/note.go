package guard

import (
	"golang.org/x/sys/unix"

	agentnote "github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/vip/internal/control"
)

// passNotes sends the agent the notes that have arrived. One that does not fit is lost.
func (g *guard) passNotes() {
	c := g.ctl.agent()
	if c == nil || !c.readsNotes {
		return
	}
	for from, n, ok := g.m.NextNote(); ok; from, n, ok = g.m.NextNote() {
		g.ctl.out = control.AppendNote(g.ctl.out[:0], from, n)
		_ = unix.Send(c.fd, g.ctl.out, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
	}
}

// SendNote implements note.Carrier.
func (a *VirtualAgent) SendNote(node string, n agentnote.Note) { a.notes.Put(node, n) }

// OnNote implements note.Carrier.
func (a *VirtualAgent) OnNote(f func(node string, n agentnote.Note)) { a.notes.SetReceiver(f) }

// passNotes exchanges the notes with an agent that runs.
func (v *Virtual) passNotes(in *virtualInput) {
	if in.agent == nil || in.stopped > 0 {
		return
	}
	for from, n, ok := v.m.NextNote(); ok; from, n, ok = v.m.NextNote() {
		in.agent.notes.Deliver(from, n)
	}
	for to, n := range in.agent.notes.Take() {
		v.m.SetNote(to, n)
	}
}
