package engine_test

import (
	"bufio"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestAPageRedirectsByAMap(t *testing.T) {
	t.Parallel()
	gone := dead(t)
	c := start(t, engine.Options{}, func(port int) string {
		page := inLines(`page {; status = 503; redirect = "https://example.com/${map("sorry")}?s=${status}"; }`)
		return with(httpFrontend(port, "", gone), inLines(`map "sorry" { values = { a = "shop" } }; `), page)
	}).dial()
	if p, _ := ask(t, c, bufio.NewReader(c), "GET", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); p.Header.Get("Location") != "https://example.com/shop?s=503" {
		t.Errorf("got %s with %v", p.Status, p.Header)
	}
}

func TestARedirectWithoutASchemeKeepsItsHost(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{"//b.test${uri}": "http://b.test/x", "//${host}/y": "http://a/y", "//${path}": "/%2Fx"} {
		c := start(t, engine.Options{}, func(port int) string {
			return with(httpFrontend(port, "", dead(t)), "", namedRoute("r", "path = \"/x\"\nredirect = \""+target+`"`))
		}).dial()
		if p, _ := ask(t, c, bufio.NewReader(c), "GET", "GET /x HTTP/1.1\r\nHost: a\r\n\r\n"); p.Header.Get("Location") != want {
			t.Errorf("%s: got %v", target, p.Header)
		}
	}
}

func TestAPrefixIsStrippedHoweverItsEscapesAreWritten(t *testing.T) {
	t.Parallel()
	route := namedRoute("r", inLines(`path = "/%7Eann/*"; backend = "b"; rewrite { strip = "/%7Eann" }`))
	probeEveryVersion(t, route, "", targetEcho(t), []probe{{request: "/%7Eann/x", want: "200 /x ."}, {request: "/~ann/x", want: "200 /x ."}})
}
