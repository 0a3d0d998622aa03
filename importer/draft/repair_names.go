package draft

import (
	"slices"
	"strings"
)

// refusedNames has the hosts of each route that one round of a repair has refused. They are left
// out together, because each round parses the whole text. A client can name any host, so it gains
// nothing if another route gets one of them.
type refusedNames map[*Block]*routeNames

type routeNames struct {
	top, route step
	refused    map[string]bool
}

var unquoteHost = strings.NewReplacer(`"`, "", "$${", "${")

// add reports whether r refuses a host of a route.
func (all refusedNames) add(at spot, r Refusal) bool {
	route, host := at.path[len(at.path)-1], unquoteHost.Replace(r.Value)
	if route.Kind != "route" || route.word() != "host" || route.ofFiles || !slices.Contains(route.hosts, host) {
		return false
	}
	if all[route.Block] == nil {
		all[route.Block] = &routeNames{at.path[0], route, map[string]bool{}}
	}
	all[route.Block].refused[host] = true
	return true
}

func (all refusedNames) leaveOut() {
	for _, n := range all {
		n.route.hosts = slices.DeleteFunc(slices.Clone(n.route.hosts), func(h string) bool { return n.refused[h] })
		if len(n.route.hosts) == 0 {
			n.top.leaveOut()
		}
		n.route.Items[n.route.item].Value = hostList(n.route.hosts)
	}
}
