package engine_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func namedRoute(name, body string) string { return fmt.Sprintf("route %q {\n%s\n}\n", name, body) }

// statedReaders are servers whose reading reads_paths can state, with a model of each.
var statedReaders = []struct {
	steps        string
	read         func(string) string
	ignoresSlash bool
}{
	{`"as_sent"`, func(p string) string { return p }, false},
	{`["decode", "decode_slashes"]`, unescaped, false},
	{`["decode", "decode_slashes", "merge_slashes", "resolve_dots"]`, pathReaders["nginx"], false},
	{`["merge_slashes", "resolve_dots", "decode", "decode_slashes"]`, pathReaders["Go's ServeMux"], false},
	{`["decode", "decode_slashes", "decode_backslashes", "merge_slashes", "resolve_dots"]`, pathReaders["IIS"], false},
	{`["drop_parameters", "decode", "decode_slashes", "merge_slashes", "resolve_dots"]`, pathReaders["Tomcat"], false},
	{`["decode", "decode_slashes", "ignore_final_slash"]`, unescaped, true},
}

// With its server's reading stated, a request is served exactly if that server may have it. Random
// routes get random spellings of paths.
func TestAStatedReadingRefusesWhatItMustAndNothingElse(t *testing.T) {
	t.Parallel()
	server := targetEcho(t)
	r := startTLS(t, engine.Options{}, "https", "", server)
	client, port := everyVersion(t, r)[0], r.port()
	seeds, served, refused := 70, 0, 0
	if os.Getenv("SKEIN_TEST_LONG") != "" {
		seeds = 1400
	}
	for seed := range seeds {
		rng, reader := rand.New(rand.NewPCG(uint64(seed), 2)), statedReaders[seed%len(statedReaders)]
		routes, text := randomRoutes(rng)
		conf := strings.Replace(frontendTLS("https", port, text, server), `backend "b" {`, `backend "b" {`+"\nreads_paths = "+reader.steps, 1)
		if err := r.e.Apply(parseWarned(t, conf+staff)); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			target, loggedIn := randomTarget(rng), rng.IntN(3) == 0
			var fields []string
			if loggedIn {
				fields = []string{"Authorization", staffLogin}
			}
			allowed := func(target string) bool {
				res := resource{path: reader.read(target)}
				other := res
				other.ignoresSlash = reader.ignoresSlash
				return passes(routes, res, loggedIn) && passes(routes, other, loggedIn)
			}
			p, body := sendAsIs(t, r, client, "GET", target, fields...)
			what := fmt.Sprintf("seed %d, reads_paths = %s, %s %q\n%s", seed, reader.steps, target, fields, text)
			got := strings.TrimSuffix(body, " .")
			switch {
			case allowed(target) && (p.StatusCode != http.StatusOK || got != target):
				t.Fatalf("the server may have the request, but the client gets %s %s: %s", p.Status, body, what)
			case p.StatusCode != http.StatusOK:
				refused++
			case !allowed(got):
				t.Fatalf("the server has got %s, whose rule was not passed: %s", got, what)
			default:
				served++
			}
		}
	}
	if served < refused/5 || refused < served/5 {
		t.Errorf("%d requests were served and %d refused: the test tries too few of one kind", served, refused)
	}
}

