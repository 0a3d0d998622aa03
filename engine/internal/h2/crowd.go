package h2

// The owner holds what it cannot pass on, up to the window of each stream. So when many bodies have
// stalled, it makes the connection crowded: the first window of all streams shrinks by SETTINGS
// (RFC 9113, section 6.9.2). Until then the window of the connection bounds what is under way. It
// begins with FirstTotal, and grows by each body that has ended. A crowded connection has Total, so
// that stalled bodies block no others.

// crowding is the state of a connection's received bodies.
type crowding struct {
	held     int // These bytes have come, and the owner has not taken them yet.
	uploads  int
	finished bool // An upload has ended, and has got its response.
	cut      int  // The first window is smaller by so much; 0: the connection is not crowded.
	withheld int  // The peer has not got this part of Total yet.
}

// Held returns the number of bytes that have come, and that the owner has not taken yet.
func (c *Conn) Held() int { return c.held }

// Uploads returns the number of open streams on which a full frame's worth of a body has come, and
// whether such a stream has ended in both directions before.
func (c *Conn) Uploads() (open int, finished bool) { return c.uploads, c.finished }

// Crowded reports whether the first window has shrunk.
func (c *Conn) Crowded() bool { return c.cut > 0 }

// Crowd makes window the first window of all streams, until the last upload has ended.
func (c *Conn) Crowd(window int) {
	c.cutWindows(c.Window - window)
	c.grant(c.withheld)
}

// arrived counts bytes of a body that have come.
func (c *Conn) arrived(s *Stream, n int) {
	s.owed += n
	c.held += n
	if s.got < MaxFrame && s.got+n >= MaxFrame {
		c.uploads++
	}
	s.got = min(s.got+n, max(c.Total, MaxFrame))
}

// forgetBody ends the counts of a stream that is closed.
func (c *Conn) forgetBody(s *Stream) {
	c.held -= s.owed
	if s.got >= MaxFrame {
		c.uploads--
		if s.ended && s.said {
			c.finished = true
			c.grant(min(s.got, c.withheld))
		}
	}
	if c.cut > 0 && c.held == 0 && c.uploads == 0 {
		c.cutWindows(0)
	}
}

// grant widens the window of the connection.
func (c *Conn) grant(n int) {
	if n > 0 && !c.stopped {
		c.Out = appendShort(c.Out, frameWindow, 0, uint32(n))
		c.due += n
		c.withheld -= n
	}
}

func (c *Conn) cutWindows(cut int) {
	if c.stopped {
		return
	}
	c.Out = appendSetting(appendFrame(c.Out, 6, frameSettings, 0, 0), setWindow, uint32(c.Window-cut))
	change := c.cut - cut
	c.cut = cut
	for _, s := range c.streams {
		s.due += change
		s.timing = false
		if s.due <= 0 && s.owed == 0 { // No further Took would open it.
			c.reopen(s)
		}
	}
}
