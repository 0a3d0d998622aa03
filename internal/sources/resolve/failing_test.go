package resolve

import (
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/dnstest"
)

// As Docker does, DNS promises ten minutes, and denies the name while the container is away.
func TestTheNameOfAFailingServerIsLookedUpBeforeItsTTLEnds(t *testing.T) {
	dns := dnstest.Start(t)
	dns.TTL(600)
	dns.Host("web.example.com", "127.0.0.3")
	f, c := following(t, dns, "", `server "s" { address = "web.example.com.:80" }`)
	dns.Host("web.example.com")
	f.SetFailing(map[netip.AddrPort]bool{netip.MustParseAddrPort("127.0.0.3:80"): true})
	for end := time.Now().Add(20 * time.Second); dns.Asked() < 10*denials; time.Sleep(f.least) {
		if time.Now().After(end) {
			t.Fatalf("DNS has got only %d questions", dns.Asked())
		}
	}
	if got := serversOf(f, c); got != "s=127.0.0.3:80" {
		t.Errorf("got %q, want the address to stay for its TTL", got)
	}
	dns.Host("web.example.com", "127.0.0.4")
	become(t, f, c, "s=127.0.0.4:80")
	if got := f.pause(f.names[c.Names()[0]], time.Hour); got != maxLife {
		t.Errorf("the new address is looked up every %v, want %v", got, maxLife)
	}
}

func TestAnEarlyLookupDropsNoReplicaThatRestarts(t *testing.T) {
	dns := dnstest.Start(t)
	dns.TTL(600)
	dns.Host("web.example.com", "127.0.0.3", "127.0.0.4")
	f, c := following(t, dns, "", `servers "s" { address = "web.example.com.:80" }`)
	both := serversOf(f, c)
	dns.Host("web.example.com", "127.0.0.4")
	if _, err := f.look(t.Context(), f.names[c.Names()[0]]); err != nil || serversOf(f, c) != both {
		t.Errorf("got %q and %v, want %q", serversOf(f, c), err, both)
	}
}
