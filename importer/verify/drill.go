package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/standin"
)

// Drill is a pool, and the changes that its servers go through.
type Drill struct {
	Pool    standin.Pool
	Changes []Change
}

// Change gives a server a new state. In a sticky pool, a failure hits the server in use, and a
// return concerns all.
type Change struct {
	Server int
	State  State
}

// Finding is the first difference in a drill.
type Finding struct {
	Drill            int    // It is the index of the drill.
	After            string // These changes have led to it.
	Subject          string
	Original, Import string
}

// Outcome is the result of drills.
type Outcome struct {
	Findings []Finding
	Unserved []int // In these drills, the original has served no client.
}

// Drills runs the original and skein against scripted servers.
type Drills struct {
	Skein   string                                      // It is the path of the program.
	Convert func(file []byte) (*importer.Result, error) // It imports a copy.
}

// batch is the number of drills that share a pair of processes.
const batch = 400

// slowdowns multiply the pace in each round. A busy host can delay a response beyond a short
// timeout, which can cause a difference or hide one. So the drills that differ, and those that are
// not conclusive, are repeated, fewer and slower, until a whole round confirms the one before.
var slowdowns = []time.Duration{1, 3, 4, 6, 8, 12}

// unitOf returns the unit of a pace at which one processor keeps up with all checks of the drills.
func unitOf(all []Drill, part []int) (unit time.Duration) {
	for _, i := range part {
		cost := 300 * time.Microsecond
		if all[i].Pool.TLS {
			cost *= 5
		}
		unit += cost * time.Duration(len(all[i].Pool.Servers))
	}
	return max(unit.Round(10*time.Millisecond), 100*time.Millisecond)
}

// Run compares what each check sends, which servers get clients after each change, and what becomes
// of open connections. The program must have called lab.Enter.
func (d Drills) Run(ctx context.Context, all []Drill) (out Outcome, err error) {
	var pending []int
	for i := range all {
		pending = append(pending, i)
	}
	agreed := map[int]bool{} // In its last round, the drill was undisturbed and had no difference.
	for _, slowdown := range slowdowns {
		before := out
		out = Outcome{}
		var again []int
		conclusive := true
		for part := range slices.Chunk(pending, batch) {
			runs, err := d.runBatch(ctx, all, part, slowdown*unitOf(all, part))
			if err != nil {
				return out, err
			}
			for i, r := range runs {
				confirms := agreed[part[i]]
				agreed[part[i]] = r.found == nil && r.served && !r.disturbed
				switch {
				case r.found != nil:
					r.found.Drill = part[i]
					out.Findings = append(out.Findings, *r.found)
				case !r.served:
					out.Unserved = append(out.Unserved, part[i])
				case r.disturbed, !confirms && slices.ContainsFunc(r.Changes, r.barelyPasses):
					conclusive = false
				default:
					continue
				}
				again = append(again, part[i])
			}
		}
		pending = again
		if conclusive && slices.Equal(out.Findings, before.Findings) && slices.Equal(out.Unserved, before.Unserved) {
			break
		}
	}
	return out, nil
}

// readySection responds as soon as a program serves.
const readySection = "global\nnbthread 1\nfrontend ready\nmode http\ntimeout client 1m\n" +
	"bind 127.0.0.1:80\nhttp-request return status 204\n"

func (d Drills) runBatch(ctx context.Context, all []Drill, part []int, unit time.Duration) (runs []*run, err error) {
	text := readySection
	for slot, i := range part {
		text += all[i].Pool.Write(slot, unit)
		runs = append(runs, &run{Drill: all[i]})
	}
	res, err := d.Convert([]byte(text))
	if err != nil {
		return nil, err
	}
	for n := range 2 {
		b, failed := NewBench()
		if failed != nil {
			return nil, failed
		}
		defer func() { err = errors.Join(err, b.Close()) }()
		slots := make([]chan attempt, len(runs))
		for slot, r := range runs {
			slots[slot] = make(chan attempt, 1024)
			r.sides[n] = newSide(b, &r.Pool, slot, unit, slots[slot])
			defer r.sides[n].close()
			for _, s := range r.sides[n].servers {
				err = errors.Join(err, s.set(Healthy))
			}
		}
		socket, failed := b.watchAttempts(slots)
		if failed != nil {
			return nil, failed
		}
		defer socket.Close()
		command, failed := b.importedCommand(d.Skein, res)
		if n == 0 {
			command, failed = b.originalCommand(importer.HAProxy, "haproxy.conf")
		}
		if err = errors.Join(err, failed, b.Write("haproxy.conf", text)); err != nil {
			return nil, err
		}
		if _, _, err = b.start(ctx, []string{"GET http://ready/"}, command); err != nil {
			return nil, err
		}
	}
	var wg sync.WaitGroup
	failures := make([]error, len(runs))
	for i, r := range runs {
		wg.Go(func() {
			failures[i] = r.play(ctx)
			r.sides[0].close() // A refused check is the cheapest.
			r.sides[1].close()
		})
	}
	wg.Wait()
	return runs, errors.Join(append(failures, ctx.Err())...)
}

// run is a drill under way. Its first side is the original's.
type run struct {
	Drill
	sides  [2]*side
	story  []string
	served bool
	found  *Finding

	disturbed bool // The original has given up a server that responds in time on a quiet host.
}

// barelyPasses reports whether a change makes a server respond between the interval and the
// timeout. A delay of one unit then fails both programs alike, whatever timeout the import has.
func (r *run) barelyPasses(c Change) bool {
	pace := r.Pool.Check.Pace
	return c.State == Slow && pace.Interval < pace.Delay && pace.Delay < pace.Timeout
}

