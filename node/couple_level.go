package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/node/upgrade"
	"github.com/skeinlb/skein/state"
)

// Level is the newest level of commands that this version applies.
const Level = state.Level

// AutomaticLevel is how far the level rises without a change that needs it. It is the level of the
// oldest release to which a cluster can go back, so reaching it rules out no downgrade.
const AutomaticLevel = 14

// levelFile, in the data directory, has the cluster's level for the scripts of the package.
const levelFile = "level"

// HasServed reports whether an agent has run as a member with this data directory.
func HasServed(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, levelFile))
	return err == nil
}

// KeepRollbackFile is the file in the data directory that keeps the cluster's level down.
const KeepRollbackFile = upgrade.KeepRollbackFile

// raiseAgain is between two attempts to raise the cluster's level; each may be void because a member has just joined.
const raiseAgain = 5 * time.Second

// coupleLevel: what all members apply, as they say in gossip -> the cluster's level, raised by the leader.
func (n *Node) coupleLevel(ctx context.Context) {
	written := 0
	for {
		lead, led := n.cluster.Leadership().Watch()
		view, viewed := n.machine.Views().Watch()
		members, met := n.cluster.Members().Watch()
		_, kept := n.upgrade.KeepsRollback().Watch()
		var again <-chan time.Time
		if view.Founded() && view.Level() != written {
			written = view.Level()
			if err := durable.WriteFile(filepath.Join(n.conf.DataDir, levelFile), fmt.Appendln(nil, written), 0o600); err != nil {
				n.log.Warn("cannot record the cluster's feature level, so packages cannot warn of a downgrade", "err", err)
			}
		}
		if to := min(n.slowest(view, members).level, AutomaticLevel); lead.Self && lead.Barrier && view.Founded() && to > view.Level() {
			if err := (levels{n}).Raise(ctx, to); err != nil {
				n.log.Info("cannot raise the cluster's feature level yet", "level", view.Level(), "to", to, "why", err)
			}
			again = time.After(raiseAgain)
			viewed = nil // its own command is no reason to try again at once
		}
		if !watch.Next(ctx, again, led, viewed, met, kept) {
			return
		}
	}
}

// levels implements api.Levels.
type levels struct{ n *Node }

func (l levels) Obstacle(level int) string {
	if l.n.slowest(l.n.machine.Views().Get(), l.n.cluster.Members().Get()).level >= level {
		return ""
	}
	return l.n.behind(level)
}

func (l levels) Raise(ctx context.Context, to int) error {
	n, view := l.n, l.n.machine.Views().Get()
	if n.slowest(view, n.cluster.Members().Get()).level < to { // A node may have joined meanwhile.
		return apiError(&state.TooEarly{Need: to, Have: view.Level()})
	}
	ctx, cancel := context.WithTimeout(ctx, raiseAgain)
	defer cancel()
	c := state.Raise{To: to, Version: n.opts.Version}
	for _, m := range view.Nodes {
		c.Members = append(c.Members, m.Name)
	}
	// A refusal is no failure if another node has raised the level at the same time.
	refused := n.Propose(ctx, c)
	if _, err := n.machine.Views().Wait(ctx, func(v *state.View) bool { return v.Level() >= to }); err != nil {
		return apiError(cmp.Or(refused, err))
	}
	n.log.Info("cluster feature level raised", "was", view.Level(), "level", to)
	return nil
}

// follower is what a member applies.
type follower struct {
	name    string
	level   int
	version string // "": it does not say
	keeps   bool   // It keeps the level down for a rollback.
	away    bool   // it is not heard: what it runs when it comes back is not known
}

// slowest is the member that applies least; of one that is away, no more than the first level is known.
func (n *Node) slowest(view *state.View, members []cluster.Member) follower {
	said := map[string]follower{n.conf.Name: {name: n.conf.Name, level: n.level, version: n.opts.Version, keeps: n.upgrade.KeepsRollback().Get()}}
	for _, m := range members {
		if s := failover.ReadSummary(m.Meta); m.Alive && m.Name != n.conf.Name {
			said[m.Name] = follower{name: m.Name, level: max(1, s.Level), version: s.Version, keeps: s.KeepsRollback}
		}
	}
	least := said[n.conf.Name]
	for _, m := range view.Nodes {
		f, ok := said[m.Name]
		if !ok {
			f = follower{name: m.Name, level: 1, away: true}
		}
		if f.keeps {
			f.level = min(f.level, view.Level())
		}
		if f.level < least.level || f.level == least.level && !f.away && (least.away || least.keeps && !f.keeps) {
			least = f
		}
	}
	return least
}

// behind says who keeps the cluster below a level, and the way out.
func (n *Node) behind(level int) string {
	switch f := n.slowest(n.machine.Views().Get(), n.cluster.Members().Get()); {
	case f.level >= level:
		return "every node supports it now; try again in a moment"
	case f.keeps:
		return "the upgrade is not finished: run `skein cluster upgrade --finish` on " + f.name
	case f.away:
		return fmt.Sprintf("%s is not responding and may run an older version: start it, or run `skein node remove %s` if it is permanently lost", f.name, f.name)
	case f.version == "":
		return fmt.Sprintf("%s runs a version that supports only level %d: install a newer one there, then `skein cluster upgrade`", f.name, f.level)
	default:
		return fmt.Sprintf("%s runs %s, which supports only level %d: install a newer version there, then `skein cluster upgrade`", f.name, f.version, f.level)
	}
}

// outdated is why this version cannot apply the log, nil while it can.
func (n *Node) outdated() error {
	return n.cluster.Outdated().Get()
}
