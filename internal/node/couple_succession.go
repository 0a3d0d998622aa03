package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/vip"
)

// coupleSuccession: this node has what its predecessor had -> the guard, which serves it from then on; the predecessor, which retires.
func (n *Node) coupleSuccession(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { n.inherited.conn.Close() })()
	defer n.former.Update(func(f former) former { f.ended = true; return f })
	if err := n.equal(ctx); err != nil {
		if ctx.Err() == nil {
			n.inherited.Refuse(err)
		}
		return err
	}
	if err := n.failover.AwaitBriefed(ctx); err != nil {
		return err
	}
	close(n.follow)
	_, err := n.guard.State().Wait(ctx, func(s vip.State) bool { return s.Connected })
	if err != nil {
		return err
	}
	if err := say(n.inherited.conn, toAgent{Serving: true}); err != nil {
		// It has given up on us or has died, and what it has established with it. Somebody has to serve.
		n.log.Error("the former agent could not be told that this one has taken over", "err", err)
	}
	n.log.Info("took over from the former agent", "sockets", len(n.inherited.sockets))
	if n.serving != nil {
		n.serving()
	}
	n.former.Update(func(f former) former { f.followed = true; return f })
	n.noteFailed(n.inherited.take.Failed) // only now: the operator reads it as "the former binary continues", and this process could still fail
	if e, ok := n.plane.Engine().(inheriting); ok {
		settled := make(chan struct{})
		defer func() { <-settled }()
		go func() { defer close(settled); n.untilSettled(ctx); e.ReleaseSockets() }()
	}
	for {
		var m toHeir
		fds, err := hear(n.inherited.conn, &m)
		if err != nil {
			return nil // it has ended
		}
		engine.Sockets{FDs: fds}.Close()
		if m.Stop {
			n.log.Info("this node was told to stop, by way of the former agent")
			n.former.Update(func(f former) former { f.stop = true; return f })
		}
		if len(m.Learned) > 0 {
			n.proposeSticky(ctx, m.Learned)
		}
	}
}

// inheriting is an engine that keeps a former one's sockets: *engine.Engine.
type inheriting interface{ ReleaseSockets() }

// servingPID is the process that serves here: until this one has taken over, the one that it follows, which has started it.
func (n *Node) servingPID() int {
	if n.takingOver() {
		return os.Getppid()
	}
	return os.Getpid()
}

// takingOver reports whether the agent that this process follows still serves. The admin API is this one's already.
func (n *Node) takingOver() bool {
	f := n.former.Get()
	return n.inherited != nil && !f.followed && !f.ended
}

// untilSettled returns when the newest configuration of the cluster has come to this node, or could not for catchUp: a leader is known, and all
// that it has committed since is applied. What a leader says first may be short of the end, so there is a moment more.
func (n *Node) untilSettled(ctx context.Context) {
	most, enough := context.WithTimeout(ctx, catchUp)
	defer enough()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for more := 10; more > 0; {
		lead, s := n.cluster.Leadership().Get(), n.cluster.Stats()
		if lead.Barrier || lead.Leader != "" && !lead.Self && s.Commit >= n.inherited.take.Applied && s.Applied >= s.Commit {
			more--
		}
		select {
		case <-tick.C:
		case <-most.Done():
			return
		}
	}
}

// equal waits until this node has applied what its predecessor had and runs the configuration.
func (n *Node) equal(ctx context.Context) error {
	begin := time.Now()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	late := false
	for {
		applied := n.cluster.AppliedIndex()
		if !late && applied > 0 && applied < n.inherited.take.Applied && time.Since(begin) > catchUp {
			late = true
			n.log.Warn("took over without the newest log entries, because no other node sends them", "applied", applied, "was", n.inherited.take.Applied)
		}
		if applied > 0 && (late || applied >= n.inherited.take.Applied) {
			want, running := n.machine.Views().Get().Revision.Number, n.plane.Running().Get()
			switch {
			case running.Error != "" && running.Tried == want:
				return fmt.Errorf("revision %d is not in force: %s", want, running.Error)
			case running.Revision == want:
				return n.lost()
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), context.Cause(ctx))
		}
	}
}

// lost is an error when this node cannot listen where its predecessor does.
func (n *Node) lost() error {
	var errs []error
	for _, b := range n.plane.Blocked().Get() {
		if slices.ContainsFunc(n.inherited.sockets, func(s engine.Sockets) bool { return s.Addr == b.Addr }) {
			errs = append(errs, b)
		}
	}
	return errors.Join(errs...)
}