// both calls f for the two sides at once.
func (r *run) both(f func(*side) error) error {
	other := make(chan error)
	go func() { other <- f(r.sides[1]) }()
	return errors.Join(f(r.sides[0]), <-other)
}

// differ records a difference, if there is one and it is the first.
func (r *run) differ(subject, theirs, ours string) {
	if theirs != ours && r.found == nil {
		r.found = &Finding{After: strings.Join(r.story, ", "), Subject: subject, Original: theirs, Import: ours}
	}
}

func (r *run) play(ctx context.Context) error {
	everyone := make([]int, len(r.Pool.Servers))
	for i := range everyone {
		everyone[i] = i
	}
	for range 3 { // The first checks may have met a program that was still starting.
		r.both(func(s *side) error {
			s.awaitChecks(ctx, everyone, 1)
			return nil
		})
		r.found = nil
		for i, m := range r.Pool.Servers {
			if m.Checked {
				r.differ("the check of "+m.Name+" sends", r.sides[0].checks(i), r.sides[1].checks(i))
			}
		}
		if r.found == nil {
			break
		}
	}
	err := r.compareChoice()
	for _, c := range r.Changes {
		if err != nil || r.found != nil || ctx.Err() != nil {
			break
		}
		err = r.both(func(s *side) error { return change(ctx, s, c, everyone) })
		r.story = append(r.story, r.subject(c)+" "+describe(r.Pool.Check, c.State))
		theirs, ours := r.sides[0].survivors(), r.sides[1].survivors()
		if r.barelyPasses(c) && slices.Contains(slices.Collect(maps.Values(theirs)), false) {
			r.disturbed = true
		}
		words := map[bool]string{true: "stay open", false: "are closed"}
		for _, name := range slices.Sorted(maps.Keys(theirs)) {
			if kept, had := ours[name]; had {
				r.differ("connections to "+name, words[theirs[name]], words[kept])
			}
		}
		err = errors.Join(err, r.compareChoice())
	}
	return err
}

func (r *run) subject(c Change) string {
	switch {
	case !r.Pool.Sticky:
		return r.Pool.Servers[c.Server].Name
	case c.State == Healthy:
		return "every server"
	}
	return "the server in use"
}

// change makes a change on one side, and waits until the program must have noticed it.
func change(ctx context.Context, s *side, c Change, everyone []int) (err error) {
	servers := []int{c.Server}
	if s.pool.Sticky && len(s.open) > 0 {
		s.previous = s.open[0].server
		servers[0] = s.previous
	}
	if s.pool.Sticky && c.State == Healthy {
		servers = everyone
	}
	for _, i := range servers {
		err = errors.Join(err, s.servers[i].set(c.State))
	}
	checks := standin.Fall
	if c.State != Healthy && c.State != Down { // The next check may begin before a timeout has had its effect.
		checks++
	}
	s.awaitChecks(ctx, servers, checks)
	return err
}

// compareChoice sends clients to both programs. A hash or chance may leave a server out, so more
// follow while the programs differ.
func (r *run) compareChoice() error {
	n := len(r.Pool.Servers)
	for _, s := range r.sides {
		s.reached = map[served]bool{}
	}
	if r.Pool.Sticky { // Clients that come at once would all be the first.
		if err := r.both(func(s *side) error { return s.connect(1) }); err != nil {
			return err
		}
	}
	end := time.Now().Add(answerTimeout)
	for i := 0; i < 15 && time.Now().Before(end); i++ {
		if err := r.both(func(s *side) error { return s.connect(n) }); err != nil {
			return fmt.Errorf("connect to the copy of %s: %w", r.Pool.Name, err)
		}
		if r.sides[0].chosen() == r.sides[1].chosen() {
			break
		}
	}
	r.served = r.served || len(r.sides[0].open) > 0
	r.differ("clients reach", r.sides[0].chosen(), r.sides[1].chosen())
	return nil
}

// DrillsOf returns at most so many drills for a pool. In each, up to three servers fail one after
// the other and return. The orders and the kinds of failure differ between them.
func DrillsOf(p standin.Pool, most int) (all []Drill) {
	var checked, unchecked []int
	for i, m := range p.Servers {
		if m.Checked {
			checked = append(checked, i)
		} else {
			unchecked = append(unchecked, i)
		}
	}
	orders := [][]int{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}, {2, 0, 1}, {0, 2, 1}, {1, 2, 0}}
	kinds := States(p) - 1
	if p.Check.OnlyConnects {
		kinds = int(Down)
	}
	for i := 0; i < most && (i == 0 || checked != nil && (i < len(orders) || i < kinds)); i++ {
		var fail, back []Change
		for _, n := range orders[i%len(orders)] {
			if n < len(checked) && !(p.Sticky && fail != nil) {
				server := checked[(n+3*i)%len(checked)]
				if len(checked) <= 3 {
					server = checked[n]
				}
				fail = append(fail, Change{server, State(1 + (i+len(fail)*(1+i/2))%kinds)})
				back = append(back, Change{server, Healthy})
			}
		}
		if i%2 == 1 {
			slices.Reverse(back)
		}
		changes := slices.Concat(fail, back)
		if unchecked != nil && !p.Sticky { // Nothing shows when such a server is back.
			changes = append(changes, Change{unchecked[i%len(unchecked)], Down})
		}
		all = append(all, Drill{p, changes})
	}
	return all
}
