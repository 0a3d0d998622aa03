package draft

import (
	"reflect"
	"slices"
)

// everyHost is the name of the Host with the blocks that all balancers need.
const everyHost = "every balancer"

// AddScript adds a script block for node.hcl of every balancer, unless there is an equal one. It returns the block's name.
func (d *Draft) AddScript(b *Block) string {
	i := slices.IndexFunc(d.Hosts, func(h Host) bool { return h.Name == everyHost })
	if i < 0 {
		i, d.Hosts = len(d.Hosts), append(d.Hosts, Host{Name: everyHost})
	}
	taken := map[string]bool{}
	for _, other := range d.Hosts[i].Parts {
		if reflect.DeepEqual(other.Items, b.Items) {
			return other.Name
		}
		taken[other.Name] = true
	}
	b.Name = Unique(b.Name, taken)
	d.Hosts[i].Parts = append(d.Hosts[i].Parts, b)
	return b.Name
}
