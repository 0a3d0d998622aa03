package segment

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

func TestContactNeedsAFrameForThisHost(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	host, other := p.nodes[0], p.nodes[1]
	addressed := func() bool {
		var c Contact
		p.must(host.Run(func() (err error) {
			c, err = Listen(t.Context(), lab.Interface, nil, time.Millisecond)
			return err
		}))
		return c.Addressed
	}
	if addressed() {
		t.Error("a host without known neighbours has contact")
	}
	p.ip(host, "neigh add "+other.Addr.String()+" dev eth0 nud stale lladdr "+other.MAC.String())
	if !addressed() {
		t.Error("the answer of a neighbour does not count")
	}
	p.must(p.world.Cut(host))
	if addressed() {
		t.Error("a host that is cut off has contact")
	}
}
