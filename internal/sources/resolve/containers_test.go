package resolve

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
)

// The address of a container counts again only when its name has it. Any other server keeps its
// address through an outage of DNS, also if it restarts meanwhile.
func TestOnlyAContainersAddressNeedsANewAnswer(t *testing.T) {
	const name = "web.example.com"
	at := netip.MustParseAddrPort("127.0.0.3:80")
	deny := func(dns *dnstest.Server) { dns.Host(name) }
	silence := func(dns *dnstest.Server) { dns.Silent(true) }
	fail := func(dns *dnstest.Server) { dns.Fail(name) }
	for title, c := range map[string]struct {
		resolver    string
		ttl         uint32
		serverFails bool
		then        func(*dnstest.Server)
		want        int
	}{
		"replaced between two checks":  {"127.0.0.11", 600, false, deny, 1},
		"gone, and DNS fails":          {"127.0.0.11", 600, true, fail, 1},
		"gone, and DNS is silent":      {"127.0.0.11", 600, true, silence, 1},
		"running, and DNS fails":       {"127.0.0.11", 600, false, fail, 0},
		"a name that Docker forwards":  {"127.0.0.11", 300, true, fail, 0},
		"another resolver that fails":  {"127.0.0.1", 600, true, fail, 0},
		"another resolver that denies": {"127.0.0.1", 600, true, deny, 0},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			dns := dnstest.StartAt(t, c.resolver)
			dns.TTL(c.ttl)
			dns.Host(name, "127.0.0.3")
			conf, _ := config.Parse("edge.hcl", fmt.Appendf(nil, `resolver { servers = %q }
				backend "b" {
					server "s" { address = "web.example.com.:80" }
				}`, dns.Addr))
			f := New(slog.New(slog.DiscardHandler)) // It does not run, so only the test looks names up.
			f.Set(t.Context(), conf)
			look := func() int {
				_, _ = f.look(t.Context(), f.names[conf.Names()[0]])
				return len(f.Unconfirmed().Get())
			}
			c.then(dns)
			if c.serverFails { // Another service then passes the check.
				f.SetFailing(map[netip.AddrPort]bool{at: true})
				f.SetFailing(nil)
			}
			if got := look(); got != c.want || serversOf(f, conf) != "s=127.0.0.3:80" {
				t.Fatalf("%d addresses are unconfirmed, want %d; the servers are %s", got, c.want, serversOf(f, conf))
			}
			dns.Silent(false)
			dns.Host(name, "127.0.0.3")
			if look() != 0 {
				t.Error("the address stays unconfirmed although the name has it again")
			}
		})
	}
}
