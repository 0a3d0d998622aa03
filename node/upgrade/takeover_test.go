package upgrade

import (
	"context"
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

type connectedGuard struct{}

func (connectedGuard) State() *watch.Value[vip.State] {
	var s watch.Value[vip.State]
	s.Set(vip.State{Connected: true})
	return &s
}

// A predecessor without connections exits at once, and systemd restarts the service if that was
// still its main process.
func TestASuccessorBecomesTheMainProcessBeforeItsPredecessorMayExit(t *testing.T) {
	ours, theirs, err := pair()
	check(t, err)
	defer func() { _ = ours.Close() }()
	conn, err := connOf(theirs)
	check(t, err)
	raw, err := ours.SyscallConn()
	check(t, err)
	peeked := errors.New("the service manager was not notified")
	u := testUpgrader(Options{
		Inherited: &Inheritance{conn: conn, briefed: make(chan struct{})}, Guard: connectedGuard{},
		AwaitBriefed: func(context.Context) error { return nil },
		Serving: func() {
			check(t, raw.Control(func(fd uintptr) {
				_, _, peeked = unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
			}))
		},
	})
	check(t, u.serve(t.Context()))
	if !errors.Is(peeked, unix.EAGAIN) {
		t.Errorf("a look for the predecessor's packet gave %v, want that there was none yet", peeked)
	}
	var m toAgent
	if _, err := receive(ours, &m); err != nil || !m.Serving {
		t.Errorf("the predecessor got %+v, %v", m, err)
	}
}
