//go:build e2e && long

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
)

var schedules = flag.Int("lab.schedules", 60, "how many schedules skein and keepalived play; five of six have two hosts")

const (
	steps    = 8
	stepTime = 4500 * time.Millisecond

	// skein must serve when keepalived has served for servedFor. Two of its hosts may answer for
	// overlapMore longer than two of keepalived's.
	servedFor, overlapMore = 3 * time.Second, 200 * time.Millisecond

	// A client that gets no answer for this long is not served.
	serviceGap = 700 * time.Millisecond
)

// condition is the state of one balancer.
type condition string

const (
	healthy     condition = "healthy"
	off         condition = "off"
	reverted    condition = "off, with an old disk"
	stopped     condition = "stopped"
	unplugged   condition = "unplugged"
	blocked     condition = "without heartbeats"
	portBlocked condition = "behind a blocked port"
	farHalf     condition = "on the far half of a split"
	rebooted    condition = "rebooted" // It is healthy afterwards.
)

func (c condition) works() bool { return c == healthy || c == rebooted }

// situation is the state of the network after one step of a schedule.
type situation struct {
	hosts     []condition
	noGateway bool
}

// next changes one, two or all hosts at once, and sometimes the gateway of two hosts with them.
// The last survivor of a larger cluster needs its gateway.
func (s situation) next(r *rand.Rand) situation {
	n := situation{noGateway: s.noGateway}
	for _, c := range s.hosts {
		if c.works() {
			c = healthy
		}
		n.hosts = append(n.hosts, c)
	}
	if len(n.hosts) == 2 && r.IntN(4) == 0 {
		n.noGateway = !s.noGateway
	}
	faults := []condition{off, off, reverted, stopped, unplugged, blocked, portBlocked, farHalf, rebooted}
	count := []int{1, 1, 1, 2, len(n.hosts)}[r.IntN(5)]
	for _, i := range r.Perm(len(n.hosts))[:count] {
		if n.hosts[i].works() {
			n.hosts[i] = faults[r.IntN(len(faults))]
		} else {
			n.hosts[i] = healthy
		}
	}
	return n
}

// entered returns the hosts that are in the condition c, and were not before.
func (s situation) entered(before situation, c condition) (hosts []int) {
	for i := range s.hosts {
		if s.hosts[i] == c && before.hosts[i] != c {
			hosts = append(hosts, i)
		}
	}
	return hosts
}

// The same schedules of faults run on skein and on a fast keepalived with HAProxy, side by side.
func TestServesWheneverKeepalivedDoes(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	o := options{binary: build(t), keep: *keep, every: 50 * time.Millisecond, scenarios: []string{"killed"}}
	for seed := range *schedules {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			hosts, on, r := 2, networks[seed%len(networks)], rand.New(rand.NewPCG(uint64(seed), 1))
			if seed%6 == 5 {
				hosts, on = 3+seed/6%2, networks[seed/6%3]
			}
			t.Logf("%d hosts, %s", hosts, on)
			ours, theirs := openBoth(t, o, hosts, on, false)
			now := situation{hosts: slices.Repeat([]condition{healthy}, hosts)}
			for range steps {
				before, begin := now, time.Now()
				now = now.next(r)
				var both errgroup.Group
				both.Go(func() error { return ours.change(t.Context(), before, now) })
				both.Go(func() error { return theirs.change(t.Context(), before, now) })
				if err := both.Wait(); err != nil {
					t.Fatalf("%+v: %v", now, err)
				}
				// A host that stops serves on for a while. The situation begins when it has ended.
				if stopping := now.entered(before, stopped); len(stopping) > 0 {
					for _, i := range stopping {
						<-ours.proxy(ours.balancers()[i]).Done()
					}
					begin = time.Now()
				}
				time.Sleep(time.Until(begin.Add(stepTime)))
				judgeStep(t, now, ours.observe(begin), theirs.observe(begin))
			}
		})
	}
}

// Random hosts fall sick and are repaired, beside a keepalived that tracks a request. skein must serve
// whenever one host is healthy. With more steps, a fault could count as following the VIP.
func TestServesWheneverKeepalivedDoesOnSickHosts(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	o := options{binary: build(t), keep: *keep, every: 50 * time.Millisecond, scenarios: []string{"killed"}}
	for seed := range *schedules / 10 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			hosts, r := 2+seed%3/2, rand.New(rand.NewPCG(uint64(seed), 2))
			ours, theirs := openBoth(t, o, hosts, networks[seed%3], true)
			now, repairs := slices.Repeat([]condition{healthy}, hosts), make([][2]func() error, hosts)
			for range 4 {
				i, sickness, begin := r.IntN(hosts), lab.Sicknesses[r.IntN(len(lab.Sicknesses))], time.Now()
				repaired := now[i] != healthy
				for k, v := range []*site{ours, theirs} {
					var err error
					if h := v.balancers()[i]; repaired {
						now[i], err = healthy, repairs[i][k]()
					} else {
						now[i] = condition(sickness.Key)
						repairs[i][k], err = sickness.Inflict(h, v.proxy(h).Pid)
					}
					if err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(watchedSick)
				seen := ours.observe(begin)
				t.Logf("%q: skein %v; keepalived %v", now, seen, theirs.observe(begin))
				if slices.Contains(now, healthy) && seen.servedFrom == seen.length {
					t.Error("skein does not serve, although a host is healthy")
				}
			}
		})
	}
}

// observation is what the client and the watcher saw during one step.
type observation struct {
	length     time.Duration
	servedFrom time.Duration // It equals length if the client is not served at the end.
	overlap    time.Duration
}

