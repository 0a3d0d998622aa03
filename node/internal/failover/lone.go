package failover

import (
	"context"
	"net/netip"
	"reflect"
	"time"

	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// The routes are read every gatewayPoll. A host that boots may get its route after the agent has
// started, so they are read more often while there is none.
const gatewayPoll, gatewayMissingPoll = 5 * time.Second, time.Second

// surroundings is what the guard needs of this node, beside the view, to hold without a majority.
type surroundings struct {
	gateways    []segment.Gateway
	removed     bool     // Another node refuses this one as a member.
	isolated    []string // No frame for this host arrives at these interfaces.
	cannotWrite bool
}

// lookAround updates the surroundings, and returns the time until that is due again.
func (f *Controller) lookAround() time.Duration {
	now := surroundings{removed: f.Cluster.RemovedBy() != ""}
	now.isolated = isolatedInterfaces(f.contacts.Get())
	now.cannotWrite = f.Cluster.Disk().Get() != nil || f.Cluster.Pace().Get().Hangs
	if f.Gateways != nil {
		now.gateways = f.Gateways(vipAddresses(f.Views.Get()))
	}
	if was := f.around.Get(); was == nil || !reflect.DeepEqual(now, *was) {
		f.around.Set(&now)
	}
	if len(now.gateways) == 0 || f.Cluster.Leadership().Get().Leader == "" {
		return gatewayMissingPoll
	}
	return gatewayPoll
}

func vipAddresses(v *state.View) (all []netip.Addr) {
	if v.Config == nil {
		return nil
	}
	for _, c := range v.Config.VIPs {
		for _, a := range c.Addresses {
			all = append(all, a.Addr())
		}
	}
	return all
}

func (f *Controller) watchSurroundings(ctx context.Context) {
	for {
		_, listened := f.contacts.Watch()
		_, failed := f.Cluster.Disk().Watch()
		_, paced := f.Cluster.Pace().Watch()
		if !watch.Next(ctx, watch.Again(f.lookAround()), listened, failed, paced) {
			return
		}
	}
}

// addWithoutMajority completes a setup for holding without a majority.
func addWithoutMajority(s *vip.Setup, v *state.View, around *surroundings) {
	s.Host.Isolated, s.Host.CannotWrite = around.isolated, around.cannotWrite
	if v.Config == nil || !v.ServesWithoutMajority() && s.Pair == nil {
		return
	}
	w := &s.WithoutMajority
	_, member := v.Node(s.Self)
	_, w.Drained = v.Drained[s.Self]
	w.Serve, w.Revision, w.Removed = v.ServesWithoutMajority(), v.Revision.Number, around.removed || !member
	w.Tiebreak = v.Config.Tiebreak
	for _, g := range around.gateways[:min(len(around.gateways), vip.MaxTiebreak)] {
		w.Gateways = append(w.Gateways, g)
	}
	provided := map[string]bool{} // by group
	for _, c := range v.Config.VIPs {
		provided[c.Group] = provided[c.Group] || c.Provider != nil && c.Group != ""
	}
	for _, c := range v.Config.VIPs {
		if c.Provider != nil || provided[c.Group] {
			w.Provided = append(w.Provided, c.Name)
		}
	}
}
