package draft

import (
	"cmp"
	"slices"
	"strings"
)

// This file keeps the promise that the result loads. The readers do not know every rule of the
// language, so its parser judges the text. A refused setting is left out if nobody gains access by
// that. Otherwise its route is closed, or its block is left out. What names such a block is refused
// in the next round, and closed in its turn. Each step makes the text smaller or closes something
// for good, so the rounds end.

// Check is how Write finds out what skein refuses, and where it came from.
type Check struct {
	Refusals func(text string) []Refusal
	Source   string                     // This file is named for a block without a place.
	Lines    func(file string) []string // of an original
}

// Refusal is an error in a text.
type Refusal struct {
	Line     int    // 0: the text is too large
	Value    string // It is the part of the line that is refused.
	Why, Way string
}

// optional has, by the kind of a block, the settings without which it admits nobody else.
var optional = map[string][]string{
	"route": strings.Fields("cache compression compression_types compression_minimum page server_cookies bandwidth priority response_headers"),
	"frontend": strings.Fields("cache compression compression_types compression_minimum page server_cookies bandwidth priority response_headers " +
		"timeouts max_connections keepalive_requests max_streams http2 http3 log responses forwarding"),
	"backend": strings.Fields("server servers balance hash sticky check agent timeouts retries queue outlier slow_start on_down backups " +
		"reuse_connections rewrite_redirects buffer_requests buffer_responses abort_on_close"),
	"server":           {"weight", "max_connections", "check_address", "cookie"},
	"servers":          {"weight", "max_connections", "check_address", "size"},
	"response_headers": {"remove", "replace", "set", "add", "not_on_errors"},
	"timeouts":         strings.Fields("headers client idle handshake connect response server tunnel server_idle"),
	"defaults":         {"timeouts", "page"},
	"log":              {"headers", "response_headers", "fields", "facility", "tag", "format", "when"},
	"haproxy":          {"socket", "map", "list", "frontends", "backends", "servers", "disabled"},
}

var (
	conditionWords = []string{"host", "path", "method", "when"}
	listenerWords  = []string{"bind", "vip", "http", "https", "certificates"}
)

// step is a block on the way to a line, and the index of its item with that line. That is -1 for the
// block's own first line.
type step struct {
	*Block
	item int
}

// whole returns the step that stands for all of the block.
func (s step) whole() step { return step{s.Block, -1} }

func (s step) word() string {
	if s.item < 0 {
		return ""
	} else if inner := s.Items[s.item].Block; inner != nil {
		return inner.Kind
	}
	return s.Items[s.item].Word
}

// spot is what a line of the text belongs to.
type spot struct {
	path []step // from the outermost block
	line int    // within a value of several lines
}

// layout is a text with one setting in a line and no comments, and the spot of each line.
type layout struct {
	lines []string
	spots []spot
}

func (l *layout) add(b *Block, around []step) {
	put := func(text string, item int) {
		path := append(slices.Clip(around), step{b, item})
		for n, line := range strings.Split(text, "\n") {
			l.lines, l.spots = append(l.lines, line), append(l.spots, spot{path, n})
		}
	}
	put(b.title()+" {", -1)
	for n, i := range b.Items {
		if i.Block != nil {
			l.add(i.Block, append(slices.Clip(around), step{b, n}))
		} else if i.Word != "" {
			put(i.Word+" = "+i.Value, n)
		}
	}
	put("}", -1)
}

func (b *Block) title() string {
	if b.Name == "" {
		return b.Kind
	}
	return b.Kind + " " + Quote(b.Name)
}

// Each round of a repair parses the whole text, and some errors show only one at a time. A repair
// gives up once it has exceeded both of these.
const (
	mostRounds      = 100
	mostBytesParsed = 8 << 20
)

