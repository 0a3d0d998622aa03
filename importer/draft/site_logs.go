package draft

import (
	"cmp"
	"slices"
	"strings"
)

// This file writes the logs of nginx's servers and locations. A route cannot have a log, so its site
// gets one, with a condition for the requests of that route.

// Logging has the logs that a route has in the place of those of the draft. It may have none.
type Logging struct{ Logs []*Block }

// ownLogs returns the logs that the routes of a frontend or site name, each once.
func ownLogs(b *Block) (all []*Block) {
	for _, r := range clientRoutes(b) {
		for _, log := range logsOf(r, nil) {
			if !slices.Contains(all, log) {
				all = append(all, log)
			}
		}
	}
	return all
}

// clientRoutes returns the routes of b that come from a location which clients can reach.
func clientRoutes(b *Block) []*Block {
	return except(routeBlocks(b.Items), func(r *Block) bool { return r.route == nil || r.Name == refuseTrace || r.Has("internal") })
}

// logsOf returns the logs of a route, which are main unless it has its own.
func logsOf(r *Block, main []*Block) []*Block {
	if own := r.route.change.Logging; own != nil {
		return except(own.Logs, func(log *Block) bool { return log.closed })
	}
	return main
}

// checkSiteLogs leaves out each log of a site that skein refuses. The text that is repaired has no
// sites yet.
func (d *Draft) checkSiteLogs(check Check) {
	named := textOf(except(d.written, func(b *Block) bool { return b.Kind != "list" && (b.Kind != "map" || b.mapped != nil) }))
	for _, b := range d.written {
		for _, log := range ownLogs(b) {
			text := log.Text()
			for _, r := range check.Refusals(text + named) {
				if r.Line <= strings.Count(text, "\n") {
					log.closed = true
					d.Notes.Add(Note{Place: log.Place, Kind: Decide, What: "access_log", Why: "skein refuses this log: " + r.Why, Way: r.Way})
				}
			}
		}
	}
}

// logItems returns the settings that give each route of b its logs.
func (s *splitter) logItems(b *Block) (items []Item) {
	own := ownLogs(b)
	if own == nil {
		return s.unlogged(b)
	}
	own = except(own, func(log *Block) bool { return slices.Contains(s.logs, log) })
	requestsOf := func(log *Block) Cond {
		return s.requests(b, Always, func(r *Block) bool { return slices.Contains(logsOf(r, s.logs), log) })
	}
	add := func(log *Block, name string) {
		if when := requestsOf(log); when.IsNever() { // The language has no `false`.
			log = &Block{Kind: "log", Above: []string{"This site writes nothing to this log."}, Items: log.itemsOf("to")}
			log.Set("when", `frontend == ""`)
		} else {
			log = onlyFor(log, when)
		}
		log.Name = name
		items = append(items, Item{Block: log})
	}
	// A site can only replace a main log, by one with the same name.
	for _, main := range s.logs {
		if when := requestsOf(main); when.IsNever() && len(own) > 0 {
			add(own[0], main.Name)
			own = own[1:]
		} else if !when.IsAlways() {
			add(main, main.Name)
		}
	}
	names := namesOf(s.logs)
	for _, log := range own {
		add(log, Unique(cmp.Or(log.Name, "access"), names))
	}
	return items
}

// unlogged returns what keeps the requests of some routes of b out of all logs.
func (s *splitter) unlogged(b *Block) []Item {
	when := s.requests(b, Never, func(r *Block) bool { return len(s.logs) > 0 && len(logsOf(r, s.logs)) == 0 })
	off := Item{Word: "log", Value: "false"}
	switch {
	case when.IsNever():
		return nil
	case when.IsAlways():
		return []Item{off}
	}
	return []Item{{Block: &Block{Kind: "rule", Name: "unlogged", Items: []Item{{Word: "when", Value: when.String()}, off}}}}
}

// maxLogTests keeps a condition well below the language's limit.
const maxLogTests = 100

// requests returns the condition for the requests that the chosen routes of b get, which excludes
// those that earlier routes take. If that is too long, it notes that and returns otherwise.
func (s *splitter) requests(b *Block, otherwise Cond, chosen func(route *Block) bool) Cond {
	when := Never
	if b.Has("backend") && chosen(&Block{route: &route{}}) {
		when = Always
	}
	for _, r := range slices.Backward(clientRoutes(b)) {
		own := r.route.when
		if !r.Has("host") {
			_, own = own.pick("host")
		}
		if chosen(r) {
			when = Or(own, when)
		} else if slices.ContainsFunc(when.Alternatives(), func(c Cond) bool { return !own.isApartFrom(c) }) {
			when = And(Not(own), when)
		}
		if text := when.String(); strings.Count(text, " && ")+strings.Count(text, " || ") > maxLogTests {
			s.notes.Add(Note{Place: r.Place, Kind: Changed, What: "access_log", Why: "its site has too many routes, so a log gets the requests of all",
				Way: "write `when` in the `log` block"})
			return otherwise
		}
	}
	return when
}
