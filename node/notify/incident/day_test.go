package incident

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/testkit/need"
)

const (
	minute, hour, wholeDay = 60, 3600, 86400
	// Ten changes a day are watched. The leader judges them more often, but by the same sums.
	changeEvery, watchFor, watchEvery = wholeDay / 10, 2 * minute, 10
	firstChange                       = hour
)

// day is the traffic of a small public site, by the second.
type day struct {
	*rand.Rand
	cells        map[int][]outcome.Cell
	begun, ended map[int][]*request

	deployment int // Two servers are replaced from then on, one after the other.

	// Visitors fail by this cause in this span.
	cause    outcome.Cause
	from, to int
}

// request is one that the sample may keep.
type request struct {
	outcome.Attempt
	cause   outcome.Cause
	sampled uint64 // The number of its record, or 0.
}

func (d *day) stranger() netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(d.Uint32()), byte(d.Uint32()), byte(d.Uint32())})
}

// downAt returns the number of the server that is being replaced, or 0.
func (d *day) downAt(at int) int {
	if since := at - d.deployment; since >= 0 && since < 4*minute && since%(2*minute) < 90 {
		return 1 + since/(2*minute)
	}
	return 0
}

func (d *day) request(at int, client netip.Addr, path string, cause outcome.Cause, took time.Duration) {
	server := 1 + d.IntN(2)
	if server == d.downAt(at) {
		server = 3 - server
	}
	p := outcome.Place{Frontend: "web", Site: "shop", Route: "all", Backend: "app", Server: fmt.Sprint("app/s", server)}
	r := &request{Attempt: outcome.Attempt{Client: client, Path: path, Took: took, Weight: 1}, cause: cause}
	d.cells[at] = append(d.cells[at], outcome.One(p, cause, r.Attempt))
	if cause != outcome.Waiting { // That is only a report about a request.
		began := at - int(took.Seconds())
		d.begun[began] = append(d.begun[began], r)
		d.ended[at] = append(d.ended[at], r)
	}
}

func (d *day) connection(at int, client netip.Addr, site string, cause outcome.Cause) {
	p := outcome.Place{Frontend: "web", Site: site}
	d.cells[at] = append(d.cells[at], outcome.One(p, cause, outcome.Attempt{Client: client, Weight: 1}))
}

// beforeRequest matches the causes by which a connection fails.
var beforeRequest = regexp.MustCompile(`^handshake|certificate|alert|proxy_header|client_malformed|not_ac|no_reply|no_data`)

// fetch makes a valid request, and reports whether it has succeeded.
func (d *day) fetch(at int, client netip.Addr, path string, connects bool) bool {
	broken := at >= d.from && at < d.to
	if broken && beforeRequest.MatchString(string(d.cause)) {
		d.connection(at, client, "web", d.cause)
		return false
	}
	if connects {
		d.connection(at, client, "shop", outcome.Connected)
	}
	switch {
	case broken:
		d.request(at, client, path, d.cause, 5*time.Second)
	case d.IntN(500) == 0:
		d.request(at, client, path, outcome.Status5xx, 20*time.Millisecond)
	case d.IntN(100) == 0:
		d.request(at, client, path, outcome.GaveUp, time.Duration(d.IntN(200))*time.Millisecond)
	default:
		d.request(at, client, path, outcome.None, time.Duration(10+d.IntN(60))*time.Millisecond)
	}
	return !broken
}

// each calls f at random times, on average once in so many seconds.
func (d *day) each(seconds float64, f func(at int, client netip.Addr)) {
	for at := d.ExpFloat64() * seconds; at < wholeDay; at += d.ExpFloat64() * seconds {
		f(int(at), d.stranger())
	}
}

func pick[T any](d *day, all ...T) T { return all[d.IntN(len(all))] }

// visitors adds one in so many seconds at noon, and a tenth of that at midnight.
func (d *day) visitors(seconds float64) {
	d.each(seconds, func(at int, c netip.Addr) {
		if d.Float64() > 0.55-0.45*math.Cos(2*math.Pi*float64(at)/wholeDay) || !d.fetch(at, c, "/", true) {
			return
		}
		d.fetch(at, c, "/assets/*", false)
		d.request(at, c, "/favicon.ico", outcome.NotFound, time.Millisecond)
		for range d.IntN(5) {
			at += 1 + d.IntN(20)
			d.fetch(at, c, pick(d, "/cart", "/search", "/products/*"), false)
		}
		if d.IntN(10) == 0 && d.fetch(at, c, "/poll", false) { // Only the first poll returns at once.
			for end := at + d.IntN(5*minute); at < end && (at+30 < d.from || at > d.to); at += 30 {
				d.request(at+4, c, "/poll", outcome.Waiting, outcome.WaitingAfter)
				d.request(at+30, c, "/poll", pick(d, outcome.None, outcome.GaveUp), 30*time.Second)
			}
		}
	})
}

