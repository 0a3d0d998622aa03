package stage

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// sessionAge is how old Sessions are when something happens. A node tells its peer about a new
// connection within two seconds, and real sessions are older than that.
const sessionAge = 3 * time.Second

// Sessions are WebSockets through the VIP. Active of them send a byte every 100 ms, and Idle of
// them only listen, without TCP keep-alive. Only one goroutine may use them.
type Sessions struct {
	talking, listening []*lab.Connection
	stop               context.CancelFunc
	talker             sync.WaitGroup
}

// OpenSessions opens the sessions, and waits until they have sessionAge.
func (s *Stage) OpenSessions(ctx context.Context) (*Sessions, error) {
	running, stop := context.WithCancel(s.ctx)
	open := make([]*lab.Connection, Active+Idle)
	for i := range open {
		var err error
		if open[i], err = s.Client.ConnectWebSocket(running, netip.AddrPortFrom(VIP, FrontPort)); err != nil {
			stop()
			return nil, fmt.Errorf("open a session: %w", err)
		}
	}
	c := &Sessions{talking: open[:Active], listening: open[Active:], stop: stop}
	c.talker.Go(func() { c.talk(running) })
	select {
	case <-time.After(sessionAge):
		return c, nil
	case <-ctx.Done():
		c.Close()
		return nil, context.Cause(ctx)
	}
}

// talk lets the sessions send by turns. In step, all of them could miss a short outage.
func (c *Sessions) talk(ctx context.Context) {
	tick := time.NewTicker(100 * time.Millisecond / Active)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-tick.C:
			c.talking[i%Active].Send(1)
		case <-ctx.Done():
			return
		}
	}
}

// Unload closes the sessions, and returns how many no longer worked. Wait is the longest time from
// since until a listening client learned of its loss, or Patience if one had to send to find out.
func (c *Sessions) Unload(ctx context.Context, since time.Time) Lost {
	defer c.Close()
	listen, cancel := context.WithDeadline(ctx, since.Add(Patience))
	defer cancel()
	for _, s := range c.listening {
		select {
		case <-s.Ended():
		case <-listen.Done():
		}
	}
	asked := time.Now()
	for _, s := range c.listening {
		s.Send(1)
	}
	echo, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	var lost Lost
	for _, s := range c.talking {
		if s.Await(echo) != nil {
			lost.Active++
		}
	}
	for _, s := range c.listening {
		if s.Await(echo) == nil {
			continue
		}
		lost.Idle++
		wait := Patience
		if at := s.EndedAt(); !at.IsZero() && at.Before(asked) {
			wait = min(at.Sub(since), Patience)
		}
		lost.Wait = max(lost.Wait, wait)
	}
	return lost
}

// Close closes the sessions.
func (c *Sessions) Close() {
	c.stop()
	c.talker.Wait()
}
