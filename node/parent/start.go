package parent

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/config"
)

// FallbackEnv is "root" on a new installation. An agent that has never given up root then keeps it
// while the host's files need it, so a host that is rebuilt with older files serves.
const FallbackEnv = "SKEIN_USER_FALLBACK"

// Separate gives the data directory to the user, starts a parent, and starts this process again as
// that user. It returns only with an error.
//
// The agent keeps the process ID, so signals, the exit code and a service manager reach it without
// the parent. It starts with the guard's capabilities, and drops two of them when it has locked its
// program in memory.
func Separate(o Options, n *config.Node) error {
	if err := CheckStart(o, n); err != nil {
		return err
	}
	if err := GiveData(n.DataDir, o.User); err != nil {
		return err
	}
	raiseLimits()
	socket, err := start(rights.OwnImage(), o)
	if err != nil {
		return fmt.Errorf("start the parent: %w", err)
	}
	variable, err := privsep.Bequeath(socket)
	if err != nil {
		return err
	}
	keep := rights.Guard
	if o.User.MapsNeedBPF() {
		keep |= rights.BPF
	}
	return o.User.Become(keep, writable(n), append(os.Environ(), variable))
}

// writable returns the paths at which the agent may write, as far as their modes permit.
func writable(n *config.Node) []string {
	return append([]string{n.DataDir, logDirectory, os.TempDir(), os.DevNull, "/proc"}, n.WritePaths...)
}

// raiseLimits sets the limits that skein.service has, where another manager starts the agent. They
// let a successor lock its program, and the BGP speaker raise its priority. Both work without that.
func raiseLimits() {
	for resource, least := range map[int]uint64{unix.RLIMIT_MEMLOCK: 256 << 20, unix.RLIMIT_NICE: 30} {
		var l unix.Rlimit
		if unix.Getrlimit(resource, &l) == nil {
			_ = unix.Setrlimit(resource, &unix.Rlimit{Cur: max(l.Cur, least), Max: max(l.Max, least)})
		}
	}
}

// smallRuntime keeps a parent below 5 MiB. Most of its heap comes from the initialization of
// packages, so the settings must apply before main.
var smallRuntime = []string{"GOMAXPROCS=1", "GOGC=15", "GODEBUG=gcstoptheworld=2,memprofilerate=0,disablethp=1"}

// start starts a parent from a binary, and returns the agent's socket.
func start(binary string, o Options) (*os.File, error) {
	ours, theirs, err := privsep.Pair()
	if err != nil {
		return nil, err
	}
	defer privsep.Close(theirs)
	cmd := exec.Command(binary, privsep.Command, o.NodeFile, o.User.Name)
	cmd.Args[0], cmd.Dir = o.Binary, "/"
	cmd.Stdin, cmd.Stderr = theirs, os.Stderr
	cmd.Env = append(os.Environ(), smallRuntime...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		privsep.Close(ours)
		return nil, err
	}
	go func() { _ = cmd.Wait() }() // Its agent notices its end.
	return ours, nil
}
