package dataplane

import (
	"context"
	"maps"
	"net"
	"slices"

	"github.com/skeinlb/skein/admin/haproxy"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/fact"
)

// ServeHAProxyTools runs the adapter for the tools of HAProxy until ctx ends. Without a cluster,
// dashboard and serveAPI are nil.
func (p *Plane) ServeHAProxyTools(ctx context.Context, version string, dashboard func() string, serveAPI func(context.Context, net.Listener) error) {
	p.adapter.Run(ctx, haproxy.Sources{
		Node: p.opts.Node, Version: version, Log: p.log, Served: &p.served, Stats: p.statsOf, Verdicts: p.reportedVerdicts,
		Dashboard: dashboard, ServeAPI: serveAPI, Admins: p.changedAdmins,
	})
}

// changedAdmins returns the admin states that operators have set, in no order.
func (p *Plane) changedAdmins() (all []engine.ServerAdmin) {
	for key, a := range p.admins.Get() {
		all = append(all, serverAdmin(key, a))
	}
	return all
}

// RunEngine runs the engine until ctx ends. The adapter is one of its servers, and ends with it.
func (p *Plane) RunEngine(ctx context.Context) error {
	defer p.adapter.Close()
	return p.engine.Run(ctx)
}

func (p *Plane) adapterAlarms() (as fact.Set) {
	closed := p.adapter.Closed()
	for _, address := range slices.Sorted(maps.Keys(closed)) {
		as.Add(fact.HAProxySocketClosed, address, "stop HAProxy or fix the reported error (skein retries automatically), or change the haproxy block",
			"the socket %s for HAProxy's tools is not open: %v", address, closed[address])
	}
	return as
}
