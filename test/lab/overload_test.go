//go:build e2e && long

package lab

import (
	"flag"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var overload = flag.Duration("lab.overload", 10*time.Second, "how long the machine is burned while nothing may move")

// TestOverload burns the machine with two busy processes for each of its cores: nothing is wrong with any node, so nothing may move.
func TestOverload(t *testing.T) {
	alone(t)
	s := newStage(t)
	s.whole()
	n, since := s.holding(), time.Now()
	epoch := s.epoch()
	for range 2 * runtime.NumCPU() {
		cmd := exec.Command("sh", "-c", "while :; do :; done")
		cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
		s.must(cmd.Start())
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	}
	wait := time.NewTimer(*overload)
	defer wait.Stop()
	<-wait.C
	o := s.settled(since)
	if h := s.holder(); h != n.Name {
		t.Errorf("the address moved from %s to %s", n.Name, h)
	}
	if now := s.epoch(); now != epoch {
		t.Errorf("the address was placed anew: epoch %s, was %s", now, epoch)
	}
	if k, d := s.watch.TwoHolders(since); k > 0 {
		t.Errorf("two nodes answered for the address in %d samples over %v\n%s", k, d, timeline(s, since))
	}
	var none time.Duration
	for _, r := range s.watch.Timeline(s.world, since) {
		if len(r.Holders) == 0 {
			none = max(none, r.To.Sub(r.From))
		}
	}
	for _, m := range s.back().Nodes {
		g := m.Report.Guard
		t.Logf("%s: %s; woke up to %.1f ms late %s", m.Name, g.Profile, g.LatenessMs, g.ProfileWhy)
	}
	t.Logf("%v with %d burners: %d of %d requests failed (%v), nobody answered for at most %v, the machine stood still for %v", *overload,
		2*runtime.NumCPU(), o.Failed, o.Requests, o.Errors, none, s.stalled(since))
}
