package demo

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/lab"
)

const pauseLength, pausedConnections = 1500 * time.Millisecond, 40

// pauseHolder stops the active host as a snapshot does, and shows what becomes of its connections.
func (d *demo) pauseHolder(ctx context.Context, client *lab.Host) error {
	n, err := d.holding(ctx)
	if err != nil {
		return err
	}
	status, err := n.Status(ctx)
	if err != nil {
		return err
	}
	for _, a := range status.Alarms {
		if a.Code == fact.HandoverUnavailable.Code {
			d.leaveOut("a paused host that keeps its connections", "the kernel refuses its nftables rules, which may need the host's root")
			return nil
		}
	}
	open := make([]*lab.Idler, pausedConnections)
	for i := range open {
		open[i] = &lab.Idler{Target: netip.AddrPortFrom(virtualAddress, 80)}
		if err := open[i].Open(client); err != nil {
			return err
		}
		defer open[i].Close()
	}
	resume := func() error {
		over := time.After(pauseLength)
		err := d.takeover(ctx, n)()
		<-over
		return errors.Join(err, n.Host.Resume(), d.whole(ctx))
	}
	if err := d.event(ctx, "holder_paused", n.Name+" paused, as for a snapshot", n.Host.Pause, resume); err != nil {
		return err
	}
	survived := countUsable(open)
	bar := strings.Repeat("#", survived) + strings.Repeat(".", len(open)-survived)
	d.line(fmt.Sprintf("        %s %s %d of %d open connections survived", n.Name, bar, survived, len(open)))
	return nil
}

// countUsable tries all connections at once, because each dead one can take a whole timeout.
func countUsable(open []*lab.Idler) int {
	var usable atomic.Int32
	var requests sync.WaitGroup
	for _, c := range open {
		requests.Go(func() {
			if _, err := c.Use(); err == nil {
				usable.Add(1)
			}
		})
	}
	requests.Wait()
	return int(usable.Load())
}
