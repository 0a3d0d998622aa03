//go:build e2e && long

package lab

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

var shiftSeed = flag.Uint64("shifts.seed", 1, "the seed of the servers' errors and response times")

// A site gets 12 requests a second, so a step has about 1,000.
const shiftClients, shiftVisits, shiftStep = 6, 500 * time.Millisecond, 84 * time.Second

// versions responds for sites whose names begin with their story:
//
//	fails     green fails 20 % of its requests
//	slow      green takes ten times as long
//	healthy   both fail one request in 200
//	database  both also fail half of their requests, and then all, for a part of each step
//	down      has no shift, and fails all requests
type versions struct {
	mu     sync.Mutex
	random *rand.Rand
	began  time.Time
}

func (v *versions) respond(site string, green bool) int {
	v.mu.Lock()
	// The usual time is long enough that a busy machine adds little to it.
	luck, took := v.random.Float64(), float64(40*time.Millisecond)*math.Exp(0.5*v.random.NormFloat64())
	v.mu.Unlock()
	story, _, _ := strings.Cut(site, "-")
	failing, phase := 0.005, time.Since(v.began)%shiftStep
	switch {
	case story == "fails" && green:
		failing = 0.2
	case story == "slow" && green:
		took *= 10
	case story == "database" && phase > 60*time.Second, story == "down":
		failing = 1
		if story == "database" && phase < 72*time.Second {
			failing, took = 0.5, took*10
		}
	}
	<-time.After(time.Duration(took))
	if luck < failing {
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

// playShifts shifts so many sites of each story at once, calls disturb in their first step, and
// checks each result. disturb returns a node that still runs.
func playShifts(t *testing.T, stories map[string]int, disturb func(*releases) *fleet.Node) {
	servers := &versions{random: rand.New(rand.NewPCG(*shiftSeed, 0)), began: time.Now()}
	s := newReleases(t, servers.respond)
	var sites []string
	for story, count := range stories {
		for i := range count {
			sites = append(sites, fmt.Sprint(story, "-", i))
		}
	}
	slices.Sort(sites)
	s.boot(s.text(append(sites, "down-0")...))
	for _, site := range append(sites, "down-0") {
		for range shiftClients {
			s.visit(site, shiftVisits)
		}
	}
	api := client.New(s.fleet.Nodes()[0].Socket())
	defer api.Close()
	for _, site := range sites {
		_, err := api.StartShift(s.ctx, site, document.ShiftRequest{Backend: "green-" + site, Steps: []int{5, 25, 100}, WatchSeconds: shiftStep.Seconds()})
		s.must(err)
	}
	node := disturb(s)
	asked := client.New(node.Socket())
	defer asked.Close()

	ctx, cancel := context.WithTimeout(s.ctx, 12*shiftStep)
	defer cancel()
	runs := func(split document.Split) bool { return split.Shift != nil && split.Shift.Runs() }
	list, err := asked.Splits(ctx)
	for ; ctx.Err() == nil && (err != nil || slices.ContainsFunc(list.Splits, runs)); list, err = asked.Splits(ctx) {
		<-time.After(2 * time.Second)
	}
	list, err = asked.Splits(s.ctx)
	s.must(err)
	right := map[string]int{}
	for _, split := range list.Splits {
		story, _, _ := strings.Cut(split.Site, "-")
		want, green := document.ShiftDone, 100
		if story == "fails" || story == "slow" {
			want, green = document.ShiftFailed, 0
		}
		if story == "down" {
			continue
		}
		if split.Shift == nil || split.Shift.State != want || split.Shares[1].Weight != green {
			t.Errorf("%s: got %+v with %+v, want %s", split.Site, split.Shift, split.Shares, want)
			continue
		}
		right[fmt.Sprintf("%s: %s at step %d", story, want, split.Shift.Step)]++
	}
	// On a starved machine both versions are slow, and the slow one no longer ten times so.
	times, err := node.Skein(s.ctx, "top", "--by", "backend", "--site", "slow-0", "--since", "1h", "-o", "wide")
	t.Logf("the times that the cluster has seen: %v\n%s", err, times)
	t.Logf("seed %d, of %v: %v", *shiftSeed, stories, right)
}

func TestSeededShiftsOfManySites(t *testing.T) {
	playShifts(t, map[string]int{"fails": 20, "slow": 20, "healthy": 50, "database": 50}, func(s *releases) *fleet.Node { return s.fleet.Nodes()[0] })
}

var fewStories = map[string]int{"fails": 3, "slow": 3, "healthy": 3, "database": 3}

// The survivor has no leader, and has to take over by itself.
func TestShiftsOutliveTheLeaderOfAPair(t *testing.T) {
	playShifts(t, fewStories, func(s *releases) *fleet.Node { return s.loseHost(true) })
}

func TestShiftsOutliveTheActiveFollowerOfAPair(t *testing.T) {
	playShifts(t, fewStories, func(s *releases) *fleet.Node { return s.loseHost(false) })
}

// loseHost makes the leader or the follower the active node, and switches its host off once every
// step has counted requests there. It returns the other node.
func (s *releases) loseHost(leads bool) *fleet.Node {
	nodes := s.fleet.Nodes()
	var st *document.Status
	s.until("a VIP that its node holds", func() bool { // A move is refused while a failover is under way.
		var err error
		st, err = nodes[0].Status(s.ctx)
		return err == nil && st.VIPs[0].Holder != "" && st.VIPs[0].Holder == st.VIPs[0].Placed
	})
	lost, other := nodes[0], nodes[1]
	if (lost.Name == st.AsOf.Leader) != leads {
		lost, other = other, lost
	}
	if st.VIPs[0].Holder != lost.Name {
		s.expect(lost, true, "", "vip", "move", "public", lost.Name, "--yes")
	}
	api := client.New(lost.Socket())
	defer api.Close()
	s.until("requests in every step", func() bool {
		list, err := api.Splits(s.ctx)
		return err == nil && !slices.ContainsFunc(list.Splits, func(split document.Split) bool {
			return split.Shift != nil && split.Shift.Current != nil && split.Shift.Current.OtherRequests < 100
		})
	})
	s.must(lost.Host.PowerOff())
	return other
}
