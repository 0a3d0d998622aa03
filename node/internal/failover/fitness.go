package failover

import (
	"context"
	"slices"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fitness"
)

// judgeFitness tells the guard whether this node may hold addresses: its engine runs a
// configuration, and its log works. With a failed disk it keeps addresses that cannot move, because
// the engine needs no disk. A node that cannot follow the log is better than none without a majority.
func (f *Controller) judgeFitness(ctx context.Context) {
	for changed := true; ; {
		running, runningChanged := f.Running.Watch()
		disk, diskChanged := f.Cluster.Disk().Watch()
		behind, outdated := f.Cluster.Outdated().Watch()
		_, removed := f.Cluster.Removal().Watch()
		var judged <-chan struct{} // Peers matter only if the log does not work.
		if disk != nil || behind != nil {
			_, judged = f.judged.Watch()
			o := f.observe()
			stranded := !o.movesWithoutDisk(f.Node, f.Cluster.Voters().Get())
			if behind != nil {
				stranded = o.guard.WithoutMajority != nil && o.guard.WithoutMajority.Apart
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
		case <-removed:
		case <-judged:
			changed = false
		case <-ctx.Done():
			return
		}
	}
}

// movesWithoutDisk reports whether the addresses of a node with a failed disk can go to another one.
// That takes a majority of voters that can store the placement. Neither a pair nor successors need
// one, but there the other node is better only if it has a change that this node lacks.
func (o observation) movesWithoutDisk(self *config.Node, voters cluster.VoterSet) bool {
	isSelf := func(name string) bool { return name == self.Name }
	takers := slices.DeleteFunc(o.Standings.Order(fitness.Unit{}, fitness.Load{}), isSelf)
	if hasSuccessors(o.View) || o.View.Pair() {
		return slices.ContainsFunc(takers, func(name string) bool { return o.guard.Peers[name].Applied > o.View.Index })
	}
	votes := 0
	for _, name := range voters.Names {
		if s := o.Standings.Of(name); !isSelf(name) && !s.Has(fitness.Down) && !s.Has(fitness.DiskStalled) {
			votes++
		}
	}
	commits := votes > len(voters.Names)/2 || pairOf(self, o.View) != nil || o.guard.WithoutMajority != nil
	return len(takers) > 0 && commits
}

// reportFitness judges and reports in one step, so an older judgement cannot follow Release.
func (f *Controller) reportFitness(running document.Running, disk error) {
	f.fitMu.Lock()
	defer f.fitMu.Unlock()
	f.Guard.SetFit(f.fit(running, disk))
}

// Release makes the guard release all addresses, and take none again.
func (f *Controller) Release() {
	f.released.Store(true)
	f.reportFitness(document.Running{}, nil)
}

func (f *Controller) fit(running document.Running, disk error) (ok bool, why string) {
	switch {
	case f.Node.Role == config.Witness:
		return false, "a witness holds no VIPs"
	case f.released.Load():
		return false, "the agent is stopping"
	case f.Cluster.RemovedBy() != "":
		return false, "this node was removed from the cluster"
	case disk != nil && !f.stranded.Load():
		return false, disk.Error()
	case f.Cluster.Outdated().Get() != nil && !f.stranded.Load():
		return false, f.Cluster.Outdated().Get().Error()
	case running.Revision == 0 && running.Error != "":
		return false, running.Error
	case running.Revision == 0:
		return false, "no configuration is loaded yet"
	}
	return true, ""
}

// Released reports whether Release was called.
func (f *Controller) Released() bool { return f.released.Load() }

// Objections returns a function that gives the reason why this node should take no new connections
// of a VIP with spread, or "".
func (f *Controller) Objections() func(vip string) string {
	observe := sync.OnceValue(f.observe)
	return func(vip string) string {
		if because := observe().Standings.Objection(vip, f.Node.Name); because != nil {
			return "it " + because.String()
		}
		return ""
	}
}

// MayHold reports whether this node would keep a VIP.
func (f *Controller) MayHold(name string) bool {
	o := f.observe()
	return o.Standings.Judge(o.Unit(name), f.Node.Name).Keeps
}