func TestARuleCoversTheOtherFinalSlashAndHEAD(t *testing.T) {
	t.Parallel()
	rules := namedRoute("monitor", `path = "/report"`+"\n"+`method = "HEAD"`+"\n"+`header = { x-monitor = "1" }`+"\n"+`backend = "b"`) +
		namedRoute("metrics", `path = "/metrics"`+"\n"+denied) +
		namedRoute("users", `when = matches(path, "^/users/[^/]+$")`+"\n"+password) +
		namedRoute("admin", `when = starts_with(path, "/admin/")`+"\n"+password) +
		namedRoute("report", `path = "/report"`+"\n"+`method = "GET"`+"\n"+password) +
		namedRoute("docs", `path = "/docs"`+"\n"+`redirect = "/docs/"`) +
		namedRoute("german", `when = path == "/de" && present(query["a"])`+"\n"+`redirect = "/de/"`) +
		namedRoute("slash", `when = matches(path, "^/g/.*[^/]$") && present(query["a"])`+"\n"+`redirect = "${path}/?${query}"`) +
		namedRoute("visitors", `when = path == "/export" && !present(cookie["s"])`+"\n"+`redirect = "/login"`) +
		namedRoute("only-head", `when = path == "/ping" && method != "HEAD"`+"\n"+denied) +
		namedRoute("listings", `when = matches(path, "^/files/.+/$")`+"\n"+denied) +
		namedRoute("rest-of-shop", `when = starts_with(path, "/shop") && path != "/shop/"`+"\n"+denied)
	probes := []probe{
		{"/metrics/", nil, "403"},
		{"/metrics%2F", nil, "403"},
		{"/metrics/x", nil, "200"},
		{"/users/ann/", nil, "401 401 Unauthorized: this needs a name and a password\nroute \"users\" applies because a server could read the path as /users/ann; reads_paths"},
		{"/users/ann/", loggedIn, "200 /users/ann/ ."},
		{"/admin", nil, "401"},
		{"/administration", nil, "200"},
		{"HEAD /report", nil, "401"},
		{"HEAD /report/", nil, "401"},
		{"HEAD /report", []string{"X-Monitor", "1"}, "200"},
		{"POST /report", nil, "200"},
		{"/docs/", nil, "200"},
		{"/de?a=1", nil, "302"},
		{"/de/?a=1", nil, "200"},
		{"/g/x/?a=1", nil, "200"},
		{"/export/", nil, "302"},
		{"HEAD /ping", nil, "200"},
		{"/files/a.txt", nil, "200"},
		{"/shop/", nil, "200"},
	}
	probeEveryVersion(t, rules, staff, targetEcho(t), probes) // These routes are so many that they get an index.
	probeEveryVersion(t, namedRoute("metrics", `path = "/metrics"`+"\n"+denied), "", targetEcho(t), probes[:3])
}

func TestARefusalByAnotherReadingNamesItsRuleAndTheSetting(t *testing.T) {
	t.Parallel()
	server := targetEcho(t)
	r := startTLS(t, engine.Options{}, "https", namedRoute("metrics", `path = "/metrics"`+"\n"+denied), server)
	for _, c := range everyVersion(t, r)[:2] {
		other, _ := sendAsIs(t, r, c, "GET", "/metrics/")
		own, _ := sendAsIs(t, r, c, "GET", "/metrics")
		const want = `skein; error=http_request_denied; details="route \"metrics\" applies because a server could read the path as /metrics; reads_paths`
		if got := other.Header.Get("Proxy-Status"); !strings.HasPrefix(got, want) || own.Header["Proxy-Status"] != nil {
			t.Errorf("%s: Proxy-Status is %q for /metrics/, and %q for /metrics", own.Proto, got, own.Header["Proxy-Status"])
		}
	}
}

