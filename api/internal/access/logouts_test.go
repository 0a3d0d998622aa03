package access_test

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/state"
)

// startAgent starts the API of lb2 with a file of logouts. It fails the test if lb2 takes over.
func startAgent(t *testing.T, c *apitest.Cluster, file string) (_ *kit.Browser, stop func()) {
	return startAgentWith(t, c.Nodes["lb2"].Options(), file)
}

func startAgentWith(t *testing.T, o api.Options, file string) (_ *kit.Browser, stop func()) {
	o.LogoutsFile = file
	o.TakeOverPair = func(context.Context) { t.Error("a logout has caused a takeover") }
	server := api.New(o)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { server.Observe(ctx) })
	t.Cleanup(running.Wait)
	return &kit.Browser{T: t, At: server.PeopleHandler(), From: "192.0.2.7"}, func() {
		cancel()
		running.Wait()
	}
}

// logInAndOut returns the cookie of a session that has ended, and the response to its logout.
func logInAndOut(t *testing.T, b *kit.Browser) (cookie *http.Cookie, ended document.Session) {
	t.Helper()
	b.Login("viewer", kit.Password)
	cookie = b.Cookie
	if _, err, _ := b.Ask("DELETE", "/v1/session", "", &ended); err != nil {
		t.Fatalf("the logout fails: %v", err)
	}
	return cookie, ended
}

func TestALogoutWithoutALeaderOutlastsARestartAndReachesTheOtherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, file := kit.WithUsers(t, "lb1", "lb2"), filepath.Join(t.TempDir(), "logouts.json")
		lastChange := c.Nodes["lb2"].View().LastChange()
		here, stop := startAgent(t, c, file)
		c.Fail(api.ErrNoLeader)
		cookie, ended := logInAndOut(t, here)
		if !ended.Pending {
			t.Error("the response does not say that the other node lacks the logout")
		}
		here.Cookie = cookie
		here.Wants("after the logout", http.StatusUnauthorized)
		stop()
		here, _ = startAgent(t, c, file)
		here.Cookie = cookie
		here.Wants("after a restart", http.StatusUnauthorized)

		c.Fail(nil)
		time.Sleep(time.Minute) // The time is virtual.
		other := kit.Browse(t, c, "lb1")
		other.Cookie = cookie
		other.Wants("on the node that is back", http.StatusUnauthorized)
		if c.Nodes["lb2"].View().LastChange() != lastChange {
			t.Error("the logout counts as a change")
		}
	})
}

// The second cluster is the history that wins when a pair reunites. It lacks the logout.
func TestAStoredLogoutOutlastsTheLossOfItsHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "logouts.json")
		here, stop := startAgent(t, kit.WithUsers(t, "lb1", "lb2"), file)
		cookie, ended := logInAndOut(t, here)
		if ended.Pending {
			t.Error("the logout is pending in spite of a quorum")
		}
		stop()
		winner := kit.WithUsers(t, "lb1", "lb2")
		other := kit.Browse(t, winner, "lb1")
		other.Cookie = cookie
		other.Wants("before the nodes meet", http.StatusOK)
		startAgent(t, winner, file)
		synctest.Wait()
		other.Wants("after they have met", http.StatusUnauthorized)
	})
}

// After 100 logouts the state forgets them, and replaces the user's key.
func TestLogoutsOfAReplacedKeyAreNotProposedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kit.WithUsers(t, "lb1", "lb2")
		here, _ := startAgent(t, c, "")
		c.Fail(api.ErrNoLeader)
		for range 101 {
			logInAndOut(t, here)
		}
		before, _ := c.Nodes["lb1"].View().User("viewer")
		c.Fail(nil)
		time.Sleep(time.Minute) // The time is virtual.
		after, _ := c.Nodes["lb1"].View().User("viewer")
		if len(after.Ended) > 0 || string(after.Key) == string(before.Key) {
			t.Errorf("the user has %d ended sessions, want a new key and none", len(after.Ended))
		}
	})
}

// refusingLog counts proposals, and stores none.
type refusingLog struct{ proposals atomic.Int64 }

func (l *refusingLog) Propose(context.Context, []byte) ([]byte, uint64, error) {
	l.proposals.Add(1)
	return nil, 0, errors.New("refused")
}

// A refused proposal may itself change the view, so a retry at each change would never pause.
func TestARefusedLogoutIsRetriedAfterAPauseAndNotAtEachNewView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := kit.WithUsers(t, "lb1", "lb2"), new(refusingLog)
		o := c.Nodes["lb2"].Options()
		o.Proposer = log
		here, _ := startAgentWith(t, o, "")
		logInAndOut(t, here)
		synctest.Wait()
		log.proposals.Store(0)
		c.Must(t, state.EndSession{User: "operator", ID: "other", Key: []byte("next"), Until: time.Now().Add(time.Hour), At: time.Now()})
		synctest.Wait()
		if n := log.proposals.Load(); n != 0 {
			t.Errorf("a new view has caused %d proposals", n)
		}
		time.Sleep(time.Minute) // The time is virtual.
		if log.proposals.Load() == 0 {
			t.Error("the logout is not proposed again")
		}
	})
}
