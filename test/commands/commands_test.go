//go:build e2e

// Package commands_test gives a real agent random sequences of all commands that change something,
// and sends traffic after each. Nothing may panic, what is in force must pass `skein check`, and
// clients must get what the commands have reported.
package commands_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

var (
	firstSeed = flag.Uint64("commands.seed", 1, "the first seed")
	duration  = flag.Duration("commands.for", 0, "how long it goes on with further seeds")
	binary    = flag.String("commands.binary", "", "another skein than that of this tree")

	enterErr error
)

func TestMain(m *testing.M) {
	flag.Parse()
	enterErr = lab.Enter()
	os.Exit(m.Run())
}

// rounds is how often a seed draws each command, on average.
const rounds = 3

func TestRandomCommands(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	program := *binary
	if program == "" {
		program = testbinary.Path(t)
	}
	end := time.Now().Add(*duration)
	for seed := *firstSeed; seed == *firstSeed || time.Now().Before(end) && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			a := startAgent(t, program, rand.New(rand.NewPCG(seed, 0)))
			a.wantAllRoutesDrawn()
			var sequence []string
			for _, route := range slices.Sorted(maps.Keys(commands)) {
				sequence = append(sequence, slices.Repeat([]string{route}, rounds*max(1, weights[route]))...)
			}
			a.random.Shuffle(len(sequence), func(i, j int) { sequence[i], sequence[j] = sequence[j], sequence[i] })
			for _, route := range sequence {
				a.route = route
				commands[route](a)
				a.sendTraffic()
			}
			a.wantAccepted()
			t.Logf("these were always refused: %q", slices.DeleteFunc(slices.Sorted(maps.Keys(commands)), func(route string) bool { return a.succeeded[route] }))
			for route := range weights {
				if !a.succeeded[route] {
					a.fail("%s has never succeeded", route)
				}
			}
		})
	}
}

// onlyLooks has the routes without GET that change nothing.
var onlyLooks = []string{"POST /v1/plan", "POST /v1/route", "POST /v1/restore/plan", "POST /v1/node/replay", "POST /v1/certificates/{certificate}/export"}

func (a *agent) wantAllRoutesDrawn() {
	var description struct {
		Paths map[string]map[string]struct{}
	}
	a.get("/v1/openapi.json", &description)
	for path, methods := range description.Paths {
		for method := range methods {
			route := strings.ToUpper(method) + " " + path
			if method != "get" && commands[route] == nil && !slices.Contains(onlyLooks, route) {
				a.t.Errorf("%s is not among the commands", route)
			}
		}
	}
}
