package node

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/node/dataplane"
	"github.com/skeinlb/skein/state"
)

// summary rides in a node's gossip: what it runs and serves, and which servers it finds down. It is bounded, because gossip's metadata is
// (512 bytes); whoever needs all of it asks the node's API.
type summary struct {
	Level   int    `json:"level,omitempty"`   // the newest level of commands that the node applies; 0: it knows of none
	Version string `json:"version,omitempty"` // for people

	Stopping bool `json:"stopping,omitempty"` // it was asked to: its absence is no failure

	DiskFailed bool `json:"disk_failed,omitempty"` // it takes no part in Raft any more

	Runs   uint64 `json:"runs,omitempty"`   // the revision that is in force
	Failed uint64 `json:"failed,omitempty"` // a newer one that could not be put in force

	Answers uint64 `json:"answers,omitempty"` // the newest challenges of certificate authorities that it answers

	HostUnfit bool `json:"host_unfit,omitempty"` // its host's own checks or links say so
	Penalty   int  `json:"penalty,omitempty"`    // see state.NodeHealth

	Blocked []string               `json:"blocked,omitempty"` // VIPs at which it cannot open a port
	Reach   map[string]state.Reach `json:"reach,omitempty"`   // by VIP, see packReach

	Short []string `json:"short,omitempty"` // VIPs behind which it sees fewer healthy servers than their minimum_servers
	Down  []string `json:"down,omitempty"`  // "backend/server"
	More  int      `json:"more,omitempty"`  // how many of Down did not fit
}

const (
	summaryMax = 480 // bytes of JSON
	versionMax = 64
)

// summarize adds to s what runs and what verdicts say under the configuration c, in a stable order.
func summarize(s summary, c *config.Config, running api.Running, verdicts map[healthcheck.Key]healthcheck.Verdict) []byte {
	s.Short, s.Runs, s.Failed = dataplane.ShortVIPs(c, verdicts), running.Revision, failed(running)
	s.Down = append(dataplane.DownServers(verdicts), dataplane.DownByName(c, verdicts)...)
	slices.Sort(s.Down)
	if most := summaryMax / len(`"b/s",`); len(s.Down) > most { // more cannot fit, and each try below encodes all of them
		s.Down, s.More = s.Down[:most], len(s.Down)-most
	}
	for {
		b, err := json.Marshal(s)
		if err != nil {
			return nil // strings and a number: cannot be
		}
		if len(b) <= summaryMax {
			return b
		}
		switch { // 64 VIPs with long names: the rest is not said
		case len(s.Down) > 0:
		case len(s.Short) > 0:
			s.Short = s.Short[:len(s.Short)-1]
			continue
		case len(s.Blocked) > 0:
			s.Blocked = s.Blocked[:len(s.Blocked)-1]
			continue
		default:
			s.Reach = nil
			continue
		}
		s.Down = s.Down[:len(s.Down)-1]
		s.More++
	}
}

// failed is the revision that could not be put in force, 0 when none was tried in vain.
func failed(r api.Running) uint64 {
	if r.Error == "" {
		return 0
	}
	return r.Tried
}

// readSummary reads what summarize wrote; what cannot be read says nothing.
func readSummary(meta []byte) summary {
	var s summary
	if len(meta) == 0 || json.Unmarshal(meta, &s) != nil {
		return summary{}
	}
	return s
}

// coupleGossip: what this node runs, and what its checks see -> its gossip.
func (n *Node) coupleGossip(ctx context.Context) {
	own := summary{Level: n.level, Version: n.version[:min(len(n.version), versionMax)]}
	if n.level < 2 {
		own = summary{} // a version of that level says nothing
	}
	if n.conf.Role == config.Witness {
		n.gossipAsWitness(ctx, own)
		return
	}
	var last string
	for {
		view, viewed := n.machine.Views().Watch()
		running, ran := n.plane.Running().Watch() // before the verdicts: who hears of a revision takes them to be of its servers
		verdicts, judged := n.plane.Verdicts().Watch()
		leaving, left := n.leaving.Watch()
		own.Stopping, own.Blocked = leaving, dataplane.BlockedVIPs(view.Config, n.plane.Blocked().Get())
		found, moved := n.reach.Watch()
		own.Reach = packReach(reachOf(found))
		with, refilled := n.plane.Served().Watch()
		_, looked := n.checks.Watch()
		own.HostUnfit, own.Penalty = len(n.checks.Unfit()) > 0, n.checks.Penalty()
		answers, answered := n.plane.Challenges().Watch()
		own.Answers = answers
		disk, broke := n.cluster.Disk().Watch()
		own.DiskFailed = disk != nil
		if b := summarize(own, cmp.Or(with, view.Config), running, verdicts); string(b) != last {
			last = string(b)
			n.cluster.SetMeta(b)
		}
		if leaving {
			n.farewell.Set(true)
		}
		select {
		case <-viewed:
		case <-judged:
		case <-ran:
		case <-left:
		case <-moved:
		case <-refilled:
		case <-answered:
		case <-looked:
		case <-broke:
		case <-ctx.Done():
			return
		}
	}
}

// gossipAsWitness is coupleGossip for a node that serves and checks nothing.
func (n *Node) gossipAsWitness(ctx context.Context, own summary) {
	for {
		disk, broke := n.cluster.Disk().Watch()
		own.DiskFailed = disk != nil
		b, _ := json.Marshal(own)
		n.cluster.SetMeta(b)
		select {
		case <-broke:
		case <-ctx.Done():
			return
		}
	}
}
