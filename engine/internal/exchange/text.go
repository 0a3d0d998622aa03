package exchange

import (
	"cmp"
	crand "crypto/rand"
	"encoding/hex"
	"math/rand/v2"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// maxNote bounds what is noted of one request for the texts of its route: a head can be in it several times.
const maxNote = message.MaxHead

// texts is a loop's working space for texts in which values of requests stand.
type texts struct {
	asked    plan.Asked
	random   *rand.ChaCha8
	id       *[16]byte // It is that of the request that is being routed.
	flowID   [16]byte  // A UDP flow has no exchange that could hold its ID.
	note     []byte
	lines    []byte
	edits    message.Edits
	target   []byte // what a server is asked for
	location []byte
	tags     []byte // These are the values of If-Match and its like.
	changed  []byte // values of fields
	status   []byte // It is the value of Proxy-Status.
}

func (t *texts) init() {
	var seed [32]byte
	crand.Read(seed[:])
	t.random = rand.NewChaCha8(seed)
	t.asked.ID = t.appendID
}

// appendID appends 32 hexadecimal digits that no other request has.
func (t *texts) appendID(dst []byte) []byte {
	if *t.id == [16]byte{} {
		t.random.Read(t.id[:])
	}
	return hex.AppendEncode(dst, t.id[:])
}

// beginTexts sets what texts know of a request beside its head. It holds until the loop turns to
// another request.
func (x *Exchange) beginTexts() {
	t := &x.g.texts
	t.asked.Client, t.asked.Scheme, t.asked.Port, t.asked.SNI = x.addr, x.g.verdict.Scheme, cmp.Or(x.ProxiedPort, x.Port), x.SNI
	t.id = &x.id
}

// noteValues notes what the texts of x's action want to know of the request. It returns false, with the request refused, when that is too much.
func (x *Exchange) noteValues(q *message.Request) bool {
	return x.takeNote(&x.note, x.action.Values, q)
}

// takeNote stores the values of q in a buffer on loan. It returns false as noteValues does.
func (x *Exchange) takeNote(note *[]byte, values *plan.Values, q *message.Request) bool {
	g, t := x.g, &x.g.texts
	x.beginTexts()
	fields := q.Fields
	q.Fields = blanked(fields, &g.verdict.Guards)
	t.note = values.Note(t.note[:0], q, &t.asked, &g.verdict.Scratch)
	q.Fields = fields
	if len(t.note) > maxNote {
		x.Refuse(message.HeadTooLarge)
		return false
	}
	*note = g.Buffers.Save(nil, t.note)
	return true
}

// blanked returns the fields as texts see them: without what a service replaces. The service itself
// may need that, as with Authorization.
func blanked(fields []message.Field, guards *plan.Guards) []message.Field {
	if f := guards.Login.Asks; f != nil {
		fields = f.Blanked(fields)
	}
	for i := range guards.Others {
		if f := guards.Others[i].Rule.Asks; f != nil {
			fields = f.Blanked(fields)
		}
	}
	return fields
}

func (x *Exchange) forgetNote() {
	if x.note != nil {
		x.g.Buffers.Put(x.note)
		x.note = nil
	}
}

// edits returns e with the lines that it adds for this request; nil: they are the same for all. They are good until the next call.
func (x *Exchange) edits(e *message.Edits, lines *plan.Lines) *message.Edits {
	if lines == nil {
		return e
	}
	t := &x.g.texts
	t.lines = lines.Append(t.lines[:0], x.note)
	t.edits = e.With(t.lines)
	return &t.edits
}

// rewrite has the request in q ask for what its route says. It returns false when the outcome is nothing that can be asked for, with the request refused.
func (x *Exchange) rewrite(q *message.Request) bool {
	t := &x.g.texts
	var e message.Error
	if t.target, e = x.action.Rewrite.Apply(q, x.note, &x.g.verdict.Scratch, t.target); e != message.OK {
		x.Refuse(e)
		return false
	}
	return true
}

// change has the fields of a head say what the route makes of them.
func (x *Exchange) change(c *plan.Changes, h *message.Head) {
	if c != nil {
		x.g.texts.changed = c.Apply(h, x.note, x.g.texts.changed)
	}
}