func (d *day) noise() {
	probe := func(at int, c netip.Addr) {
		cause := pick(d, "handshake_failed", "handshake_closed", "client_alert", "no_certificate", "client_malformed", outcome.NotAccepted)
		d.connection(at, c, pick(d, "web", "web", "shop"), cause)
	}
	d.each(2*minute, probe)
	d.each(2*hour, func(at int, _ netip.Addr) { // One scan comes from many addresses.
		for range 5 + d.IntN(15) {
			c := d.stranger()
			d.fetch(at+d.IntN(10), c, "/", true)
			probe(at+10+d.IntN(30), c)
		}
	})
	d.each(4*hour, func(at int, c netip.Addr) { // A TLS grader.
		d.fetch(at, c, "/", true)
		for i := range 300 {
			probe(at+i/2, c)
		}
	})
	d.each(hour, func(at int, c netip.Addr) { // A search for weaknesses.
		d.fetch(at, c, "/", true)
		for i := range d.IntN(200) {
			cause := pick(d, outcome.NotFound, outcome.NotFound, outcome.Status4xx, outcome.Status5xx)
			d.request(at+i/4, c, pick(d, "/.env", "/cgi-bin/*", "/wp-login.php", "/search"), cause, time.Millisecond)
		}
	})
	d.each(4*hour, func(at int, c netip.Addr) { // A crawler, which stops abruptly.
		for i := range d.IntN(10 * minute) {
			d.fetch(at+i, c, "/products/*", i == 0)
		}
	})
	for range d.IntN(4) { // Monitors that close with a reset.
		c := d.stranger()
		for at := d.IntN(minute); at < wholeDay; at += minute {
			d.connection(at, c, "web", outcome.NotAccepted)
		}
	}
	for i := range 6 { // Each replaced server cuts off what it is working on.
		d.request(d.deployment+i%2*2*minute-1, d.stranger(), "/", "server_closed", time.Millisecond)
	}
}

func (d *day) status(at int, findings []outcome.Finding) *document.Status {
	r := &document.NodeReport{}
	for _, f := range findings {
		if !f.Slow {
			site := document.FailingSite{Incident: f.ID(), Where: f.Where(), Explanation: f.Explanation()}
			for _, root := range f.Roots() {
				site.Roots = append(site.Roots, string(root))
			}
			r.Failing = append(r.Failing, site)
		}
	}
	s := &document.Status{Nodes: []document.NodeStatus{{Name: "lb1", Report: r}}}
	if n := d.downAt(at); n != 0 {
		serverDown(s, "app", fmt.Sprint("192.0.2.", n, ":80"))
	}
	s.Problems = problems.List(s, nil)
	return s
}

// result is what has come of a span of a day.
type result struct {
	messages []string
	verdicts map[document.WatchVerdict][]string // The last one of each watched change.
	failed   map[outcome.Cause]uint64           // What `skein top --by cause` counts as failed.
}

