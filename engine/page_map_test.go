package engine_test

import (
	"bufio"
	"net"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestAPageRedirectsByAMap(t *testing.T) {
	t.Parallel()
	gone := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: freePort(t)}
	c := start(t, engine.Options{}, func(port int) string {
		page := inLines(`page {; status = 503; redirect = "https://example.com/${map("sorry")}?s=${status}"; }`)
		return with(httpFrontend(port, "", gone), inLines(`map "sorry" { values = { a = "shop" } }; `), page)
	}).dial()
	if p, _ := ask(t, c, bufio.NewReader(c), "GET", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); p.Header.Get("Location") != "https://example.com/shop?s=503" {
		t.Errorf("got %s with %v", p.Status, p.Header)
	}
}
