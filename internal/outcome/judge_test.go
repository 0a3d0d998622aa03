package outcome

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/golden"
)

var start = time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)

func client(n int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
}

// label is the Label of the tests.
type label struct {
	site, server string
	cause        Cause
}

func (l label) Describe() (Place, Cause, func([]byte) string) {
	p := Place{Frontend: "web", Site: l.site}
	if method, site, ok := strings.Cut(l.site, ":"); ok {
		p.Method, p.Site = method, site
	}
	if l.server != "" {
		p.Route, p.Backend, p.Server = "all", "app", "app/"+l.server
	}
	return p, l.cause, CleanPath
}

func (l label) Coarse() label { return label{site: "web", cause: l.cause} }

// stream is one line of traffic in a transcript.
type stream struct {
	label
	from, to, firstClient, lastClient int
	rate, due                         float64
	path                              string
	took                              time.Duration
}

func parseStream(t *testing.T, line string) *stream {
	s, target := &stream{took: 10 * time.Millisecond}, ""
	if _, err := fmt.Sscanf(line, "%d-%ds %g/s clients %d-%d %s %s", &s.from, &s.to, &s.rate, &s.firstClient, &s.lastClient, &target, &s.cause); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	if rest := strings.Fields(line)[6:]; len(rest) > 0 {
		s.took, _ = time.ParseDuration(rest[0])
	}
	target, s.server, _ = strings.Cut(target, "@")
	s.site, _, _ = strings.Cut(target, "/")
	s.path = target[len(s.site):]
	return s
}

// play returns the beginnings and the ends of the incidents that some traffic causes.
func play(streams []*stream) (log []string) {
	j, random, open := NewJudge(), rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	end := 900
	for _, s := range streams {
		end = max(end, s.to+60)
	}
	for second := range end {
		var cells []Cell
		for _, s := range streams {
			if second < s.from || second >= s.to {
				continue
			}
			cell := Cell{}
			cell.Place, cell.Cause, _ = s.Describe()
			for s.due += s.rate; s.due >= 1; s.due-- {
				a := Attempt{Client: client(s.firstClient + random.IntN(s.lastClient-s.firstClient+1)), Path: s.path, Took: s.took, Weight: 1}
				cell.Samples = append(cell.Samples, a)
				cell.Clients.Add(HashClient(a.Client))
			}
			if len(cell.Samples) > 0 {
				cells = append(cells, cell)
			}
		}
		for _, in := range j.Step(start.Add(time.Duration(second)*time.Second), cells) {
			log = append(log, fmt.Sprintf("> %ds over: %s", second, in.Extent()))
		}
		for _, f := range j.Findings() {
			if !open[f.ID()] {
				open[f.ID()] = true
				log = append(log, fmt.Sprintf("> %ds %s: %s", second, f.Where(), f.Explanation()))
			}
		}
	}
	return log
}

// Each paragraph of the transcript is a day of its own. Lines with ">" are what the Judge finds.
func TestJudge(t *testing.T) {
	const file = "testdata/judge.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var days []string
	for day := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		var lines []string
		var streams []*stream
		for line := range strings.SplitSeq(day, "\n") {
			if line[0] != '>' {
				lines = append(lines, line)
			}
			if line[0] != '>' && line[0] != '#' {
				streams = append(streams, parseStream(t, line))
			}
		}
		found := play(streams)
		if harmless := strings.HasPrefix(day, "# Harmless"); harmless != (len(found) == 0) {
			t.Errorf("%s: found %q", lines[0], found)
		}
		days = append(days, strings.Join(append(lines, found...), "\n"))
	}
	golden.File(t, file, strings.Join(days, "\n\n")+"\n")
}

func TestAThousandFailingSitesMakeFewIncidents(t *testing.T) {
	var streams []*stream
	for i := range 1000 {
		streams = append(streams, parseStream(t, fmt.Sprintf("0-12s 2/s clients 1-500 site%d/@s1 no_server", i)))
	}
	if found := play(streams); len(found) != 2*(maxIncidents+1) {
		t.Errorf("got %d beginnings and ends, want those of %d sites and of the frontend", len(found), maxIncidents)
	}
}

func TestTheManualHasEveryCause(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/causes.md")
	if err != nil {
		t.Fatal(err)
	}
	for cause, r := range rules {
		class := [...]string{"served", "refused", "client's fault", "failed", "counted at its end"}[r.class]
		// An ambiguous cause has its outcome in its row, and any other in the head of its table.
		before, rest, _ := strings.Cut(string(page), fmt.Sprintf("\n| `%s` | ", cause))
		row, _, _ := strings.Cut(rest, "\n")
		table := before[strings.LastIndex(before, "\n\n")+2:]
		right := row == r.text+" |" && strings.HasPrefix(strings.ToLower(table), "| "+class+" |")
		if r.ambiguous() {
			right = strings.HasPrefix(row, class+" | ") && strings.HasSuffix(row, " | "+r.text+" |")
		}
		if !right {
			t.Errorf("%s: the row ends with %q, want %+v", cause, row, r)
		}
	}
}

