package dataplane

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/internal/testkit/servertest"
)

var (
	faultSeed  = flag.Uint64("faults.seed", 1, "the first seed of TestRandomServerFaults")
	faultSeeds = flag.Uint64("faults.seeds", 1, "its number of seeds")
)

// Three servers crash, freeze, fail and go silent at random, behind a real engine with its checks.
// Whatever happens, every request gets a response, no POST runs twice, and no place stays taken.
func TestRandomServerFaults(t *testing.T) {
	need.TCPFilters(t)
	backends := []string{"", "http2 = true", `balance = "source_hash"`, `on_down = "close"`, `balance = "least_conn"`, "buffer_requests = true"}
	for seed := *faultSeed; seed < *faultSeed+*faultSeeds; seed++ {
		var plays sync.WaitGroup // They mostly wait, so all run at once.
		for i, loops := range []int{1, 2, 8, 8, 2, 1} {
			backend := backends[(int(seed)+i)%len(backends)]
			plays.Go(func() {
				t.Run(fmt.Sprintf("seed %d, %d loops, %s", seed, loops, backend), func(t *testing.T) {
					playServerFaults(t, rand.New(rand.NewPCG(seed, uint64(i))), loops, backend)
				})
			})
		}
		plays.Wait()
	}
}

// faultyServer is a server that returns at its address.
type faultyServer struct {
	servertest.Server
	address string
}

func (s *faultyServer) start(t *testing.T) {
	l, err := servertest.Listen(s.address)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve(l)
}

// fail begins a fault, and returns what ends it.
func (s *faultyServer) fail(t *testing.T, kind int) (repair func()) {
	switches := []func(bool){s.Freeze, s.Silence, s.Failing.Store}
	if kind < len(switches) {
		switches[kind](true)
		return func() { switches[kind](false) }
	}
	s.Crash()
	return func() { s.start(t) }
}

func freeAddress(t *testing.T) string {
	port, err := lab.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// runPlane serves a configuration with a real engine until the test ends.
func runPlane(t *testing.T, loops int, text string) *Plane {
	c, problems := config.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(problems)
	}
	p, err := New(Options{Log: slog.New(slog.DiscardHandler), EngineOptions: engine.Options{Loops: loops}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, run := range []func(context.Context) error{p.Engine().Run, p.Run} {
		running.Go(func() {
			if err := run(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	if err := p.Apply(Desired{Config: c}); err != nil {
		t.Fatal(err)
	}
	return p
}

func playServerFaults(t *testing.T, random *rand.Rand, loops int, backend string) {
	var servers [3]faultyServer
	for i := range servers {
		s := &servers[i]
		s.address = freeAddress(t)
		s.start(t)
		defer s.Crash()
		backend += fmt.Sprintf("\nserver \"s%d\" {\naddress = %q\nmax_connections = %d\n}", i, s.address, 8*random.IntN(3))
	}
	url := "http://" + freeAddress(t)
	p := runPlane(t, loops, fmt.Sprintf(`site %q { backend = "b" }
		backend "b" {
		  check "http" { interval = "300ms" }
		  timeouts { response = "2s" }
		  %s
		}`, url, backend))
	// If a server resets a POST, skein closes the client's connection if that is reused, so that the
	// client may send it again. Only a POST on a new connection is sure to get a response.
	clients := map[string]*http.Client{
		"GET":  {Transport: new(http.Transport), Timeout: time.Minute},
		"POST": {Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute},
	}
	defer clients["GET"].CloseIdleConnections()
	var requests sync.WaitGroup
	repairs := map[int]func(){}
	for step := range 500 {
		method, work := []string{"GET", "POST"}[random.IntN(2)], random.IntN(60)
		requests.Go(func() {
			if err := request(clients[method], method, fmt.Sprintf("%s/%s/%d?work=%dms", url, method, step, work)); err != nil {
				t.Error(err)
			}
		})
		switch i := random.IntN(30 * len(servers)); {
		case repairs[i] != nil:
			repairs[i]()
			delete(repairs, i)
		case i < len(servers):
			repairs[i] = servers[i].fail(t, random.IntN(4))
		}
		time.Sleep(10 * time.Millisecond)
	}
	for _, repair := range repairs {
		repair()
	}
	requests.Wait()
	executed := map[string]int{}
	for i := range servers {
		for path, n := range servers[i].Received() {
			executed[path] += n
			if strings.HasPrefix(path, "/POST/") && executed[path] > 1 {
				t.Errorf("%s ran twice", path)
			}
		}
	}
	for _, s := range p.Plans().Get().Backend("b").Servers {
		for end := time.Now().Add(20 * time.Second); s.UnderWay() != 0 || !s.TakesNew() || s.Suspicion.Suspect(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s has not recovered: %d requests, usable %v", s.Name, s.UnderWay(), s.TakesNew())
			}
		}
	}
}

// request returns an error if no response begins. A crash may cut its body off.
func request(client *http.Client, method, url string) error {
	q, err := http.NewRequest(method, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(q)
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, response.Body)
	return response.Body.Close()
}
