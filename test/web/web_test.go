//go:build e2e

package web

import (
	_ "embed"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/internal/golden"
	"github.com/skeinlb/skein/state"
)

//go:embed accessible.js
var accessible string

// card is the part of the page about a node.
func card(node string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("#nodes > li")].find((n) => n.querySelector("h3").textContent === %q)`, node)
}

func holds(node, vip string) string {
	return fmt.Sprintf(`[...%s.querySelectorAll(".address strong")].some((a) => a.textContent === %q)`, card(node), vip)
}

// as has the screen be so wide and the system's setting be light or dark.
func (b *browser) as(width int64, scheme string) {
	b.t.Helper()
	b.do("resize", chromedp.EmulateViewport(width, 900), emulation.SetEmulatedMedia().WithFeatures([]*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}))
}

// forAll checks the page as it is now: on a phone, dark, and on a wide screen, light.
func (b *browser) forAll(when string) {
	b.t.Helper()
	for _, screen := range []struct {
		width  int64
		scheme string
	}{{390, "dark"}, {1280, "light"}} {
		b.as(screen.width, screen.scheme)
		var findings []string
		b.do("check the page", chromedp.Evaluate(accessible, &findings))
		for _, f := range append(findings, b.axe()...) {
			b.t.Errorf("%s, %d wide, %s: %s", when, screen.width, screen.scheme, f)
		}
	}
}

// picture writes what the screen shows, for the manual.
func (b *browser) picture(path string, width, height int64, scheme string) {
	if !golden.Rewriting() {
		return
	}
	var png []byte
	b.as(width, scheme)
	b.do("take a picture", chromedp.EmulateViewport(width, height), chromedp.CaptureScreenshot(&png))
	if err := os.WriteFile(path, png, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// What an operator does in a bad night, with the page alone.
func TestAnOperatorWorksWithThePage(t *testing.T) {
	s := newScene(t)
	b := newBrowser(t)

	b.do("open the page", chromedp.Navigate(s.where), chromedp.WaitVisible("#login-user"))
	b.forAll("before the login")
	b.login("admin", "wrong horse")
	b.see("that it was wrong", `document.getElementById("login-error").textContent.includes("password is wrong")`)
	b.login("admin", password)
	b.see("that all is well", `document.getElementById("verdict-title").textContent === "OK: everything runs as configured"`)
	b.see("who holds what", holds("lb1", "public")+" && "+holds("lb2", "mail"))
	b.forAll("when all is well")

	if golden.Rewriting() {
		time.Sleep(2 * time.Minute) // for the graphs of the pictures
	}

	// lb1 shows the page; lb2 vanishes. Its address is on lb3 at once, and the verdict says who is missing.
	s.Nodes["lb2"].Set(func(w *apitest.World) { w.Dead = true })
	s.Place(t, "mail", "lb3")
	moved := time.Now()
	b.see("the fail-over", holds("lb3", "mail"))
	t.Logf("a fail-over was on the page after %v", time.Since(moved).Round(time.Millisecond))
	b.see("why", `document.getElementById("events").textContent.includes("vip mail moved from lb2 to lb3: lb2 does not answer")`)
	b.see("that lb2 is gone", card("lb2")+`.textContent.includes("dead")`)
	b.see("the alarm", `!document.getElementById("alarms").hidden`)
	b.forAll("without lb2")
	b.picture("../../docs/page.png", 1280, 960, "light")
	b.picture("../../docs/page-phone.png", 390, 760, "dark")
	s.Nodes["lb2"].Set(func(w *apitest.World) { w.Dead = false })

	// What a server says is text, whatever it says.
	evil := `<img src=x onerror="document.title='owned'">`
	s.busy("shop/web2", evil)
	b.see("the reason", fmt.Sprintf(`document.getElementById("backends").textContent.includes(%q)`, evil))
	b.see("the responses", `document.getElementById("backends").textContent.includes("2xx 87/s · 4xx 3.0/s")`)
	b.see("the event", fmt.Sprintf(`document.getElementById("events").textContent.includes(%q)`, evil))
	b.see("no other picture", `document.images.length === 1 && !document.title.includes("owned")`)

	// So is what a router says.
	s.Nodes["lb3"].Set(func(w *apitest.World) {
		edit := w.Edit
		w.Edit = func(r *api.NodeReport) {
			edit(r)
			r.BGP = &api.BGPReport{Peers: []api.BGPPeerReport{
				{Name: "tor1", Address: "198.51.100.254", Established: true, BFD: "up"}, {Name: "tor2", Address: "198.51.100.253", Error: evil},
			}}
		}
	})
	b.see("the sessions", fmt.Sprintf(`["tor1 (198.51.100.254), BFD up", "established", "connecting", %q].every((t) => %s.textContent.includes(t))`, evil, card("lb3")))
	b.forAll("with BGP sessions")

	// A server is drained with the keyboard, and the focus stays where it was although all figures change.
	b.do("drain", chromedp.Evaluate(`[...document.querySelectorAll("button")].find((b) => b.textContent === "Drain shop/web1").focus()`, nil), chromedp.KeyEvent("\r"))
	b.see("that it is drained", `document.activeElement.textContent === "Enable shop/web1"`)
	if got := s.Nodes["lb1"].View().Admin("shop", "web1"); got.State != state.Drain || !strings.HasPrefix(got.By, "admin@127.0.0.1") {
		t.Errorf("the cluster has %+v", got)
	}
	b.press("Weight of shop/web3: 1")
	b.do("weigh", chromedp.SetValue("#weight", "7"), chromedp.SetValue("#reason", evil))
	b.forAll("while a weight is set")
	b.press("Set it")
	b.see("the weight", `[...document.querySelectorAll("button")].some((b) => b.ariaLabel === "Weight of shop/web3: 7")`)
	b.see("its reason as text", fmt.Sprintf(`document.getElementById("history").textContent.includes(%q) && document.images.length === 1`, "weight 7: "+evil))

	b.press("Move public")
	b.see("the choice", `document.querySelectorAll("dialog input[name=node]").length === 2`)
	b.forAll("while a node is chosen")
	b.press("Move it")
	b.see("that it has moved", holds("lb2", "public"))

	// Somebody applies what is no good; it is looked at, and taken back.
	s.busy("", "")
	s.apply(bad(), "new addresses")
	b.press("Revision 1")
	b.see("the difference", `document.querySelector(".diff .removed")?.textContent.includes("198.51.100.91") && document.querySelector(".diff .added")?.textContent.includes("198.51.100.21")`)
	b.forAll("while a difference is shown")
	b.press("Roll back to revision 1")
	b.see("the new revision", `document.getElementById("facts").textContent.includes("revision 3 by admin")`)
	if v := s.Nodes["lb1"].View(); string(v.Revision.Text) != edge {
		t.Errorf("in force is\n%s", v.Revision.Text)
	}

	// The API refuses to drain the last usable server, and the page asks before it insists.
	b.press("Drain shop/web2")
	b.see("that it is drained", `[...document.querySelectorAll("button")].some((b) => b.textContent === "Enable shop/web2")`)
	b.press("Drain shop/web3")
	b.see("the question", `document.querySelector("#outage[open]")?.textContent.includes("without a usable server")`)
	b.press("Do it anyway")
	b.press("Enable shop/web3")
	b.press("Enable shop/web2")

	s.Must(t, state.RemoveUser{Name: "admin", By: "root@lb1", At: time.Now()})
	b.see("that the session is over", `document.getElementById("login-why").textContent === "Your session has ended."`)
	b.quiet("409 () https:", "401") // the wrong password, and the end of the session

	// Another one comes, who is offered nothing that would be refused, and told why.
	b.login("viewer", password)
	b.see("the servers", `document.querySelectorAll(".servers tbody tr").length === 5`)
	b.see("the limits", `document.getElementById("user").textContent.includes("read-only")`)
	b.see("no way to change anything", `[...document.querySelectorAll("#cluster button")].filter((b) => b.offsetParent && b.textContent !== "Show all").length === 0`)
	b.quiet("409 () https:", "401")

	// The node that shows the page ends: that is said, and where else to look.
	s.stop()
	b.see("that what is shown is old", `document.getElementById("link").textContent.startsWith("lb1 has not answered for")`)
	b.see("the other nodes", `[...document.querySelectorAll("#elsewhere a")].map((a) => a.href).join() === "https://lb2.example:7943/,https://lb3.example:7943/"`)
	b.forAll("without its node")
}
