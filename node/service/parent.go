package service

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/parent"
)

// RunParent is the root process beside an agent. It is no command of the
// tree, which would stay in its memory.
func RunParent(args []string) error {
	if len(args) != 2 {
		return errors.New("only an agent starts its parent, with the arguments FILE USER")
	}
	// A stopping agent still runs hooks, so only its end stops the parent. Unlike ignored signals,
	// caught ones are not inherited by programs.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	if err := rights.Keep(rights.Root); err != nil {
		return err
	}
	_ = os.WriteFile("/proc/self/comm", []byte("skein-parent"), 0) // It is only for ps.
	user, err := rights.Lookup(args[1])
	if err != nil {
		return err
	}
	return parent.Serve(os.Stdin, parent.Options{NodeFile: args[0], Binary: os.Args[0], User: user})
}

var errParentEnded = errors.New("the agent's parent process has ended")

// untilParentEnds returns a context that ends with the parent. Only root can start another, so the
// agent hands its VIPs over and exits, and the service manager starts both again.
func untilParentEnds(ctx context.Context, log *slog.Logger) context.Context {
	if privsep.Parent() == nil {
		return ctx
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() { // It lasts as long as the process.
		privsep.Parent().Wait()
		log.Error("stopping", "err", errParentEnded)
		cancel(errParentEnded)
	}()
	return ctx
}
