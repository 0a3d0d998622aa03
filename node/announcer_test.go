package node

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/announce"
	"github.com/skeinlb/skein/vip"
)

// cloud is an announcer that attaches held addresses to this host at a provider, which has no
// quota for them.
type cloud struct {
	calls    watch.Value[[]string]
	attached watch.Value[string]
}

func (c *cloud) call(format string, args ...any) {
	c.calls.Update(func(all []string) []string { return append(all, fmt.Sprintf(format, args...)) })
}

func (c *cloud) Announce(_ context.Context, s announce.State) (again time.Time) {
	for _, v := range s.Released {
		c.attached.Set("")
		c.call("released %s at %d", v.Config.Name, v.Epoch.Index)
	}
	for _, v := range s.Acquired {
		c.attached.Set(v.Config.Name)
		c.call("held %s %v at %d", v.Config.Name, v.Config.Addresses, v.Epoch.Index)
	}
	return again
}

func (c *cloud) Withdraw() { c.call("withdrawn") }

func (c *cloud) Alarms() fact.Set {
	var as fact.Set
	if name := c.attached.Get(); name != "" {
		as.Add(&fact.Kind{Code: "cloud_quota", Severity: fact.Warning}, name, "raise the quota", "vip %s is beyond the quota", name)
	}
	return as
}

// An announcer that the node knows only by its options gets what is held and released, with the
// epochs, and its alarm is in the node's report.
func TestAnAnnouncerNeedsNoChangeElsewhere(t *testing.T) {
	c := &cloud{}
	n, g, stop := holdingWith(t, []announce.Announcer{c}, nil)
	await := func(calls int) { c.calls.Wait(t.Context(), func(all []string) bool { return len(all) >= calls }) }
	await(1)
	want := document.Alarm{
		Code: "cloud_quota", Subject: "public", Severity: document.Warning, Node: "lb1",
		What: "vip public is beyond the quota", Hint: "raise the quota",
	}
	if got := n.report().Alarms; !slices.Contains(got, want) {
		t.Errorf("got the alarms %+v, want %+v among them", got, want)
	}
	g.state.Set(vip.State{Connected: true, Fit: true, Held: map[string]vip.Holding{"public": {Epoch: vip.Epoch{Index: 7}}}})
	await(3)
	stop()
	calls := []string{
		"held public [198.18.0.100/24] at 0", "released public at 0",
		"held public [198.18.0.100/24] at 7", "released public at 7", "withdrawn",
	}
	if got := c.calls.Get(); !slices.Equal(got, calls) {
		t.Errorf("got %q, want %q", got, calls)
	}
}

// A guard that has gone holds nothing, even if no other one can start.
func TestAnnouncersReleaseWhatALostGuardHeld(t *testing.T) {
	c := &cloud{}
	_, g, stop := holdingWith(t, []announce.Announcer{c}, nil)
	c.attached.Wait(t.Context(), func(name string) bool { return name == "public" })
	g.state.Set(vip.State{Fit: true, Problem: "the guard closed the connection"})
	stop()
	if got := c.calls.Get(); !slices.Contains(got, "released public at 0") {
		t.Errorf("got %q, without a release", got)
	}
}
