package node

import (
	"context"
	"slices"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// coupleFitness: this node may hold addresses once its engine runs a configuration and while its log works -> the guard. With a failed disk it
// keeps them for as long as they cannot move: the engine needs no disk.
func (n *Node) coupleFitness(ctx context.Context) {
	for changed := true; ; {
		running, ran := n.plane.Running().Watch()
		disk, broke := n.cluster.Disk().Watch()
		_, outdated := n.cluster.Outdated().Watch()
		var saw, met <-chan struct{} // the other nodes matter only after the disk has failed
		if disk != nil {
			var seen vip.State
			var members []cluster.Member
			seen, saw = n.guard.State().Watch()
			members, met = n.cluster.Members().Watch()
			stranded := !canMove(n.conf, n.machine.Views().Get(), n.cluster.Voters().Get(), seen, members)
			changed = n.stranded.Swap(stranded) != stranded || changed
		}
		if changed { // not on every report of the guard, which may be its answer to this
			n.tellFit(running, disk)
			n.briefed.Update(func(b briefing) briefing { b.revision = running.Revision; return b })
		}
		changed = true
		select {
		case <-ran:
		case <-broke:
		case <-outdated:
		case <-saw:
			changed = false
		case <-met:
			changed = false
		case <-ctx.Done():
			return
		}
	}
}

// canMove reports whether the addresses of a node whose disk has failed can go to another one. That takes a balancer that works, and a majority
// of voters that can store the placement. A pair needs no majority. A node of which nothing is known counts as working.
func canMove(self *config.Node, v *state.View, voters cluster.VoterSet, seen vip.State, members []cluster.Member) bool {
	successor, votes := false, 0
	for _, m := range v.Nodes {
		p, known := seen.Peers[m.Name]
		diskFailed := func(o cluster.Member) bool { return o.Name == m.Name && readSummary(o.Meta).DiskFailed }
		if m.Name == self.Name || known && vipstate.Gone(p) || slices.ContainsFunc(members, diskFailed) {
			continue
		}
		if _, drained := v.Drained[m.Name]; m.Role == state.Balancer && !drained {
			successor = true
		}
		if voters.Has(m.Name) {
			votes++
		}
	}
	return successor && (votes > len(voters.Names)/2 || pairOf(self, v) != nil)
}

// tellFit judges and tells as one step: what was found before the node began to stop must not be told after that.
func (n *Node) tellFit(running api.Running, disk error) {
	n.judging.Lock()
	defer n.judging.Unlock()
	n.guard.SetFit(n.fit(running, disk))
}

// letGo has the guard let go of everything, and take nothing any more.
func (n *Node) letGo() {
	n.draining.Store(true)
	n.tellFit(api.Running{}, nil)
}

func (n *Node) fit(running api.Running, disk error) (ok bool, why string) {
	switch {
	case n.conf.Role == config.Witness:
		return false, "a witness holds no addresses"
	case n.draining.Load():
		return false, "the agent is stopping"
	case disk != nil && !n.stranded.Load():
		return false, disk.Error()
	case n.outdated() != nil:
		return false, n.outdated().Error()
	case running.Revision == 0 && running.Error != "":
		return false, running.Error
	case running.Revision == 0:
		return false, "no configuration is in force yet"
	}
	return true, ""
}
