package change

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// The outages of a step are found with the health of only the affected backends. The test compares
// them with the definition: the health of all, at every entrance.
func TestOnlyAffectedBackendsCanBeLeftWithoutAServer(t *testing.T) {
	names, outages := []string{"b0", "b1", "b2", "b3", "b4"}, 0
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		backend := func() string { return names[random.IntN(len(names))] }
		routes, hosts := []string{backend(), backend(), backend()}, []int{1, 1, 1, 1, 1}
		text := func() string {
			all := fmt.Sprintf("map \"m\" { default = %q }\nfrontend \"f\" {\n bind = \"127.0.0.1\"\n http = 80\n"+
				"route \"a\" {\n path = \"/a\"\n backend = %q\n}\nroute \"m\" { backend = map(\"m\") }\n backend = %q\n}\n", routes[0], routes[1], routes[2])
			for i, name := range names {
				all += fmt.Sprintf("backend %q {\n server \"s\" { address = \"192.0.2.%d:80\" }\n}\n", name, hosts[i])
			}
			return all
		}
		v := &state.View{Cluster: state.Cluster{ID: "c", Level: state.Level}}
		v = stepOf(t, v, setConfig(v, text())).After
		for range 30 {
			var cmd state.Command
			switch random.IntN(4) {
			case 0:
				cmd = state.SetServer{Backend: backend(), Server: "s", State: []state.AdminState{state.Enabled, state.Drain}[random.IntN(2)]}
			case 1:
				cmd = state.SetMap{Map: "m", Set: []config.MapEntry{{Key: backend() + ".test", Backend: backend()}}}
			default:
				routes[random.IntN(len(routes))], hosts[random.IntN(len(hosts))] = backend(), 1+random.IntN(2)
				cmd = setConfig(v, text())
			}
			step, down := stepOf(t, v, cmd), []string{backend(), backend()}
			ask := func(part document.Selection) (s document.Status) {
				for _, name := range down {
					if slices.Contains(part.Backends, name) {
						server := document.ServerStatus{Name: "s", Address: "192.0.2.1:80", Seen: []document.Seen{{}}}
						s.Backends = append(s.Backends, document.BackendStatus{Name: name, Servers: []document.ServerStatus{server}})
					}
				}
				return s
			}
			var h Health
			h.Complete(step, ask)
			got := strings.Join(step.Outages(h, time.Time{}), "; ")

			all := HealthOf(ask(document.Selection{Backends: names}))
			served, serving, was := all.serving(v, names), all.serving(step.After, names), entrances(v, false)
			empty := map[string]bool{}
			for e, to := range entrances(step.After, false) {
				empty[to[0]] = empty[to[0]] || !serving[to[0]] && (served[to[0]] || served[was[e.among(was)][0]])
			}
			for _, name := range names {
				if strings.Contains(got, name) != empty[name] {
					t.Fatalf("seed %d, %+v with %v down: got %q, want the empty backends %v", seed, cmd, down, got, empty)
				}
			}
			outages, v = outages+min(len(got), 1), step.After
		}
	}
	if outages == 0 {
		t.Error("no step has had an outage")
	}
}

// Another resolver changes no server, and yet may know none of their names.
func TestAResolverThatDeniesTheServersIsAnOutage(t *testing.T) {
	text := func(resolver string) string {
		return fmt.Sprintf("resolver { servers = [%q] }\nsite \"http://shop.test\" { servers = [\"app.test:80\"] }\n", resolver)
	}
	v := &state.View{Cluster: state.Cluster{ID: "c", Level: state.Level}}
	v = stepOf(t, v, setConfig(v, text("192.0.2.1"))).After
	step, b := stepOf(t, v, setConfig(v, text("192.0.2.2"))), v.Config.Backends[0]
	h := Health{MissingNames: map[string]config.Diagnostic{config.ServerObject(b.Name, b.Servers[0].Name): {Summary: "no such host"}}}
	var asked []string
	h.Complete(step, func(part document.Selection) document.Status {
		asked = part.Backends
		return document.Status{}
	})
	if got := step.Outages(h, time.Time{}); len(got) != 1 || !slices.Contains(asked, b.Name) {
		t.Errorf("got the outages %q after a question for %q, want one of backend %q", got, asked, b.Name)
	}
}
