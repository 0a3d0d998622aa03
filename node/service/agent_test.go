package service

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/nodefile"
)

// rotatingNode serves until a signal has made it reopen its log.
type rotatingNode chan struct{}

func (n rotatingNode) ReopenLog() { close(n) }

func (n rotatingNode) Run(context.Context, time.Duration) error {
	if err := syscall.Kill(os.Getpid(), syscall.SIGUSR1); err != nil {
		return err
	}
	<-n
	return nil
}

func TestSystemdIsNotifiedOnlyOfANodeThatHasOpened(t *testing.T) {
	h := newFakeHost(t)
	path := h.node.DataDir + "/notify"
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	h.env["NOTIFY_SOCKET"] = path
	a := Agent{Host: h.Host, File: h.File, Parse: nodefile.Read, Log: quiet}
	for cause, want := range map[error]string{node.ErrNoCluster: "does not belong to a cluster", fs.ErrPermission: "permission denied"} {
		wantError(t, a.start(t.Context(), func(node.Options) (openNode, error) { return nil, cause }), want)
	}

	var options node.Options
	err = a.start(t.Context(), func(o node.Options) (openNode, error) {
		options = o
		return make(rotatingNode), nil
	})
	if err != nil || options.GuardWait != guardWait || !options.ServesAsRoot {
		t.Fatalf("got %v with %+v", err, options)
	}
	options.Serving()
	for _, want := range []string{"READY=1", fmt.Sprintf("READY=1\nMAINPID=%d", os.Getpid())} {
		got := make([]byte, 100)
		if n, _, err := systemd.ReadFrom(got); err != nil || string(got[:n]) != want {
			t.Fatalf("got %q, %v, want %q", got[:n], err, want)
		}
	}
}
