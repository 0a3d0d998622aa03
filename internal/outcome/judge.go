package outcome

import (
	"cmp"
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// An incident is over after a calm of minCalm. It needs longer if failures are far apart, and
	// relapseCalm if it has followed another one within that time.
	minCalm, relapseCalm, maxCalm = 10 * time.Second, 25 * time.Second, 3 * time.Minute
	// newNormal is the age of an incident from which its times become the usual ones.
	newNormal = 15 * time.Minute
	// A site is forgotten after so long without a success.
	forgetAfter = 24 * time.Hour

	// Clients choose paths, so those get only a part of the suspicions.
	maxSuspicions, maxPathSuspicions = 1024, 256
	// maxIncidents bounds the open incidents of sites. Further sites count for their frontend.
	maxIncidents = 8

	// loopFrom is how many redirects of one path a client must get in one step to be in a loop.
	loopFrom = 5
)

// Judge decides whether the clients of one node are served. One goroutine at a time may use it.
type Judge struct {
	memory     memory
	trends     trends
	rejections rejections
	inherited  inheritance
	carried    map[scope]carried
	suspicions map[scope]*suspicion
	paths      int // The number of suspicions of paths.
	gauges     map[scope]*gauge
	open       map[scope]*trouble
	ended      map[scope]time.Time
	tidied     time.Time
}

// NewJudge returns a Judge that has seen nothing.
func NewJudge() *Judge {
	return &Judge{
		memory:    memory{seed: maphash.MakeSeed(), sites: map[scope]*siteHabit{}},
		trends:    trends{all: map[scope]*trend{}, active: map[scope]*trend{}},
		inherited: inheritance{}, carried: map[scope]carried{}, gauges: map[scope]*gauge{},
		suspicions: map[scope]*suspicion{}, open: map[scope]*trouble{}, ended: map[scope]time.Time{},
	}
}

// Step takes the cells since the last step, at least once a second, and returns the incidents that
// have ended. It completes the cells: it sets Attempt.Familiar and the cause RedirectLoop.
func (j *Judge) Step(now time.Time, cells []Cell) (ended []Incident) {
	markLoops(cells)
	j.inherited.expire(now, j.open)
	cells = j.rejections.mark(now, cells, &j.memory, j.inherited)
	for i := range cells {
		c := &cells[i]
		if c.Cause == None {
			j.memory.learn(now, c, j.troubled(now, c), func(a *Attempt) { j.suspectSlow(now, new(c.Place), a) })
		}
		if c.Samples[0].Client.IsValid() {
			j.trends.addSuccesses(now, c)
		}
	}
	for i := range cells {
		j.memory.noteAsked(now, &cells[i])
		j.examine(now, &cells[i])
	}
	if len(j.suspicions)+len(j.open) > 0 {
		for i := range cells {
			j.count(now, &cells[i])
		}
	}
	j.decide(now)
	j.decideTrends(now)
	j.dropCarried(now)
	for key, t := range j.open {
		calm := t.calm
		if usual := j.memory.sites[key]; usual != nil && usual.last.Before(t.Last) {
			calm = max(calm, t.silence)
		}
		maps.DeleteFunc(t.convicted, func(s scope, at time.Time) bool {
			return now.Sub(at) >= calm && j.trends.active[s] == nil
		})
		if len(t.convicted) > 0 {
			continue
		}
		t.Ongoing = false
		ended, j.ended[key] = append(ended, t.Incident), now
		delete(j.open, key)
		for s, sus := range j.suspicions { // Its failures must not open the next incident too.
			if s.frontend == key.frontend && s.slow == key.slow && (s.site == key.site || s.site == "") {
				sus.seconds = slices.DeleteFunc(sus.seconds, func(o second) bool { return !o.at.After(t.Last) })
			}
		}
	}
	slices.SortFunc(ended, func(a, b Incident) int { return cmp.Compare(a.ID(), b.ID()) })
	maps.DeleteFunc(j.ended, func(_ scope, at time.Time) bool { return now.Sub(at) > relapseCalm })
	if now.Sub(j.tidied) > generation {
		j.tidied = now
		j.forgetSites(now)
	}
	return ended
}

// forgetSites drops what is known of sites without successes, unless an incident explains that.
func (j *Judge) forgetSites(now time.Time) {
	unused := func(s scope, last time.Time) bool {
		return now.Sub(last) > forgetAfter && j.troubleAt(&Place{Frontend: s.frontend, Site: s.site}, false) == nil
	}
	maps.DeleteFunc(j.memory.sites, func(s scope, h *siteHabit) bool { return unused(s, h.last) })
	maps.DeleteFunc(j.gauges, func(s scope, g *gauge) bool { return unused(s, g.lastFine) })
	maps.DeleteFunc(j.trends.all, func(s scope, t *trend) bool { return unused(s, t.population.turned) })
}

