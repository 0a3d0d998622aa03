//go:build e2e

package web

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/tail"
	"github.com/skeinlb/skein/state"
)

func (b *browser) run(what, script string) {
	b.t.Helper()
	b.do(what, chromedp.Evaluate[chromedp.Void](script))
}

// holdPosts delays the page's commands for servers until the test calls release() or lose(). The
// node carries them out in either case.
func (b *browser) holdPosts() {
	b.t.Helper()
	b.run("hold the responses", `{
		const real = fetch;
		window.fetch = (path, o) => o?.method !== "POST" || !path.startsWith("/v1/servers") ? real(path, o) :
			real(path, o).then((r) => new Promise((ok, fail) => { window.release = () => ok(r); window.lose = () => fail(new TypeError()); }));
	}`)
}

func TestThePageOfASiteHasItsRoutesEntriesAndChanges(t *testing.T) {
	s := newScene(t, sites)
	s.Must(t, state.SetServer{Backend: "spare", Server: "s1", State: state.Disabled, By: "ann", At: time.Now()})
	s.Must(t, state.SetServer{Backend: "spare", Server: "s1", Weight: new(3), By: "bob", At: time.Now()})
	s.Must(t, state.SetServer{Backend: "wildcard_-8080", Server: "198.51.100.25:8080", Weight: new(2), By: "eve", At: time.Now()})
	b := s.enter("operator")
	b.visit("#/sites/www.example.com", "www.example.com")
	b.readIn(".about", "written in line 6")
	b.readIn("[aria-label=Configuration]", "backend spare")
	b.readIn("[aria-label='Set by command']", "disabled, weight 3ann")
	b.readIn("[aria-label='Last changes']", "server spare/s1: weight 3bob")
	b.readIn(".servers", "by ann")
	b.see("nothing of other sites", `!document.getElementById("view").textContent.includes("eve")`)
	b.forAll("a site with its configuration")
	b.quiet()
}

func TestATestedURLFollowsTheClusterAndKeepsItsSecrets(t *testing.T) {
	s := newScene(t, edge)
	b := s.enter("operator")
	b.visit("#/frontends", "Frontends")
	b.click(".tester summary")
	b.do("fill in", chromedp.SetValue("#url", "http://ann:hunter2@192.0.2.10/api/x"), chromedp.SetValue(chromedp.CSS("[name=headers]"), "Authorization: Bearer hunter2"))
	b.press("Test")
	b.readIn("#decision", "one of the backends")
	b.see("no secret in an address", `![location, ...document.links].some((to) => to.href.includes("hunter2")) && location.hash.includes("api")`)
	s.busy("canary/c1", "connection refused")
	b.readIn("#decision", "Backend canary has no usable server now, so the others take its share.")
	s.Must(t, state.SetList{List: "(bans)", Add: []netip.Prefix{netip.MustParsePrefix("198.51.100.0/28")}, At: time.Now()})
	b.readIn("#decision", "the ban of 198.51.100.0/28 refuses the client")
}

func TestALateOrLostResponseMisleadsNobody(t *testing.T) {
	s := newScene(t, edge)
	b := s.enter("operator")
	b.visit("#/backends/shop", "shop")
	b.holdPosts()
	b.press("Weight of shop/web1: 1")
	b.do("choose a weight", chromedp.SetValue("#weight", "7"))
	b.press("Set it")
	b.see("the request", `Boolean(window.release)`)
	b.press("Cancel")
	b.press("Weight of shop/web2: 1")
	b.run("respond", `release(); window.lose = undefined`)
	b.see("the first weight", `Boolean(document.querySelector("[aria-label='Weight of shop/web1: 7']"))`)
	b.readIn("#link", "live from")
	b.do("type on", chromedp.SendKeys("#reason", "later"))
	b.see("the second dialog", `document.getElementById("dialog").open && document.getElementById("dialog-title").textContent.includes("web2")`)
	b.press("Cancel")

	b.press("Drain shop/web3")
	b.see("the request", `Boolean(window.lose)`)
	b.run("lose the response", `lose()`)
	b.readIn("#dialog-title", "The outcome is unknown")
}

