package node

import (
	"cmp"
	"context"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/state"
)

// coupleAdmin: a drain, a weight -> the engine.
func (n *Node) coupleAdmin(ctx context.Context) {
	if n.engine == nil {
		return
	}
	n.machine.Views().Each(ctx, func(*state.View) { n.tell(n.tellAdmin) })
}

func (n *Node) tellAdmin(v *state.View) {
	c := cmp.Or(n.served.now.Get(), v.Config) // which has the servers that names stand for
	if c != nil {
		n.engine.SetAdmins(adminsOf(c, v))
	}
}

// adminsOf is what v says of the servers of c.
func adminsOf(c *config.Config, v *state.View) []engine.ServerAdmin {
	var all []engine.ServerAdmin
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			a := v.Admin(b.Name, s.Name)
			all = append(all, engine.ServerAdmin{Backend: b.Name, Server: s.Name, State: adminOf(a.State), Weight: a.Weight})
		}
	}
	return all
}

func adminOf(s state.AdminState) plan.Admin {
	switch s {
	case state.Drain:
		return plan.Drain
	case state.Disabled:
		return plan.Disabled
	}
	return plan.Enabled
}
