package engine_test

import (
	"fmt"
	"net/http"
	"net/http/fcgi"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/testkit/race"
)

func TestParamsTakeValuesOfTheRequest(t *testing.T) {
	t.Parallel()
	php := fpm(t, `root = "/srv/none"
params = {
 SCRIPT_FILENAME = "/srv/${header["x-site"]}/run"
 WHERE = "${path}"
 WHO = "${method} ${uri} ${cookie["lang"]}"
 FIXED = "1"
}`, func(w http.ResponseWriter, q *http.Request) {
		env := fcgi.ProcessEnv(q)
		w.Header().Set("Cache-Control", "max-age=60")
		fmt.Fprintf(w, "%s|%s|%s|%s", env["SCRIPT_FILENAME"], env["WHERE"], env["WHO"], env["FIXED"])
	})
	top := php + fmt.Sprintf("backend \"site\" {\nfiles {\nroot = %q\notherwise = \"php\"\n}\n}\n", tree(t, "a.txt"))
	probeEveryVersion(t, `cache {}
route "git" {
 path = "/git/*"
 backend = "php"
 rewrite { replace = ["^/git/(.*)", "/repos/$1"] }
}
route "rest" { backend = "site" }`, top, targetEcho(t), []probe{
		{"/git/a%20b.git/./refs?s=1", []string{"X-Site", "a"}, "200 /srv/a/run|/repos/a b.git/refs|GET /git/a%20b.git/./refs?s=1 |1"},
		{"/x/../y", nil, "200 /srv//run|/y|GET "},
		{"/z", []string{"Cookie", "lang=de"}, "200 /srv//run|/z|GET /z de|1"},
		{"/z", []string{"Cookie", "lang=en"}, "200 /srv//run|/z|GET /z en|1"},
		{"/z", []string{"X-Site", "../etc"}, "400"},
		{"/z%0Aa=b", nil, "400"},
		{"/z%00", nil, "400"},
	})
}

func triedFiles(root, words string) string {
	return fmt.Sprintf("backend \"site\" {\nfiles {\nroot = %q\n%s\n}\n}\n", root, words)
}

func TestTryFilesTakeValuesOfTheRequest(t *testing.T) {
	t.Parallel()
	root := tree(t, "de/a.txt", "de/dir/index.html", "de/x/a.txt", "a.txt", "a.txt.webp", ".hidden/a.txt", "example.com/b c.txt")
	top := triedFiles(root, `try_files = ["/${query["lang"]}${path}", "/${host}${path}", "${path}${replace(header["accept"], "^.*/(webp).*$", ".$1")}", "${path}"]`)
	probeEveryVersion(t, `cache { ignore_query = ["lang"] }
route "docs" {
 path = "/docs/*"
 backend = "site"
 rewrite { strip = "/docs" }
}
route "rest" {
 backend = "site"
 response_headers { set = { Cache-Control = "max-age=60" } }
}`, top, targetEcho(t), []probe{
		{"/a.txt?lang=de", nil, "200 de/a.txt"},
		{"/a.txt", nil, "200 a.txt"},
		{"/docs/a.txt?lang=de", nil, "200 de/a.txt"},
		{"/b%20c.txt", nil, "200 example.com/b c.txt"},
		{"/a.txt", []string{"Accept", "image/webp,*/*"}, "200 a.txt.webp"},
		{"/dir?lang=de", nil, "301"},
		{"/dir/?lang=de", nil, "200 de/dir/index.html"},
		{"/a.txt?lang=de/x", nil, "200 a.txt"},
		{"/a.txt?lang=.hidden", nil, "200 a.txt"},
		{"/a.txt?lang=de%00", nil, "200 a.txt"},
		{"/" + root[strings.LastIndexByte(root, '/')+1:] + "/a.txt?lang=..", nil, "404"},
	})
}

