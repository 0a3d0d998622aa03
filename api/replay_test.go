package api_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
)

// systemd reports a start while the agent's view is still that of an earlier entry of its log.
func TestACommandRightAfterARestartWaitsForTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, started := apitest.New(t, "lb1", "lb2"), make(chan struct{})
		cl, drained := c.Restart(t, "lb1", started), make(chan error)
		go func() {
			_, err := cl.SetServer(t.Context(), "shop", "s1", document.ServerRequest{State: new("drain")})
			drained <- err
		}()
		begin := time.Now()
		if _, err := cl.Status(t.Context()); err != nil || time.Since(begin) > time.Second {
			t.Errorf("the status took %v: %v", time.Since(begin), err)
		}
		time.Sleep(time.Second)
		kit.MustApply(t, c.Client(t, "lb2"), 0, kit.Shop)
		close(started)
		if err := <-drained; err != nil {
			t.Error(err)
		}
	})
}

// An operator has to be able to repair a node that never catches up.
func TestCommandsDoNotWaitForALogThatNeverArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := apitest.New(t, "lb1").Restart(t, "lb1", make(chan struct{}))
		for _, longest := range []time.Duration{4 * time.Second, time.Second} {
			begin := time.Now()
			if _, err := cl.History(t.Context()); err != nil || time.Since(begin) > longest {
				t.Errorf("the request took %v, want at most %v: %v", time.Since(begin), longest, err)
			}
		}
	})
}
