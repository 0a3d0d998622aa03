// Package speaker announces host routes to routers: by BGP, or in a kernel table that a routing
// daemon reads. It has both sides: the process (Run), and the agent's connection to it (Client).
//
// It is no router. It only connects, and it discards the routes that it receives without decoding
// them. Messages are encoded and decoded by gobgp. The one rule: routes are announced only while a
// running agent wants them, or is handing over to its successor.
//
// It is not meant for other programs.
package speaker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/watch"
)

const (
	// beatEvery is how often each side sends a message, and silenceMax how long the other one
	// waits for it. The guard gives up on a silent agent within that time too.
	beatEvery, silenceMax = 500 * time.Millisecond, 6 * time.Second
	// lookEvery is how often the speaker checks whether its agent is stopped.
	lookEvery = 200 * time.Millisecond
	// yieldMax bounds an upgrade, in which no agent sends anything.
	yieldMax = 2 * time.Minute
	// successorMax is how long a speaker waits for an agent at its start, and after the end of one
	// that has yielded.
	successorMax = 5 * time.Second
)

// speaker is the state of the process. The loop in Run owns it.
type speaker struct {
	status   watch.Value[Status]
	sessions map[Session]*session
	table    table

	config Config
	agent  *net.UnixConn // that has sent config; nil: none
	pid    int           // of the agent
	yields bool
	until  time.Time // when the routes are withdrawn, unless the agent sends something
	silent bool      // They are withdrawn.
}

// event is a request, or the end of its connection.
type event struct {
	from *net.UnixConn
	request
	closed bool
}

// Run is the speaker's process. It serves agents at the socket path, and returns when ctx has ended
// or no agent is left. By then it has withdrawn all routes.
func Run(ctx context.Context, path string) error {
	// The lock makes this the only speaker of the node, so a socket at path is a stale one.
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return fmt.Errorf("another speaker runs at %s: %w", path, err)
	}
	os.Remove(path)
	mask := unix.Umask(0o177) // Whoever connects can announce any address.
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: path})
	unix.Umask(mask)
	if err != nil {
		return err
	}
	s := &speaker{sessions: map[Session]*session{}, until: time.Now().Add(successorMax)}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer s.apply(Config{})
	defer wg.Wait()
	defer l.Close()
	defer cancel()
	events := make(chan event)
	wg.Go(func() {
		for {
			c, err := l.AcceptUnix()
			if err != nil {
				return
			}
			wg.Go(func() { s.sendStatus(ctx, c) })
			wg.Go(func() { receive(ctx, c, events) })
		}
	})
	links := make(chan struct{}, 1)
	wg.Go(func() { watchLinks(ctx, links) })
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-events:
			s.handle(e)
		case <-links:
			s.checkCarriers(true)
		case <-look.C:
			s.checkCarriers(false)
			s.checkAgent()
			s.checkTable()
		}
		if s.agent == nil && !time.Now().Before(s.until) {
			return nil
		}
	}
}

func (s *speaker) handle(e event) {
	if e.Config != nil && e.from != s.agent {
		if s.agent != nil {
			s.agent.Close()
		}
		s.agent, s.pid, s.yields = e.from, peerPID(e.from), false
	}
	switch now := time.Now(); {
	case e.from != s.agent:
	case e.closed && s.yields:
		s.agent, s.until = nil, now.Add(successorMax)
	case e.closed:
		s.agent, s.until = nil, now
	case e.Yield:
		s.yields, s.until = true, now.Add(yieldMax)
	default:
		s.until = now.Add(silenceMax)
		if e.Config != nil {
			s.config = *e.Config
		}
		if e.Config != nil || s.silent {
			s.silent = false
			s.apply(s.config)
		}
	}
}

// checkAgent withdraws the routes of an agent that is stopped or hangs. The sessions stay.
func (s *speaker) checkAgent() {
	if s.agent != nil && !s.silent && (time.Now().After(s.until) || !s.yields && stopped(s.pid)) {
		c := s.config
		c.Routes, s.silent = nil, true
		s.apply(c)
	}
}

// apply makes the sessions and the table follow c. Sessions with the same settings stay.
func (s *speaker) apply(c Config) {
	wanted := map[Session]bool{}
	for _, p := range c.Peers {
		wanted[p.Session] = true
	}
	var ended []*session
	for key, old := range s.sessions {
		if !wanted[key] {
			old.stop()
			ended = append(ended, old)
			delete(s.sessions, key)
		}
	}
	s.table.set(c.Table, c.Routes)
	for _, old := range ended {
		<-old.done // The router accepts the next connection only after this one.
	}
	var all []*session
	for _, p := range c.Peers {
		if s.sessions[p.Session] == nil {
			s.sessions[p.Session] = startSession(p.Session, func() { s.status.Update(Status.refreshed) })
		}
		one := s.sessions[p.Session]
		one.wanted.Set(announcement{p.Name, c.Routes, p.Communities})
		all = append(all, one)
	}
	s.status.Update(func(Status) Status {
		return Status{Table: c.Table, TableError: s.table.problem, Configured: c.Peers, sessions: all}.refreshed()
	})
}

// checkTable restores routes that another program has removed from the table.
func (s *speaker) checkTable() {
	if s.table.repair() {
		s.status.Update(func(st Status) Status { st.TableError = s.table.problem; return st })
	}
}

// refreshed returns s with the present state of its sessions.
func (s Status) refreshed() Status {
	s.Peers = nil
	for _, one := range s.sessions {
		p := one.status.Get()
		p.Name = one.wanted.Get().name
		if why := one.noCarrier.Get(); why != "" {
			p.Established, p.Cut, p.Error = false, true, why
		}
		s.Peers = append(s.Peers, p)
	}
	return s
}

// sendStatus sends the status to an agent at once, after each change, and as a sign of life.
func (s *speaker) sendStatus(ctx context.Context, c *net.UnixConn) {
	for out := json.NewEncoder(c); ; {
		status, changed := s.status.Watch()
		if out.Encode(status) != nil || !watch.Next(ctx, time.After(beatEvery), changed) {
			return
		}
	}
}

// receive passes on the requests of c, and then closes it. A failed write must not close it, because
// the last request of an agent that has ended may still be unread.
func receive(ctx context.Context, c *net.UnixConn, events chan<- event) {
	defer context.AfterFunc(ctx, func() { c.Close() })()
	defer c.Close()
	for in, closed := json.NewDecoder(c), false; !closed; {
		var r request
		if closed = in.Decode(&r) != nil; closed {
			r = request{}
		}
		select {
		case events <- event{c, r, closed}:
		case <-ctx.Done():
			return
		}
	}
}

// peerPID returns the process at the other end of c, or 0.
func peerPID(c *net.UnixConn) (pid int) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) {
		if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			pid = int(cred.Pid)
		}
	})
	return pid
}

// stopped reports whether a signal has stopped the process. See proc_pid_stat(5).
func stopped(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" T"))
}

// cause returns the error of the system call in err, without the addresses around it.
func cause(err error) error {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return errno
	}
	return err
}
