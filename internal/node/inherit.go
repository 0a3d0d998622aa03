package node

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Inheritance is what a process has from the agent that it follows. That one serves until this one says that it does.
type Inheritance struct {
	conn    *net.UnixConn
	take    take
	sockets []engine.Sockets
}

// former is how it stands with the agent that this process follows.
type former struct {
	followed bool // this process serves in its place
	stop     bool // it passes on that the node shall stop
	ended    bool // it has nothing left that it serves
}

// catchUp is how long a successor waits for the others to bring the end of the log that its predecessor had applied. A cluster without a
// quorum cannot.
const catchUp = 5 * time.Second

// Inherit returns what a running agent has for this process, which it has started to follow it; nil when none has.
func Inherit() (*Inheritance, error) {
	text, ok := os.LookupEnv(successionEnv)
	if !ok {
		return nil, nil
	}
	os.Unsetenv(successionEnv) // not for what we start
	fd, err := strconv.Atoi(text)
	if err != nil || fd < 3 {
		return nil, fmt.Errorf("%s=%q: want the number of a file descriptor", successionEnv, text)
	}
	unix.CloseOnExec(fd)
	conn, err := connOf(os.NewFile(uintptr(fd), "succession"))
	if err != nil {
		return nil, err
	}
	return &Inheritance{conn: conn}, nil
}

// Refuse tells the agent why this process will not follow it. It goes on as before.
func (i *Inheritance) Refuse(why error) {
	if i == nil {
		return
	}
	say(i.conn, toAgent{Problem: cut(why)}) // if it fails, the end of this process says enough
	i.conn.Close()
}

// Take says that this process is ready to be the node of that name with its data in dir, and returns when the agent has handed everything over: the log is free to be opened.
func (i *Inheritance) Take(name, dir, version string) error {
	err := say(i.conn, toAgent{Ready: &heirReady{
		Version: version, Name: name, DataDir: dir, PID: os.Getpid(), Guard: vip.Protocol, Level: state.Level, Heartbeats: vip.OwnFormats(),
	}})
	for err == nil {
		var m toHeir
		var fds []int
		if fds, err = hear(i.conn, &m); err != nil {
			break
		}
		for _, s := range m.Sockets {
			if s.N < 0 || s.N > len(fds) {
				engine.Sockets{FDs: fds}.Close()
				return fmt.Errorf("take over from the running agent: %d sockets of %v were announced, %d are left", s.N, s.Addr, len(fds))
			}
			i.sockets = append(i.sockets, engine.Sockets{Addr: s.Addr, FDs: fds[:s.N:s.N], UDP: s.UDP})
			fds = fds[s.N:]
		}
		engine.Sockets{FDs: fds}.Close()
		if m.Take != nil {
			i.take = *m.Take
			return nil
		}
	}
	return fmt.Errorf("take over from the running agent: %w", err)
}

// applied is how far the log had been applied.
func (i *Inheritance) applied() uint64 {
	if i == nil {
		return 0
	}
	return i.take.Applied
}

// verdicts is what the checks of the agent found down.
func (i *Inheritance) verdicts() map[healthcheck.Key]bool {
	down := map[healthcheck.Key]bool{}
	if i == nil {
		return down
	}
	for _, name := range i.take.Down {
		if backend, server, ok := strings.Cut(name, "/"); ok {
			down[healthcheck.Key{Backend: backend, Server: server}] = false
		}
	}
	return down
}

// untilStop returns when this node shall stop: by a signal, or by the word of the agent that it follows. While that one still holds everything and
// has no log any more, there is nobody who could give the addresses away in order: so this process takes over first, if it can.
func (n *Node) untilStop(ctx, life context.Context) {
	asked, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(life, cancel)()
	_, _ = n.former.Wait(asked, func(f former) bool { return f.stop })
	most, enough := context.WithTimeout(life, servingWithin)
	defer enough()
	_, _ = n.former.Wait(most, func(f former) bool { return f.followed })
}
