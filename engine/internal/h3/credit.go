package h3

import (
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// creditDelay is how long the credit for a stream is held back at most.
const creditDelay = time.Second

// credits lets a client open new streams in place of those that have ended, several at a time.
// By itself quic-go sends MAX_STREAMS as soon as a response is acknowledged. That frame and its
// acknowledgement are two more packets for each request.
type credits struct {
	limit int // Streams that the client may have open.

	mu    sync.Mutex
	open  int
	held  []*quic.Stream
	timer *time.Timer
}

// opened counts a new stream.
func (c *credits) opened() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	c.releaseIfNeeded()
}

// ended takes a stream that is not used any more.
func (c *credits) ended(s *quic.Stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
	c.held = append(c.held, s)
	switch c.releaseIfNeeded(); {
	case len(c.held) != 1:
	case c.timer == nil:
		c.timer = time.AfterFunc(creditDelay, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.release()
		})
	default:
		c.timer.Reset(creditDelay)
	}
}

// releaseIfNeeded holds back an eighth of the limit at most, and nothing from a client that uses
// half of it.
func (c *credits) releaseIfNeeded() {
	if len(c.held) > c.limit/8 || c.open >= c.limit/2 {
		c.release()
	}
}

func (c *credits) release() {
	for _, s := range c.held {
		s.ReleaseStreamCredit()
	}
	clear(c.held)
	c.held = c.held[:0]
}
