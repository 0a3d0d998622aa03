//go:build e2e && long

package web

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/golden"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

var enterErr error

func TestMain(m *testing.M) {
	enterErr = lab.Enter()
	os.Exit(m.Run())
}

// pairEdge is the README's configuration with a third server.
const pairEdge = `vip "public" { address = "%v/24" }

site "http://shop.example.com" {
  servers = [%q, %q, %q]
  check "http" { path = "/healthz" }
}
`

// Two hosts start from files and serve visitors. The holder loses power and returns, and later a
// server dies. With -rewrite the traffic fills the graphs' 15 minutes, for the manual's pictures.
func TestThePageShowsARealPair(t *testing.T) {
	ctx, minute := t.Context(), time.Second
	if golden.Rewriting() {
		minute = time.Minute
	}
	s, f := bootPair(t, func(s *stage.Stage) string {
		return fmt.Sprintf(pairEdge, stage.VIP, s.Servers[0].Addr, s.Servers[1].Addr, s.Servers[2].Addr)
	})
	dashboardLink(t, f.Nodes()[0], s.Client) // The event of the new user is not to be the latest.
	var visitors sync.WaitGroup
	t.Cleanup(visitors.Wait)
	for range 40 {
		visitors.Go(func() { visitShop(ctx, s.Client) })
	}

	time.Sleep(10 * minute)
	var first *fleet.Node
	succeed(t, stage.Until(ctx, func() bool { first = f.Node(s.Holder()); return first != nil }))
	succeed(t, first.Host.PowerOff())
	succeed(t, stage.Until(ctx, func() bool { return s.Holder() != "" && s.Holder() != first.Name }))
	second := f.Node(s.Holder())
	time.Sleep(minute)
	succeed(t, first.Host.PowerOn())
	succeed(t, first.Start())
	_, err := f.WaitWhole(ctx)
	succeed(t, err)
	time.Sleep(3 * minute)
	succeed(t, s.Host("web3").PowerOff())
	time.Sleep(3 * minute / 2)

	b := newBrowser(t)
	b.do("follow the link", chromedp.Navigate(dashboardLink(t, second, s.Client)), chromedp.WaitVisible(".graph"))
	b.visit("#/events", "Events")
	b.read("vip public moved from " + first.Name)
	b.visit("#/?range=15m", "Overview")
	b.read("active for public")
	b.read(s.Servers[2].Addr.String())
	b.see("the traffic", `parseFloat(document.querySelector(".graph strong")?.textContent) > 0`)
	time.Sleep(minute / 10) // The page computes present rates from successive samples.
	b.picture("../../docs/images/dashboard.png", 1280, 780, "light")
	b.picture("../../docs/images/dashboard-phone.png", 390, 700, "dark")

	b.as(1280, "light")
	b.visit("#/frontends", "Frontends")
	b.do("type a URL", chromedp.SendKeys("#url", "http://shop.example.com/cart\r"))
	b.click("#decision a")
	b.see("the route", `document.querySelector("[data-taken]")?.textContent.includes("shop.example.com")`)
	b.read("on " + second.Name)
	time.Sleep(minute / 10)
	b.picture("../../docs/images/dashboard-frontend.png", 1280, 860, "light")
}

// picture writes what the screen shows, for the manual.
func (b *browser) picture(path string, width, height int64, scheme string) {
	if !golden.Rewriting() {
		return
	}
	b.as(width, scheme)
	b.do("resize", chromedp.EmulateViewport(width, height))
	b.screenshot(path)
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func bootPair(t *testing.T, edge func(*stage.Stage) string) (*stage.Stage, *fleet.Fleet) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	dir, err := os.MkdirTemp("", "skein-lab-") // The paths of sockets must be short.
	succeed(t, err)
	t.Cleanup(func() { succeed(t, os.RemoveAll(dir)) })
	s, err := stage.New(slog.New(slog.DiscardHandler))
	succeed(t, err)
	t.Cleanup(func() { succeed(t, s.Close()) })
	_, err = s.World.AddGateway("gateway")
	succeed(t, err)
	f := &fleet.Fleet{World: s.World, Binary: testbinary.Path(t), Dir: dir}
	for _, name := range []string{"lb1", "lb2"} {
		_, err := f.Add(name, `admin = "0.0.0.0:7943"`)
		succeed(t, err)
	}
	succeed(t, f.BootFromFiles(t.Context(), edge(s)))
	return s, f
}

// visitShop loads pages of several requests, with pauses between them, until ctx ends.
func visitShop(ctx context.Context, from *lab.Host) {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return from.Dial(ctx, network, fmt.Sprint(stage.VIP, ":", stage.FrontPort))
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: patience}
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		for range rand.N(12) {
			response, err := client.Get("http://shop.example.com/")
			if err != nil {
				break
			}
			_, _ = io.Copy(io.Discard, response.Body) // Only the nodes count the requests.
			_ = response.Body.Close()
		}
		time.Sleep(rand.N(4 * time.Second))
	}
}

// dashboardLink returns the link of `skein dashboard`, with a port on loopback that leads to n.
func dashboardLink(t *testing.T, n *fleet.Node, from *lab.Host) string {
	out, err := n.Skein(t.Context(), "dashboard", "--config", n.Dir+"/node.hcl")
	succeed(t, err)
	link, err := url.Parse(regexp.MustCompile(`https://\S+`).FindString(out))
	succeed(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	succeed(t, err)
	t.Cleanup(func() { succeed(t, l.Close()) })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // The browser reports a broken connection.
		_ = to.Close()
	}
	go func() {
		for {
			outside, err := l.Accept()
			if err != nil {
				return
			}
			inside, err := from.Dial(t.Context(), "tcp", n.Host.Addr.String()+":7943")
			if err != nil {
				_ = outside.Close()
				continue
			}
			go pass(inside, outside)
			go pass(outside, inside)
		}
	}()
	link.Host = l.Addr().String()
	return link.String()
}
