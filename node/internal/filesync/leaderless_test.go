package filesync

import (
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

type fakeOverlay struct {
	alone      watch.Value[bool]
	secrets    watch.Value[[]state.Secret]
	leaderless atomic.Bool
	atStart    string // The first client of the last start has met this.
}

func (o *fakeOverlay) HasLeader() bool { return !o.leaderless.Load() }

func (o *fakeOverlay) served() (values string) {
	for _, s := range o.secrets.Get() {
		values += string(s.Value)
	}
	return values
}

func (o *fakeOverlay) Alone() *watch.Value[bool] { return &o.alone }

func (o *fakeOverlay) SetFiles(_ []state.Certificate, all []state.Secret) { o.secrets.Set(all) }

func sealNothing(_ string, plain []byte) ([]byte, error) { return plain, nil }

func TestASurvivorServesItsFileAndSubmitsItLater(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		wantLocal := func(want string) {
			a.Helper()
			awaitLooks()
			if got := a.overlay.served(); got != want {
				a.Fatalf("it serves %q locally, want %q", got, want)
			}
		}
		a.writeSecret("first")
		a.start()
		takeovers := a.takeovers.Load()
		a.cluster.Fail(api.ErrNoLeader)
		a.overlay.leaderless.Store(true)
		a.writeSecret("second")
		wantLocal("") // It may be only an election.
		a.overlay.alone.Set(true)
		wantLocal("second")
		a.wantAlarm("on this node only")
		a.writeSecret("")
		wantLocal("second")

		// A new process waits for an election first, and cannot get this version from the file.
		a.overlay.alone.Set(false)
		a.start()
		if a.overlay.atStart != "second" {
			a.Errorf("after a crash it begins with %q", a.overlay.atStart)
		}
		wantLocal("second")
		a.overlay.alone.Set(true)

		a.writeSecret("first")
		wantLocal("")
		a.writeSecret("third")
		a.start()
		if a.overlay.atStart != "" {
			a.Errorf("the dropped version %q has returned", a.overlay.atStart)
		}
		wantLocal("third")

		a.cluster.Fail(nil)
		a.overlay.leaderless.Store(false)
		a.overlay.alone.Set(false)
		a.wantSecret("third")
		wantLocal("")
		if a.takeovers.Load() != takeovers {
			a.Error("it has taken the cluster over")
		}
	})
}
