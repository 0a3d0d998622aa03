package routing_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/admin/replay"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/sample"
)

// effectOf returns what the step between two configurations would do to the sample of e.
func effectOf(t *testing.T, e *engine.Engine, before, after *config.Config) *document.Effect {
	t.Helper()
	change, err := replay.NewChange(replay.Revision{Config: before}, replay.Revision{Config: after}, before)
	if err != nil {
		t.Fatal(err)
	}
	return change.Effect(e.Sample(), time.Now())
}

// randomRules returns the lines of a frontend whose routes can depend on what the sample lacks.
func randomRules(rng *rand.Rand) (routes []string) {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	for i := range 1 + rng.IntN(10) {
		when := pick(randomRoute(rng).text, randomRoute(rng).text, `host = "www.example.com"`, `method = "GET"`,
			`header = { x-api-key = "k" }`, `query = { token = "t" }`, `when = in_cidr(client, ["198.51.100.0/24"])`)
		routes = append(routes, kit.NamedRoute(fmt.Sprint("r", i), when+"\n"+pick(`backend = "b"`, `backend = "c"`, password, denied, `redirect = "https://login.example.net/"`, `drop = "reset"`)))
	}
	return append(routes, pick("", `backend = "b"`, `backend = "b"`), pick("", `trusted = "proxies"`), pick("", "", `auth = "staff"`))
}

// kindOf returns how two outcomes of one request without credentials differ. A 401 hides the rest.
func kindOf(was, is outcome) []document.EffectKind {
	refused := func(o outcome) bool { return o.status == 0 || o.status >= 400 }
	passes := []document.EffectKind{document.EffectOpened, document.EffectAdmitted, document.EffectNew}
	switch {
	case was.status == 401 && is.status == 401:
		return append(passes, "", document.EffectBackend, document.EffectResponse)
	case was.status == 401 && refused(is):
		return []document.EffectKind{"", document.EffectResponse}
	case refused(was) && is.status == 302:
		return []document.EffectKind{document.EffectResponse, document.EffectNew}
	case was.status == 401:
		return append(passes, document.EffectLoginLost, document.EffectBackend) // The host may belong to another site now.
	case refused(was) && is.status == 401:
		return append(passes, "", document.EffectResponse)
	case refused(was) && refused(is):
		return []document.EffectKind{""}
	case was.status == 400:
		return []document.EffectKind{document.EffectResponse}
	case refused(was):
		return passes
	case was.status == 302 && (is.backend != "" || is.status == 401):
		return append(passes, document.EffectBackend, document.EffectRefused, document.EffectResponse) // A redirect by address is a rule.
	case refused(is):
		return []document.EffectKind{document.EffectRefused, document.EffectBlocked}
	case is.status == 302 && was.status != 302:
		return []document.EffectKind{document.EffectResponse}
	case is.backend != was.backend:
		return []document.EffectKind{document.EffectBackend}
	}
	return []document.EffectKind{""}
}

// What is predicted for a request is what the engine does after the change, or it is "unknown".
func TestAPredictionIsWhatTheEngineDoes(t *testing.T) {
	t.Parallel()
	named := func(name string) net.Addr {
		return kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) { w.Header().Set("X-Backend", name) })
	}
	b := named("b")
	r := kit.Start(t, engine.Options{Samples: true}, func(port int) string { return kit.HTTPFrontend(port, "", b) })
	top := kit.Staff + fmt.Sprintf("list \"proxies\" { cidrs = [\"127.0.0.1\"] }\nbackend \"b\" {\nserver \"s\" { address = %q }\n}\nbackend \"c\" {\nserver \"s\" { address = %q }\n}\n", b, named("c"))
	pairs, seen := uint64(60), map[document.EffectKind]int{}
	if os.Getenv("SKEIN_TEST_LONG") != "" {
		pairs = 2000
	}
	for seed := range pairs {
		rng := rand.New(rand.NewPCG(seed, 3))
		pick := func(from ...string) string { return from[rng.IntN(len(from))] }
		rules, other := randomRules(rng), randomRules(rng)
		changed := append([]string{}, rules...)
		for i := range changed[:len(changed)-3] {
			if rng.IntN(3) == 0 {
				changed[i] = pick("", other[min(i, len(other)-4)])
				changed[i] = strings.Replace(changed[i], `route "r`, fmt.Sprintf(`route "n%d`, i), 1)
			}
		}
		if rng.IntN(2) == 0 {
			copy(changed[len(changed)-3:], other[len(other)-3:])
		}
		for k := range 3 {
			// Each request has a frontend name of its own, so that the sample has only this one for it.
			site := func(lines []string) *config.Config {
				return kit.ParseWarned(t, fmt.Sprintf("frontend \"f%d-%d\" {\nbind = \"127.0.0.1\"\nhttp = %d\nroute \"x\" {\npath = \"/x\"\nbackend = \"b\"\n}\n%s\n}\n%s", seed, k, r.Port(), strings.Join(lines, "\n"), top))
			}
			before, after, method := site(rules), site(changed), pick("GET", "GET", "HEAD", "DELETE")
			head := method + " " + pick(randomTarget(rng), "/pub/a.css", "/admin/") + pick("", "", "?do=guest", "?token=t", "?a=1;do=owner") +
				" HTTP/1.1\r\nHost: " + pick("example.com", "www.example.com") + "\r\n" + pick("", "X-Role: owner\r\n") +
				pick("", "", "X-Api-Key: k\r\n", "Cookie: kind=owner\r\n") + pick("", "X-Forwarded-For: 198.51.100.7\r\n") + "\r\n"
			var got [2]outcome
			var e *document.Effect
			for i, c := range []*config.Config{before, after} {
				if err := r.Engine.Apply(c); err != nil {
					t.Fatal(err)
				}
				got[i] = observed(t, "http", r.Port(), "", method, head)
				if i == 0 {
					e = effectOf(t, r.Engine, before, after)
				}
			}
			kind := document.EffectKind("")
			if len(e.Groups) > 0 {
				kind = e.Groups[0].Kind
				if e.Groups[0].Unless != "" {
					kind = document.EffectUnknown
				}
			}
			seen[kind]++
			if want := kindOf(got[0], got[1]); e.Sampled != 1 || kind != document.EffectUnknown && !slices.Contains(want, kind) {
				t.Fatalf("seed %d: predicted %+v, but the engine goes from %+v to %+v\n%s\n%s\n%s", seed, e, got[0], got[1], head, before.Text, after.Text)
			}
		}
	}
	t.Logf("predictions by kind: %v", seen)
	for _, kind := range []document.EffectKind{"", document.EffectRefused, document.EffectOpened, document.EffectLoginLost, document.EffectBackend, document.EffectUnknown} {
		if seen[kind] == 0 {
			t.Errorf("nothing was predicted as %q: %v", kind, seen)
		}
	}
}