// repair changes the written blocks until check refuses nothing.
func (d *Draft) repair(check Check) {
	for round, parsed := 0, 0; len(d.written) > 0; round++ {
		var l layout
		for _, b := range d.written {
			l.add(b, nil)
		}
		text := strings.Join(l.lines, "\n") + "\n"
		found := check.Refusals(text)
		if len(found) == 0 {
			return
		}
		at := func(r Refusal) int {
			if r.Line == 0 {
				return l.largest()
			}
			return min(r.Line, len(l.lines)) - 1
		}
		if round == 0 {
			unshareItems(d.written)
		}
		if parsed += len(text); round >= mostRounds && parsed > mostBytesParsed {
			r := found[0]
			d.Budget.Refuse(check.origin(l.spots[at(r)], r.Value), r.Why+"; there are too many such errors to list them, so correct or delete these lines first")
			return
		}
		// An error about a whole block may only follow from one within it, so the deepest come first.
		// A block that was changed is judged again before anything else is done to it.
		depth := func(r Refusal) int {
			path := l.spots[at(r)].path
			return 2*len(path) + min(path[len(path)-1].item, 0)
		}
		slices.SortStableFunc(found, func(a, b Refusal) int { return depth(b) - depth(a) })
		changed, names, entries := map[step]bool{}, refusedNames{}, refusedEntries{}
		isChanged := func(s step) bool { return changed[s] || changed[s.whole()] }
		for _, r := range found {
			s := l.spots[at(r)]
			if depth(r) < depth(found[0]) || slices.ContainsFunc(s.path, isChanged) {
				continue
			}
			where := check.origin(s, r.Value)
			what := strings.TrimSuffix(l.lines[at(r)], " {")
			decide := func(outcome string) {
				d.Notes.Add(Note{Place: where, Kind: Decide, What: shortened(what), Why: r.Why + "; until you decide, " + outcome, Way: r.Way})
			}
			if names.add(s, r) {
				decide("this name is left out")
				continue
			}
			if names[s.path[len(s.path)-1].Block] != nil {
				continue
			}
			if b, outcome := keepAsOriginal(s, r); b != nil {
				changed[step{b, -1}] = true
				d.Notes.Add(Note{Place: where, Kind: Changed, What: shortened(what), Why: r.Why + "; " + outcome})
				continue
			}
			if outcome, isEntry := entries.add(s, r.Value); isEntry {
				decide(outcome)
				continue
			}
			part, outcome := d.withdraw(s)
			changed[part] = true
			decide(outcome)
		}
		names.leaveOut()
		entries.leaveOut()
	}
}

// unshareItems gives each block its own items, so that a repair can change them in place.
func unshareItems(blocks []*Block) {
	for _, b := range blocks {
		b.Items = slices.Clone(b.Items)
		for _, i := range b.Items {
			if i.Block != nil {
				unshareItems([]*Block{i.Block})
			}
		}
	}
}

func shortened(s string) string {
	const most = 200
	if len(s) > most {
		return strings.ToValidUTF8(s[:most], "") + "..."
	}
	return s
}

// largest returns the first line of the longest setting, or of the longest block if no setting
// makes up much of the text.
func (l *layout) largest() int {
	settings, blocks, total := make([]int, len(l.lines)), make([]int, len(l.lines)), 0
	block := 0
	for n, s := range l.spots {
		if s.path[0].Block != l.spots[block].path[0].Block {
			block = n
		}
		settings[n-s.line] += len(l.lines[n])
		blocks[block] += len(l.lines[n])
		total += len(l.lines[n])
	}
	if most := slices.Max(settings); most > total/100 {
		return slices.Index(settings, most)
	}
	return slices.Index(blocks, slices.Max(blocks))
}

// origin returns the line of the original that has a value, or else that of its block.
func (c Check) origin(s spot, value string) Place {
	at := Place{c.Source, 1}
	for _, b := range s.path {
		at = cmp.Or(b.Place, at)
	}
	value = strings.Trim(value, `" `)
	if len(value) < 3 {
		return at
	}
	lines := c.Lines(at.File)
	for n := range lines {
		if n = (n + max(at.Line-1, 0)) % len(lines); strings.Contains(lines[n], value) {
			return Place{at.File, n + 1}
		}
	}
	return at
}

