package replay

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	counted "github.com/skeinlb/skein/internal/outcome"
)

func TestAWatchFindsLostSessionsAndSparesOneScraper(t *testing.T) {
	each := func(clients int, header string, status int) (all []asked) {
		for i := range clients {
			all = append(all, asked{fmt.Sprint("198.51.100.", i+1), "/", header, status})
		}
		return all
	}
	scraper := slices.Repeat([]asked{{"203.0.113.99", "/", "", 429}}, 30)
	proxied := func(status int) []asked {
		all := each(9, "", status)
		for i, r := range all {
			all[i].client, all[i].header = "192.0.2.200", "X-Forwarded-For: "+r.client
		}
		return append(all, each(9, "", 200)...)
	}
	scanners := each(20, "", 500)
	for i := range scanners {
		scanners[i].path = "/cgi-bin/test"
	}
	const kept = "no increase in errors"
	for _, c := range []struct {
		name          string
		before, after []asked
		want          string
	}{
		{"upgrades get a page", each(9, websocket, 0), each(9, websocket, 200), "100 % failed upgrades"},
		{"upgrades never worked", each(9, websocket, 200), each(9, websocket, 200), kept},
		{"tunnels are cut", each(9, websocket, 0), each(9, websocket, cutTunnel), "100 % aborted sessions"},
		{"tunnels were always cut", each(9, websocket, cutTunnel), each(9, websocket, cutTunnel), kept},
		{"servers fail what was refused", each(40, "", 403), each(40, "", 500), "100 % 5xx"},
		{"servers reject what was refused", each(40, "", 403), each(40, "", 501), kept},
		{"servers reject what was served", each(40, "", 200), each(40, "", 501), "gets 501"},
		{"scanners provoke errors", each(40, "", 200), append(each(40, "", 200), scanners...), kept},
		{"nothing is known from before", nil, each(40, "", 404), "not judged: the sample has no requests"},
		{"tunnels end", each(9, websocket, 0), each(9, websocket, 101), kept},
		{"a scraper and a stray error", each(40, "", 200), slices.Concat(each(40, "", 200), scraper, each(1, "", 500)), kept},
		{"users behind a proxy that has lost its trust", proxied(200), proxied(429), "gets 429"},
		{"a scraper and users", each(40, "", 200), slices.Concat(each(40, "", 200), scraper, each(10, "", 429)), "gets 429"},
	} {
		change, err := NewChange(revision(t, web(`backend = "app"; trusted = "cdn"`)), revision(t, web(`backend = "app"`)), nil)
		if err != nil {
			t.Fatal(err)
		}
		var w document.Watch
		w.Merge(change.Watch(sampleOf(t, slices.Concat(c.before, []asked{nextRevision}, c.after)), counted.Change{}, time.Now(), CountRefusals))
		if !strings.Contains(w.Summary, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, w.Summary, c.want)
		}
	}
}

func TestAWatchSeesTheEditOfAStringMap(t *testing.T) {
	text := `map "t" { values = { a = "%d" } };` + web(`backend = "app"; request_headers { set = { X-Tenant = "${map("t")}" } }`)
	change, err := NewChange(revision(t, fmt.Sprintf(text, 1)), revision(t, fmt.Sprintf(text, 2)), nil)
	if err != nil {
		t.Fatal(err)
	}
	requests := []asked{nextRevision}
	for i := range 40 {
		client := fmt.Sprint("198.51.100.", i+1)
		requests = slices.Concat([]asked{{client, "/", "", 200}}, requests, []asked{{client, "/", "", 500}})
	}
	var w document.Watch
	if w.Merge(change.Watch(sampleOf(t, requests), counted.Change{}, time.Now(), CountRefusals)); !strings.Contains(w.Summary, "100 % 5xx") {
		t.Errorf("got %q", w.Summary)
	}
}

func TestAWatchAcceptsThatCertbotIsAbsent(t *testing.T) {
	for path, want := range map[string]bool{"/.well-known/acme-challenge/*": false, "/new/*": true} {
		route := fmt.Sprintf(`route "r" {; path = %q; backend = "new"; }; backend = "app"`, path)
		after := web(route) + `; backend "new" { servers = "192.0.2.1:8888" }`
		change, err := NewChange(revision(t, web(`backend = "app"`)), revision(t, after), nil)
		if err != nil {
			t.Fatal(err)
		}
		w := change.Watch(nil, counted.Change{Down: map[string]bool{"new": true}}, time.Now(), CountRefusals)
		isDown := func(g document.WatchGroup) bool { return g.Class == document.WatchDown }
		if got := slices.ContainsFunc(w.Groups, isDown); got != want {
			t.Errorf("%s: the backend counts as down: %v, want %v", path, got, want)
		}
	}
}