// A small site counts beside a large one, the counts add up, and credentials are not kept.
func TestTheSampleKeepsSmallSitesAndNoCredentials(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/wp-login.php" {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	tcp := kit.FreePort(t)
	site := func(port int, small, more string) string {
		return strings.Replace(kit.HTTPFrontend(port, "", server), ` backend = "b"`, more+
			kit.NamedRoute("large", `host = "large.test"`+"\nbackend = \"b\"")+kit.NamedRoute("small", "host = \""+small+"\"\nbackend = \"b\""), 1) +
			fmt.Sprintf("frontend \"db\" {\nbind = \"127.0.0.1\"\ntcp = %d\nbackend = \"b\"\n}\n", tcp)
	}
	r := kit.Start(t, engine.Options{Samples: true}, func(port int) string { return site(port, "shop.test", "") })
	get := func(host, target string, fields ...string) {
		q := kit.Request(t, "GET", "http://"+r.Addr+target, nil)
		q.Host = host
		for i := 0; i < len(fields); i += 2 {
			q.Header.Set(fields[i], fields[i+1])
		}
		p, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, p.Body)
		p.Body.Close()
	}
	get("shop.test", "/cart?page=2&code=SECRET&id=SECRET-and-long", "Cookie", "s=SECRET", "Authorization", "SECRET", "X-Pin", "SECRET", "X-Other", "SECRET-and-long")
	get("large.test", "/wp-login.php")
	for range 2000 {
		get("large.test", "/")
	}
	observed(t, "http", tcp, "", "GET", "GET / HTTP/1.0\r\n\r\n")
	for _, s := range r.Engine.Sample() {
		for e := range s.Since(time.Time{}) {
			if text := string(e.Head); strings.Contains(text, "SECRET") || strings.Contains(text, "/cart") && !strings.Contains(text, "page=2&code="+sample.Hidden) {
				t.Errorf("the sample has %q", text)
			}
		}
	}
	before := kit.Parse(t, site(r.Port(), "shop.test", ""))
	after := strings.Replace(site(r.Port(), "shpo.test", kit.NamedRoute("bots", `path = "/wp-login.php"`+"\n"+denied)), fmt.Sprint("tcp = ", tcp), "tcp = 1", 1)
	e := effectOf(t, r.Engine, before, kit.Parse(t, after))
	want := []document.EffectGroup{
		{Kind: document.EffectRefused, Count: 1, What: "are currently served; would get 404", Cause: `route "small", line 12, no longer matches`, Examples: []string{"shop.test/cart"}, Name: "refused:f/small"},
		{Kind: document.EffectRefused, Count: 1, Connections: true, What: "are currently served; would get no connection", Cause: `frontend "db" no longer listens there`, Examples: []string{fmt.Sprint("port ", tcp)}, Name: "refused:db"},
		{Kind: document.EffectResponse, Count: 1, What: "currently get another error; would get 403", Cause: `route "bots", line 4`, Examples: []string{"large.test/wp-login.php"}},
	}
	if !reflect.DeepEqual(e.Groups, want) || e.Requests != 2002 || e.Connections != 1 || e.Sampled > 300 {
		t.Errorf("got %+v\nwant 2002 requests, 1 connection, few sampled, and %+v", e, want)
	}
	if err := r.Engine.Apply(kit.Parse(t, site(r.Port(), "shop.test", "")+"changes { sample = false }\n")); err != nil {
		t.Fatal(err)
	}
	get("large.test", "/other")
	if e := effectOf(t, r.Engine, before, before); e.Sampled != 0 {
		t.Errorf("with sample = false, %d requests are kept", e.Sampled)
	}
}
