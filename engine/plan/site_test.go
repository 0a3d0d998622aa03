package plan

import (
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

func TestALimitCountsForEachSite(t *testing.T) {
	c, found := config.Parse("x.hcl", []byte("limit \"l\" {\nkey = [client, site]\nrate = \"1/h\"\n}\n"+
		"site \"a.lan, www.a.lan\" { servers = \"a:1\" }\nsite \"*.b.lan\" { servers = \"b:1\" }\n"))
	if c == nil {
		t.Fatal(found)
	}
	p, err := Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	var q h1.Request
	for i, host := range []string{"a.lan", "WWW.a.lan.", "x.b.lan", "y.z.b.lan", "b.lan", "made.up"} {
		q.Host = []byte(host)
		if _, ok := p.Limit("l").Allow(&q, netip.IPv6Loopback(), 1); ok != (i%2 == 0) {
			t.Errorf("%s is allowed: %v", host, ok)
		}
	}
	if n := testing.AllocsPerRun(10, func() { p.Frontends[0].ForHost(q.Host) }); n > 0 {
		t.Errorf("finding a site allocates %v times", n)
	}
}
