// Package outages draws outages, and judges a status by what the clients got.
//
// A test plays a Story, in virtual time or on real nodes, and records every request. The rules need
// no expected text.
package outages

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

// Kind is what a fault does.
type Kind string

// The kinds of faults. The last two are faults of the active node, which the test has to play.
const (
	None        Kind = ""
	BrokenPage  Kind = "broken page"
	SomeErrors  Kind = "some errors"
	OnlyErrors  Kind = "only errors"
	Hang        Kind = "hang"
	DeadMachine Kind = "dead machine"
	PortTaken   Kind = "port taken"
	SickHost    Kind = "sick host"
)

// OfServers returns the kinds that need nothing but the servers.
func OfServers() []Kind { return []Kind{BrokenPage, SomeErrors, OnlyErrors, Hang, DeadMachine} }

// Page is the one that BrokenPage breaks.
const Page = "/export"

// Fault lasts from a second of the story to its end.
type Fault struct {
	Kind  Kind
	At    int
	Sites []int // by index; a dead machine is always the first
}

// Site has a port of its own on each of its machines.
type Site struct {
	Name     string
	Port     int
	Machines []string
	Rate     float64 // of requests in a second

	// Broken pages and errors are evenly spaced, so the true share does not depend on a window.
	pageEvery, errorEvery int

	asked, failed, recorded int
}

// Story is a configuration, its traffic and its faults. Any goroutine may call its methods.
type Story struct {
	Sites    []*Site
	Machines []string
	Faults   []Fault
	ReloadAt int // This reload only adds an unused site.

	mu sync.Mutex // It guards the counts of the sites.
}

// Draw returns a story whose first fault begins at the second start. A second one may follow within
// twice that time.
func Draw(r *rand.Rand, machines []string, rates []float64, kinds []Kind, start int) *Story {
	s := &Story{Machines: machines, ReloadAt: start - r.IntN(5)}
	label := r.IntN(1e6)
	for i := range []int{1, 2, 3, 5, 12}[r.IntN(5)] {
		s.Sites = append(s.Sites, &Site{
			Name: fmt.Sprintf("site%d.s%d.test", i, label), Port: 8100 + i, Rate: rates[r.IntN(len(rates))],
			Machines:  [][]string{machines[:1], machines[1:], machines}[r.IntN(3)],
			pageEvery: []int{3, 5, 11}[r.IntN(3)], errorEvery: []int{2, 4, 7}[r.IntN(3)],
		})
	}
	for _, at := range []int{start, start + r.IntN(2*start)}[:1+r.IntN(2)] {
		count := []int{1, 1 + r.IntN(len(s.Sites)), len(s.Sites)}[r.IntN(3)]
		s.Faults = append(s.Faults, Fault{kinds[r.IntN(len(kinds))], at, r.Perm(len(s.Sites))[:count]})
	}
	return s
}

// String returns what is needed to understand a failure.
func (s *Story) String() string {
	text := fmt.Sprintf("faults %v, reload at %d", s.Faults, s.ReloadAt)
	for _, site := range s.Sites {
		text += fmt.Sprintf("\n  %+v", *site)
	}
	return text
}

// Config returns the sites as they are at a second.
func (s *Story) Config(second int) string {
	var text strings.Builder
	for _, site := range s.Sites {
		fmt.Fprintf(&text, "site \"http://%s\" {\ntimeouts { response = \"2s\" }\nservers = [", site.Name)
		for _, machine := range site.Machines {
			fmt.Fprintf(&text, "\"%s:%d\",", machine, site.Port)
		}
		text.WriteString("]\n}\n")
	}
	if second >= s.ReloadAt {
		text.WriteString("site \"http://unused.test\" { redirect = \"https://example.com\" }\n")
	}
	return text.String()
}

// LastFault returns the second from which nothing changes.
func (s *Story) LastFault() int { return s.Faults[len(s.Faults)-1].At }

// Has reports whether a fault of a kind has begun by a second.
func (s *Story) Has(kind Kind, second int) bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == kind && f.At <= second })
}

func (s *Story) hits(kind Kind, site, second int) bool {
	if kind == DeadMachine {
		return s.Has(kind, second) && slices.Equal(s.Sites[site].Machines, s.Machines[:1])
	}
	return slices.ContainsFunc(s.Faults, func(f Fault) bool {
		return f.Kind == kind && f.At <= second && (kind == PortTaken || slices.Contains(f.Sites, site))
	})
}

// Total returns the fault that fails all requests of a site at a second, or None.
func (s *Story) Total(site, second int) Kind {
	for _, kind := range []Kind{PortTaken, DeadMachine, Hang, OnlyErrors} {
		if s.hits(kind, site, second) {
			return kind
		}
	}
	return None
}

// Next returns the path of a site's next request, and the fault that it meets.
func (s *Story) Next(index, second int) (path string, meets Kind) {
	s.mu.Lock()
	defer s.mu.Unlock()
	site := s.Sites[index]
	site.asked++
	path = "/"
	if site.asked%site.pageEvery == 0 {
		path = Page
	}
	switch total := s.Total(index, second); {
	case total != None:
		return path, total
	case path == Page && s.hits(BrokenPage, index, second):
		return path, BrokenPage
	case site.asked%site.errorEvery == 0 && s.hits(SomeErrors, index, second):
		return path, SomeErrors
	}
	return path, None
}

// Record notes what a client has got. The test calls it once the faults have taken their course.
func (s *Story) Record(site int, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Sites[site].recorded++
	if failed {
		s.Sites[site].failed++
	}
}
