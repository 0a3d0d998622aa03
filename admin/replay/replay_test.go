package replay

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// asked is a request for wiki.org, with the status that it got. A method may precede its path.
type asked struct {
	client, path, header string
	status               int
}

// cutTunnel is the status of a tunnel that a timeout has ended.
const cutTunnel = -101

// nextRevision stands between the requests of two revisions.
var nextRevision = asked{}

const websocket = "Connection: upgrade\r\nUpgrade: websocket"

func sampleOf(t *testing.T, requests []asked) []*sample.Snapshot {
	ring, now := sample.NewRing(64), time.Now().UnixNano()
	for _, r := range requests {
		if r == nextRevision {
			ring.Restart()
			continue
		}
		if r.path[0] == '/' {
			r.path = "GET " + r.path
		}
		var q h1.Request
		if err := q.Parse([]byte(strings.TrimSpace(r.path+" HTTP/1.1\r\nHost: wiki.org\r\n"+r.header)+"\r\n\r\n"), h1.Limits{}); err != h1.OK {
			t.Fatal(err)
		}
		group, _ := ring.Due(now, "web", "", &q)
		record := sample.Record{At: now, Frontend: "web", Port: 80, Peer: netip.MustParseAddr(r.client)}
		record.Client = uint32(record.Peer.As4()[3])
		ring.Finish(ring.Add(record, group, now, "", &q, nil), max(r.status, -r.status), 0, r.status == cutTunnel)
	}
	s := sample.NewSnapshot(64)
	ring.CopyTo(s)
	return []*sample.Snapshot{s}
}

