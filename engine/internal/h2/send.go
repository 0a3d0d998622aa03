package h2

// Room is how many bytes of a body the peer takes now.
func (c *Conn) Room(s *Stream) int {
	if s.closed {
		return 0
	}
	return max(0, min(s.sendable, c.sendable))
}

// SharedRoom is how many bytes the peer takes now on all streams together.
func (c *Conn) SharedRoom() int { return c.sendable }

// Free says that another stream may be opened.
func (c *Conn) Free() bool { return c.open < c.Streams && !c.left && !c.stopped && c.last < 1<<31-3 }

// Greeted reports that the peer has said its settings.
func (c *Conn) Greeted() bool { return c.greeted }

// Left reports that no more streams can be opened: the peer has sent GOAWAY, or the connection has failed.
func (c *Conn) Left() bool { return c.left || c.stopped }

// Spent reports that the server has taken some of our streams, and takes no more on this connection: many count the requests of each.
func (c *Conn) Spent() bool { return c.spent }

// Open opens a stream, if it may.
func (c *Conn) Open(s *Stream) bool {
	if !c.Free() {
		return false
	}
	c.last++
	if c.last&1 == 0 {
		c.last++
	}
	*s = Stream{ID: c.last, Owner: s.Owner, Bodiless: s.Bodiless, sendable: c.window, due: c.Window, left: -1, counted: true, Urgency: 3}
	c.streams[s.ID] = s
	c.open++
	return true
}

// Head sends a header block: the head of a message, or with end its trailers or a message without a body.
func (c *Conn) Head(s *Stream, block []byte, end bool) {
	if s.closed {
		return
	}
	t, flags := frameHeaders, byte(0)
	if end {
		flags = flagEnd
	}
	for {
		part := block[:min(len(block), MaxFrame)]
		if block = block[len(part):]; len(block) == 0 {
			flags |= flagEndHeaders
		}
		c.Out = append(appendFrame(c.Out, len(part), t, flags, s.ID), part...)
		if len(block) == 0 {
			break
		}
		t, flags = frameContinuation, 0
	}
	c.saidAll(s, end)
}

// Data sends a piece of a body, for which there is Room.
func (c *Conn) Data(s *Stream, p []byte, end bool) {
	if s.closed || len(p) == 0 && !end {
		return
	}
	s.sendable -= len(p)
	c.sendable -= len(p)
	c.moved(len(p))
	c.sent += 2 * len(p)
	for first := true; first || len(p) > 0; first = false {
		part := p[:min(len(p), MaxFrame)]
		p = p[len(part):]
		flags := byte(0)
		if end && len(p) == 0 {
			flags = flagEnd
		}
		c.Out = append(appendFrame(c.Out, len(part), frameData, flags, s.ID), part...)
	}
	c.saidAll(s, end)
}

// saidAll notes that we have ended our direction of a stream.
func (c *Conn) saidAll(s *Stream, end bool) {
	if !end {
		return
	}
	s.said = true
	if s.ended {
		c.close(s)
	}
}
