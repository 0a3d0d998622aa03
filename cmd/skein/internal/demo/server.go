package demo

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// powerOffServer cuts the power of a web server under load, and then starts it again. The scene has
// its own client, which waits as a browser does. That of the other scenes gives up after 250 ms, in
// order to measure failovers.
func (d *demo) powerOffServer(ctx context.Context, client *lab.Host, holder string) error {
	hosts := d.world.Hosts()
	server := hosts[slices.IndexFunc(hosts, func(h *lab.Host) bool { return h.Name == "web3" })]
	load := &lab.Load{Target: d.load.Target, HostName: siteHost, Every: connectEvery, Deadline: stepTimeout}
	ctx, stop := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(nil)
	running.Go(func() { stop(load.Run(ctx, client)) })
	if _, err := load.Record.Settled(ctx, time.Now(), time.Second); err != nil { // The first checks take that long.
		return err
	}

	what, since := "web server "+server.Name+" loses power", time.Now()
	d.line("        " + what)
	if err := server.PowerOff(); err != nil {
		return err
	}
	outage, err := load.Record.Settled(ctx, since, calmPeriod)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	e := newEvent("server_lost_power", what, outage)
	e.HolderBefore, e.HolderAfter = holder, d.holder()
	d.events = append(d.events, e)
	d.line(fmt.Sprintf("  -> %d of %d requests failed%s; the slowest took %s", outage.Failed, outage.Requests, kinds(outage.Errors), ms(outage.Slowest)))

	if err := server.PowerOn(); err != nil {
		return err
	}
	since = time.Now()
	if _, err := server.ServeHTTP(server.Name, 8080); err != nil {
		return err
	}
	return d.until(ctx, server.Name+" serves again", func() bool {
		return slices.ContainsFunc(load.Record.Since(since), func(o lab.Outcome) bool { return o.From == server.Name })
	})
}
