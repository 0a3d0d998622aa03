// Package monitor runs the count, the judge and the record of one node.
//
// It has the clock and the goroutines that package outcome lacks, and decides nothing. The one
// rule: judging never waits for the disk.
package monitor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/record"
	"github.com/skeinlb/skein/internal/watch"
)

// Options are the inputs of a Monitor.
type Options struct {
	// Collect returns the attempts since its last call.
	Collect func() []outcome.Cell
	// Notes returns the events of the cluster in a span. It may be nil.
	Notes func(from, to time.Time) []outcome.Note
	// Servers returns Incident.Addresses. It may be nil.
	Servers func(*outcome.Incident) []string
	// Revision returns the number of the revision that runs. It may be nil.
	Revision func() uint64
	// Usable reports whether a backend could serve a new client. Only shifts need it.
	Usable func(backend string) bool

	// Carried has the findings of the process that this one replaces in an upgrade.
	Carried []outcome.Finding

	Dir       string // Of the record. If it is empty, there is none.
	Off       bool   // The record in Dir is deleted, and none is kept.
	Addresses bool   // Those of clients are kept.
}

// Monitor knows what the clients of one node get. Any goroutine may call its methods.
type Monitor struct {
	// Immutable.
	opts Options
	disk *disk

	findings watch.Value[[]outcome.Finding]
	stepping sync.Mutex // It is held for a whole step, which waits for the loops.

	mu sync.Mutex
	// mu guards the following.
	judge   *outcome.Judge
	surges  outcome.Surges
	sites   map[outcome.Place]*[outcome.NumClasses]uint64 // Since the start, by frontend and site.
	recent  recent
	change  change
	shifts  shifts
	stepped time.Time

	unsaved *outcome.Summary   // It belongs to the period of stepped.
	entries [2][]*record.Entry // Those of that period, and of the one before.
	began   [2]time.Time       // When these two began.
}

// New returns a Monitor that does nothing yet.
func New(o Options) *Monitor {
	now := time.Now()
	m := &Monitor{
		opts: o, disk: newDisk(o), judge: outcome.NewJudge(), unsaved: outcome.NewSummary(),
		sites: map[outcome.Place]*[outcome.NumClasses]uint64{}, stepped: now, began: [2]time.Time{now, now},
	}
	m.surges.ClientsMoved(now) // They were those of the previous process.
	m.judge.Carry(now, o.Carried)
	if len(o.Carried) > 0 {
		m.findings.Set(m.judge.Findings())
	}
	return m
}

// Run judges once a second and keeps the record, until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	stop := m.disk.start()
	defer stop()
	m.disk.offer(m.inheritStored)
	var poll watch.Timer
	for watch.Next(ctx, poll.Again(time.Second)) {
		m.Step()
	}
	m.Step()
	m.mu.Lock()
	defer m.mu.Unlock()
	// The stop comes first, so that a slow disk does not make it look like a crash.
	m.disk.offer(func(s *record.Store) error { return s.End(time.Now()) })
	m.save()
	m.saveFindings()
}

// Inherit takes an incident that another agent had at the given time.
func (m *Monitor) Inherit(seen time.Time, s outcome.Signature) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.judge.Inherit(seen, s)
}

// ClientsMoved notes that this node takes over the clients of another one.
func (m *Monitor) ClientsMoved() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.surges.ClientsMoved(time.Now())
}

// inheritStored takes the incidents of the previous agents. The judge drops the old ones.
func (m *Monitor) inheritStored(s *record.Store) error {
	all, _ := s.Incidents() // The readable ones are of use, and queries report the others.
	for i := range all {
		if in := &all[i]; !in.Slow {
			m.Inherit(in.Last, in.Signature())
		}
	}
	return nil
}

// Step takes the newest attempts now, without waiting for the next second.
func (m *Monitor) Step() {
	m.stepping.Lock()
	defer m.stepping.Unlock()
	cells := m.opts.Collect()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if m.opts.Revision != nil {
		m.judge.SetRevision(now, m.opts.Revision())
	}
	ended := m.judge.Step(now, cells)
	for i := range ended {
		ended[i] = m.withContext(ended[i])
	}
	m.disk.saveIncidents(ended)
	cells = slices.DeleteFunc(cells, func(c outcome.Cell) bool { return c.Cause == outcome.Connected })
	m.surges.Step(now, cells)
	if all := m.judge.Findings(); len(all)+len(m.findings.Get()) > 0 {
		m.findings.Set(all)
	}
	m.unsaved.Add(cells, m.opts.Addresses)
	m.change.add(now, cells)
	m.shifts.add(now, cells, m.opts.Usable)
	frontends := outcome.Table{}
	for i := range cells {
		c := &cells[i]
		sum, site := c.Sum(), outcome.Place{Frontend: c.Frontend, Site: c.Site}
		if m.sites[site] == nil {
			m.sites[site] = new([outcome.NumClasses]uint64)
		}
		for class, n := range sum.Counts {
			m.sites[site][class] += n
		}
		if sum.Counts[outcome.Served] == 0 { // After a move, only the served clients count.
			sum.Clients = outcome.Distinct{}
		}
		if c.Cause == outcome.Internal { // Every node has the same bug, so a move is not to blame.
			continue
		}
		frontends.Row(outcome.Key{Name: c.Frontend}).Merge(&sum)
	}
	m.recent.add(m.stepped, now, frontends)
	if !now.Truncate(record.Period).Equal(m.stepped.Truncate(record.Period)) {
		m.save()
		m.saveFindings()
		m.entries, m.began = [2][]*record.Entry{1: m.entries[0]}, [2]time.Time{now, m.began[0]}
		m.disk.endPeriod(now, len(m.entries[1]) > 0)
	}
	m.stepped = now
}