func TestTheResponses5xxOfAServerAreFailures(t *testing.T) {
	s := newSceneOf(t, edge, "lb1", "lb2")
	for _, n := range s.Nodes {
		n.Set(func(w *apitest.World) {
			w.Edit = func(r *document.NodeReport) {
				for i := range r.Servers {
					r.Servers[i].Pace = document.Pace{Requests: 9, Responses: document.StatusClasses{Status5xx: 3.5}}
				}
			}
		})
	}
	b := s.enter("operator")
	b.visit("#/servers/canary/c1", "canary/c1")
	b.read("Failed/s7")
	b.press("Drain")
	b.see("a field for the reason", `document.getElementById("reason")?.checkVisibility()`)
}

func TestTheSearchFindsWhatThePagesShow(t *testing.T) {
	s := newScene(t, sites+"site \"http://*.apps.test\" {\n vip = \"mail\"\n servers = \"198.51.100.9:80\"\n}\n")
	b := s.enter("viewer")
	for query, want := range map[string][2]string{
		"https://example.com/cart": {"Results", "www.example.com"},
		"one.apps.test":            {"Results", "*.apps.test"},
		"http://www.example.com":   {"Incidents", "www.example.com"},
		"status_5xx":               {"Incidents", "www.example.com"},
	} {
		b.visit("#/events", "Events")
		b.visit("#/search?q="+query, "Search")
		b.readIn(fmt.Sprintf("[aria-label=%s]", want[0]), want[1])
	}
}

func TestASiteShowsItsCertificateThatEndsSoon(t *testing.T) {
	s := newScene(t, edge)
	pair := state.CertificatePair{Algorithm: "ed25519", Chain: chainSince(t, 70*24*time.Hour, "old.test"), Key: []byte("sealed")}
	s.Must(t, state.PutCertificate{Name: "old", Pairs: []state.CertificatePair{pair}, At: time.Now()})
	s.apply(edge+"site \"old.test\" {\n vip = \"mail\"\n certificates = \"*\"\n servers = \"198.51.100.9:80\"\n}\n", "a site")
	b := s.enter("viewer")
	b.visit("#/problems", "Problems")
	b.follow("#view", "site old.test", "old.test")
	b.read("expires in 19 days")
	b.as(360, "dark")
	b.see("the whole banner", `((title) => title.scrollWidth <= title.clientWidth && title.scrollHeight <= title.clientHeight + 1)(document.getElementById("verdict-title"))`)
}

func TestARemovedServerIsNoLongerSelected(t *testing.T) {
	s := newScene(t, edge)
	b := s.enter("operator")
	b.visit("#/backends/shop", "shop")
	b.click("thead [type=checkbox]")
	b.readIn(".selected", "3 selected")
	s.apply(strings.Replace(edge, `server "web3" { address = "198.51.100.23:8080" }`, "", 1), "two are enough")
	b.readIn(".selected", "2 selected")
}

func TestNothingOldStaysOnThePage(t *testing.T) {
	s := newScene(t, edge)
	s.apply(bad(), "other addresses")
	b := s.enter("admin")
	b.visit("#/changes", "Changes")
	b.press("Revision 1")
	b.readIn(".diff", "198.51.100.21")
	s.apply(edge+"# later\n", "meanwhile")
	b.press("Roll back to revision 1")
	b.readIn("#dialog .error", "open the revision again")
	b.run("end the session", `fetch("/v1/session", { method: "DELETE" })`)
	b.see("no configuration in the hidden page", `!document.getElementById("login").hidden && !document.body.textContent.includes("198.51.100.21")`)

	b.login("admin", password)
	b.arrive("Changes")
	s.stop()
	b.visit("#/servers", "Not loaded")
}

func TestAGapInTheRequestsStaysMarked(t *testing.T) {
	s := newScene(t, edge)
	b := s.enter("operator")
	b.run("end the first stream", `{
		const real = fetch;
		window.fetch = (path, o) => path.startsWith("/v1/tail") ? ((window.fetch = real), Promise.resolve(new Response(""))) : real(path, o);
	}`)
	b.visit("#/requests", "Requests")
	hub := &s.Nodes["lb2"].Tail
	awaitFollowed(t, hub, true)
	hub.Publish(&tail.Request{End: time.Now(), Status: 200, Frontend: "shop", Backend: "shop", Server: "web1"})
	b.readIn(".requests tbody", "shop/web1")
	b.readIn(".requests tbody tr:last-child", "Requests are missing here.")
}