// A value must not name a file that its path would not get.
func TestTriedNamesKeepTheirAccessRules(t *testing.T) {
	t.Parallel()
	root := tree(t, "admin/a.txt", "admin/index.html", "open/a.txt", "open/index.html", "s/key.txt", "s/page.html", "s/free.txt", "s/ü.txt", "s/key.txt.gz")
	top := triedFiles(root, `precompressed = true
try_files = ["/${query["d"]}${path}", "/s/${query["f"]}", "/s${path}.html"]`)
	probeEveryVersion(t, `
route "closed" {
 path = ["/admin/a.txt", "/admin/index.html", "/key.txt", "/page", "/%C3%BC.txt", "/docs/admin/*"]
 respond { status = 403 }
}
route "docs" {
 path = "/docs/*"
 backend = "site"
 rewrite { strip = "/docs" }
}
route "rest" { backend = "site" }`, top, targetEcho(t), []probe{
		{"/a.txt?d=open", nil, "200 open/a.txt"},
		{"/?d=open", nil, "200 open/index.html"},
		{"/x?f=free.txt", nil, "200 s/free.txt"},
		{"/a.txt?d=admin", nil, "403"},
		{"/?d=admin", nil, "403"},
		{"/docs/a.txt?d=admin", nil, "403"},
		{"/x?f=key.txt", nil, "403"},
		{"/x?f=key.txt.gz", nil, "403"},
		{"/x?f=page.html", nil, "403"},
		{"/x?f=%C3%BC.txt", nil, "403"},
		{"/x?f=../admin/a.txt", nil, "404"},
	})
	// The request for a page does not get the name that was refused.
	probeEveryVersion(t, `
route "closed" {
 path = "/admin/*"
 respond { status = 403 }
}
route "rest" {
 backend = "site"
 page {
  status = [404, 405]
  backend = "site"
  path = "/open/index.html"
 }
}`, triedFiles(root, `try_files = ["/${query["d"]}${path}", "${path}"]`), targetEcho(t), []probe{
		{"POST /a.txt?d=admin", nil, "405 open/index.html"},
		{"/none.txt?d=open", nil, "404 open/index.html"},
	})
	// An open route before a closed rest opens only its own files.
	probeEveryVersion(t, `
route "open" {
 path = ["/get", "/s/free.txt"]
 backend = "site"
}
route "rest" {
 respond { status = 403 }
}`, triedFiles(root, `try_files = ["/s/${query["f"]}"]`), targetEcho(t), []probe{
		{"/get?f=free.txt", nil, "200 s/free.txt"},
		{"/get?f=key.txt", nil, "403"},
	})
}

func TestPrecompressedFileNeedsNoOriginal(t *testing.T) {
	t.Parallel()
	root := tree(t, "app.js.gz", "app.js.br", "dir/index.html.gz", "index.html", "dump.json.gz", "key.js.gz", "a.php.gz")
	gzip := []string{"Accept-Encoding", "gzip"}
	probeEveryVersion(t, `
route "closed" {
 path = ["/dump.json.gz", "/key.js"]
 respond { status = 403 }
}
route "rest" { backend = "site" }`, triedFiles(root, "precompressed = true\n"+`try_files = ["${path}", "/index.html"]`), targetEcho(t), []probe{
		{"/app.js", gzip, "200 app.js.gz"},
		{"/app.js", []string{"Accept-Encoding", "gzip, br"}, "200 app.js.br"},
		{"/app.js", []string{"Accept-Encoding", "zstd"}, "406"},
		{"/dir", gzip, "301"},
		{"/dir/", gzip, "200 dir/index.html.gz"},
		{"/other.js", gzip, "200 index.html"},
		{"/a.php", gzip, "200 index.html"},
		{"/dump.json", gzip, "403"},
		{"/key.js", gzip, "403"},
	})
}

func TestBackendTextsAllocateNothing(t *testing.T) {
	root := tree(t, "x/a.txt")
	put(t, root, "x/a.txt", []byte("ok"))
	r := start(t, engine.Options{Loops: 1}, func(port int) string {
		text := filesFrontend(port, root, "route \"closed\" {\npath = \"/closed/*\"\nrespond { status = 403 }\n}\n")
		return strings.Replace(text, fmt.Sprintf("{ root = %q }", root), fmt.Sprintf("{\nroot = %q\ntry_files = [\"/${host}${path}\"]\n}", root), 1)
	})
	const times = 1000
	if n := allocations(t, r.dial(), times, []byte("GET /a.txt HTTP/1.1\r\nHost: x\r\n\r\n")); n > times/20 && !race.Enabled {
		t.Errorf("%d requests made %d allocations", times, n)
	}
}

func paramEcho(t *testing.T, text string) string {
	return fpm(t, inLines(`root = "/srv/none"; params = { V = "`+text+`" }`), func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", "s-maxage=60")
		fmt.Fprintf(w, "[%s]", fcgi.ProcessEnv(q)["V"])
	})
}

func TestTheCacheKeepsValuesOfParamsApart(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string {
		return inFrontend(routed(port, "", `backend = "php"`, dead(t)), "cache {}") + paramEcho(t, "${peer}")
	})
	for _, from := range []string{"127.0.0.2", "127.0.0.3"} {
		if got := r.asked(from, ""); !strings.Contains(got, from) {
			t.Errorf("%s got %q", from, got)
		}
	}
}

func TestParamsDoNotSeeAHeaderThatASecondLoginReplaces(t *testing.T) {
	t.Parallel()
	top := staff + strings.ReplaceAll(ssoServices(t), "Remote-User", "Authorization") + paramEcho(t, `${header["authorization"]}`)
	probeEveryVersion(t, inLines(`
		route "admin" {; path = "/admin/*"; auth = "sso"; backend = "php"; }
		route "rest" {; auth = "staff"; backend = "php"; }`), top, targetEcho(t), []probe{
		{"/admin;v/a.php", loggedIn, "200 []"},
	})
}
