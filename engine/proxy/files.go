package proxy

import (
	"errors"
	"time"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/files"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// fileAnswer is the side that answers an exchange from a directory (exchange.Server). What is in memory it finds and reads on the loop, which never waits
// for a disk: everything else is done by a goroutine, which has all of it but the first group of fields until it gives it back.
type fileAnswer struct {
	streak exchange.Streak
	// Owned by the loop.
	w         *Worker
	x         *exchange.Exchange // nil: it is over
	otherwise *plan.Backend      // that answers what is not a file; nil: nobody
	disk      *disk              // behind the directory
	headed    bool               // the response has begun
	next      *fileAnswer        // waiting for the same disk, or not in use
	state     fileState

	// Owned by the loop, or by the goroutine while state is fileAway.
	files   *config.Files
	text    []byte // the request; on loan
	q       h1.Request
	answer  files.Answer
	found   bool
	closing bool   // The exchange is over, and only the file has to be closed.
	buf     []byte // for what the goroutine reads; on loan
	have    []byte // of it, what has not been passed on
	err     error

	// Immutable.
	fetch, fetched func()
}

type fileState uint8

const (
	fileHere    fileState = iota // on the loop
	fileWaiting                  // for a goroutine
	fileAway                     // a goroutine has it
)

// disk is what a loop has asked of the disk behind one directory. One that hangs keeps nobody else waiting.
type disk struct {
	busy        int
	first, last *fileAnswer // those that wait
}

// maxAway bounds the goroutines with which a loop waits for one disk: each takes a thread. More answers wait their turn, no longer than a client or a
// time-out of the backend does.
const maxAway = 16

// filesOf returns a side that answers from b's directory. s is what stands for it.
func (w *Worker) filesOf(s *plan.Server, b *plan.Backend) exchange.Server {
	if !w.nobody {
		files.AsNobody()
		w.nobody = true
	}
	f := w.spareFiles
	if f == nil {
		f = &fileAnswer{w: w}
		f.fetch, f.fetched = f.away, f.back
	} else {
		w.spareFiles, f.next = f.next, nil
	}
	d, _ := s.Local[w.id].(*disk)
	if d == nil {
		d = &disk{}
		s.Local[w.id] = d
	}
	f.disk, f.files, f.otherwise = d, b.Files, b.Otherwise
	f.answer.Ending = scriptEnding(b)
	w.toServers.Add(1)
	return f
}

// scriptEnding returns the ending of the scripts that run behind the files of b, or "".
func scriptEnding(b *plan.Backend) string {
	for b.Otherwise != nil {
		b = b.Otherwise
	}
	if b.FastCGI == nil || b.FastCGI.NoScripts {
		return ""
	}
	return b.FastCGI.Ending()
}

// Begin takes the request. It is looked at when its turn comes.
func (f *fileAnswer) Begin(x *exchange.Exchange, text []byte, _ bool) bool {
	f.x = x
	original, stripped := x.OriginalTarget()
	f.answer.Original, f.answer.Stripped = append(f.answer.Original[:0], original...), stripped
	for i, t := range x.Backend().Texts {
		name, _ := x.Expansions().Of(t)
		f.answer.Names[i] = append(f.answer.Names[i][:0], name...)
	}
	f.text = f.w.bufs.Save(f.text, text)
	if f.q.Parse(f.text, h1.Limits{Head: len(text) + 1, Fields: len(text)}) != h1.OK || f.q.N == 0 {
		f.q.Method, f.q.Path = nil, nil // it was made here
	}
	x.Again()
	return true
}

// Room and Write take the request's body, of which nobody wants anything; unless it may be for another backend.
func (f *fileAnswer) Room() int {
	if f.otherwise != nil && !f.headed {
		return 0
	}
	return exchange.ScratchSize
}

func (f *fileAnswer) Write(exchange.Piece) bool { return true }

// Resume goes on with the answer, as far as the client takes it and the disk need not be waited for.
func (f *fileAnswer) Resume() {
	for range fairTurns {
		if f.state == fileHere && f.w.group.Waits(f.streak) {
			break
		}
		if f.state != fileHere || !f.advance() {
			return
		}
	}
	f.w.group.Yield(f.x)
}

// advance takes one step. It returns false when there is nothing to do for now, or never again.
func (f *fileAnswer) advance() bool {
	x, w := f.x, f.w
	if !f.found && f.err == nil {
		f.err = f.answer.Find(f.files, &f.q, &w.near)
		f.found = f.err == nil
	}
	if f.found && !f.headed {
		if f.barred() {
			x.Access.RefuseFile()
			return false
		}
		x.File.Found(f.name())
	}
	if c := f.socket(); c != nil {
		if !f.headed {
			f.headed = true
			return x.Respond(&f.answer.Head, false)
		}
		if more, tried := f.send(c); tried {
			return more
		}
	}
	if !f.headed && f.err == nil && x.Throttled() { // how much of the body may go is known then
		f.headed = true
		return x.Respond(&f.answer.Head, false)
	}
	have, room := f.have, 0
	if f.err == nil && (len(have) > 0 || f.answer.Left() > 0) {
		if room = x.From().Room(); room == 0 && f.headed {
			return false
		}
		if len(have) == 0 && room > 0 {
			var n int
			n, f.err = f.answer.Read(w.in[:min(room, len(w.in))], &w.memory, w.loop.Now())
			have = w.in[:n]
		}
	}
	if f.err != nil {
		return f.cannot()
	}
	have = have[:min(room, len(have))]
	w.group.Moved(&f.streak, len(have), false)
	if len(f.have) > 0 {
		f.have = f.have[len(have):]
	}
	if !f.headed {
		f.headed = true
		if !x.Respond(&f.answer.Head, len(have) > 0) {
			return false
		}
	}
	return len(have) == 0 || x.Download(exchange.Piece{Data: have, Last: len(f.have) == 0 && f.answer.Left() == 0})
}

// socket is the client's connection, where what comes next can go there from the file without being looked at; else nil.
func (f *fileAnswer) socket() *client {
	if f.err != nil || len(f.have) > 0 || !f.answer.Sends() {
		return nil
	}
	c, ok := f.x.From().(*client)
	if !ok || !c.plain() || c.full {
		return nil
	}
	return c
}

// send sends a part of the file to c's socket. It returns tried as false when that is not in memory.
func (f *fileAnswer) send(c *client) (more, tried bool) {
	w := f.w
	n, err := f.answer.Send(c.fd, &w.memory, w.loop.Now())
	switch {
	case err == files.ErrNeedsDisk:
		return false, false
	case err == files.ErrChanged:
		f.x.CutOff(plan.ServerClosed)
		return false, true
	case files.Full(err):
		if c.full = true; !c.watched && !w.watch(&c.conn) {
			c.gone()
		}
		return false, true
	case err != nil:
		c.gone()
		return false, true
	}
	c.held = false
	f.x.Sent(n, false)
	w.group.Moved(&f.streak, n, true)
	if f.answer.Left() == 0 {
		f.x.Downloaded()
		return false, true
	}
	return true, true
}

// cannot deals with what keeps the answer from going on. It returns true when there is another one in its place.
func (f *fileAnswer) cannot() bool {
	x, err := f.x, f.err
	f.err = nil
	switch {
	case err == files.ErrNeedsDisk:
		f.ask()
	case err == files.ErrElsewhere && f.indexBarred():
		x.Access.RefuseFile()
	case err == files.ErrElsewhere:
		x.Attempt.HandOn(f.otherwise)
	case f.headed:
		x.CutOff(plan.ServerClosed)
	case err == files.ErrExhausted:
		x.Page(503, plan.OutOfDescriptors, message.OK)
	case errors.Is(err, files.ErrGroupOnly):
		x.Page(403, plan.NeedsGroupReadable, message.OK)
	case err == files.ErrNoRoot:
		x.Page(503, plan.NoServer, message.OK)
	default:
		f.answer.Refuse()
		f.found = true
		return true
	}
	return false
}

// indexBarred reports whether the request is for a directory whose index program it must not reach.
// The front controller has the guards of a fallback, which its backend applies.
func (f *fileAnswer) indexBarred() bool {
	name, _ := f.answer.Found()
	cgi := f.otherwise.FastCGI
	return len(name) > 0 && (cgi == nil || string(name) != cgi.Front) && f.barred()
}

// name describes the file that was found, as plan.FileName.IsTried takes it.
func (f *fileAnswer) name() (tried *plan.BackendText, name []byte, fallback bool) {
	name, fallback = f.answer.Found()
	if i, ok := f.answer.Tried(); ok {
		tried, fallback = f.x.Backend().Texts[i], false
	}
	return tried, name, fallback
}

// barred reports whether an access rule keeps the file that was found from answering.
func (f *fileAnswer) barred() bool {
	tried, name, fallback := f.name()
	alone := f.answer.Alone()
	return f.x.Access.BarsTried(tried, name, fallback) || alone != nil && f.x.Access.BarsTried(tried, alone, fallback)
}

// ask has a goroutine do what needs the disk.
func (f *fileAnswer) ask() {
	d := f.disk
	if d.busy < maxAway {
		d.busy++
		f.leave()
		return
	}
	f.state = fileWaiting
	if d.last == nil {
		d.first = f
	} else {
		d.last.next = f
	}
	d.last = f
}

func (f *fileAnswer) leave() {
	f.state = fileAway
	if f.buf == nil {
		f.buf = f.w.bufs.Get(exchange.ScratchSize)
	}
	go f.fetch()
}

// away finds the file, if it has not been found yet, and reads the next piece of it. It runs in a goroutine.
func (f *fileAnswer) away() {
	leave := files.Enter(f.files.Root)
	files.AsNobody()
	if !f.found && !f.closing {
		f.err = f.answer.Find(f.files, &f.q, nil)
		f.found = f.err == nil
	}
	if f.err == nil && !f.closing && f.answer.Left() > 0 {
		var n int
		n, f.err = f.answer.Read(f.buf[:exchange.ScratchSize], nil, 0)
		f.have = f.buf[:n]
	}
	if f.closing || f.err != nil {
		f.answer.Close()
	}
	files.AsSelf()
	leave()
	for !f.w.loop.Post(f.fetched) {
		if f.w.loop.Ended() {
			f.answer.Close()
			return
		}
		time.Sleep(time.Millisecond) // its mailbox is full; the disk took longer
	}
}

// back goes on with the answer on its loop, unless it is over, and sends the next one away.
func (f *fileAnswer) back() {
	d := f.disk
	f.state = fileHere
	if next := d.first; next != nil {
		if d.first = next.next; d.first == nil {
			d.last = nil
		}
		next.next = nil
		next.leave()
	} else {
		d.busy--
	}
	if f.x == nil {
		f.free()
		return
	}
	f.answer.Warmed(&f.w.memory, f.w.loop.Now())
	from := f.x.From()
	f.Resume()
	from.Settle()
}

// End ends f's part in the exchange.
func (f *fileAnswer) End(exchange.End, plan.Failure) {
	f.x = nil
	switch f.state {
	case fileAway:
		return
	case fileWaiting:
		f.disk.remove(f)
	}
	f.free()
}

// remove takes one out that does not wait any more.
func (d *disk) remove(f *fileAnswer) {
	var before *fileAnswer
	for o := d.first; o != f; o = o.next {
		before = o
	}
	if before == nil {
		d.first = f.next
	} else {
		before.next = f.next
	}
	if d.last == f {
		d.last = before
	}
	f.next = nil
}

// free gives back all that f holds, and f itself.
func (f *fileAnswer) free() {
	w := f.w
	f.closing = f.answer.Remote()
	if f.closing {
		f.ask()
		return
	}
	w.near.Keep(&f.answer)
	f.answer.Close()
	for _, b := range [...][]byte{f.text, f.buf} {
		if b != nil {
			w.bufs.Put(b)
		}
	}
	f.disk, f.files, f.otherwise, f.text, f.buf, f.have, f.err = nil, nil, nil, nil, nil, nil, nil
	f.headed, f.found, f.state, f.streak = false, false, fileHere, 0
	f.next, w.spareFiles = w.spareFiles, f
	w.toServers.Add(-1)
	w.vacated()
}

var _ exchange.Server = (*fileAnswer)(nil)
