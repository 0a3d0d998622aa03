package observe_test

import (
	"context"
	"fmt"
	"net"
	"strings"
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

func TestAnIdleClusterIsAskedRarelyAndMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := observedCluster(t)
		var reports, fingerprint atomic.Uint64
		var alarm atomic.Bool
		c.Nodes["lb2"].Set(func(w *apitest.World) {
			w.Edit = func(r *document.NodeReport) {
				reports.Add(1)
				if alarm.Load() {
					r.Alarms = []document.Alarm{{Severity: document.Warning, Node: "lb2", What: "the disk is nearly full"}}
				}
			}
		})
		opts := c.Nodes["lb1"].Options()
		opts.Fingerprint = fingerprint.Load
		server := api.New(opts)
		go server.Observe(t.Context())
		wantEvent := func(within time.Duration, text string) {
			t.Helper()
			time.Sleep(within)
			if events, _, _ := server.News(""); !strings.Contains(events[len(events)-1].What, text) {
				t.Errorf("after %v the last event is %q, want %q", within, events[len(events)-1].What, text)
			}
		}

		time.Sleep(time.Minute + 100*time.Millisecond)
		if n := reports.Load(); n > 20 {
			t.Errorf("%d reports in an idle minute", n)
		}
		c.Nodes["lb3"].Set(func(w *apitest.World) { w.Version = "v1.0.1" })
		fingerprint.Add(1)
		wantEvent(1500*time.Millisecond, "lb3 runs v1.0.1")

		time.Sleep(time.Minute)
		alarm.Store(true)
		wantEvent(6500*time.Millisecond, "nearly full")
	})
}

// On an overloaded machine each cancelled request cost a TLS handshake, and each event a write and another round. That kept it overloaded.
func TestASlowNodeIsNeitherDialedNorReportedAgainAndAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := observedCluster(t)
		var reports atomic.Int64
		c.Nodes["lb2"].Set(func(w *apitest.World) {
			w.Edit = func(*document.NodeReport) {
				if reports.Add(1)%10 > 2 {
					time.Sleep(800 * time.Millisecond)
				}
			}
		})
		opts := c.Nodes["lb1"].Options()
		peers := &countedDials{Peers: opts.Peers}
		opts.Peers = peers
		server := api.New(opts)
		go server.Observe(t.Context())
		time.Sleep(time.Minute)
		c.Nodes["lb2"].Set(func(w *apitest.World) { w.Edit = nil })
		time.Sleep(2 * time.Second)
		if events, _, _ := server.News(""); peers.dials.Load() > 2 || len(events) > setupEvents {
			t.Errorf("%d connections to two nodes, and %d events", peers.dials.Load(), len(events)-setupEvents)
		}
	})
}

type countedDials struct {
	api.Peers
	dials atomic.Int64
}

func (p *countedDials) Dial(ctx context.Context, node string) (net.Conn, error) {
	p.dials.Add(1)
	return p.Peers.Dial(ctx, node)
}

// A node that stops in the middle of a round has cancelled its questions itself. That was its last status on the page: others are unreachable.
func TestARoundThatWasCutShortSaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := observedCluster(t)
		server := api.New(c.Nodes["lb1"].Options())
		ctx, stop := context.WithCancel(t.Context())
		go server.Observe(ctx)
		time.Sleep(time.Second)
		c.Nodes["lb3"].Set(func(w *apitest.World) {
			w.Edit = func(*document.NodeReport) { stop(); time.Sleep(time.Second) }
		})
		time.Sleep(time.Minute)
		if ctx.Err() == nil {
			t.Fatal("lb3 was not asked")
		}
		last, _ := server.Observed()
		for _, n := range last.Nodes {
			if n.Report == nil {
				t.Errorf("in the last status: %+v", n)
			}
		}
	})
}

func TestADeploymentInALargeClusterNeitherCausesNorStarvesRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.New(t, "lb1", "lb2")
		var servers []string
		for i := range 500 {
			servers = append(servers, fmt.Sprintf(`"192.0.2.1:%d"`, 1000+i))
		}
		c.Must(t, kit.SetConfig(t, c, `backend "b" { servers = [`+strings.Join(servers, ",")+"] }\n"))
		var reports atomic.Int64
		c.Nodes["lb2"].Set(func(w *apitest.World) { w.Edit = func(*document.NodeReport) { reports.Add(1) } })
		opts := c.Nodes["lb1"].Options()
		var fingerprint atomic.Uint64
		opts.Fingerprint = fingerprint.Load
		server := api.New(opts)
		go server.Observe(t.Context())
		time.Sleep(time.Minute)

		reports.Store(0)
		for i := range 100 {
			c.Must(t, state.SetServer{Backend: "b", Server: "192.0.2.1:1000", Weight: new(2 + i)})
			time.Sleep(200 * time.Millisecond)
		}
		if n := reports.Load(); n < 3 || n > 5 {
			t.Errorf("%d rounds in 20 s, want one every 5 s", n)
		}
		time.Sleep(6 * time.Second)
		last, _ := server.Observed()
		if got := last.Backends[0].Servers[0].Weight; got != 101 {
			t.Errorf("the last status has the weight %d, want 101", got)
		}

		reports.Store(0)
		for i := range 20 {
			c.Must(t, state.EditServer{Backend: "b", Server: fmt.Sprint("s", i), Address: fmt.Sprint("192.0.2.2:", 1000+i)})
			time.Sleep(200 * time.Millisecond)
		}
		if n := reports.Load(); n > 2 {
			t.Errorf("%d rounds while servers were added for 4 s, want one every 5 s", n)
		}

		// A fault comes right after a round, while the deployment goes on.
		deploy := func(most int) (rounds int64) {
			reports.Store(0)
			for i := 0; i < most && reports.Load() == 0; i++ {
				c.Must(t, state.SetServer{Backend: "b", Server: "192.0.2.1:1000", Weight: new(2 + i)})
				time.Sleep(200 * time.Millisecond)
			}
			return reports.Load()
		}
		deploy(100)
		fingerprint.Add(1)
		if deploy(6) == 0 {
			t.Error("no round has looked at the fault within a second")
		}
	})
}