// markLoops finds the cells of redirects whose clients mostly come back for the same path at once.
func markLoops(cells []Cell) {
	type visit struct {
		client     netip.Addr
		site, path string
		pathSum    uint32
	}
	visits := map[visit]uint64{}
	for i := range cells {
		if c := &cells[i]; c.Cause == Redirect {
			for _, a := range c.Samples {
				visits[visit{a.Client, c.Site, a.Path, a.pathSum}] += min(a.Weight, 2) // A weight shows no repetition.
			}
		}
	}
	for i := range cells {
		c, looping := &cells[i], 0
		if c.Cause == ToHTTPS {
			c.Cause = Redirect
			continue
		}
		if c.Cause != Redirect {
			continue
		}
		for _, a := range c.Samples {
			if visits[visit{a.Client, c.Site, a.Path, a.pathSum}] >= loopFrom {
				looping++
			}
		}
		if 2*looping > len(c.Samples) {
			c.Cause = RedirectLoop
		}
	}
}

// troubleAt returns the open incident to which a place belongs, or nil.
func (j *Judge) troubleAt(p *Place, slow bool) *trouble {
	return cmp.Or(j.open[scope{frontend: p.Frontend, site: p.Site, slow: slow}], j.open[scope{frontend: p.Frontend, site: p.Frontend, slow: slow}])
}

func (j *Judge) troubled(now time.Time, c *Cell) bool {
	t := cmp.Or(j.troubleAt(&c.Place, false), j.troubleAt(&c.Place, true))
	return t != nil && now.Sub(t.Began) < newNormal
}

// examine makes witnesses of the attempts in a cell that may have failed.
func (j *Judge) examine(now time.Time, c *Cell) {
	r := c.Cause.rule()
	if r.class != Failed && !r.ambiguous() {
		if r.class != Pending {
			j.measure(now, c, tick{fine: c.Count()})
		}
		return
	}
	place, t := new(c.Place), j.troubleAt(&c.Place, false)
	var sum tick
	for i := range c.Samples {
		a := &c.Samples[i]
		if !a.Client.IsValid() { // The kernel also counts forged packets, so probes judge its servers.
			continue
		}
		var plausible bool
		a.Familiar, plausible = j.memory.familiar(now, r.precedent, c, a)
		w := witness{client: a.Client, place: place, cause: c.Cause, path: a.Path, detail: c.Detail, weight: a.Weight}
		w.grade = j.memory.grade(now, r, c, a)
		if j.inherited.covers(&j.memory, c.Cause, c, a) {
			a.Familiar, w.grade = true, r.bestGrade()
		}
		a.proven = w.grade == certain || a.Familiar && c.Cause == RedirectLoop
		doubtful := plausible && w.grade > unproven
		displaces := doubtful && j.trends.addFailure(now, w)
		switch {
		case r.class == Pending && (w.grade == stalled || doubtful):
			sum.waiting += a.Weight
		case w.grade != unfamiliar:
			sum.failed += a.Weight
		case doubtful:
			sum.doubtful += a.Weight
		case r.class != Failed && r.class != Pending: // The errors that a scanner provokes are in no share.
			sum.fine += a.Weight
		}
		if w.grade != unfamiliar {
			j.suspect(now, w)
		}
		if w.grade == stalled {
			j.suspectSlow(now, place, a)
		}
		if t != nil && (displaces || w.grade != unfamiliar) {
			t.note(w)
			j.memory.retain(now, c, a)
			a.Familiar, a.proven = true, true // What an incident counts as failed, the record counts so too.
		}
	}
	j.measure(now, c, sum)
}

// scopesOf returns the scopes of a place: the frontend, the site, its parts, and the server.
func scopesOf(p *Place, slow bool) [5]scope {
	server := p.Server
	if slow { // A scope without a name is not judged.
		server = ""
	}
	return [...]scope{
		wholeServer(server),
		{p.Frontend, "", Total, "", slow},
		{p.Frontend, p.Site, Total, "", slow},
		{p.Frontend, p.Site, ByRoute, p.Route, slow},
		{p.Frontend, p.Site, ByServer, cmp.Or(p.Server, p.Backend), slow},
	}
}

func (j *Judge) suspectSlow(now time.Time, p *Place, a *Attempt) {
	w := witness{client: a.Client, place: p, cause: Slow, path: a.Path, weight: a.Weight, grade: ambiguous}
	if t := j.troubleAt(p, true); t != nil {
		t.note(w)
	}
	j.suspect(now, w)
}