// play runs a node through a span, in virtual time. That begins at midnight.
func (d *day) play(t *testing.T, from, to int) result {
	got := result{verdicts: map[document.WatchVerdict][]string{}, failed: map[outcome.Cause]uint64{}}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		time.Sleep(time.Duration(from) * time.Second)
		var cells []outcome.Cell
		n := newNode(t, func() (due []outcome.Cell) {
			due, cells = cells, nil
			return due
		})
		for at := from; at < to; at++ {
			sinceChange := (at + changeEvery - firstChange) % changeEvery
			nearChange := sinceChange <= watchFor || sinceChange >= changeEvery-minute
			if len(d.cells[at])+len(d.begun[at]) == 0 && at%10 != 0 && !nearChange {
				continue
			}
			time.Sleep(time.Until(began.Add(time.Duration(at) * time.Second)))
			if sinceChange == 0 {
				n.apply()
			}
			for _, r := range d.begun[at] {
				n.begin(r)
			}
			for _, r := range d.ended[at] {
				n.finish(r)
			}
			cells = slices.Clone(d.cells[at])
			n.monitor.Step()
			for _, c := range d.cells[at] { // The judge has completed their samples.
				if sum := c.Sum(); sum.Failures() > 0 {
					got.failed[c.Cause] += sum.Failures()
				}
			}
			now := time.Now().UTC()
			for _, e := range n.reporter.Report(now, nil, d.status(at, n.monitor.Findings().Get()), []string{"chat"}).Unstored() {
				got.messages = append(got.messages, now.Format(time.TimeOnly)+" "+e.What+": "+e.Why)
			}
			if n.change == nil || sinceChange%watchEvery != 0 {
				continue
			}
			if w := n.watch(); w.Verdict == document.WatchBad || sinceChange == watchFor {
				got.verdicts[w.Verdict] = append(got.verdicts[w.Verdict], now.Format(time.TimeOnly)+" "+w.Summary)
				n.change = nil
			}
		}
	})
	return got
}

func newDay(seed int) *day {
	d := &day{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), cells: map[int][]outcome.Cell{}}
	d.begun, d.ended = map[int][]*request{}, map[int][]*request{}
	d.deployment = 8*hour + d.IntN(2*hour)
	return d
}

func seeds(quick, long int) int {
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		return long
	}
	return quick
}

func TestAHarmlessDayHasNoMessageAndNoUndo(t *testing.T) {
	need.FullRun(t)
	for seed := range seeds(6, 200) {
		d := newDay(seed)
		d.visitors([]float64{10, 30, 60}[seed%3])
		d.noise()
		got := d.play(t, 0, wholeDay)
		if undone := got.verdicts[document.WatchBad]; len(got.messages)+len(undone) > 0 {
			t.Errorf("seed %d: %q, undone %q", seed, got.messages, undone)
		}
		if len(got.verdicts[document.WatchGood]) == 0 {
			t.Errorf("seed %d: no change was judged: %q", seed, got.verdicts)
		}
		// Only errors of the servers are failures, and none of the noise.
		delete(got.failed, outcome.Status5xx)
		delete(got.failed, "server_closed")
		if len(got.failed) > 0 {
			t.Errorf("seed %d: top counts these as failed: %v", seed, got.failed)
		}
	}
}

// The harmless days would prove nothing if their watch could undo nothing.
func TestAHarmfulChangeOfADayIsUndone(t *testing.T) {
	const noon = firstChange + 5*changeEvery
	for seed, cause := range []outcome.Cause{outcome.Status5xx, outcome.Status4xx, outcome.NotFound, outcome.GaveUp} {
		d := newDay(seed)
		d.cause, d.from, d.to = cause, noon, noon+watchFor
		d.visitors(10)
		d.noise()
		if got := d.play(t, noon-hour, d.to+1); len(got.verdicts[document.WatchBad]) != 1 {
			t.Errorf("%s: got %q, want an undo", cause, got.verdicts)
		}
	}
}

// The causes are the rows of the manual that can count as failed.
func TestAnOutageHasTwoMessages(t *testing.T) {
	need.FullRun(t)
	page, err := os.ReadFile("../../../docs/reference/causes.md")
	var rows [][]string
	for table := range strings.SplitSeq(string(page), "\n\n") {
		if strings.HasPrefix(table, "| Cause | Outcome | Failed if |") || strings.HasPrefix(table, "| Failed |") {
			rows = append(rows, regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(table, -1)...)
		}
	}
	if err != nil || len(rows) < 40 {
		t.Fatalf("%d causes, %v", len(rows), err)
	}
	days, named := len(rows)*seeds(1, 5), 0
	for seed := range days {
		d := newDay(seed)
		d.cause, d.from, d.to = outcome.Cause(rows[seed%len(rows)][1]), 12*hour, 12*hour+20*minute
		d.visitors(15)
		d.noise()
		got := d.play(t, d.from-hour, d.to+hour).messages
		if len(got) != 2 || got[0] < "12:00" || got[1] < "12:20" {
			t.Errorf("seed %d, %s: %q", seed, d.cause, got)
		} else if strings.Contains(got[0], d.cause.Text()) {
			named++
		}
	}
	// At first, a scanner can have more failures than the few visitors have.
	if 100*named < 95*days {
		t.Errorf("only %d of %d first messages name the cause", named, days)
	}
}