// keepAsOriginal settles the refusal of a route that is a likely mistake, but does what the original
// does. It returns the block that it has changed and what that means, or nil for any other refusal.
func keepAsOriginal(at spot, r Refusal) (*Block, string) {
	const withSlash = `matches(raw_path, "/$")`
	// The check accepts a route that asks for the slash in raw_path. This form holds for every
	// request, so the route keeps its other paths, and spellings such as "/a/." of its own.
	const slashAsSent = `(matches(raw_path, "(?i)([/.]|%2[ef])$") || !matches(path, "/$"))`
	if len(at.path) != 2 || at.path[1].Kind != "route" {
		return nil, ""
	}
	top, route := at.path[0], at.path[1]
	when := slices.IndexFunc(route.Items, func(i Item) bool { return i.Word == "when" })
	switch {
	case strings.Contains(r.Why, " can never match: "):
		top.leaveOut()
		return route.Block, "the original does not reach it either, so it is left out"
	case strings.HasSuffix(r.Way, withSlash) && when >= 0 && !strings.HasSuffix(route.Items[when].Value, slashAsSent):
		condition := route.Items[when].Value
		if strings.Contains(condition, "||") {
			condition = "(" + condition + ")"
		}
		route.Items[when].Value = condition + " && " + slashAsSent
		return route.Block, "the original leaves them open too"
	}
	return nil, ""
}

// withdraw takes the least that is safe out of the text. It returns the block or the item that it
// has changed, and what that means.
func (d *Draft) withdraw(at spot) (step, string) {
	top := at.path[0]
	http := top.Kind == "frontend" && (top.Has("http") || top.Has("https"))
	for _, s := range slices.Backward(at.path) {
		switch word := s.word(); {
		case slices.Contains(optional[s.Kind], word):
			// The blocks beside an optional one, such as other servers, do not depend on it.
			changed := s.whole()
			if s.Items[s.item].Block != nil {
				changed = s
			}
			s.leaveOut()
			return changed, "`" + word + "` is left out"
		case s.ofFiles: // It only changes headers.
			top.leaveOut()
			return top.whole(), s.title() + " is left out"
		case s.Kind == "route" && http && s.close():
			return s.whole(), "the requests of " + s.title() + " get 503"
		case s.Kind == "frontend" && http && word == "backend":
			s.Items[s.item] = Item{Block: closedRoute("undecided-rest")}
			return s.whole(), "the requests that no route takes get 503"
		case s.Kind == "frontend" && http && !slices.Contains(listenerWords, word) && s.close():
			return s.whole(), "all requests of " + s.title() + " get 503"
		case s.Kind == "route" && !http && !top.Has("backend"): // Its clients reach no other backend then.
			top.leaveOut()
			return top.whole(), s.title() + " is left out"
		}
	}
	d.written = slices.DeleteFunc(d.written, func(b *Block) bool { return b == top.Block })
	d.Outro = append(d.Outro, asComment(Item{Block: top.Block}).Above...)
	return top.whole(), top.title() + " is left out"
}

// asComment returns what stays of an item in the text, so that it can be corrected there.
func asComment(i Item) Item {
	const mostLines = 100
	text := i.Block.Text()
	if i.Word != "" {
		text = i.Word + " = " + i.Value
	}
	out := Item{Above: slices.Clone(i.Above)}
	for line := range strings.Lines(text) {
		if len(out.Above) < mostLines {
			out.Above = append(out.Above, shortened(strings.TrimSuffix(line, "\n")))
		}
	}
	return out
}

// leaveOut turns the item into a comment.
func (s step) leaveOut() {
	s.Items[s.item] = asComment(s.Items[s.item])
}

func closedRoute(name string) *Block {
	return route{name: name, when: Matches("path", ".*"), do: Respond{Status: 503}}.block(false)
}

// close makes a route or a frontend respond with 503. A route loses a refused condition, so it
// takes at least the requests that it did. It reports false if the block was closed already.
func (s step) close() bool {
	kept := listenerWords
	if s.Kind == "route" {
		kept = conditionWords
	}
	if s.closed && !slices.Contains(kept, s.word()) {
		return false
	}
	s.sites = nil
	for n, i := range s.Items {
		if n == s.item || !s.closed && !slices.Contains(kept, i.Word) {
			s.Items[n] = asComment(i)
		}
	}
	closed := closedRoute("undecided")
	if s.Kind == "route" && !slices.ContainsFunc(conditionWords, s.Has) {
		s.Items = append(s.Items, closed.Items[0])
	}
	if !s.Has("host") {
		s.hosts = nil
	}
	if s.Kind == "route" {
		closed = closed.Items[1].Block
	}
	if !s.closed {
		s.Add(closed)
	}
	s.closed = true
	return true
}
