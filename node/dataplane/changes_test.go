package dataplane

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/state"
)

// modelEngine keeps what it is told of a server for as long as the server is configured.
type modelEngine struct {
	Engine
	failure error // Apply returns it after it has taken the configuration.
	servers map[healthcheck.Key]modelServer
	told    int
}

type modelServer struct {
	admin  engine.ServerAdmin
	health engine.ServerHealth
}

func (e *modelEngine) Apply(c *config.Config) error {
	next := map[healthcheck.Key]modelServer{}
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			key := healthcheck.Key{Backend: b.Name, Server: s.Name}
			next[key] = e.servers[key]
		}
	}
	e.servers = next
	return e.failure
}

func (e *modelEngine) change(backend, server string, f func(*modelServer)) {
	key := healthcheck.Key{Backend: backend, Server: server}
	if s, known := e.servers[key]; known {
		f(&s)
		e.servers[key] = s
	}
	e.told++
}

func (e *modelEngine) SetAdmins(all []engine.ServerAdmin) {
	for _, a := range all {
		e.change(a.Backend, a.Server, func(s *modelServer) { s.admin = a })
	}
}

func (e *modelEngine) SetHealth(all []engine.ServerHealth) {
	for _, h := range all {
		e.change(h.Backend, h.Server, func(s *modelServer) { s.health = h })
	}
}

// uncheckedBackends returns b0 to b3, whose servers have verdicts without a probe.
func uncheckedBackends(t *testing.T) *config.Config {
	text := ""
	for i := range 4 {
		text += fmt.Sprintf("backend \"b%d\" {\n server \"s0\" { address = \"192.0.2.1:80\" }\n server \"s1\" { address = \"192.0.2.2:80\" }\n}\n", i)
	}
	c, found := config.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

// Commands add, remove and drain servers, primaries are excluded, and the engine sometimes fails
// halfway. In the end it always has what a new Plane would tell it.
func TestAnEngineThatGetsOnlyChangesEqualsOneThatGetsEverything(t *testing.T) {
	written := uncheckedBackends(t)
	for seed := range uint64(20) {
		random, e := rand.New(rand.NewPCG(seed, 0)), &modelEngine{}
		p, d := newPlane(Options{Log: quiet, Engine: e}), Desired{Config: written}
		var excluded map[healthcheck.Key]string
		for step := range 40 {
			backend, server := fmt.Sprint("b", random.IntN(4)), fmt.Sprint("s", random.IntN(3))
			switch random.IntN(5) {
			case 0:
				d.Admin = map[state.ServerKey]state.Admin{{Backend: backend, Server: server}: {State: state.Drain, Weight: -1}}
			case 1:
				excluded = map[healthcheck.Key]string{{Backend: backend, Server: server}: "it is a second primary"}
				p.Exclude(excluded)
			case 2:
				d.Config, _ = written.WithServers([]config.ServerEntry{{Backend: backend, Server: "s2", Address: "192.0.2.3:80"}})
			default:
				failing := d
				failing.Config, _ = written.WithServers([]config.ServerEntry{{Backend: backend, Server: "s1"}})
				e.failure = errors.New("a loop has ended")
				if err := p.Apply(failing); !errors.Is(err, e.failure) {
					t.Fatalf("got %v, want the engine's error", err)
				}
				e.failure = nil
			}
			want := &modelEngine{}
			fresh := newPlane(Options{Log: quiet, Engine: want})
			fresh.Exclude(excluded)
			if err := errors.Join(p.Apply(d), fresh.Apply(d)); err != nil {
				t.Fatal(err)
			}
			if !maps.Equal(e.servers, want.servers) {
				t.Fatalf("seed %d, step %d: got\n%+v\nwant\n%+v", seed, step, e.servers, want.servers)
			}
		}
	}
}

func TestANewServerTellsTheEngineOnlyOfItsBackend(t *testing.T) {
	written, e := uncheckedBackends(t), &modelEngine{}
	p := newPlane(Options{Log: quiet, Engine: e})
	added, _ := written.WithServers([]config.ServerEntry{{Backend: "b2", Server: "s2", Address: "192.0.2.3:80"}})
	for _, c := range []*config.Config{written, added} {
		e.told = 0
		if err := p.Apply(Desired{Config: c}); err != nil {
			t.Fatal(err)
		}
	}
	if e.told != 6 {
		t.Errorf("the engine got %d states, want the health and the admin state of three servers", e.told)
	}
}
