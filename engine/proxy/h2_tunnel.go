package proxy

import (
	"bytes"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/h2"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// tunnel is what a stream becomes by an extended CONNECT (RFC 8441): a WebSocket, as a rule. Its server is asked for an Upgrade in HTTP/1.1, and until it
// has agreed it gets none of what the client says.
type tunnel struct {
	key  []byte // of the WebSocket's handshake; nil: the stream becomes none
	open bool   // the server has agreed
}

func (t *tunnel) ask() {
	var b [16]byte
	rand.Read(b[:])
	t.key = base64.StdEncoding.AppendEncode(nil, b[:])
}

// accepted says that a server has understood the key (RFC 6455 4.2.2). Only one that speaks another protocol answers without.
func (t *tunnel) accepted(p *message.Response) bool {
	said := p.Header("sec-websocket-accept")
	if said == nil {
		return !bytes.EqualFold(p.Upgrade, []byte("websocket"))
	}
	sum := sha1.Sum(append(t.key, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"...))
	return string(said) == base64.StdEncoding.EncodeToString(sum[:])
}

// relayTo turns the exchange into a tunnel between st and s. rest is what the server said in the new protocol already.
func (s *server) relayTo(st *h2stream, rest []byte) {
	x, p := s.x, &s.w.p
	if !st.tunnel.accepted(p) {
		x.Malformed(h1.BadUpgrade)
		return
	}
	message.Drop(p, "sec-websocket-accept")
	if !x.Switch(p, len(rest) > 0) {
		return
	}
	x.Relay()
	s.state, s.keep, s.body.end = serverRelay, false, ioOK
	if len(rest) > 0 {
		s.in = s.w.bufs.Save(nil, rest)
	}
	st.tunnel.open = true
	st.heed()
	if st.Resume(); s.x == x {
		s.relay()
	}
}

// relay passes on what the server says in a tunnel, as far as the client takes it.
func (s *server) relay() {
	x, w := s.x, s.w
	for range fairTurns {
		room := x.From().Room()
		if room == 0 || s.body.end != ioOK {
			return
		}
		p := exchange.Piece{Data: s.in}
		if kept := s.in; kept != nil {
			if len(kept) > room {
				p.Data, s.in = kept[:room], w.bufs.Save(nil, kept[room:])
			} else {
				s.in = nil
			}
			more := x.Download(p)
			if w.bufs.Put(kept); !more {
				return
			}
			continue
		}
		if !s.readable {
			return
		}
		n, st := s.recv(w.in[:min(room, len(w.in))])
		switch st {
		case ioAgain:
			return
		case ioError:
			x.GivenUp()
			return
		}
		s.body.end = st
		if !x.Download(exchange.Piece{Data: w.in[:n], Last: st == ioEnd}) {
			return
		}
	}
	x.Again()
}

// heed sets the deadline of a tunnel in which something was said.
func (s *h2stream) heed() {
	l := s.m.c.w.loop
	silence, _ := patience(s.front, s.x.Timeouts())
	l.SetTimer(&s.timer, l.Now()+silence)
}

// notSwitched gives up a stream whose server has answered something good, but has not agreed: to the client that would be a tunnel.
func (s *h2stream) notSwitched() bool {
	x, m := s.x, s.m
	m.gather()
	m.touch()
	m.Reset(&s.Stream, h2.ConnectError)
	s.free()
	x.Fail(plan.ServerMalformed)
	x.Abandon(exchange.Closed)
	return false
}
