package proxy

import (
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/fastcgi"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// read passes on what the program says, as far as there is something to read and the client takes it.
func (p *program) read() {
	s, w, turn := p.s, p.s.w, p.turn
	x := s.x
	for range fairTurns {
		kept := 0
		if p.headed {
			if s.in != nil {
				in := s.in
				s.in = nil
				more := p.give(in)
				w.bufs.Put(in)
				if !more || p.turn != turn || s.in != nil {
					return
				}
			}
			if x.From().Room() == 0 {
				return
			}
		} else {
			kept = copy(w.in, s.in)
		}
		if kept == len(w.in) {
			x.Malformed(h1.HeadTooLarge)
			return
		}
		if !s.readable {
			return
		}
		n, st := s.recv(w.in[kept:])
		if st == ioAgain {
			if s.failed && !p.headed {
				p.lost()
			}
			return
		}
		if st != ioOK {
			p.lost()
			return
		}
		s.spoke = true
		said, ok := p.reader.Read(w.in[kept : kept+n])
		if !ok && !p.reader.Over {
			x.Malformed(h1.BadStatusLine)
			return
		}
		if !ok {
			s.failed = true // it goes on behind its end: the connection is of no more use
		}
		said = w.in[:kept+len(said)]
		if !p.headed {
			if said = p.head(said); said == nil {
				if p.turn != turn || p.reader.Over {
					return
				}
				continue
			}
		}
		if !p.give(said) || p.turn != turn {
			return
		}
	}
	x.Again()
}

// head passes on the head of the response, once that is whole, and returns what there is of the body; nil: none is wanted, or it is not whole yet.
func (p *program) head(said []byte) []byte {
	s, w := p.s, p.s.w
	x := s.x
	text, n, ok := fastcgi.AppendHead(w.text[:0], said, p.reader.Over, x.Head())
	w.text = text
	switch {
	case p.reader.Over && p.reader.Refused:
		x.Attempt.Refused(false)
		return nil
	case !ok || n == 0 && p.reader.Over:
		x.Malformed(h1.BadStatusLine)
		return nil
	case n == 0:
		if len(said) > 0 {
			s.in = w.bufs.Save(s.in, said)
		}
		return nil
	}
	if s.in != nil {
		w.bufs.Put(s.in)
		s.in = nil
	}
	e := w.p.Parse(text, x.Head(), w.limits)
	if e != h1.OK {
		_, e = w.p.Mend(text, x.Head(), w.limits, e)
	}
	if e == h1.OK && w.p.Status < 200 {
		e = h1.BadStatusLine
	}
	if e != h1.OK {
		x.Malformed(e)
		return nil
	}
	body := said[n:]
	p.headed, p.measured, p.left = true, w.p.Body == h1.Length, w.p.Length
	p.settle()
	if !x.Respond(&w.p, len(body) > 0 && x.From().Room() > 0) {
		return nil
	}
	return body
}

// settle finds out whether the connection can be used again, should the response end now.
func (p *program) settle() {
	s := p.s
	s.keep = p.keeps() && p.reader.Over && !s.failed && !s.full && s.x.Body.Whole() && p.body == nil
}

// give passes on a part of the body, as much as the client takes, and keeps the rest. It returns false when nobody wants any more, or not now.
func (p *program) give(b []byte) bool {
	s := p.s
	x := s.x
	if p.measured && int64(len(b)) > p.left { // it says more than it announced
		b = b[:p.left]
		s.failed = true
	}
	for {
		n := min(len(b), x.From().Room())
		if n == 0 && len(b) > 0 {
			s.in = s.w.bufs.Save(s.in, b)
			return false
		}
		piece := exchange.Piece{Data: b[:n]}
		b = b[n:]
		p.left -= int64(n)
		if piece.Last = p.measured && p.left == 0 || !p.measured && p.reader.Over && len(b) == 0; piece.Last {
			p.settle()
		}
		if (n > 0 || piece.Last) && !x.Download(piece) {
			return false
		}
		if len(b) == 0 && p.reader.Over { // it says less
			x.CutOff(plan.ServerClosed)
			return false
		}
		if len(b) == 0 {
			return true
		}
	}
}

// lost handles a connection that has ended before the program had.
func (p *program) lost() {
	x := p.s.x
	switch {
	case !p.headed:
		p.s.lost()
	case p.reader.Ended && !p.measured:
		x.Download(exchange.Piece{Last: true})
	default:
		x.CutOff(plan.ServerClosed)
	}
}

// answer says what needs no program: that there is none, or that the path lacks a slash.
func (p *program) answer() {
	x, w := p.s.x, p.s.w
	p.own, p.headed, p.measured, p.reader.Over = false, true, true, true
	var body []byte
	if len(p.moved) > 0 {
		message.Answer(&w.p, 301, "Moved Permanently", 0, x.Head())
		message.Add(&w.p, []byte("Location"), p.moved)
	} else {
		body = []byte("404 Not Found: there is no such program\n")
		message.Answer(&w.p, 404, "Not Found", int64(len(body)), x.Head())
		message.Add(&w.p, []byte("Content-Type"), []byte("text/plain; charset=utf-8"))
	}
	p.left = int64(len(body))
	p.settle()
	if x.Respond(&w.p, x.From().Room() > 0) {
		p.give(body)
	}
}