func TestOnlyHarmToTheSampleIsHarmful(t *testing.T) {
	const (
		app    = `backend = "app";`
		canary = `route "beta" {; cookie = { beta = "1" };` + app + "};"
	)
	site := func(lines string) string { return web("") + wiki(`frontend = "web";`+lines) }
	host := func(name string) string { return `route "r" {; host = "` + name + `";` + app + "};" }
	mixed := []asked{
		{"198.51.100.1", "/", "", 200}, {"198.51.100.2", "/", "", 200}, {"198.51.100.3", "/api/x", "", 200},
		{"203.0.113.9", "/.env", "User-Agent: zgrab", 200}, {"203.0.113.9", "/setup.php", "User-Agent: zgrab", 200},
		{"192.0.2.7", "/", "User-Agent: SeoBot", 200},
	}
	one := func(header string, status int) []asked { return []asked{{"203.0.113.1", "/", header, status}} }
	sent := func(method, header string, status int) []asked {
		return []asked{{"203.0.113.1", method + " /", header, status}}
	}
	moved := func(status string) string { return site(`route "/" {; redirect = "/new"; status = ` + status + "; }") }
	servedOnce := append(one("", 200), nextRevision)
	const admin = `route "/admin/*" { allow = "cdn" };`
	for _, c := range []struct {
		name, before, after string
		requests            []asked
		want                string
		errors              int64
	}{
		{"one client banned", site(""), site(`deny = "203.0.113.1"`), one("", 200), "blocked", 0},
		{"a network banned", web(app), web(app + `deny = "cdn"`), mixed, "blocked", 0},
		{"a program banned", site(""), site(refusing("bots", `when = matches(header["user-agent"], "Bot")`)), mixed, "blocked", 0},
		{"a scanner's paths closed", site(""), site(refusing("probes", `path = ["/.env", "/setup.php"]`)), mixed, "blocked", 0},
		{"most users banned", site(""), site(`deny = "office"`), mixed, "refused", 0},
		{"the own proxy banned", web(app + `trusted = "cdn"`), web(app + `trusted = "cdn"; deny = "cdn"`), mixed, "refused", 0},
		{"a user's path closed", site(""), site(refusing("probes", `path = ["/.env", "/api/*"]`)), mixed, "refused blocked", 0},
		{"users locked out", site(""), site(`allow = "office"`), one("", 200), "refused", 0},
		{"a failing site removed", web(host("wiki.org")), web(host("b.org")), one("", 503), "response", 1},
		{"a lockout ended", site(`allow = "office"`), site(""), slices.Concat(servedOnce, one("", 403)), "opened", 1},
		{"a stranger kept out", site(`allow = "office"`), site(""), one("", 403), "opened", 0},
		{"a login that works", site(`auth = "staff"`), site(""), slices.Concat(servedOnce, one("", 401), one("", 200)), "login_lost", 0},
		{"an own program banned", site(admin), site(admin + refusing("bots", `when = matches(header["user-agent"], "Bot")`)), mixed, "refused", 0},
		{"a page moved", site(""), moved("301"), one("", 200), "response", 0},
		{"a POST lost", site(""), moved("301"), sent("POST", "", 201), "refused", 0},
		{"a form lost", site(""), moved("302"), sent("POST", "", 302), "refused", 0},
		{"a POST kept", site(""), moved("308"), sent("POST", "", 201), "response", 0},
		{"a POST no longer kept", moved("308"), moved("301"), sent("POST", "", 308), "refused", 0},
		{"the server's redirect taken over", site(""), moved("301"), sent("POST", "", 301), "response", 0},
		{"a preflight moved", site(""), moved("308"), sent("OPTIONS", "Access-Control-Request-Method: PUT", 204), "refused", 0},
		{"a WebSocket moved", site(""), moved("308"), one(websocket, 0), "refused", 0},
		{"errors elsewhere", site(""), site(`route "/a" { auth = "staff" }`), one("", 500), "", 0},
		{"a larger body", site("max_body = 1"), site(""), one("Content-Length: 5", 413), "response", 1},
		{"a cookie that decides nothing", site(canary), strings.Replace(site(canary), "wiki", "wkii", 1), one("Cookie: a=1", 200), "refused", 0},
		{"a cookie that spares few", web(canary + host("wiki.org")), web(canary + host("wkii.org")), one("Cookie: a=1", 200), `refused cookie["beta"] matches`, 0},
		{"a cookie that the status shows", web(canary), web(host("b.org")), one("Cookie: beta=1", 200), "refused", 0},
		{"a new rule on a cookie", web(app), web(canary), one("Cookie: beta=1", 200), "unknown", 0},
		{"a loop through a proxy", web(app), web(`route "tls" { redirect = "https://${host}${uri}" }`), one("X-Forwarded-Proto: https", 200), "loop", 0},
	} {
		change, err := NewChange(revision(t, c.before), revision(t, c.after), nil)
		if err != nil {
			t.Fatal(err)
		}
		e := change.Effect(sampleOf(t, c.requests), time.Now())
		var kinds []string
		for _, g := range e.Groups {
			kinds = append(kinds, strings.TrimSpace(string(g.Kind)+" "+g.Unless))
		}
		if got := strings.Join(slices.Compact(kinds), " "); got != c.want || e.Errors != c.errors {
			t.Errorf("%s: got %+v, want %q and %d errors", c.name, e, c.want, c.errors)
		}
	}
}

func TestABanByCommandIsNoHarmAndHidesNone(t *testing.T) {
	banned := func(r Revision) Revision {
		r.Lists = map[string][]config.ListEntry{config.Bans: {{Prefix: netip.MustParsePrefix("203.0.113.1/32"), In: true}}}
		return r
	}
	open := revision(t, web(`backend = "app"; trusted = "cdn"`))
	requests := sampleOf(t, []asked{{"203.0.113.1", "/", "", 200}, {"192.0.2.1", "/", "X-Forwarded-For: 203.0.113.1", 200}})
	for want, step := range map[document.EffectKind][2]Revision{document.EffectBlocked: {open, banned(open)}, document.EffectAdmitted: {banned(open), open}} {
		change, err := NewChange(step[0], step[1], nil)
		if err != nil {
			t.Fatal(err)
		}
		if g := change.Effect(requests, time.Now()).Groups; len(g) != 2 || g[0].Kind != want || g[1].Kind != want {
			t.Errorf("got %+v, want both %s", g, want)
		}
	}
	if found, _ := Derive(banned(revision(t, web(`backend = "app"; allow = "office"`))), banned(revision(t, web(`backend = "app"`)))); len(found) != 1 {
		t.Errorf("got %v, want the lost allow", found)
	}
}
