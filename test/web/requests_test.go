//go:build e2e

package web

import (
	"net/netip"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skeinlb/skein/internal/tail"
)

func awaitFollowed(t *testing.T, hub *tail.Hub, want bool) {
	t.Helper()
	for end := time.Now().Add(patience); hub.Followed() != want; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the node is followed: got %v, want %v", !want, want)
		}
	}
}

func TestThePageFollowsRequests(t *testing.T) {
	s := newScene(t, edge)
	b := newBrowser(t)
	hub := &s.Nodes["lb2"].Tail
	b.do("open the page", chromedp.Navigate(s.where), chromedp.WaitVisible("#login-user"))
	b.login("admin", password)
	b.arrive("Overview")
	b.visit("#/requests?status=5x", "Requests")
	b.read(`"5x" is not a status`)
	b.do("correct the filter", chromedp.SetValue("[name=status]", "5xx"))
	b.press("Filter")
	awaitFollowed(t, hub, true)
	for _, status := range []int{200, 502} {
		hub.Publish(&tail.Request{
			End: time.Now(), Status: status, Client: netip.MustParseAddr("198.51.100.7"), Method: []byte("GET"), Path: []byte("/<img/src=x>"),
			Frontend: "shop", Route: "api", Backend: "shop", Server: "web1", Cause: "server_closed",
		})
	}
	b.read("lb2502GET /<img/src=x>198.51.100.7shop/apishop/web10.0 msserver_closed")
	b.see("one row and no picture", `document.querySelectorAll(".requests tbody tr").length === 1 && document.images.length === 1`)
	b.forAll("requests")
	b.visit("#/events", "Events")
	awaitFollowed(t, hub, false)
	b.quiet("400", "401")
}
