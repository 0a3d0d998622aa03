package sharing

import (
	"context"
	"maps"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	// reportEvery is the least time between two reports.
	reportEvery = 50 * time.Millisecond
	// maxReported bounds the accounts of one limit in one report. The others wait for the next.
	maxReported = 10_000
	// verifyEvery is how often reported connections are compared with the accounts. An account that
	// has made room for another cannot report their end.
	verifyEvery = 10 * time.Second
)

// account identifies a client in a limit.
type account struct {
	limit string
	key   uint64
}

// clients has what the nodes have reported of the limits of clients.
type clients struct {
	limits    map[string]*plan.Limit       // It is replaced, and never changed.
	reported  map[account]bool             // This node has last reported connections for these.
	open      map[string]map[account]int32 // by node
	elsewhere map[account]int32            // It has the sums over open.
}

func (c *clients) setLimits(limits map[string]*plan.Limit) {
	if c.limits == nil {
		c.reported, c.open, c.elsewhere = map[account]bool{}, map[string]map[account]int32{}, map[account]int32{}
	}
	c.limits = limits
}

// reportClients broadcasts the accounts that change, until ctx ends.
func (s *Sharer) reportClients(ctx context.Context) {
	var verify <-chan time.Time
	var batch []plan.Usage
	for {
		verifying := false
		select {
		case <-s.used:
		case <-verify:
			verify, verifying = nil, true
		case <-ctx.Done():
			return
		}
		s.mu.Lock()
		c := &s.clients
		for name, l := range c.limits {
			batch = l.Collect(batch[:0], maxReported, s.engine.Now())
			if verifying {
				batch = c.appendClosed(batch, name)
			}
			for _, u := range batch {
				if a := (account{name, u.Key}); u.Open > 0 {
					c.reported[a] = true
				} else {
					delete(c.reported, a)
				}
			}
			if len(batch) > 0 {
				s.out.Send(encodeUsage(name, batch))
			}
		}
		if verifying {
			maps.DeleteFunc(c.reported, func(a account, _ bool) bool { return c.limits[a.limit] == nil })
		}
		if verify == nil && len(c.reported) > 0 {
			verify = time.After(verifyEvery)
		}
		s.mu.Unlock()
		if !watch.Next(ctx, time.After(reportEvery)) {
			return
		}
	}
}

// appendClosed appends the accounts of a limit that were reported with connections, and have none.
func (c *clients) appendClosed(batch []plan.Usage, name string) []plan.Usage {
	for a := range c.reported {
		if a.limit == name && len(batch) < 2*maxReported && c.limits[name].OpenHere(a.key) == 0 {
			batch = append(batch, plan.Usage{Key: a.key})
		}
	}
	return batch
}

func (c *clients) receive(node string, body []byte, now int64) error {
	name, all, err := decodeUsage(body)
	l := c.limits[name]
	if err != nil || l == nil { // This node has another revision.
		return err
	}
	if c.open[node] == nil {
		c.open[node] = map[account]int32{}
	}
	for _, u := range all {
		u.Open = c.setOpen(node, account{name, u.Key}, u.Open)
		l.Merge(u, now)
	}
	return nil
}

// setOpen notes the connections of a client on a node, and returns those on all other nodes.
func (c *clients) setOpen(node string, a account, open int32) int32 {
	sum := c.elsewhere[a] + open - c.open[node][a]
	set := func(m map[account]int32, n int32) {
		if n == 0 {
			delete(m, a)
		} else {
			m[a] = n
		}
	}
	set(c.open[node], open)
	set(c.elsewhere, sum)
	return sum
}

// forget stops counting the connections on a node. Its requests and bans stay.
func (c *clients) forget(node string, now int64) {
	for a := range c.open[node] {
		if sum, l := c.setOpen(node, a, 0), c.limits[a.limit]; l != nil {
			l.Merge(plan.Usage{Key: a.key, Open: sum}, now)
		}
	}
	delete(c.open, node)
}