// save passes the unsaved attempts to the record. The caller holds m.mu.
func (m *Monitor) save() {
	if len(m.unsaved[outcome.Total]) == 0 {
		return
	}
	e := record.NewEntry(m.stepped, m.unsaved)
	m.entries[0], m.unsaved = append(m.entries[0], e), outcome.NewSummary()
	m.disk.saveEntry(e)
}

func (m *Monitor) saveFindings() {
	var all []outcome.Incident
	for _, f := range m.findings.Get() {
		if !f.Carried {
			all = append(all, m.withContext(f.Incident))
		}
	}
	m.disk.saveIncidents(all)
}

// withContext adds what else has happened around an incident. The caller holds m.mu.
func (m *Monitor) withContext(in outcome.Incident) outcome.Incident {
	in.Surges = m.surges.Around(&in)
	in.ForgetClients(time.Now().Add(-m.disk.keepAddresses))
	if m.opts.Servers != nil {
		in.Addresses = m.opts.Servers(&in)
	}
	if m.opts.Notes != nil {
		in.Notes = outcome.NearestNotes(m.opts.Notes(in.Began.Add(-outcome.Lead), time.Now()), in.Began)
	}
	return in
}

// Findings are the incidents that go on. It is set each second while there are any.
func (m *Monitor) Findings() *watch.Value[[]outcome.Finding] { return &m.findings }

// RecordError returns why the record is not written, or nil.
func (m *Monitor) RecordError() error { return m.disk.problem() }

// Sites returns the attempts since the start, by frontend and site.
func (m *Monitor) Sites() map[outcome.Place][outcome.NumClasses]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[outcome.Place][outcome.NumClasses]uint64, len(m.sites))
	for site, counts := range m.sites {
		all[site] = *counts
	}
	return all
}

// Changed notes that another configuration comes into force, which has these frontends and sites.
func (m *Monitor) Changed(sites map[outcome.Place]bool) {
	m.Step()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.sites, func(site outcome.Place, _ *[outcome.NumClasses]uint64) bool { return !sites[site] })
	m.judge.SetSites(sites)
	m.change.begin(m.stepped, m.recent.steadyRates(m.stepped))
}

// Query answers from memory for the last 10 to 20 seconds, and otherwise from the record.
func (m *Monitor) Query(ctx context.Context, q outcome.Query) (outcome.Answer, error) {
	if q.By == outcome.ByClient && !m.opts.Addresses {
		return outcome.Answer{}, errors.New("client addresses are not stored, because of record in its node.hcl")
	}
	m.mu.Lock()
	m.save()
	entries, a := slices.Concat(m.entries[:]...), outcome.Answer{Table: outcome.Table{}, From: m.began[1], To: m.stepped}
	m.mu.Unlock()
	if !q.From.IsZero() {
		return read(ctx, m.disk, func(s *record.Store) (outcome.Answer, error) { return s.Query(q) })
	}
	for _, e := range entries {
		if err := e.AddTo(a.Table, q); err != nil {
			return a, err
		}
	}
	return a, nil
}

// Incidents returns the stored incidents and those that go on. With an error, it returns a part.
func (m *Monitor) Incidents(ctx context.Context) ([]outcome.Incident, error) {
	findings := m.findings.Get()
	all, err := read(ctx, m.disk, (*record.Store).Incidents)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range findings {
		all = slices.DeleteFunc(all, func(in outcome.Incident) bool { return in.ID() == f.ID() && in.Began.Equal(f.Began) })
		all = append(all, m.withContext(f.Clone()))
	}
	return all, err
}

// Gaps returns the gaps of the record.
func (m *Monitor) Gaps(ctx context.Context) ([]outcome.Gap, error) {
	return read(ctx, m.disk, func(s *record.Store) ([]outcome.Gap, error) { return s.Gaps(), nil })
}

// Absence returns the gap before the start of this agent, or a zero Gap.
func (m *Monitor) Absence() outcome.Gap { return m.disk.absence.Get() }
