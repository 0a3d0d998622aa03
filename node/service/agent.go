package service

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/logline"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/node/upgrade"
)

// guardWait is how long an agent under a service manager waits for the guard, which is a unit of
// its own there and is started again when the last agent has ended it. A guard that the agent
// started instead would live in the agent's unit, without its real time. An overloaded host takes
// five seconds to start one.
const guardWait = 10 * time.Second

// LastLines is how long the end of a process waits for whoever reads its log.
const LastLines = time.Second

// NodeParser reads a node.hcl, and shows its findings to the operator.
type NodeParser func(path string) (*config.Node, error)

// Complete reads this host's node.hcl, with the name and the address that it may leave out.
func (parse NodeParser) Complete(path string) (*config.Node, error) {
	conf, err := parse(path)
	if err != nil {
		return nil, err
	}
	if err := nodefile.Complete(conf); err != nil {
		return nil, advice.Explain(err)
	}
	return conf, nil
}

// Agent is the process that runs a node.
type Agent struct {
	Host    Host
	File    string // node.hcl; it need not be that of Host
	Parse   NodeParser
	Version string
	Drain   time.Duration // Open requests may last so long after the end of the context.

	Log       *slog.Logger
	LogWriter *logline.Writer // Log writes to it.
}

// openNode is what an agent uses of a node.Node.
type openNode interface {
	Run(ctx context.Context, drain time.Duration) error
	ReopenLog()
}

// Run gives up root, waits until the host is a member, and serves until ctx ends. It may replace
// the process, and then does not return.
func (a Agent) Run(ctx context.Context) error {
	if err := a.Host.confineAgent(ctx, a.File, a.Parse, a.Log); err != nil {
		return err
	}
	ctx = untilParentEnds(ctx, a.Log)
	err := a.start(ctx, func(o node.Options) (openNode, error) {
		CalmGC(ctx)
		return node.Open(o)
	})
	if err == nil && errors.Is(context.Cause(ctx), errParentEnded) {
		return errParentEnded
	}
	return err
}

// start opens the node, and serves it. A predecessor gets the reason if that fails, and continues.
func (a Agent) start(ctx context.Context, open func(node.Options) (openNode, error)) error {
	inherited, err := upgrade.Inherit()
	if err != nil {
		return advice.Errorf("", "%v", err)
	}
	var conf *config.Node
	if inherited != nil {
		conf, err = a.takeOver(inherited)
	} else {
		conf, err = a.awaitCluster(ctx)
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		return err
	}
	n, err := open(a.options(conf, inherited))
	switch {
	case errors.Is(err, node.ErrStartOver):
		return a.startOver()
	case errors.Is(err, node.ErrNoCluster):
		return advice.Errorf("write members and secret_file into node.hcl, or use `skein cluster init` or `skein cluster join`. If this host was a member, its data is missing: is the file system of "+conf.DataDir+" mounted?",
			"this host does not belong to a cluster yet (%s has no identity)", conf.DataDir)
	case err != nil:
		inherited.Refuse(err)
		return advice.Explain(err)
	case inherited == nil:
		if err := notifyReady(); err != nil {
			return err
		}
	}
	return a.serve(ctx, n)
}

// takeOver reads node.hcl, and has the predecessor hand its data and sockets over.
func (a Agent) takeOver(inherited *upgrade.Inheritance) (*config.Node, error) {
	conf, err := a.Parse.Complete(a.File)
	if err != nil {
		inherited.Refuse(err)
		return nil, err
	}
	if err := inherited.CanTake(node.ClusterDir(conf)); err != nil {
		inherited.Refuse(err)
		return nil, advice.Explain(err)
	}
	if err := inherited.Take(conf, a.Version); err != nil {
		return nil, advice.Errorf("", "%v", err)
	}
	return conf, nil
}

func (a Agent) options(conf *config.Node, inherited *upgrade.Inheritance) node.Options {
	o := node.Options{
		HostRoot: os.DirFS("/"), Config: conf, File: a.File, Version: a.Version,
		Log: a.Log, LogFare: a.LogWriter.State, RecentLog: a.LogWriter.Recent,
		Program: upgrade.ProgramPath(os.Args[0]), Inherited: inherited,
		ServesAsRoot: a.Host.wantsUser(),
		Serving: func() {
			if err := notifyMainPID(); err != nil {
				a.Log.Error("cannot notify the service manager of the new main PID", "err", err)
			}
		},
	}
	if s := a.Host.system; s != nil && s.getenv("NOTIFY_SOCKET") != "" {
		o.GuardWait, o.ServesAsRoot = guardWait, s.isRoot
	}
	return o
}

func (a Agent) serve(ctx context.Context, n openNode) error {
	defer OnSignal(func(os.Signal) { n.ReopenLog() }, syscall.SIGUSR1, syscall.SIGHUP)()
	err := n.Run(ctx, a.Drain)
	if ctx.Err() != nil {
		return err
	}
	if errors.Is(err, node.ErrStartOver) {
		return a.startOver()
	}
	if restart, ok := errors.AsType[*upgrade.Restart](err); ok {
		a.LogWriter.Flush(LastLines)
		return restart.Exec()
	}
	return err
}

// startOver replaces this process by a new agent. It returns only if that fails.
func (a Agent) startOver() error {
	a.LogWriter.Flush(LastLines)
	if privsep.Parent() != nil { // The parent stays, and has the running version.
		return privsep.Exec(rights.OwnImage(), os.Environ())
	}
	return syscall.Exec(upgrade.ProgramPath(os.Args[0]), os.Args, os.Environ())
}

// awaitCluster returns this host's node.hcl once the host is a member. A waiting service counts as
// started, because a script may start the hosts one after the other.
func (a Agent) awaitCluster(ctx context.Context) (*config.Node, error) {
	conf, err := a.Parse(a.File)
	if err != nil {
		return nil, err
	}
	a.Host.KeepRights(rights.Root, a.Log)
	defer OnSignal(func(os.Signal) {}, syscall.SIGUSR1, syscall.SIGHUP)() // There is no access log yet.
	waited := false
	conf, err = node.AwaitCluster(ctx, a.File, conf, a.Log, func(why string) {
		waited = notify("READY=1\nSTATUS=waiting to join the cluster: "+strings.Join(strings.FieldsFunc(why, unicode.IsControl), " ")) == nil
	})
	if waited {
		err = errors.Join(err, notify("STATUS="))
	}
	if err != nil && ctx.Err() == nil {
		return nil, advice.Explain(err)
	}
	return conf, err
}
