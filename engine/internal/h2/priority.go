package h2

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
)

// Prefer takes how urgent a response is, and whether a part of it is of use (RFC 9218 4): "u=1, i". What cannot be read changes nothing.
func (s *Stream) Prefer(v []byte) {
	for len(v) > 0 {
		var item []byte
		item, v, _ = bytes.Cut(v, []byte{','})
		item, _, _ = bytes.Cut(item, []byte{';'})
		switch item = bytes.TrimSpace(item); {
		case len(item) == 3 && item[0] == 'u' && item[1] == '=' && item[2] >= '0' && item[2] <= '7':
			s.Urgency = item[2] - '0'
		case string(item) == "i", string(item) == "i=?1":
			s.Incremental = true
		case string(item) == "i=?0":
			s.Incremental = false
		}
	}
}

// earlyPriority is a PRIORITY_UPDATE that has come before its request (RFC 9218 7).
type earlyPriority struct {
	id          uint32
	urgency     uint8
	incremental bool
}

// maxEarly bounds those of a connection. The oldest is forgotten.
const maxEarly = 16

// Prioritized reports that the peer has sent a priority for any of its requests.
func (c *Conn) Prioritized() bool { return c.prioritized }

// prioritize sets the priority of a new stream: that of its header, unless a PRIORITY_UPDATE has come before.
func (c *Conn) prioritize(s *Stream, header []byte) {
	if header != nil {
		c.prioritized = true
		s.Prefer(header)
	}
	c.weigh(s, c.headWeight[:])
	for _, e := range c.early {
		if e.id == s.ID {
			s.Urgency, s.Incremental = e.urgency, e.incremental
		}
	}
}

// reprioritize takes a PRIORITY_UPDATE.
func (c *Conn) reprioritize(id uint32, p []byte) {
	c.annoyed()
	switch {
	case id != 0:
		c.fail(ProtocolError)
	case len(p) < 4:
		c.fail(FrameSizeError)
	default:
		of := binary.BigEndian.Uint32(p) & (1<<31 - 1)
		want := Stream{Urgency: 3}
		want.Prefer(p[4:])
		c.prioritized = true
		if of == 0 {
			c.fail(ProtocolError)
		} else if s := c.streams[of]; s != nil {
			s.Urgency, s.Incremental = want.Urgency, want.Incremental
		} else if of > c.last {
			if len(c.early) == maxEarly {
				c.early = slices.Delete(c.early, 0, 1)
			}
			c.early = append(c.early, earlyPriority{of, want.Urgency, want.Incremental})
		}
	}
}

// chromiumWeights are the weights of RFC 7540 that Chromium sends for each urgency.
const chromiumWeights = "\xff\xdb\xb6\x92\x6d\x49\x24\x00"

// weigh takes the five bytes of a priority of RFC 7540. When Chromium finds that an image is
// visible, it raises only this, and neither changes the Priority header nor sends PRIORITY_UPDATE.
// Its dependencies are all exclusive. The trees of other clients mean nothing here.
func (c *Conn) weigh(s *Stream, p []byte) {
	exclusive := p[0]&0x80 != 0
	if s == nil || !exclusive || !c.prioritized {
		return
	}
	if urgency := strings.IndexByte(chromiumWeights, p[4]); urgency >= 0 {
		s.Urgency = uint8(urgency)
	}
}
