package haproxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
)

// socket is an open runtime socket.
type socket struct {
	config.HAProxySocket
	listener net.Listener
	file     fs.FileInfo // nil: it has none

	endSessions context.CancelFunc
}

func listen(conf config.HAProxySocket) (s *socket, err error) {
	s = &socket{HAProxySocket: conf}
	switch {
	case conf.Address.Addr().Is4():
		s.listener, err = net.Listen("tcp4", conf.Address.String())
	case conf.Path == "":
		s.listener, err = net.Listen("tcp", conf.Address.String())
	case conf.Path[0] == '@':
		s.listener, err = net.Listen("unix", conf.Path)
	case privsep.Parent() != nil:
		// The parent refuses a directory in which the agent can write itself.
		err = s.createByParent()
		if errors.Is(err, fs.ErrPermission) && s.create() == nil {
			err = nil
		}
	default:
		err = s.create()
	}
	return s, err
}

func (s *socket) createByParent() error {
	q := privsep.Request{Op: privsep.OpListen, Name: filepath.Clean(s.Path), Mode: s.Mode, User: s.User, Group: s.Group}
	f, err := privsep.Parent().File(q)
	if err != nil {
		return err
	}
	defer privsep.Close(f)
	s.file, err = privsep.Stat(s.Path)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	s.listener, err = net.FileListener(f)
	return err
}

// CreateSocket is the parent's half of createByParent. It returns the listening socket.
func CreateSocket(conf config.HAProxySocket) (*os.File, error) {
	s := &socket{HAProxySocket: conf}
	if err := s.create(); err != nil {
		return nil, err
	}
	defer privsep.Close(s.listener)
	return s.listener.(*net.UnixListener).File()
}

// intact reports whether the file still leads to s. Stopping HAProxy's service may remove it.
func (s *socket) intact() bool {
	if s.file == nil {
		return true
	}
	now, err := privsep.Stat(s.Path)
	unknown := errors.Is(err, fs.ErrPermission) || errors.Is(err, privsep.ErrUnavailable)
	return unknown || err == nil && os.SameFile(now, s.file)
}

// close leaves the file, as HAProxy does. The next process may have replaced it already.
func (s *socket) close() {
	s.listener.Close()
	s.endSessions()
}

// owner is a user and a group.
type owner struct{ uid, gid int }

func ownerOf(info fs.FileInfo) owner {
	stat := info.Sys().(*syscall.Stat_t)
	return owner{int(stat.Uid), int(stat.Gid)}
}

// act makes this thread use files as o. Without the capabilities for that, nothing changes.
func (o owner) act() {
	_ = unix.Setfsgid(o.gid)
	_ = unix.Setfsuid(o.uid)
}

// wantedOwner returns to whom the socket belongs in a directory.
func (s *socket) wantedOwner(dir fs.FileInfo) (owner, error) {
	o := owner{os.Geteuid(), os.Getegid()}
	if dir.Mode()&fs.ModeSetgid != 0 {
		o.gid = ownerOf(dir).gid
	}
	uid, gid := cmp.Or(s.User, strconv.Itoa(o.uid)), cmp.Or(s.Group, strconv.Itoa(o.gid))
	if u, err := user.Lookup(uid); err == nil {
		uid = u.Uid
	}
	if g, err := user.LookupGroup(gid); err == nil {
		gid = g.Gid
	}
	var err error
	if o.uid, err = strconv.Atoi(uid); err != nil {
		return o, fmt.Errorf("this host has no user %q", uid)
	}
	if o.gid, err = strconv.Atoi(gid); err != nil {
		return o, fmt.Errorf("this host has no group %q", gid)
	}
	return o, nil
}

