package hostfiles

import (
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

type fakeOverlay struct {
	alone   watch.Value[bool]
	secrets watch.Value[[]state.Secret]
}

func (o *fakeOverlay) Alone() *watch.Value[bool] { return &o.alone }

func (o *fakeOverlay) SetFiles(_ []state.Certificate, all []state.Secret) { o.secrets.Set(all) }

func sealNothing(_ string, plain []byte) ([]byte, error) { return plain, nil }

func TestASurvivorServesItsFileAndSubmitsItLater(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		wantLocal := func(want string) {
			a.Helper()
			awaitLooks()
			got := ""
			for _, s := range a.overlay.secrets.Get() {
				got += string(s.Value)
			}
			if got != want {
				a.Fatalf("it serves %q locally, want %q", got, want)
			}
		}
		a.writeSecret("first")
		a.start()
		takeovers := a.takeovers.Load()
		a.cluster.Fail(api.ErrNoLeader)
		a.writeSecret("second")
		wantLocal("") // It may be only an election.
		a.overlay.alone.Set(true)
		wantLocal("second")
		a.wantAlarm("on this node only")
		a.writeSecret("")
		wantLocal("second")
		a.writeSecret("first")
		wantLocal("")
		a.writeSecret("third")
		a.start()
		wantLocal("third")

		a.cluster.Fail(nil)
		a.overlay.alone.Set(false)
		a.wantSecret("third")
		wantLocal("")
		if a.takeovers.Load() != takeovers {
			a.Error("it has taken the cluster over")
		}
	})
}
