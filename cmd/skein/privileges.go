package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/resident"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/node"
	"github.com/skeinlb/skein/internal/node/nodefile"
	"github.com/skeinlb/skein/internal/node/upgrade"
	"github.com/skeinlb/skein/internal/parent"
)

// runParent is the root process beside an agent. It is no command of the
// tree, which would stay in its memory.
func runParent(args []string) error {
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

// keepRights drops all other capabilities. Like rights.Keep, it may start the process again.
func (c *cli) keepRights(keep rights.Set, log *slog.Logger) {
	if !c.ownsProcess {
		return
	}
	if err := rights.Keep(keep); err != nil {
		log.Warn("cannot drop unneeded capabilities", "err", err)
	}
}

func (c *cli) wantsUser() bool {
	return c.ownsProcess && os.Geteuid() == 0 && c.Env(rights.UserEnv) != ""
}

func (c *cli) mayStayRoot() bool { return c.Env(parent.FallbackEnv) == "root" }

// confineGuard gives up what a guard does not need. It may start the process again.
func (c *cli) confineGuard(log *slog.Logger) error {
	if c.wantsUser() {
		user, err := rights.Lookup(c.Env(rights.UserEnv))
		if err == nil && user.UID != 0 && !rights.Has(rights.OtherUsers) {
			err = errors.New("changing the user needs CAP_SETUID and CAP_SETGID: add them to skein-guard.service")
		}
		switch {
		case err != nil && !c.mayStayRoot():
			return err
		case err != nil:
			log.Warn("the guard runs as root", "err", err)
		case user.UID != 0:
			return user.Become(rights.Guard, []string{"/proc"}, os.Environ())
		}
	}
	rights.ServiceUID() // The real-time loop must not read /etc/passwd.
	c.keepRights(rights.Guard, log)
	return nil
}

// confineAgent gives up what an agent does not need. It may start the process again.
func (c *cli) confineAgent(ctx context.Context, file string, log *slog.Logger) error {
	if !c.ownsProcess {
		return nil
	}
	// A successor has the user of its predecessor, with which it shares the data for a while.
	if c.wantsUser() && !upgrade.IsSuccessor() {
		if err := c.switchUser(file, log); err != nil {
			return err
		}
	}
	if err := resident.Lock(); err != nil {
		log.Info("cannot lock the binary in memory", "why", err)
	}
	if c.Env(privsep.SocketEnv) == "" {
		if upgrade.IsSuccessor() { // Any other agent first reads node.hcl, which may be another user's.
			c.keepRights(rights.Root, log)
		}
		return nil
	}
	c.keepRights(rights.Network|rights.BPF, log) // It has CAP_BPF only where maps need it.
	if missing := rights.Unavailable(); missing != nil {
		log.Warn("running without protections that this kernel or container does not offer", "missing", strings.Join(missing, ", "))
	}
	return privsep.Attach(ctx)
}

// switchUser returns nil if the agent is to stay root.
func (c *cli) switchUser(file string, log *slog.Logger) error {
	n, err := nodefile.Read(file)
	if err != nil {
		if _, explained := c.parseNodeFile(file); explained != nil {
			return explained
		}
		return err
	}
	o, err := parentOptions(file, c.Env(rights.UserEnv))
	isRoots := parent.Owner(n.DataDir) == 0
	if err == nil && o.User.UID == 0 {
		return returnData(n, o.User)
	}
	if isRoots && c.mayStayRoot() {
		if err == nil {
			err = whyStaysRoot(o, n)
		}
		if err != nil {
			log.Warn("the agent runs as root; to switch, run `skein node run-as "+o.User.Name+"`", "why", err)
			return nil
		}
	}
	if err != nil {
		return err
	}
	if isRoots && answers(socketOf(n)) {
		return advice.Errorf("stop it first", "another agent uses %s", n.DataDir)
	}
	return parent.Separate(o, n)
}

// whyStaysRoot decides the fallback. Only the first start looks at the paths: at a boot, a socket
// that needs root may not exist yet.
func whyStaysRoot(o parent.Options, n *config.Node) error {
	switch {
	case parent.Owner(n.DataDir) != 0:
		return nil
	case node.HasServed(n.DataDir):
		return errors.New("this host has served as root before")
	}
	return parent.CheckSwitch(o, n, configurationOf(n))
}

// returnData gives the data directory back to root.
func returnData(n *config.Node, root rights.Account) error {
	if parent.Owner(n.DataDir) == 0 {
		return nil
	}
	if answers(socketOf(n)) {
		return advice.Errorf("stop it first", "another agent uses %s", n.DataDir)
	}
	if err := parent.CheckNoLinks(n.DataDir); err != nil {
		return err
	}
	return parent.GiveData(n.DataDir, root)
}

func answers(socket string) bool {
	_, err := agentUID(socket)
	return err == nil
}

func parentOptions(file, user string) (o parent.Options, err error) {
	o.Binary = upgrade.ProgramPath(os.Args[0])
	o.NodeFile, err = filepath.Abs(file)
	if err == nil {
		o.User, err = rights.Lookup(user)
	}
	return o, err
}

// configurationOf returns the configuration in the host's files, or nil. The agent reports errors.
func configurationOf(n *config.Node) *config.Config {
	read := inputfile.Reread
	if inputfile.IsDirectory(n.Configuration) {
		read = inputfile.ReadDirectory
	}
	text, err := read(n.Configuration)
	if err != nil {
		return nil
	}
	conf, _ := config.ParseFile(n.Configuration, text)
	return conf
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
