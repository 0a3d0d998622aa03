package verify

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// testJudge returns the judge of an import from nginx whose report has only the usual remark.
func testJudge() *Judge { return judgeOf(importer.Nginx, draft.ProxyInFront) }

func judgeOf(p importer.Program, reported ...draft.Caveat) *Judge {
	res := &importer.Result{Programs: map[string]importer.Program{"original": p}}
	for _, c := range reported {
		res.Notes = append(res.Notes, draft.Note{Why: c.Why})
	}
	return NewJudge(res)
}

func TestResponsesDifferUnlessTheListAllowsIt(t *testing.T) {
	const file, served = " " + fileText + "/large.js", " X-Server=a GET /"
	nginx, haproxy := judgeOf(importer.Nginx), judgeOf(importer.HAProxy)
	for _, c := range []struct {
		judge        *Judge
		theirs, ours string
		alike        bool
	}{
		{nginx, "403 Content-Type=text/html Server=nginx/1 " + builtIn, "403 Content-Type=text/plain Proxy-Status=skein " + builtIn, true},
		{nginx, "401 Vary=Origin " + builtIn, "401 " + builtIn, false},
		{nginx, "429 Retry-After=1", "429 Retry-After=2", false},
		{nginx, `401 Www-Authenticate=Basic+realm="a"`, `401 Www-Authenticate=Basic+realm="a",charset="UTF-8"`, true},
		{nginx, `401 Www-Authenticate=Basic+realm="a"`, `401 Www-Authenticate=Basic+realm="b"`, false},
		{nginx, "403 closed", "403 " + builtIn, false},
		{nginx, "200 ok", "200 OK", false},
		{nginx, "403", "503", false},
		{nginx, "502 " + builtIn, "503 " + builtIn, true},
		{haproxy, "502 " + builtIn, "503 " + builtIn, false},
		{haproxy, "302 Cache-Control=no-cache Location=/a", "302 Location=/a " + builtIn, true},
		{haproxy, "302 Cache-Control=no-cache Location=/a", "302 Cache-Control=max-age=9 Location=/a", false},
		{nginx, "302 Cache-Control=no-cache Location=/a", "302 Location=/a", false},
		{nginx, "200 Content-Type=application/javascript Etag=1" + file, "200 Content-Type=text/javascript Etag=2" + file, true},
		{nginx, "200 Content-Type=application/javascript;+charset=utf-8" + file, "200 Content-Type=text/javascript" + file, false},
		{judgeOf(importer.Nginx, draft.OwnCharset), "200 Content-Type=text/css;+charset=koi8-r" + served, "200 Content-Type=text/css" + served, true},
		{nginx, "200 Content-Type=application/json {}", "200 Content-Type=text/plain {}", false},
		{nginx, "200 Etag=1" + served, "200 Content-Encoding=gzip Etag=1-gzip" + served, false},
		{nginx, "200 Content-Encoding=gzip Etag=W/1" + served, "200 Content-Encoding=gzip Etag=1-gzip Vary=Accept-Encoding" + served, true},
		{nginx, "200 Set-Cookie=a=1;+Secure" + served, "200 Set-Cookie=a=1" + served, false},
		{haproxy, "200" + served + " X-Forwarded-For=192.0.2.1,127.0.0.1", "200" + served + " X-Forwarded-For=127.0.0.1", false},
	} {
		found := c.judge.Compare([]Probe{{Line: "GET http://a.test/ | X-Forwarded-For: 192.0.2.1"}}, []string{c.theirs}, []string{c.ours})
		if (found == nil) != c.alike {
			t.Errorf("%q and %q: got %v, want alike: %v", c.theirs, c.ours, found, c.alike)
		}
	}
}

func TestEveryAllowanceIsInTheManual(t *testing.T) {
	for _, a := range everyAllowance {
		if !slices.ContainsFunc(draft.KnownDifferences, func(k draft.Known) bool { return k.Code == a.code }) {
			t.Errorf("%s is not in draft.KnownDifferences", a.code)
		}
	}
}

func TestARepeatedAuthorizationOpensNothing(t *testing.T) {
	for _, c := range []struct {
		headers, theirs string
		opened          int
	}{
		{"Authorization: a | authorization: b", "400", 0},
		{"Authorization: a | Authorization: b", "403", 1},
		{"Authorization: a | X-A: a | X-A: b", "400", 1},
	} {
		line := "GET http://a.test/ | " + c.headers
		const ours = "200 X-Server=a"
		if got := testJudge().Compare([]Probe{{Line: line, Resolved: line}}, []string{c.theirs, c.theirs}, []string{ours, ours}); len(got) != c.opened {
			t.Errorf("%s: got %v, want %d opened", c.headers, got, c.opened)
		}
	}
}

func TestProbesThatCanShareAConnectionFollowEachOther(t *testing.T) {
	probes := []Probe{{Line: "GET https://b.test/2"}, {Line: "GET https://a.test/"}, {Line: "GET https://b.test/ | from 192.0.2.1"}, {Line: "GET https://b.test/1"}}
	sortByRoute(probes)
	if lines := Lines(probes); slices.Index(lines, "GET https://b.test/1") != slices.Index(lines, "GET https://b.test/2")+1 {
		t.Errorf("got %q", lines)
	}
}

func TestBackendsWithTheSameCopyShareTheirDrills(t *testing.T) {
	pool := func(line int, name, text string) standin.Pool {
		return standin.Pool{Place: draft.Place{Line: line}, Name: name, Servers: []standin.Member{{Name: name + "1"}, {Name: name + "2"}},
			Write: func(int, time.Duration) string { return text }}
	}
	kinds := kindsOf([]standin.Pool{pool(1, "a", "same"), pool(2, "b", "other"), pool(3, "c", "same")})
	second := anonymous(kinds[0][0]).Servers[1].Name
	found := Finding{After: second + " hangs", Subject: "connections to " + second, Original: second, Import: "not " + second}
	var r Report
	r.addOutcome(Outcome{Findings: []Finding{found, found}, Unserved: []int{1}}, kinds)
	const want = "1 [{{ 1} a {0 a2 hangs connections to a2 a2 not a2}} {{ 3} c {0 c2 hangs connections to c2 c2 not c2}}]"
	if got := fmt.Sprint(r.Drills, r.Findings); got != want || len(r.Omitted) != 1 || r.Omitted[0].Line != 2 {
		t.Errorf("got %s and %v, want %s and the failures of b omitted", got, r.Omitted, want)
	}
}