func (v *venue) observe(begin time.Time) observation {
	o := observation{length: time.Since(begin), overlap: v.Held(begin).Longest}
	o.servedFrom = o.length
	for _, r := range slices.Backward(v.Fresh.Record.Since(begin)) {
		if at := r.At.Sub(begin); r.Good() && o.servedFrom-at < serviceGap {
			o.servedFrom = max(0, min(at, o.servedFrom))
		}
	}
	return o
}

func (o observation) String() string {
	if o.servedFrom == o.length {
		return "does not serve"
	}
	return fmt.Sprintf("serves from %d ms, two holders for %d ms", o.servedFrom.Milliseconds(), o.overlap.Milliseconds())
}

func judgeStep(t *testing.T, s situation, ours, theirs observation) {
	t.Helper()
	t.Logf("%q, gateway %v: skein %v; keepalived %v", s.hosts, !s.noGateway, ours, theirs)
	if ours.servedFrom > theirs.servedFrom+servedFor {
		t.Errorf("keepalived has served for %v, and skein does not", servedFor)
	}
	if ours.overlap > theirs.overlap+overlapMore {
		t.Errorf("two hosts of skein answered for %v", ours.overlap)
	}
}

// openBoth starts both contenders on that many hosts. It saves skein's disks and then outdates them.
func openBoth(t *testing.T, o options, hosts int, on network, tracksRequest bool) (ours, theirs *site) {
	t.Helper()
	ours, theirs = &site{network: on}, &site{network: on}
	start := func(at *site, m maker) {
		prepare := m.make
		m.make = func(o options, s *stage.Stage, dir string) (contender, error) {
			if err := at.build(s); err != nil {
				return nil, err
			}
			c, err := prepare(o, s, dir)
			if err != nil {
				return nil, err
			}
			return c, at.connect(c.balancers()...)
		}
		v, err := open(t.Context(), o, m)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := v.Close(); err != nil {
				t.Error(err)
			}
		})
		at.venue = v
		at.answerARP(t)
	}
	var c *cluster
	start(ours, maker{name: "skein", version: versionOfSkein, make: func(o options, s *stage.Stage, dir string) (_ contender, err error) {
		f := &fleet.Fleet{World: s.World, Binary: o.binary, Dir: dir, Segment: ours.management}
		c, err = newCluster(f, s, slices.Repeat([]string{"balancer"}, hosts))
		return c, err
	}})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(ours.logs())
		}
	})
	start(theirs, maker{name: "keepalived", version: versionOfPair, make: func(_ options, s *stage.Stage, dir string) (contender, error) {
		return newPair(s, dir, profile{version: 3, interval: "0.1", every: 1, http: true, request: tracksRequest}, hosts)
	}})
	for _, n := range c.Nodes() {
		if err := replaceDir(n.Data+".old", filepath.Join(n.Data, "cluster")); err != nil {
			t.Fatal(err)
		}
	}
	newer := "defaults { balance = \"round_robin\" }\n" + configuration(ours.Servers)
	if err := c.Nodes()[0].Apply(t.Context(), newer, "after the snapshot"); err != nil {
		t.Fatal(err)
	}
	return ours, theirs
}

func replaceDir(dir, with string) error {
	return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(with)))
}

// change takes the venue from one situation to the next.
func (v *site) change(ctx context.Context, from, to situation) error {
	ctx, cancel := context.WithTimeout(ctx, bootPatience)
	defer cancel()
	err := errors.Join(v.healSplit(from, to), v.rewire(to))
	var hosts errgroup.Group
	for i, h := range v.balancers() {
		switch {
		case to.hosts[i] == healthy:
			hosts.Go(func() error { return v.repair(ctx, h, from.hosts[i]) })
		case from.hosts[i].works():
			hosts.Go(func() error { return v.inflict(ctx, h, to.hosts[i]) })
		}
	}
	return errors.Join(err, hosts.Wait(), v.rewire(to)) // A host that has booted has a new port.
}

// healSplit joins the halves for a moment if one host returns while another leaves or fails.
// Otherwise chance would decide whether they notice each other between those two changes.
func (v *site) healSplit(from, to situation) error {
	returning := from.entered(to, farHalf)
	leaves := false
	for i, c := range to.hosts {
		leaves = leaves || from.hosts[i].works() && c != healthy
	}
	if len(returning) == 0 || !leaves {
		return nil
	}
	joined := situation{slices.Clone(from.hosts), from.noGateway}
	for _, i := range returning {
		joined.hosts[i] = healthy
	}
	defer time.Sleep(500 * time.Millisecond)
	return v.rewire(joined)
}

func (v *site) inflict(ctx context.Context, h *lab.Host, c condition) error {
	switch c {
	case off, reverted:
		return h.PowerOff()
	case rebooted:
		return errors.Join(h.PowerOff(), v.repair(ctx, h, off))
	case stopped:
		return v.stop(ctx, h)
	case unplugged:
		return v.World.Unplug(h)
	}
	return nil
}

func (v *site) repair(ctx context.Context, h *lab.Host, c condition) error {
	if skein, ok := v.contender.(*cluster); ok && c == reverted {
		dir := skein.Node(h.Name).Data
		if err := replaceDir(filepath.Join(dir, "cluster"), dir+".old"); err != nil {
			return err
		}
	}
	switch c {
	case off, reverted:
		<-v.proxy(h).Done() // Until it is reaped, start takes it for running.
		if err := errors.Join(h.PowerOn(), v.connect(h)); err != nil {
			return err
		}
		return v.start(ctx, h)
	case stopped:
		return scenarioOf("stop").undo(ctx, v.venue, h)
	case unplugged:
		return v.World.Plug(h)
	}
	return nil
}
