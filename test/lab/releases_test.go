//go:build e2e

package lab

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// The ports of the two versions of every site, and of the receiver of notifications.
const bluePort, greenPort, chatPort = 9001, 9002, 9003

// releases is a pair from files, with default timers, in front of a blue and a green version.
type releases struct {
	*stage
	web *lab.Host

	mu       sync.Mutex
	messages []string // that the receiver has got
}

// newReleases starts the servers. respond returns the status for a request to a site.
func newReleases(t *testing.T, respond func(site string, green bool) int) *releases {
	s := &releases{stage: newWorld(t)}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	s.web, s.client = s.host("web"), s.host("client")
	for _, port := range []int{bluePort, greenPort} {
		s.listen(port, func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(respond(r.Host, port == greenPort)) })
	}
	s.listen(chatPort, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // A part of a message matches nothing.
		s.mu.Lock()
		defer s.mu.Unlock()
		s.messages = append(s.messages, string(body))
	})
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name, fmt.Sprintf("notify \"chat\" {\non = \"incident\"\nurl = \"http://%v:%d/\"\n}\n", s.web.Addr, chatPort))
		s.must(err)
	}
	return s
}

func (s *releases) listen(port int, handle http.HandlerFunc) {
	l, err := s.web.Listen("tcp", fmt.Sprint(":", port))
	s.must(err)
	server := &http.Server{Handler: handle}
	go func() { _ = server.Serve(l) }() // It ends with the test.
	s.t.Cleanup(func() { server.Close() })
}

// text returns a configuration in which each site has a split, with all traffic at blue.
func (s *releases) text(sites ...string) string {
	text := fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)
	for _, site := range sites {
		text += fmt.Sprintf("site \"http://%s\" { split = { blue-%[1]s = 100, green-%[1]s = 0 } }\n", site)
		text += fmt.Sprintf("backend \"blue-%s\" {\nservers = \"%v:%d\"\ncheck \"tcp\" {}\n}\n", site, s.web.Addr, bluePort)
		text += fmt.Sprintf("backend \"green-%s\" { servers = \"%v:%d\" }\n", site, s.web.Addr, greenPort)
	}
	return text
}

func (s *releases) boot(text string) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.BootFromFiles(ctx, text))
}

// visit requests a site at this interval until the test ends.
func (s *releases) visit(site string, every time.Duration) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: s.client.Dial}}
	s.background("the client of "+site, func(ctx context.Context) error {
		defer client.CloseIdleConnections()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/", vip), nil)
		if err != nil {
			return err
		}
		req.Host = site
		for tick := time.Tick(every); ctx.Err() == nil; <-tick {
			if resp, err := client.Do(req); err == nil { // A failover ends some requests.
				resp.Body.Close()
			}
		}
		return nil
	})
}

func (s *releases) awaitMessage(words string) {
	s.t.Helper()
	s.until("a message with: "+words, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.ContainsFunc(s.messages, func(m string) bool { return strings.Contains(m, words) })
	})
}

// expect runs a command, and demands its success or failure, and words in its output.
func (s *releases) expect(n *fleet.Node, succeeds bool, words string, args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 2*patience)
	defer cancel()
	out, err := n.Skein(ctx, args...)
	if (err == nil) != succeeds || !strings.Contains(fmt.Sprint(out, err), words) {
		s.t.Errorf("%s: skein %s: got %v, want success %v and %q in:\n%s", n.Name, strings.Join(args, " "), err, succeeds, words, out)
	}
}

func (s *releases) deploy(text string) {
	for _, n := range s.fleet.Nodes() {
		s.must(os.WriteFile(n.ConfigurationPath(), []byte(text), 0o600))
	}
}

// A pipeline reloads both hosts with a file whose server does not exist. That needs no traffic to be
// found, and each watch is so long that only a verdict ends it.
func TestEveryHostOfAPipelineReportsTheResultOfOneWatch(t *testing.T) {
	s := newReleases(t, func(string, bool) int { return http.StatusOK })
	good, nodes := s.text("shop"), s.fleet.Nodes()
	s.boot(good)
	atOnce := func(succeeds bool, words string, args ...string) {
		var all sync.WaitGroup
		for _, n := range nodes {
			all.Go(func() { s.expect(n, succeeds, words, args...) })
		}
		all.Wait()
	}
	s.deploy(strings.Replace(good, fmt.Sprint(bluePort), "9009", 1))
	atOnce(false, "revision 2 was not kept", "reload", "--watch", "10m", "-m", "new port")
	for _, n := range nodes {
		s.expect(n, false, "revision 2 was not kept", "reload", "--watch", "10m")
	}
	s.expect(nodes[0], true, ": new port", "history")
	s.awaitMessage("a configuration change was rolled back")

	good += "changes { watch = \"10m\" }\n"
	s.deploy(good)
	for _, n := range nodes {
		s.expect(n, true, "revision 4 is kept", "reload", "--watch", "1s")
	}

	// The bad file also switches the standing watch off. A plain reload does not wait for the verdict,
	// so its exit code depends on whether the checks or the rollback come first.
	s.deploy(strings.Replace(s.text("shop"), fmt.Sprint(bluePort), "9010", 1))
	if out, _ := nodes[1].Skein(s.ctx, "reload"); !strings.Contains(out, "the cluster watches it for 10m0s") {
		t.Errorf("the reload does not name its watch:\n%s", out)
	}
	s.awaitMessage("revision 5 has caused errors")
	s.expect(nodes[0], true, good, "show")
}

func TestAShiftKeepsAHealthyBackendAndTakesAFailingOneBack(t *testing.T) {
	s := newReleases(t, func(site string, green bool) int {
		if site == "bad" && green {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	s.boot(s.text("good", "bad", "quiet"))
	s.visit("good", 10*time.Millisecond)
	s.visit("bad", 10*time.Millisecond)
	nodes := s.fleet.Nodes()
	var all sync.WaitGroup
	all.Go(func() {
		s.expect(nodes[0], true, "split = { blue-good = 0, green-good = 100 }", "split", "shift", "good", "green-good", "--steps", "50,100", "--watch", "1s")
	})
	all.Go(func() {
		s.expect(nodes[1], false, "green-bad fails more requests than blue-bad; the split is back at blue-bad 100, green-bad 0",
			"split", "shift", "bad", "green-bad", "--steps", "25,100", "--watch", "10m")
	})
	all.Go(func() {
		s.expect(nodes[1], false, "the shift was stopped", "split", "shift", "quiet", "green-quiet", "--watch", "1s")
	})
	s.awaitMessage("to green-quiet is held at 5 %")
	s.expect(nodes[0], true, "blue-quiet 100, green-quiet 0", "split", "stop", "quiet")
	all.Wait()
	s.awaitMessage("to green-bad was taken back at 25 %")
}