// suspect adds a witness to the scopes of its attempt.
func (j *Judge) suspect(now time.Time, w witness) {
	p, slow := w.place, w.cause == Slow
	places := scopesOf(p, slow)
	scopes := places[:]
	if w.cause != NotFound { // One page may be deleted on purpose.
		scopes = append(scopes, scope{p.Frontend, p.Site, ByPath, w.path, slow})
	}
	for _, s := range scopes {
		sus := j.suspicions[s]
		if sus == nil {
			isFrontend := s.site == "" && s.by == Total
			full := !isFrontend && len(j.suspicions) >= maxSuspicions || s.by == ByPath && j.paths >= maxPathSuspicions
			if full || s.by != Total && s.name == "" {
				continue
			}
			sus = &suspicion{}
			j.suspicions[s] = sus
			if s.by == ByPath {
				j.paths++
			}
		}
		sus.at(now).add(w)
		sus.fresh = true
	}
}

// count adds a cell to the attempts of the scopes that are under suspicion. Refusals and the faults
// of clients are left out, so that a flood of them dilutes no failures.
func (j *Judge) count(now time.Time, c *Cell) {
	r, all := c.Cause.rule(), c.Count()
	weigh := func(a *Attempt) uint64 {
		if class := r.classOf(a.Familiar); class == Refused || class == ClientFault {
			return 0
		}
		return a.Weight
	}
	var judged uint64
	for i := range c.Samples {
		judged += weigh(&c.Samples[i])
	}
	for _, slow := range [...]bool{false, true} {
		if r.class == Pending && (!slow || c.Cause == Connected) {
			continue
		}
		if t := j.troubleAt(&c.Place, slow); t != nil {
			t.pending.Attempts += all
		}
		if judged == 0 {
			continue
		}
		for _, s := range scopesOf(&c.Place, slow) {
			if sus := j.suspicions[s]; sus != nil {
				sec := sus.at(now)
				sec.attempts += judged
				if c.Cause == None {
					sec.served += judged
				}
			}
		}
		for i := 0; i < len(c.Samples) && j.paths > 0; i++ {
			a := &c.Samples[i]
			if sus := j.suspicions[scope{c.Frontend, c.Site, ByPath, a.Path, slow}]; sus != nil {
				sus.at(now).attempts += weigh(a)
			}
		}
	}
}

// decide judges the scopes with new witnesses. Sites come before their frontend, which gets an
// incident only for what no site explains.
func (j *Judge) decide(now time.Time) {
	var due []scope
	for s, sus := range j.suspicions {
		if sus.expire(now) {
			delete(j.suspicions, s)
			if s.by == ByPath {
				j.paths--
			}
		} else if sus.fresh {
			due, sus.fresh = append(due, s), false
		}
	}
	slices.SortFunc(due, compareScopes)
	for _, slow := range [...]bool{false, true} {
		j.decideEach(now, slices.DeleteFunc(slices.Clone(due), func(s scope) bool { return s.slow != slow }))
	}
}

func (j *Judge) decideEach(now time.Time, due []scope) {
	for _, s := range due {
		if s == wholeServer(s.name) {
			j.decideServer(now, s)
			continue
		}
		key, explained := j.incidentKey(s)
		// A site that fails needs no second incident for being slow.
		if explained || j.open[key] == nil && j.open[scope{frontend: key.frontend, site: key.site}] != nil {
			continue
		}
		// What fails before its site is known is compared with the successes of the whole frontend.
		usual := j.memory.sites[scope{frontend: s.frontend, site: s.site}]
		if usual == nil && s.site == s.frontend && s.by == Total {
			continue
		}
		usual = cmp.Or(usual, j.memory.sites[scope{frontend: s.frontend}], &siteHabit{})
		failing := j.open[key] != nil && !j.open[key].convicted[s].IsZero()
		for g := range unfamiliar {
			without := g.leftOut(usual.regulars.count())
			// Scanners try many paths. One path that keeps failing is all that such a site is asked for.
			if g == unproven && s.by == ByPath && !usual.last.IsZero() && now.Sub(usual.last) >= quietLasting &&
				(failing || !usual.askedForSeveral) {
				without = strangersAmong(usual.regulars.count())
			}
			e := j.suspicions[s].evidence(g, now.Add(-windowAge), without)
			// A server that is passed over gets so few requests that one client may send them all.
			if failing && s.by == ByServer && e.served == 0 && usual.last.After(e.first) {
				e = j.suspicions[s].evidence(g, now.Add(-windowAge), 0)
			}
			fails := e.convicts(s, g, failing)
			if !fails && g <= unproven && s.by == Total && j.memory.sites[s] != nil {
				e = j.suspicions[s].evidence(g, usual.last, min(without, 1))
				fails = e.convictsQuiet()
			}
			if fails && e.last.Unix() == now.Unix() {
				j.convict(now, key, s, g, &e)
				break
			}
		}
	}
}

