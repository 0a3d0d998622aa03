//go:build e2e && long

package lab

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/demo/fleet"
)

// visitor returns the port of the server that a client gets, and the client's cookie afterwards.
func (s *releases) visitor(cookie string) (port, next string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.ctx, http.MethodGet, fmt.Sprintf("http://%v/", vip), nil)
	s.must(err)
	req.Host, req.Close = "shop.test", true
	req.Header.Set("Cookie", cookie)
	resp, err := (&http.Transport{DialContext: s.client.Dial}).RoundTrip(req)
	s.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	s.must(err)
	if set := resp.Cookies(); len(set) > 0 {
		cookie = set[0].Name + "=" + set[0].Value
	}
	return string(body), cookie
}

// One host runs the last release, and the other this tree. The commands go to the upgraded host, and
// the leader is the old one in one case, and the new one in the other.
func TestAMixedPairKeepsCommandsThroughARenameAndBothKindsOfRollback(t *testing.T) {
	old := lastRelease(t)
	for upgraded := range 2 {
		t.Run(fmt.Sprint("lb", upgraded+1), func(t *testing.T) {
			s := &releases{stage: newWorld(t)}
			s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Agent: filepath.Join(s.dir, "skein"), Dir: s.dir}
			s.place(copyOf(old))
			s.logsOnFailure()
			s.web, s.client = s.host("web"), s.host("client")
			for port := 9001; port <= 9003; port++ {
				s.listen(port, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, port) })
			}
			for _, name := range []string{"lb1", "lb2"} {
				_, err := s.fleet.Add(name)
				s.must(err)
			}
			server := func(port int) string { return fmt.Sprintf("%v:%d", s.web.Addr, port) }
			text := func(label string) string {
				return fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\nsite %q {\nservers = [%q, %q]\nsticky \"cookie\" {}\n}\n"+
					"site \"http://table.test\" {\nservers = %[3]q\nsticky \"table\" { key = client }\n}\n", vip, label, server(9001), server(9002))
			}
			s.boot(text("http://shop.test"))
			n := s.fleet.Nodes()[upgraded]
			s.place(copyOf(*binary))
			s.skein(n, "node", "upgrade", n.Name)
			s.whole()
			s.skein(n, "server", "disable", "shop.test/"+server(9002))
			s.skein(n, "server", "add", "shop.test", server(9003))
			wantServers := func(when string) {
				t.Helper()
				s.until("the servers of the commands "+when, func() bool {
					seen := map[string]bool{}
					for range 8 {
						port, _ := s.visitor("none=1")
						seen[port] = true
					}
					return maps.Equal(seen, map[string]bool{"9001": true, "9003": true})
				})
			}
			wantServers("at first")

			renamed := strings.Replace(text("http://www.shop.test, http://shop.test"), "http://table.test", "http://www.table.test, http://table.test", 1)
			s.deploy(renamed)
			s.expect(n, true, "the stick table of table.test starts empty", "reload")
			wantServers("after the rename")
			s.skein(n, "rollback", "--yes")
			wantServers("after the rollback")

			s.skein(n, "apply", n.ConfigurationPath(), "--confirm", "2s")
			s.until("the automatic rollback", func() bool { return strings.Contains(s.skein(n, "history"), "was not confirmed in time") })
			wantServers("after the automatic rollback")
			s.whole()
		})
	}
}
