package h2

import (
	"encoding/binary"
	"math"
)

// maxStreams is how many we open on one connection, though a server may allow more.
const maxStreams = 1000

// settings takes what the peer wants of us.
func (c *Conn) settings(flags byte, id uint32, p []byte) {
	switch {
	case id != 0:
		c.fail(ProtocolError)
		return
	case len(p)%6 != 0, flags&flagAck != 0 && len(p) > 0:
		c.fail(FrameSizeError)
		return
	case len(p) > 6*maxSettings:
		c.fail(EnhanceYourCalm)
		return
	case flags&flagAck != 0:
		c.sampleRTT(c.settingsAt)
		c.annoyed()
		return
	case c.greeted:
		c.annoyed()
	}
	c.greeted = true
	wider := false
	for ; len(p) > 0; p = p[6:] {
		v := binary.BigEndian.Uint32(p[2:])
		switch setting(binary.BigEndian.Uint16(p)) {
		case setTableSize:
			c.encoder.limit(v)
		case setPush:
			if v > 1 {
				c.fail(ProtocolError)
			}
		case setStreams:
			if c.Client {
				c.Streams = int(min(v, maxStreams))
			}
		case setWindow:
			wider = wider || int(v) > c.window
			c.resize(v)
		case setFrame:
			if v < MaxFrame || v > 1<<24-1 {
				c.fail(ProtocolError)
			}
		case setConnect:
			if v > 1 {
				c.fail(ProtocolError)
			}
		}
	}
	if c.stopped {
		return
	}
	c.Out = appendFrame(c.Out, 0, frameSettings, flagAck, 0)
	if wider {
		c.Owner.Wider(nil)
	}
}

// resize changes the window that each stream began with.
func (c *Conn) resize(to uint32) {
	if to > math.MaxInt32 {
		c.fail(FlowControlError)
		return
	}
	by := int(to) - c.window
	if by == 0 {
		return
	}
	if len(c.streams) > 0 { // one frame can change it many times
		c.annoyed()
	}
	c.window = int(to)
	for _, s := range c.streams {
		if s.sendable += by; s.sendable > math.MaxInt32 {
			c.fail(FlowControlError)
			return
		}
	}
}

// widen takes a WINDOW_UPDATE.
func (c *Conn) widen(id uint32, p []byte) {
	if len(p) != 4 {
		c.fail(FrameSizeError)
		return
	}
	by := int(binary.BigEndian.Uint32(p) & (1<<31 - 1))
	c.widened(by)
	if id == 0 {
		if by == 0 {
			c.fail(ProtocolError)
			return
		}
		was := c.sendable
		if c.sendable += by; c.sendable > math.MaxInt32 {
			c.fail(FlowControlError)
		} else if was <= 0 {
			c.Owner.Wider(nil)
		}
		return
	}
	s := c.streams[id]
	if s == nil {
		if id > c.last || id&1 == 0 {
			c.fail(ProtocolError)
		}
		return
	}
	if by == 0 {
		c.refuse(s, ProtocolError)
		return
	}
	was := s.sendable
	if s.sendable += by; s.sendable > math.MaxInt32 {
		c.refuse(s, FlowControlError)
	} else if was <= 0 {
		c.Owner.Wider(s)
	}
}

// reset takes the end of a stream in which the peer has lost interest.
func (c *Conn) reset(id uint32, p []byte) {
	switch {
	case len(p) != 4:
		c.fail(FrameSizeError)
		return
	case id > c.last, id&1 == 0:
		c.fail(ProtocolError)
		return
	}
	s := c.streams[id]
	if s != nil && c.now-s.opened < earnestWait {
		c.abused()
	} else {
		c.annoyed()
	}
	if s == nil || c.stopped {
		return
	}
	c.close(s)
	c.Owner.Gone(s, Code(binary.BigEndian.Uint32(p)))
}

// farewell is the PING behind our first GOAWAY: its answer comes behind all requests that were on their way.
const farewell = "skein:go"

func (c *Conn) ping(flags byte, id uint32, p []byte) {
	switch {
	case id != 0:
		c.fail(ProtocolError)
	case len(p) != 8:
		c.fail(FrameSizeError)
	case flags&flagAck != 0:
		if c.leaving && !c.left && string(p) == farewell {
			c.FinishLeaving()
		} else {
			c.annoyed()
		}
	default:
		c.annoyed()
		c.Out = append(appendFrame(c.Out, 8, framePing, flagAck, 0), p...)
	}
}

// Leave tells the peer to open no more streams here. Those that it has opened, or will have before it hears of this, are served.
func (c *Conn) Leave() {
	if c.leaving || c.stopped {
		return
	}
	c.leaving = true
	c.goAway(1<<31-1, NoError)
	c.Out = append(appendFrame(c.Out, 8, framePing, 0, 0), farewell...)
}

// FinishLeaving sends the second GOAWAY, which names the last stream that is served. The owner calls it if the peer does not answer the PING of Leave.
func (c *Conn) FinishLeaving() {
	if !c.Left() {
		c.left, c.limit = true, c.last
		c.goAway(c.last, NoError)
	}
}

// Leaving reports that the first GOAWAY has been sent.
func (c *Conn) Leaving() bool { return c.leaving }

// priority takes a PRIORITY frame, which is deprecated (RFC 9113 5.3.2).
func (c *Conn) priority(id uint32, p []byte) {
	c.annoyed()
	switch {
	case id == 0:
		c.fail(ProtocolError)
	case len(p) != 5:
		c.wrong(id, FrameSizeError)
	case binary.BigEndian.Uint32(p)&(1<<31-1) == id:
		c.wrong(id, ProtocolError)
	default:
		c.weigh(c.streams[id], p)
	}
}

// wrong ends a stream, of which nobody needs to have heard, for an error of the peer.
func (c *Conn) wrong(id uint32, why Code) {
	if s := c.streams[id]; s != nil {
		c.refuse(s, why)
		return
	}
	c.abused()
	if !c.stopped {
		c.Out = appendShort(c.Out, frameReset, id, uint32(why))
	}
}

// dismissed takes a GOAWAY: a client has nothing more to say, a server serves no stream beyond the one that it names.
func (c *Conn) dismissed(id uint32, p []byte) {
	switch {
	case id != 0:
		c.fail(ProtocolError)
		return
	case len(p) < 8:
		c.fail(FrameSizeError)
		return
	case !c.Client:
		c.annoyed()
		return
	}
	last := binary.BigEndian.Uint32(p) & (1<<31 - 1)
	c.left, c.spent = true, last > 0
	for _, s := range c.streams {
		if s.ID > last {
			c.close(s)
			c.Owner.Gone(s, RefusedStream)
		}
	}
}
