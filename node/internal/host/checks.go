package host

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// Verdict is what a check says of this host.
type Verdict struct {
	OK  bool
	Why string // it is not, in one line
}

// notRun is the verdict of a check before its first result.
var notRun = Verdict{Why: "has not finished yet"}

// Checks are the programs and links that say whether this host is fit. Any goroutine may ask; Run runs once.
type Checks struct {
	run      Runner
	log      *slog.Logger
	wanted   watch.Value[checkList]
	verdicts watch.Value[map[string]Verdict] // by what is checked, `check "app"` or `interface eth1`; each map is immutable
}

// checkList is what node.hcl wants checked.
type checkList struct {
	checks []*config.HostCheck
	links  []string
}

// NewChecks returns those of a host. begin is what another process found bad that this one follows, nil when it follows none: then nothing is good before it
// was looked at.
func NewChecks(run Runner, checks []*config.HostCheck, links, begin []string, follows bool, log *slog.Logger) *Checks {
	c := &Checks{run: run, log: log}
	c.wanted.Set(checkList{checks, links})
	all := map[string]Verdict{}
	for _, check := range checks {
		all[checkName(check)] = notRun
	}
	for name := range all {
		if follows && !slices.Contains(begin, name) {
			all[name] = Verdict{OK: true}
		}
	}
	for _, link := range links {
		all[linkName(link)] = look(link)
	}
	c.verdicts.Set(all)
	return c
}

// Set replaces the checks and links. A check keeps its verdict, and a new one is good until it has
// failed, so that reading node.hcl moves no address by itself.
func (c *Checks) Set(checks []*config.HostCheck, links []string) {
	c.verdicts.Update(func(before map[string]Verdict) map[string]Verdict {
		c.wanted.Set(checkList{checks, links}) // Its readers wait for the verdicts below.
		all := map[string]Verdict{}
		for _, check := range checks {
			all[checkName(check)] = cmp.Or(before[checkName(check)], Verdict{OK: true})
		}
		for _, link := range links {
			all[linkName(link)] = look(link)
		}
		return all
	})
}

func checkName(c *config.HostCheck) string { return fmt.Sprintf("check %q", c.Name) }
func linkName(link string) string          { return "interface " + link }

// Watch returns what the checks say, and a channel that is closed when that is no longer so.
func (c *Checks) Watch() (map[string]Verdict, <-chan struct{}) { return c.verdicts.Watch() }

// Unfit returns why checks and links fail, for whichever VIP, with the name of each first.
func (c *Checks) Unfit() (why []string) {
	for _, name := range c.Bad() {
		why = append(why, name+": "+c.verdicts.Get()[name].Why)
	}
	return why
}

// Failing yields the checks and links that make the whole host unfit, by name, with their causes.
func (c *Checks) Failing(yield func(name, why string) bool) {
	verdicts := c.verdicts.Get()
	for _, name := range failed(verdicts) {
		if check := c.named(name); check != nil && perVIP(check) {
			continue
		}
		if !yield(name, verdicts[name].Why) {
			return
		}
	}
}

// Bad are those that are not good, by name.
func (c *Checks) Bad() []string { return failed(c.verdicts.Get()) }

func failed(verdicts map[string]Verdict) (names []string) {
	for name, v := range verdicts {
		if !v.OK {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Penalty is the sum of the weights of the checks that fail. It is 0 if none fails, and if a link or a check without a weight does.
func (c *Checks) Penalty() (sum int) {
	for name := range c.Failing {
		check := c.named(name)
		if check == nil || check.Weight == 0 {
			return 0
		}
		sum += check.Weight
	}
	return sum
}

// defaultDrain lets the requests under way finish after a check has failed.
const defaultDrain = 5 * time.Second

// DrainLimit returns the shortest drain of a VIP's checks that have failed, or 0 if none has.
func (c *Checks) DrainLimit(vip string) (limit time.Duration) {
	verdicts := c.verdicts.Get()
	for _, check := range c.wanted.Get().checks {
		v, known := verdicts[checkName(check)]
		if !known || v.OK || v == notRun || !countsFor(check, vip) {
			continue
		}
		if drain := cmp.Or(check.Drain, defaultDrain); limit == 0 || drain < limit {
			limit = drain
		}
	}
	return limit
}

// Run checks until ctx ends.
func (c *Checks) Run(ctx context.Context) {
	for ctx.Err() == nil {
		wanted, changed := c.wanted.Watch()
		these, end := context.WithCancel(ctx)
		var all sync.WaitGroup
		for _, check := range wanted.checks {
			all.Go(func() { c.check(these, check) })
		}
		if len(wanted.links) > 0 {
			all.Go(func() { c.watchLinks(these, wanted.links) })
		}
		watch.Next(ctx, nil, changed)
		end()
		all.Wait()
	}
}

// note publishes a verdict, and logs one that is another than before.
func (c *Checks) note(name string, v Verdict) {
	var was Verdict
	c.verdicts.Update(func(all map[string]Verdict) map[string]Verdict {
		was = cmp.Or(all[name], v) // Set may have removed it.
		if was == v {
			return all
		}
		all = maps.Clone(all)
		all[name] = v
		return all
	})
	switch {
	case v.OK && !was.OK:
		c.log.Debug("check or interface of this host works", "what", name)
	case !v.OK && (was.OK || was == notRun):
		c.log.Debug("check or interface of this host failed: the host is unfit", "what", name, "why", v.Why)
	}
}

// check runs one program again and again. The first result counts at once, later ones when there are enough in a row.
func (c *Checks) check(ctx context.Context, check *config.HostCheck) {
	name := checkName(check)
	tick := time.NewTicker(check.Interval)
	defer tick.Stop()
	score := score{up: c.verdicts.Get()[name].OK, settled: c.verdicts.Get()[name] != notRun}
	for {
		var said string
		var err error
		ran := make(chan struct{})
		go func() { // one that the kernel cannot end, as on a file system that hangs, must not keep the agent
			defer close(ran)
			said, err = c.ask(ctx, check)
		}()
		select {
		case <-ran:
		case <-ctx.Done():
			return
		}
		if ctx.Err() != nil {
			return
		}
		if up := score.next(err == nil, check.Rise, check.Fall); up {
			c.note(name, Verdict{OK: true})
		} else if err != nil {
			c.note(name, Verdict{Why: failure(said, err)})
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// score counts results in a row.
type score struct {
	up, settled bool
	against     int // results in a row that say something else than up
}

// next takes in a result and returns whether the check counts as good.
func (s *score) next(ok bool, rise, fall int) bool {
	need := rise
	if s.up {
		need = fall
	}
	if ok == s.up {
		s.against = 0
	} else if s.against++; s.against >= need || !s.settled {
		s.up, s.against = ok, 0
	}
	s.settled = true
	return s.up
}
