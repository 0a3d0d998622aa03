package events

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

func TestOnlyAFaultMakesAMoveAFailover(t *testing.T) {
	const moved, failover = " vip v moved from a to b: ", "warning failover: vip v moved from a to b: "
	for _, c := range []struct {
		vip      document.VIPStatus
		previous document.NodeStatus
		want     string
	}{
		{want: failover + "a is not responding"},
		{vip: document.VIPStatus{Asked: true, FailedOver: true}, want: failover + "a is not responding"},
		{vip: document.VIPStatus{Asked: true, Placed: "a"}, want: failover + "a is not responding"},
		{vip: document.VIPStatus{Asked: true, Placed: "b"}, want: moved + "switchover requested by an operator"},
		{previous: document.NodeStatus{Reachable: true, Summary: "its disk hangs"}, want: failover + "a: its disk hangs"},
		{previous: document.NodeStatus{Reachable: true, Summary: "drained", Drained: &document.Drained{}}, want: moved + "a is drained"},
	} {
		c.vip.Name, c.vip.Holder, c.previous.Name = "v", "b", "a"
		e := new(detector).moveEvent(&document.Status{Nodes: []document.NodeStatus{c.previous}}, &c.vip, "a")
		if got := fmt.Sprintf("%s %s: %s", e.Severity, e.What, e.Why); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAMoveThatIsSeenOnlyAfterThePauseIsAFailover(t *testing.T) {
	well := func(peers ...document.PeerReport) *document.NodeReport {
		r := &document.NodeReport{Peers: peers, Flapping: []string{"a"}}
		r.Guard.Running, r.Guard.Fit, r.Disk.OK = true, true, true
		return r
	}
	paused := document.PeerReport{Name: "a", Alive: true, Fit: true, LastPause: &document.Pause{LengthMs: 2000}}
	s := &document.Status{AsOf: document.AsOf{Node: "b", Leader: "b"}, Nodes: []document.NodeStatus{
		{Name: "a", Role: "balancer", Alive: true, Reachable: true, Report: well()},
		{Name: "b", Role: "balancer", Leader: true, Alive: true, Reachable: true, Report: well(paused)},
	}}
	why, failover := whyMoved(s, &document.VIPStatus{Name: "v", Holder: "b"}, "a", nil)
	if !failover || why != "a was briefly unresponsive" {
		t.Errorf("got %q, failover %v", why, failover)
	}
}

func TestAFaultOfBothNodesIsNotTheCauseOfAMove(t *testing.T) {
	broken := &document.NodeReport{Peers: []document.PeerReport{{Name: "a", Alive: true, Fit: true}}}
	broken.Guard.Running, broken.Guard.Fit, broken.Short = true, true, []string{"v"}
	s := &document.Status{AsOf: document.AsOf{Node: "b", Leader: "b"}, Nodes: []document.NodeStatus{
		{Name: "a", Role: "balancer", Alive: true, Reachable: true, Report: broken},
		{Name: "b", Role: "balancer", Leader: true, Alive: true, Reachable: true, Report: broken},
	}}
	v := &document.VIPStatus{Name: "v", Holder: "b", Prefer: []string{"b"}, Failback: 15}
	if why, failover := whyMoved(s, v, "a", nil); failover || why != "failback to the preferred node b" {
		t.Errorf("got %q, failover %v", why, failover)
	}
}

// An agent answers late during its upgrade, which an operator may begin as soon as the fault shows.
func TestALateReportDoesNotHideTheFaultForWhichALeaderMovedAVIP(t *testing.T) {
	report := func(short ...string) *document.NodeReport {
		r := &document.NodeReport{Short: short, Peers: []document.PeerReport{{Name: "a", Alive: true, Fit: true}}}
		r.Guard.Running, r.Guard.Fit = true, true
		return r
	}
	for _, c := range []struct {
		last               *document.NodeReport
		failedOver, silent bool
	}{{report("v"), false, false}, {report("v"), true, true}, {report(), false, true}} {
		s := &document.Status{AsOf: document.AsOf{Node: "b", Leader: "b"}, Nodes: []document.NodeStatus{
			{Name: "a", Role: "balancer", Alive: true, Reachable: true, Report: c.last},
			{Name: "b", Role: "balancer", Leader: true, Alive: true, Reachable: true, Report: report()},
		}}
		v := &document.VIPStatus{Name: "v", Holder: "b", Placed: "b", FailedOver: c.failedOver}
		if why, failover := whyMoved(s, v, "a", []string{"a"}); !failover || (why == "a is not responding") != c.silent {
			t.Errorf("short of %v, failed over %v: got %q, failover %v", c.last.Short, c.failedOver, why, failover)
		}
	}
}

func TestAFailoverNamesALackOfCPU(t *testing.T) {
	for percent, want := range map[int]string{49: "", 50: "; a is short of CPU, and waits for it 50 % of the time"} {
		s := &document.Status{Nodes: []document.NodeStatus{{Name: "a", Reachable: true, Summary: "stalled", Report: &document.NodeReport{CPUWaitPercent: percent}}}}
		if got := new(detector).moveEvent(s, &document.VIPStatus{Holder: "b", FailedOver: true}, "a").Why; got != "a: stalled"+want {
			t.Errorf("at %d %%: %s", percent, got)
		}
	}
}

// The leader may move the other VIPs of a group before the operator's commands for them arrive.
func TestAllMovesOfAGroupNameWhoeverAskedLast(t *testing.T) {
	o := &detector{asked: map[string]state.Past{
		"first": {Index: 9, By: "bob", Why: "patching"}, "second": {Index: 4, By: "ann", Why: "old"}, "alone": {Index: 12, By: "eve"},
	}}
	s := &document.Status{VIPs: []document.VIPStatus{
		{Name: "first", Group: "g"}, {Name: "second", Group: "g", Asked: true, Holder: "b", Placed: "b"}, {Name: "alone"},
	}}
	if e := o.moveEvent(s, &s.VIPs[1], "a"); e.By != "bob" || e.Why != "patching" {
		t.Errorf("the move is by %s: %s", e.By, e.Why)
	}
}
