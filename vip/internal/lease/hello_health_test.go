package lease

import (
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/vip/internal/model"
)

func TestHealthReportIsFreshAndSignedOrUnknown(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	from, to := w.nodes[0].m, w.nodes[1].m
	peer := to.peers[0]
	now := peer.heard
	hello := func(text string) []byte {
		from.host.Health = text
		return slices.Clone(from.Hellos(nil, func(int, []byte) {}))
	}
	expect := func(what string, packet []byte, want string) {
		t.Helper()
		to.HearHello(now, to.segments[0].index, packet)
		to.expireHealth(now)
		if got := to.Status(now).Peers[peer.name].Health; got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	longest := strings.Repeat("x", model.MaxHealth)
	first := hello(longest)
	if len(first) != 1200 {
		t.Errorf("the longest hello has %d bytes", len(first))
	}
	expect("the longest", first, longest)
	padded := append(hello("a"), 0, 0)
	expect("padded", padded, "a")
	expect("repeated", first, "a")
	changed := hello("b")
	changed[healthText]++
	expect("changed", changed, "a")
	expect("cut", hello("b")[:healthText+1], "a")
	from.boot++
	expect("of an unproven guard", hello("b"), "a")
	now += helloLife
	expect("only repeated", padded, "")
	expect("of an older version", append(first[:healthStart:healthStart], make([]byte, 18)...), "")
	peer.suspect = true
	expect("restarted without heartbeats", hello("c"), "c")
	from.fit = false
	expect("of an unfit agent", hello("c"), "")
	from.fit = true
	to.former.generation++
	expect("from before a recovery", hello("d"), "")
}