func TestANetworkThatBeginsToHammerIsNoted(t *testing.T) {
	var s Surges
	for second := range 600 {
		cells := []Cell{One(Place{Site: "shop"}, None, Attempt{Client: client(second << 16), Path: "/", Weight: 4})}
		for i := 0; i < 50 && second >= 400; i++ {
			cells = append(cells, One(Place{Site: "shop"}, None, Attempt{Client: client(256 + i), Path: "/blame", Weight: 1}))
		}
		s.Step(start.Add(time.Duration(second)*time.Second), cells)
	}
	got := s.Around(&Incident{Began: start.Add(410 * time.Second), Last: start.Add(time.Hour)})
	if want := "[10.0.1.0/24 went from 0 to 50 requests a second, most for shop/blame]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestAClientThatBeginsToHammerIsNotedOnce(t *testing.T) {
	var s Surges
	place := Place{Frontend: "web", Site: "shop"}
	for second := range 600 {
		cells := []Cell{One(place, None, Attempt{Client: client(1), Path: "/", Weight: 50})}
		if second >= 403 {
			cells = append(cells, One(place, None, Attempt{Client: client(2), Path: "/search", Weight: 140}))
		}
		s.Step(start.Add(time.Duration(second)*time.Second), cells)
	}
	got := s.Around(&Incident{Began: start.Add(410 * time.Second), Last: start.Add(time.Hour)})
	const want = "[10.0.0.2 went from 0 to 140 requests a second, most for shop/search]"
	if fmt.Sprint(got) != want || got[0].At.Sub(start) != 403*time.Second {
		t.Errorf("got %#v, want %s", got, want)
	}
}

// A node is idle until a failover brings it a steady client, of which it learns two seconds later.
func TestClientsOfAnotherNodeAreNoSurge(t *testing.T) {
	var s Surges
	for second := range 600 {
		var cells []Cell
		for i, from := range []int{403, 500} {
			if second >= from {
				cells = append(cells, One(Place{Site: "shop"}, None, Attempt{Client: client(1 + i), Path: "/", Weight: 12}))
			}
		}
		s.Step(start.Add(time.Duration(second)*time.Second), cells)
		if second == 405 {
			s.ClientsMoved(start.Add(405 * time.Second))
		}
	}
	got := s.Around(&Incident{Began: start.Add(410 * time.Second), Last: start.Add(time.Hour)})
	if want := "[10.0.0.2 went from 0 to 12 requests a second, most for shop/]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want only the later client: %s", got, want)
	}
}

// The second client counts as a surge from second 410, before the node learns what has brought it.
func TestLateNewsOfAMoveWithdrawsOnlyTheSurgesThatItExplains(t *testing.T) {
	var s Surges
	for second := range 412 {
		var cells []Cell
		for i, from := range []int{390, 403} {
			if second >= from {
				cells = append(cells, One(Place{Site: "shop"}, None, Attempt{Client: client(1 + i), Path: "/", Weight: 12}))
			}
		}
		s.Step(start.Add(time.Duration(second)*time.Second), cells)
	}
	in := &Incident{Began: start.Add(410 * time.Second), Last: start.Add(time.Hour)}
	if got := s.Around(in); len(got) != 2 {
		t.Fatalf("before the news: got %v, want both clients", got)
	}
	s.ClientsMoved(start.Add(411 * time.Second))
	if got := s.Around(in); len(got) != 1 || got[0].Client != "10.0.0.1" {
		t.Errorf("got %v, want only the earlier client", got)
	}
}

// The server gets one request a second, so no site has five failures within its window.
func TestAServerThatIsPassedOverMakesOneIncidentAmongManySites(t *testing.T) {
	const sites = 200
	for _, failure := range []string{"status_5xx", "waiting 4s", "gave_up 1s"} {
		var streams []*stream
		for i := range sites {
			streams = append(streams,
				parseStream(t, fmt.Sprintf("0-240s 1/s clients 1-50 site%d/@s1 none", i)),
				parseStream(t, fmt.Sprintf("%d-%ds 1/s clients 1-50 site%d/@s2 %s", 30+i, 31+i, i, failure)))
		}
		found := play(streams)
		var began, ended int
		if len(found) == 2 {
			_, _ = fmt.Sscanf(found[0], "> %ds", &began) // Zero fails below.
			_, _ = fmt.Sscanf(found[1], "> %ds over", &ended)
		}
		if began < 30 || began > 42 || ended < 30+sites || !strings.Contains(found[0], "app/s2") {
			t.Errorf("%s: found %q, want one incident at app/s2 while it fails", failure, found)
		}
	}
}

func TestASlowSiteOutlastsTheFailuresOfItsPage(t *testing.T) {
	var streams []*stream
	for _, line := range []string{
		"0-60s 90/s clients 1-20 shop/search@s1 none", "0-60s 10/s clients 1-20 shop/other@s1 none",
		"60-100s 20/s clients 1-20 shop/search@s1 none 3s", "95-130s 4/s clients 1-20 shop/other@s1 none 3s",
		"100-108s 20/s clients 1-20 shop/search@s1 queue_timeout",
	} {
		streams = append(streams, parseStream(t, line))
	}
	if found := play(streams); len(found) != 4 {
		t.Errorf("got %q, want two incidents", found)
	}
}

func TestRedirectsOfDifferentImagesAreNoLoop(t *testing.T) {
	for images, want := range map[int]Cause{1: RedirectLoop, 6: Redirect} {
		c := NewCounter[label](1)
		for i := range 6 {
			c.Add(label{site: "shop", cause: Redirect}, client(1), fmt.Append(nil, "/img/", 100+i%images), 0)
		}
		cells := c.Drain(nil)
		if markLoops(cells); cells[0].Cause != want {
			t.Errorf("%d images: got %s", images, cells[0].Cause)
		}
	}
}

func TestRedirectsToHTTPSWithoutAProxyAreNoLoop(t *testing.T) {
	c := NewCounter[label](1)
	for range 9 {
		c.Add(label{site: "shop", cause: ToHTTPS}, client(1), []byte("/"), 0)
	}
	cells := c.Drain(nil)
	if markLoops(cells); cells[0].Cause != Redirect {
		t.Errorf("got %s", cells[0].Cause)
	}
}
