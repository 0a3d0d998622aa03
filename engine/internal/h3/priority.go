package h3

import (
	"github.com/quic-go/quic-go"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// priority is how urgent a response is (RFC 9218).
type priority struct {
	urgency     int8
	incremental bool
}

func parsePriority(v []byte) priority {
	s := h2.Stream{Urgency: 3}
	s.Prefer(v)
	return priority{int8(s.Urgency), s.Incremental}
}

// updatePriority takes a PRIORITY_UPDATE. It has a stream of its own, so it can come before its
// request, whose header it then overrides (RFC 9218 7). The caller holds c.mu.
func (c *conn) updatePriority(id quic.StreamID, p priority) {
	c.aware = true
	if r := c.requests[id]; r != nil && r.link != nil {
		r.str.SetPriority(p.urgency, p.incremental)
		return
	}
	if c.early == nil || len(c.early) >= c.limits.Requests { // Most are of requests that had ended.
		c.early = map[quic.StreamID]priority{}
	}
	c.early[id] = p
}

// firstPriority returns the priority of a request that begins. The caller holds c.mu.
func (c *conn) firstPriority(id quic.StreamID, header []byte) priority {
	if p, ok := c.early[id]; ok {
		delete(c.early, id)
		return p
	}
	return parsePriority(header)
}
