// Appliances have certificates with negative serial numbers, which crypto/x509 would not parse.
// `go install` with a version would ignore this setting in go.mod.
//go:debug x509negativeserial=1

// Command skein is the one binary: `skein agent` runs a node, every other verb operates one.
//
// This package has the tree of commands. The commands are in the packages below internal, by noun,
// and a noun's package has the same name as that of its handlers in the API. They hold no knowledge
// of the cluster: they ask a node's API and draw the answer.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/node/service"
)

// Only an init function can keep main on the main thread, which ReapOrphans needs.
func init() {
	if os.Getpid() == 1 {
		runtime.LockOSThread()
	}
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == privsep.Command {
		if err := service.RunParent(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, "error:", err)
			os.Exit(term.ExitFailed)
		}
		return
	}
	panics.ContainLoops(true)
	if os.Getpid() == 1 {
		go runAndExit()
		sandbox.ReapOrphans()
	}
	runAndExit()
}

func runAndExit() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends what does not end by the first
	c := newSession()
	c.Host.Own()
	c.UsesDNS = true
	code := run(ctx, c, os.Args[1:])
	stop()
	os.Exit(code)
}