// create makes the socket's file. The agent has neither CAP_CHOWN nor CAP_DAC_OVERRIDE, and
// HAProxy's directories belong to its own user. So a thread binds the socket as its owner, in a
// hidden directory, and moves it to its place as the owner of the directory. It never has other
// permissions there than the configured ones.
func (s *socket) create() error {
	if err := os.MkdirAll(filepath.Dir(s.Path), 0o755); err != nil {
		return err
	}
	dir, err := os.Stat(filepath.Dir(s.Path))
	if err != nil {
		return err
	}
	wanted, err := s.wantedOwner(dir)
	if err != nil {
		return err
	}
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer owner{os.Geteuid(), os.Getegid()}.act()
		done <- s.place(ownerOf(dir), wanted)
	}()
	return <-done
}

func (s *socket) place(ofDirectory, wanted owner) error {
	ofDirectory.act()
	if err := vacant(s.Path); err != nil {
		return err
	}
	ofDirectory.act()
	hidden := filepath.Join(filepath.Dir(s.Path), ".skein-"+rand.Text())
	if err := os.Mkdir(hidden, 0o700); err != nil {
		return fmt.Errorf("write to %s: %w", filepath.Dir(s.Path), errors.Unwrap(err))
	}
	defer os.Remove(hidden)
	private, err := openPrivate(hidden, ofDirectory)
	if err != nil {
		return err
	}
	defer private.Close()
	inner := byDescriptor(private) + "/open"
	if err := os.Mkdir(inner, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(inner)
	open, err := os.Open(inner)
	if err != nil {
		return err
	}
	defer open.Close()
	if err := open.Chmod(0o777); err != nil {
		return err
	}
	name := byDescriptor(open) + "/socket"
	wanted.act()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: name})
	if err != nil {
		ofDirectory.act()
		return err
	}
	l.SetUnlinkOnClose(false)
	err = s.permit(name, wanted)
	ofDirectory.act()
	if err == nil {
		err = unix.Rename(name, s.Path)
	}
	if err != nil {
		l.Close()
		return err
	}
	s.listener = l
	return nil
}

// openPrivate opens a directory that only o or this process can change. Whoever may write to its
// parent can have put something else in its place.
func openPrivate(name string, o owner) (*os.File, error) {
	f, err := os.OpenFile(name, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || info.Mode().Perm()&0o077 != 0 || ownerOf(info).uid != o.uid && ownerOf(info).uid != os.Geteuid() {
		f.Close()
		return nil, fmt.Errorf("another process has replaced %s", name)
	}
	return f, nil
}

func byDescriptor(f *os.File) string { return fmt.Sprint("/proc/self/fd/", f.Fd()) }

// permit sets the mode of a new socket. It follows no link that was put in its place.
func (s *socket) permit(name string, wanted owner) error {
	f, err := os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if s.file, err = f.Stat(); err != nil {
		return err
	}
	if s.file.Mode().Type() != fs.ModeSocket || ownerOf(s.file) != wanted {
		return fmt.Errorf("only root can give it to user %d and group %d", wanted.uid, wanted.gid)
	}
	return os.Chmod(byDescriptor(f), s.Mode)
}

// vacant returns nil if a path has nothing, or a socket on which nobody listens.
func vacant(name string) error {
	f, err := os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Mode().Type() != fs.ModeSocket {
		return errors.New("a file with that name exists, and is not a socket")
	}
	ownerOf(info).act()
	// A datagram socket learns the same as a stream, and the listener gets no connection.
	c, err := net.Dial("unixgram", byDescriptor(f))
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil
	case err == nil:
		c.Close()
	case !errors.Is(err, syscall.EPROTOTYPE):
		return err
	}
	return errors.New("another process listens there")
}

// peerOf returns the process at the other end of a unix socket, or nil.
func peerOf(c net.Conn) (peer *unix.Ucred) {
	if u, is := c.(*net.UnixConn); is {
		if raw, err := u.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
					peer = cred
				}
			})
		}
	}
	return peer
}

// callerOf names the user or the address of a client, for the history.
func callerOf(c net.Conn) string {
	peer := peerOf(c)
	if peer == nil {
		host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
		return host
	}
	if u, err := user.LookupId(fmt.Sprint(peer.Uid)); err == nil {
		return u.Username
	}
	return fmt.Sprint("uid ", peer.Uid)
}