// decideTrends opens or prolongs an incident wherever failures take the place of successes.
func (j *Judge) decideTrends(now time.Time) {
	j.trends.judge(now)
	for _, s := range slices.SortedFunc(maps.Keys(j.trends.active), compareScopes) {
		found := j.trends.active[s]
		if !found.recent[len(found.recent)-1].at.Equal(now) {
			continue
		}
		key, _ := j.incidentKey(s)
		t, isNew := j.ensure(key, found.outage.began)
		if isNew {
			for _, sec := range found.recent {
				for i := 0; i < len(sec.witnesses) && !sec.at.Before(t.Began); i++ {
					t.add(sec.witnesses[i])
				}
			}
			t.Attempts, t.FirstCause = t.Affected+found.outage.served, t.Cause()
			t.waiting = t.FirstCause == Waiting
		}
		t.displacing = true
		t.waiting = t.waiting && t.pending.Causes[string(GaveUp)] == 0
		t.prolong(now, s)
	}
}

func compareScopes(a, b scope) int {
	return cmp.Or(cmp.Compare(b.site, a.site), cmp.Compare(a.by, b.by), cmp.Compare(a.name, b.name))
}

// incidentKey returns the incident for a scope. explained reports that the scope is a frontend
// whose failures are left to one of its sites.
func (j *Judge) incidentKey(s scope) (key scope, explained bool) {
	key = scope{frontend: s.frontend, site: s.site, slow: s.slow}
	if s.site == "" || j.open[key] == nil && len(j.open) >= maxIncidents {
		key.site = s.frontend
	}
	if s.site != "" {
		return key, false
	}
	var sites Shares
	var all, ofFrontend uint64
	for _, sec := range j.suspicions[s].seconds {
		for _, w := range sec.witnesses {
			all += w.weight
			if w.place.Site != s.frontend {
				sites.Add(w.place.Site, w.weight)
			} else {
				ofFrontend += w.weight
			}
		}
	}
	if ofFrontend >= minFailures { // No site can explain these.
		return key, false
	}
	for site := range sites {
		own := scope{frontend: s.frontend, site: site, slow: s.slow}
		explained = explained || j.open[own] != nil || site == sites.Most(all) && j.suspicions[own] != nil
	}
	return key, explained
}

// ensure returns the incident key, which it opens if needed.
func (j *Judge) ensure(key scope, began time.Time) (t *trouble, isNew bool) {
	if t := j.open[key]; t != nil {
		return t, false
	}
	t = &trouble{calm: minCalm, convicted: map[scope]time.Time{}}
	t.Incident = Incident{Frontend: key.frontend, Site: key.site, Slow: key.slow, Began: began, Ongoing: true}
	former := j.inherited.continuedBy(key, began)
	t.Continues, t.Removed = former.ID, j.removedSites(key, began, former.Removed)
	if _, relapse := j.ended[key]; relapse {
		t.calm = relapseCalm
	}
	j.open[key] = t
	return t, true
}

// convict opens or prolongs the incident key, because the scope s fails.
func (j *Judge) convict(now time.Time, key, s scope, g grade, e *evidence) {
	t, isNew := j.ensure(key, e.first)
	// Once the waiting attempts end as failures, they would count twice.
	t.waiting = g == stalled && (isNew || t.waiting)
	if isNew {
		t.begin(j.suspicions[s], j.suspicions[scope{frontend: s.frontend, site: s.site, slow: s.slow}])
	}
	t.prolong(now, s)
	pause := e.last.Sub(e.first) / time.Duration(e.seconds-1)
	t.calm, t.silence = max(t.calm, min(4*pause, maxCalm)), max(t.silence, min(10*pause, quietAge))
}

// Finding is an incident that goes on. An agent sends its JSON to its successor.
type Finding struct {
	Incident
	// FailingServers are those whose own clients fail now, as "backend/server".
	FailingServers []string
	// Shares has at least one. Its site is empty if it is that of the whole frontend.
	Shares []Share
	// Page is the only one that fails, or "".
	Page string

	// It ends after Calm without a failure, or after Silence while its site has no success.
	Calm, Silence time.Duration
	// Carried reports that the previous process has found and stored it. See Carry.
	Carried bool
}

// Findings returns copies of the incidents that go on. Clients are served if all of them are Slow.
func (j *Judge) Findings() (all []Finding) {
	for _, t := range j.open {
		f := Finding{Incident: t.Clone(), Shares: j.sharesOf(t), Page: j.onlyPage(t), Calm: t.calm, Silence: t.silence}
		if !f.Cause().lacksSite() {
			f.Removed = nil
		}
		for s := range t.convicted {
			if s.by == ByServer && t.Servers[s.name] > 0 {
				f.FailingServers = append(f.FailingServers, s.name)
			}
		}
		f.FailingServers = Union(f.FailingServers, nil)
		all = append(all, f)
	}
	for _, c := range j.carried {
		all = append(all, c.Finding)
	}
	slices.SortFunc(all, func(a, b Finding) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID(), b.ID())) })
	return all
}
