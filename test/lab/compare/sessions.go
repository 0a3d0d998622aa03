package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
)

// load is what clients have open during a scenario.
type load interface {
	Unload(ctx context.Context, since time.Time) stage.Lost
	Close()
}

// load opens what clients have open during s.
func (v *venue) load(ctx context.Context, s *scenario) (load, error) {
	if s.sessions {
		return v.OpenSessions(ctx)
	}
	return v.Load(ctx)
}

// withSessions adds the scenarios whose clients have WebSockets instead of HTTP connections.
func withSessions(all []scenario) []scenario {
	return append(all, scenario{
		key: "sessions-power-off", title: "WebSockets through a power loss", sessions: true, moves: true,
		do:   func(_ context.Context, _ *venue, h *lab.Host) error { return h.PowerOff() },
		undo: nothing,
	}, scenario{
		key: "sessions-upgrade", title: "WebSockets through an upgrade of all hosts", sessions: true,
		do:   func(ctx context.Context, v *venue, h *lab.Host) error { return v.upgrade(ctx, h, v.next) },
		undo: nothing,
	})
}

// install replaces the program at path as a package does, without a write to the running file.
func install(from, path string) error {
	program, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", program, 0o755); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// upgrade installs next on all hosts, and runs `skein cluster upgrade`.
func (c *cluster) upgrade(ctx context.Context, holder *lab.Host, next string) error {
	ctx, cancel := context.WithTimeout(ctx, bootPatience)
	defer cancel()
	if err := install(next, c.Agent); err != nil {
		return err
	}
	outdated := func(n document.NodeStatus) bool {
		return n.Report != nil && n.Report.Program.Version != n.Report.Version
	}
	if _, err := c.WaitStatus(ctx, "all nodes to see the new program", func(s *document.Status) bool {
		return !slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool { return !outdated(n) })
	}); err != nil {
		return fmt.Errorf("-next needs another version than -binary: %w", err)
	}
	if err := c.skein(ctx, holder, "cluster", "upgrade", "--yes"); err != nil {
		return err
	}
	_, err := c.WaitStatus(ctx, "all nodes to run the new program", func(s *document.Status) bool {
		return !slices.ContainsFunc(s.Nodes, outdated)
	})
	return err
}

// upgrade reloads HAProxy and restarts keepalived on each host, the holder last. The
// previous HAProxy keeps its sessions for as long as they last.
func (c *pair) upgrade(ctx context.Context, holder *lab.Host, _ string) error {
	ctx, cancel := context.WithTimeout(ctx, bootPatience)
	defer cancel()
	standbys := slices.DeleteFunc(slices.Clone(c.hosts), func(h *lab.Host) bool { return h == holder })
	for _, h := range append(standbys, holder) {
		c.mu.Lock()
		previous, keepalived := c.haproxy[h.Name], c.keepalived[h.Name]
		err := c.startHAProxy(h, "-x", c.path(h, "haproxy.sock"), "-sf", fmt.Sprint(previous.Pid))
		c.mu.Unlock()
		if err != nil {
			return err
		}
		if err := errors.Join(sleep(ctx, time.Second), keepalived.Stop(bootPatience), c.start(ctx, h), c.whole(ctx)); err != nil {
			return err
		}
	}
	return nil
}
