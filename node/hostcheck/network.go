package hostcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/sources/resolve"
	"github.com/skeinlb/skein/node/internal/host"
)

// missingNames warns of the servers whose DNS names do not exist. Only the agent can tell whether
// that takes a service down.
func (c Checker) missingNames(ctx context.Context, conf *config.Config) (found config.Diagnostics) {
	if !c.UsesDNS {
		return nil
	}
	missing := resolve.Missing(ctx, nil, conf)
	for _, server := range slices.Sorted(maps.Keys(missing)) {
		found = append(found, missing[server])
	}
	return found
}

// checkNetwork adds the warnings that a running agent would have given.
func (h *Report) checkNetwork(ctx context.Context, c Checker) {
	if h.Node.Role == config.Balancer {
		h.Found = slices.Concat(h.Found, host.MissingInterfaces(h.Config), c.missingNames(ctx, h.Config))
	}
}

// missingInterfaces warns of the interfaces in a node.hcl that this host lacks.
func missingInterfaces(file string, text []byte, n *config.Node) (found config.Diagnostics) {
	for _, name := range append([]string{n.Interface}, n.Watch...) {
		if host.LacksInterface(name) {
			d := WarningAt(file, text, strconv.Quote(name))
			d.Summary = fmt.Sprintf("this host has no interface %q", name)
			d.Hint = "correct the name, or a reload will refuse this change; `ip link` lists the interfaces"
			found = append(found, d)
		}
	}
	return found
}