func TestAStandingWatchCountsTheChecksOfANewBackendThatTakesRequestsOver(t *testing.T) {
	const old = `; backend "b" { servers = "192.0.2.1:80" }`
	for _, c := range []struct {
		path, before string
		want         bool
	}{{"/new/*", "", false}, {"/old/*", "", true}, {"/new/*", old, true}} {
		route := fmt.Sprintf(`route "r" {; path = %q; backend = "b"; }; backend = "app"`, c.path)
		after := web(route) + `; backend "b" { servers = "192.0.2.1:8888" }`
		change, err := NewChange(revision(t, web(`backend = "app"`)+c.before), revision(t, after), nil)
		if err != nil {
			t.Fatal(err)
		}
		requests := sampleOf(t, []asked{{client: "192.0.2.9", path: "/old/a", status: 200}})
		w := change.Watch(requests, counted.Change{Down: map[string]bool{"b": true}}, time.Now(), IgnoreRefusals)
		isDown := func(g document.WatchGroup) bool { return g.Class == document.WatchDown }
		if got := slices.ContainsFunc(w.Groups, isDown); got != c.want {
			t.Errorf("%+v: the backend counts as down: %v", c, got)
		}
	}
}

func TestAStandingWatchIgnoresRequestsThatHadNoRoute(t *testing.T) {
	route := func(host string) string { return web(fmt.Sprintf(`route "r" {; host = %q; backend = "app"; }`, host)) }
	for refusals, want := range map[Refusals]bool{CountRefusals: true, IgnoreRefusals: false} {
		change, err := NewChange(revision(t, route("shop.org")), revision(t, route("wiki.org")), nil)
		if err != nil {
			t.Fatal(err)
		}
		var w document.Watch
		requests := slices.Concat(visitors(404), []asked{nextRevision}, visitors(503))
		w.Merge(change.Watch(sampleOf(t, requests), counted.Change{}, time.Now(), refusals))
		if got := w.Verdict == document.WatchBad; got != want {
			t.Errorf("choice %d: got %q", refusals, w.Summary)
		}
	}
}

// The errors of an unconfirmed revision must not make those of its successor look usual.
func TestAWatchOfSeveralRevisionsComparesWithTheConfirmedOne(t *testing.T) {
	visitors := func(status int) (all []asked) {
		for i := range 12 {
			all = append(all, asked{fmt.Sprint("198.51.100.", i+1), "/", "", status})
		}
		return all
	}
	after := web(`backend = "new"`) + `; backend "new" { servers = "192.0.2.1:8888" }`
	change, err := NewChange(revision(t, web(`backend = "app"`)), revision(t, after), nil)
	if err != nil {
		t.Fatal(err)
	}
	confirmed := sampleOf(t, append(visitors(200), nextRevision))
	change.TrialBegan = time.Now()
	onTrial := sampleOf(t, slices.Concat(visitors(500), []asked{nextRevision}, visitors(500)))
	var w document.Watch
	w.Merge(change.Watch(slices.Concat(confirmed, onTrial), counted.Change{}, time.Now(), CountRefusals))
	if !strings.Contains(w.Summary, "100 % 5xx, up from 0 %") {
		t.Errorf("got %q", w.Summary)
	}
}

func TestANewPathIsJudgedByItsSuccesses(t *testing.T) {
	const route = `backend = "app"; route "new" {; path = "/new/*"; respond { status = 200 }; }`
	for status, want := range map[int]document.WatchVerdict{200: document.WatchGood, 404: document.WatchNotJudged} {
		change, err := NewChange(revision(t, web(`backend = "app"`)), revision(t, web(route)), nil)
		if err != nil {
			t.Fatal(err)
		}
		all := []asked{{"198.51.100.1", "/", "", 200}, nextRevision}
		for i := range 20 {
			all = append(all, asked{fmt.Sprint("198.51.100.", i+1), "/new/a", "", status})
		}
		var w document.Watch
		w.Merge(change.Watch(sampleOf(t, all), counted.Change{}, time.Now(), CountRefusals))
		if w.Verdict != want {
			t.Errorf("status %d: got %q, want %s", status, w.Summary, want)
		}
	}
}
