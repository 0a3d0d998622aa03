package state

import "github.com/skeinlb/skein/config"

// majorityLevel brought Found.Serve and TakeOver.
const majorityLevel = 7

// ServesWithoutMajority reports whether a node without a majority takes addresses that no other node
// claims. Unless the configuration says so, it is what the cluster was created with.
func (v *View) ServesWithoutMajority() bool {
	if v.Config == nil || v.Config.WithoutMajority == "" {
		return v.Cluster.Serve
	}
	return v.Config.WithoutMajority == config.Serve
}
