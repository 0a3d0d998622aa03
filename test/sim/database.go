package sim

import (
	"context"
	"slices"
	"sync"
)

// databaseServers are the servers of a backend with balance = "single": which of them fail their
// check, and which one each node uses.
type databaseServers struct {
	w *World

	mu sync.Mutex
	// mu guards the following.
	down     map[[2]string]bool // by node and server
	open     map[*engine]string
	backends map[*engine]map[string]string // It has the server of each open backend.
	closed   int                           // It counts the fences of open engines.
}

// fail makes the check of a server fail or pass on these nodes, or on all.
func (d *databaseServers) fail(server string, down bool, on ...*Node) {
	if len(on) == 0 {
		on = d.w.Nodes
	}
	d.w.Logf("server %q is down for %d nodes: %v", server, len(on), down)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range on {
		d.down[[2]string{n.Name, server}] = down
	}
}

// check returns the script that checks the servers on a node.
func (d *databaseServers) check(node string) func(context.Context, string, []string) (string, error) {
	return func(_ context.Context, _ string, env []string) (failed string, err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for key, down := range d.down {
			if down && key[0] == node && slices.Contains(env, "SKEIN_SERVER="+key[1]) {
				return "it is down", nil
			}
		}
		return "", nil
	}
}

func (d *databaseServers) usedBy(n *Node) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open[n.engine]
}

func (d *databaseServers) closings() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.closed
}

// use records the server of an engine's backend, and fails the world if a living engine has another.
// All backends have the same servers.
func (d *databaseServers) use(e *engine, backend, server string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backends == nil {
		d.backends = map[*engine]map[string]string{}
	}
	if d.backends[e] == nil {
		d.backends[e] = map[string]string{}
	}
	if server == "" && d.backends[e][backend] != "" {
		d.closed++
	}
	d.backends[e][backend], d.open[e] = server, server
	for name, used := range d.backends[e] {
		if name != backend && used != "" {
			d.open[e] = used
		}
	}
	for other, used := range d.open {
		if server != "" && used != "" && used != server && !other.ended() && !e.ended() {
			d.w.violate("two servers take clients at once: %s and %s", used, server)
		}
	}
}

// Choose and Fence support balance = "single". Only Fence ends connections.
func (e *engine) Choose(backend, server, _ string) {
	if server != "" {
		e.database.use(e, backend, server)
	}
}
func (e *engine) Fence(backend string) { e.database.use(e, backend, "") }
