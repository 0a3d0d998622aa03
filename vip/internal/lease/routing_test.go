package lease

import (
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// What our router has become is told to peers and agent at once, and once.
func TestARoutersStateIsToldWhenItChanges(t *testing.T) {
	s := model.Setup{Self: "n1", SelfVoter: true, Peers: []model.Peer{{Name: "n2", Voter: true}}, VIPs: []model.VIP{{Name: "public",
		Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.10/24")},
		VRRP:      &model.VRRP{ID: 51, Version: 3, Priority: 100, Interval: time.Second}}}}
	now := int64(time.Hour)
	m := New(0, 1, true)
	m.Configure(now, &s)
	for _, c := range []struct{ active, told bool }{{false, false}, {true, true}, {true, false}, {false, true}, {false, false}} {
		m.out, m.chatty = nil, false
		m.Routes(0, c.active)
		if reported := len(m.out) == 1 && m.out[0].Kind == ActReport; reported != c.told || m.chatty != c.told {
			t.Errorf("active %v: the agent hears of it: %v, the peers: %v; want %v", c.active, reported, m.chatty, c.told)
		}
	}
}

// What becomes of a VIP that enters a VRRP group, leaves it, or is in another one: what is on the link stays there, what another router has
// stays off it, and a VIP that is gone says good-bye.
func TestARoutersGroupChanges(t *testing.T) {
	one, two := &model.VRRP{ID: 1, Version: 3, Priority: 100, Interval: time.Second}, &model.VRRP{ID: 1, Version: 3, Priority: 200, Interval: time.Second}
	for _, c := range []struct {
		name         string
		was          *model.VRRP
		active, same bool
		is           *model.VRRP
		want         Regroup
	}{
		{"it enters", nil, false, false, one, Regroup{Enter: true, Assume: true}},
		{"nothing changes", one, true, true, one, Regroup{Keep: true}},
		{"nothing changes while another router is active", one, false, true, one, Regroup{Keep: true}},
		{"the active router's priority changes", one, true, true, two, Regroup{Enter: true, Assume: true}},
		{"so does that of one that stands by", one, false, true, two, Regroup{Enter: true}},
		{"it leaves", one, true, true, nil, Regroup{Link: true}},
		{"it leaves while another router is active", one, false, true, nil, Regroup{Link: true}},
		{"the vip is gone", one, true, false, nil, Regroup{Resign: true}},
		{"the vip has other addresses", one, true, false, one, Regroup{Resign: true, Enter: true}},
	} {
		if got := Regrouped(c.was, c.active, c.same, c.is); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

// Without a lease our router says nothing more: another node of the cluster may be the group's active router.
func TestARoutersWordEndsWithItsLease(t *testing.T) {
	m := New(0, 1, true)
	m.selfVoter = true
	at := model.Epoch{Generation: 1, Index: 3}
	m.vips = []*VIP{{placed: model.Placement{Epoch: at}, own: lease{at, 100}}}
	for now, want := range map[int64]bool{0: true, 99: true, 100: false, 101: false} {
		if got := m.Vouched(now, 0); got != want {
			t.Errorf("at %d of a lease until 100: %v, want %v", now, got, want)
		}
	}
}
