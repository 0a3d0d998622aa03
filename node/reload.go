package node

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/skeinlb/skein/admin/pipes"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/filesync"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/node/notify"
)

// portsWithin is how long a reload waits for the first attempt to open a changed port.
const portsWithin = 10 * time.Second

// local has the settings of node.hcl that change in a running process, and what follows from them.
type local struct {
	reloading sync.Mutex
	file      watch.Value[*config.Node]

	roster      watch.Value[cluster.Roster]
	rosterError watch.Value[error]
	files       *filesync.Follower
	filesAPI    *pipes.Listener

	filesReloaded watch.Value[time.Time] // It is set at the end of each reload of the files.

	scripts        *host.Scripts
	notifier       *notify.Notifier
	cpu            host.CPU
	network        segment.Host
	stoppedPeers   watch.Value[map[string]bool]
	admin, metrics watch.Value[portState]
}

// port has the settings of a listener. A change of any of them opens it anew.
type port struct {
	at          netip.AddrPort
	certificate string
}

// portState is the result of the last attempt to open a port.
type portState struct {
	port
	err error
}

func adminPort(c *config.Node) port   { return port{c.Admin, c.AdminCertificate} }
func metricsPort(c *config.Node) port { return port{at: c.Metrics} }

// reload implements api.Options.Reload. When it returns, the node's report shows the result.
func (n *Node) reload(ctx context.Context, partly bool) (needsProcess []string, err error) {
	n.local.reloading.Lock()
	defer n.local.reloading.Unlock()
	next, needsProcess, err := n.upgrade.Reread(n.opts.Config)
	if err != nil || len(needsProcess) > 0 && !partly {
		return needsProcess, err
	}
	roster, err := nodefile.Roster(next)
	if err != nil {
		return nil, err
	}
	nodefile.Protect(next)
	n.local.roster.Set(roster)
	n.local.rosterError.Set(nil)
	n.local.scripts.Set(next.Scripts)
	n.checks.Set(next.Checks, next.Watch)
	n.outside.hooks.Set(next.Hooks)
	n.outside.provider.Reload(next.Scripts)
	n.local.file.Set(next)
	n.log.Info("node.hcl reloaded")

	// A port that takes longer is still opened, or gets its alarm.
	ctx, cancel := context.WithTimeout(ctx, portsWithin)
	defer cancel()
	_, _ = n.local.admin.Wait(ctx, func(s portState) bool { return s.port == adminPort(next) })
	_, _ = n.local.metrics.Wait(ctx, func(s portState) bool { return s.port == metricsPort(next) })
	return needsProcess, nil
}

// servePort runs serve for the port that the file names, and anew after each change of it, until ctx
// ends. serve reports each attempt to listen.
func (l *local) servePort(ctx context.Context, state *watch.Value[portState], of func(*config.Node) port, serve func(context.Context, port, func(error))) {
	for ctx.Err() == nil {
		p := of(l.file.Get())
		serving, end := context.WithCancel(ctx)
		var wg sync.WaitGroup
		if p.at.IsValid() {
			wg.Go(func() { serve(serving, p, func(err error) { state.Set(portState{p, err}) }) })
		} else {
			state.Set(portState{port: p})
		}
		_, _ = l.file.Wait(ctx, func(c *config.Node) bool { return of(c) != p })
		end()
		wg.Wait()
	}
}

// reloadFiles implements api.Options.ReloadFiles.
func (n *Node) reloadFiles(ctx context.Context, req document.FilesRequest, by string) ([]document.FileResult, error) {
	files, err := n.local.files.Reload(ctx, filesync.Request{FilesRequest: req, By: by})
	if err != nil {
		return nil, err
	}
	n.local.filesReloaded.Set(time.Now())
	return append(files, n.plane.RefusedLists(ctx)...), nil
}
