package failover

import (
	"context"
	"slices"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/node/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// judgeFitness tells the guard whether this node may hold addresses: its engine runs a
// configuration, and its log works. With a failed disk it keeps addresses that cannot move, because
// the engine needs no disk. A node that cannot follow the log is better than none without a majority.
func (f *Controller) judgeFitness(ctx context.Context) {
	for changed := true; ; {
		running, runningChanged := f.Running.Watch()
		disk, diskChanged := f.Cluster.Disk().Watch()
		behind, outdated := f.Cluster.Outdated().Watch()
		_, gaveWay := f.givingWay.Watch()
		var guardChanged, membersChanged <-chan struct{} // Peers matter only if the log does not work.
		if disk != nil || behind != nil {
			var guard vip.State
			var members []cluster.Member
			guard, guardChanged = f.Guard.State().Watch()
			members, membersChanged = f.Cluster.Members().Watch()
			stranded := !canMove(f.Node, f.Views.Get(), f.Cluster.Voters().Get(), guard, members)
			if behind != nil {
				stranded = guard.WithoutMajority != nil && guard.WithoutMajority.Apart
			}
			changed = f.stranded.Swap(stranded) != stranded || changed
		}
		if changed { // The guard's report may be its answer to the last one.
			f.reportFitness(running, disk)
			f.briefed.Update(func(b briefing) briefing { b.revision = running.Revision; return b })
		}
		changed = true
		select {
		case <-runningChanged:
		case <-diskChanged:
		case <-outdated:
		case <-gaveWay:
		case <-guardChanged:
			changed = false
		case <-membersChanged:
			changed = false
		case <-ctx.Done():
			return
		}
	}
}

// canMove reports whether the addresses of a node with a failed disk can go to another one. That
// takes a working balancer, and a majority of voters that can store the placement. A pair needs no
// majority. Neither do successors, but they are better only if they have a change that this node
// lacks. An unknown node counts as working.
func canMove(self *config.Node, v *state.View, voters cluster.VoterSet, guard vip.State, members []cluster.Member) bool {
	successor, ahead, votes := false, false, 0
	for _, m := range v.Nodes {
		p, known := guard.Peers[m.Name]
		diskFailed := func(o cluster.Member) bool { return o.Name == m.Name && ReadSummary(o.Meta).DiskFailed }
		if m.Name == self.Name || known && vipstate.Gone(p) || slices.ContainsFunc(members, diskFailed) {
			continue
		}
		if _, drained := v.Drained[m.Name]; m.Role == state.Balancer && !drained {
			successor = true
			ahead = ahead || p.Fit && p.Applied > v.Index
		}
		if voters.Has(m.Name) {
			votes++
		}
	}
	if hasSuccessors(v, guard) && !v.Pair() {
		return ahead
	}
	return successor && (votes > len(voters.Names)/2 || pairOf(self, v) != nil || guard.WithoutMajority != nil)
}

// reportFitness judges and reports in one step, so an older judgement cannot follow Release.
func (f *Controller) reportFitness(running api.Running, disk error) {
	f.fitMu.Lock()
	defer f.fitMu.Unlock()
	f.Guard.SetFit(f.fit(running, disk))
}

// Release makes the guard release all addresses, and take none again.
func (f *Controller) Release() {
	f.released.Store(true)
	f.reportFitness(api.Running{}, nil)
}

func (f *Controller) fit(running api.Running, disk error) (ok bool, why string) {
	switch {
	case f.Node.Role == config.Witness:
		return false, "a witness holds no addresses"
	case f.released.Load():
		return false, "the agent is stopping"
	case disk != nil && !f.stranded.Load():
		return false, disk.Error()
	case f.Cluster.Outdated().Get() != nil && !f.stranded.Load():
		return false, f.Cluster.Outdated().Get().Error()
	case f.givingWay.Get():
		return false, "a check of its host fails, and no leader has moved its addresses"
	case running.Revision == 0 && running.Error != "":
		return false, running.Error
	case running.Revision == 0:
		return false, "no configuration is in force yet"
	}
	return true, ""
}

// Released reports whether Release was called.
func (f *Controller) Released() bool { return f.released.Load() }

// Objections returns a function that gives this node's state.Objection for a VIP.
func (f *Controller) Objections(v *state.View, guard vip.State) func(vip string) string {
	health, reach := f.health(v, guard, f.Cluster.Members().Get()), f.reach.Get()
	return func(vip string) string {
		if why := state.Objection(v, health, vip, f.Node.Name); why != "" || reach[vip].Lost == "" {
			return why
		}
		return "fewer clients can reach it than before: " + reach[vip].Lost
	}
}

// MayHold reports whether nothing speaks against this node as the holder of a VIP.
func (f *Controller) MayHold(name string) bool {
	return !f.leaving.Get() && f.Objections(f.Views.Get(), f.Guard.State().Get())(name) == ""
}