func TestLegitimateRequestsAreNotRefused(t *testing.T) {
	t.Parallel()
	server := targetEcho(t)
	admins := `userlist "admins" {` + "\n" + `users = { ben = "$apr1$x$JzZzpGvcyRmaRIUjVzP42/" }` + "\n}\n"
	strangers := `userlist "strangers" {` + "\n" + `users = { ann = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" }` + "\n}\n"
	rabbit := fmt.Sprintf("backend \"rabbit\" {\nreads_paths = [\"decode\"]\nserver \"s\" { address = %q }\n}\n", server)
	probeEveryVersion(t,
		namedRoute("purge", `when = matches(path, "^/api/queues/[^/]+/[^/]+/contents$")`+"\nauth = \"admins\"\nbackend = \"b\"")+
			namedRoute("erase", `when = matches(path, "^/api/users/[^/]+/[^/]+$")`+"\nauth = \"strangers\"\nbackend = \"b\"")+
			namedRoute("api", `path = "/api/*"`+"\n"+password)+
			namedRoute("secret", `path = "/mq/queues/secret"`+"\n"+denied)+
			namedRoute("named", `path = "/mq/queues/%2F/named"`+"\n"+denied)+
			namedRoute("mq", `path = "/mq/*"`+"\nbackend = \"rabbit\"\nrewrite { strip = \"/mq\" }")+
			namedRoute("tidy", `when = matches(path, "^/files/.+/$")`+"\n"+`redirect = "${replace(path, "/$", "")}"`)+
			namedRoute("hidden", `path = "/files/hidden"`+"\n"+denied)+
			namedRoute("moved", `path = "/old/*"`+"\n"+`redirect = "${replace(path, "^/old/", "/new/")}"`)+
			namedRoute("search", `path = "/search"`+"\nlimit = \"ids\"\nbackend = \"b\""),
		staff+admins+strangers+rabbit+"limit \"ids\" {\nrate = \"100/s\"\nkey = query[\"id\"]\n}\n", server, []probe{
			{"/api/queues/%2F/jobs/contents", loggedIn, "200 /api/queues/%2F/jobs/contents ."},
			{"/api/queues/%2F/jobs/contents", nil, "401"},
			{"/api/users/%2F/ann", loggedIn, "401 401 Unauthorized: this needs a name and a password\nroute \"erase\" applies"},
			{"/mq/queues/%2F/secret", nil, "200 /queues/%2F/secret ."},
			{"/mq/queues/%73ecret", nil, "403"},
			{"/mq//queues/secret", nil, "403"},
			{"/mq/queues/%2F/named", nil, "403"},
			{"/files/a/", nil, `302 <!doctype html><title>Found</title><a href="/files/a">`},
			{"/files/a%2F", nil, "200 /files/a%2F ."},
			{"/files/hidden%2F", nil, "403"},
			{"/old%2Fa", nil, `302 <!doctype html><title>Found</title><a href="/new/a">`},
			{"/search?" + manyIDs(100), nil, "200"},
			{"/search?" + manyIDs(600), nil, `400 400 Bad Request: the request has too many values for the key of limit "ids"`},
		})
}

func manyIDs(n int) (query string) {
	for i := range n {
		query += fmt.Sprintf("id=%d&", i)
	}
	return query
}

func TestAMissingRouteIsNoAccessRule(t *testing.T) {
	t.Parallel()
	server := targetEcho(t)
	routes := namedRoute("stats", `when = matches(path, "^/sites/[^/]+/stats$")`+"\nauth = \"none\"\nbackend = \"b\"") +
		namedRoute("api", `path = "/api/*"`+"\nauth = \"none\"\nbackend = \"b\"")
	for frontend, want := range map[string][]int{"": {200, 200, 404, 400}, `auth = "staff"`: {401, 401, 401, 400}} {
		r := startTLS(t, engine.Options{}, "https", "", server)
		text := strings.Replace(frontendTLS("https", r.port(), frontend+"\n"+routes, server), " backend = \"b\"\n", "", 1)
		if err := r.e.Apply(parseWarned(t, text+staff)); err != nil {
			t.Fatal(err)
		}
		for i, target := range []string{"/sites/shop.pl/stats", "/./api/group%2Fapp", "/api/..%2Fother", "/api/..;/other"} {
			if p, body := sendAsIs(t, r, everyVersion(t, r)[0], "GET", target); p.StatusCode != want[i] {
				t.Errorf("%s with %q: got %s %s, want %d", target, frontend, p.Status, body, want[i])
			}
		}
	}
}

// What one server reads as another request is not stored as the response to the plain one.
func TestTheCacheKeepsReadingsApart(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Vary", "X-Lang")
		fmt.Fprint(w, q.RequestURI, q.Header["X_lang"], " .")
	})
	probeEveryVersion(t, "cache {\nvalid = { 200 = \"1h\" }\nignore_query = [\"utm_*\"]\n}", "", server, []probe{
		{"/?utm_a=1;page=2", nil, "200 /?utm_a=1;page=2[] ."},
		{"/", nil, "200 /[] ."},
		{"/?utm_a=1;utm_b=2", nil, "200 /[] ."},
		{"/a", []string{"X_Lang", "de"}, "200 /a[de] ."},
		{"/a", nil, "200 /a[] ."},
	})
}
