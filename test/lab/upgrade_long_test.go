//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/state"
	skeinvip "github.com/skeinlb/skein/vip"
)

// TestAStopDuringAnUpgradeGivesEverythingAway stops a node while one of its processes takes over
// from another: by a signal to both, as a service manager sends it to all of a unit, and by one to
// the process that was started. The address moves as in any planned stop, nobody notices, and
// neither process is left. A node that stops already is not upgraded, and says so.
func TestAStopDuringAnUpgradeGivesEverythingAway(t *testing.T) {
	s := newStage(t)
	stopped := func(name string, what func(holder *fleet.Node)) {
		t.Run(name, func(t *testing.T) {
			s.t = t
			s.whole()
			holder, since := s.holding(), time.Now()
			log := s.logFrom(holder)
			what(holder)
			s.ended(holder)
			if r := s.nobodyNoticed(name, since); r.after == holder.Name {
				t.Errorf("the address is still at %s", r.after)
			}
			if why := holder.Name + " stops"; !strings.Contains(log(), why) {
				t.Errorf("the address was not given away by the node: %q is not in its log", why)
			}
			s.restart(holder)
		})
		s.t = t
	}
	for _, c := range []struct {
		name string
		both bool
	}{{"both processes are told", true}, {"the former process is told", false}} {
		stopped(c.name, func(holder *fleet.Node) {
			log := s.logFrom(holder)
			next := s.begun(holder, func(next int) {
				s.must(unix.Kill(holder.Agent().Pid, unix.SIGTERM))
				if c.both {
					s.must(unix.Kill(next, unix.SIGTERM))
				}
				// A signal that it takes after the handover ends the former process alone.
				s.until("the former process to take the signal", func() bool { return strings.Contains(log(), "this node stops when the new agent has taken over") })
			})
			s.ended(holder)
			if err := unix.Kill(next, 0); err != unix.ESRCH {
				s.t.Errorf("the process that took over is still there when the former one has ended: %v", err)
			}
		})
	}
	stopped("an upgrade after that", func(holder *fleet.Node) {
		st := &lab.Stream{Target: netip.AddrPortFrom(vip, tcpPort), Every: 20 * time.Millisecond} // it lasts for the whole time to drain
		s.background("a stream", func(ctx context.Context) error { return st.Run(ctx, s.client) })
		s.until("the stream to flow", func() bool { return st.Report().Echoed > 0 })
		log := s.logFrom(holder)
		s.must(unix.Kill(holder.Agent().Pid, unix.SIGTERM))
		s.until("the node to leave", func() bool { return strings.Contains(log(), "node shutting down") })
		out, err := holder.Skein(s.ctx, "node", "upgrade", holder.Name)
		if err == nil || !strings.Contains(err.Error(), "this node is stopping") {
			s.t.Errorf("upgrade: %v\n%s\nwant it to say that the node is stopping", err, out)
		}
	})
}

// TestAnAgentThatNobodyFollowsBeginsAnew upgrades a node to a binary that fails and leaves the log
// locked, so that one more process of the binary that runs cannot follow either. The agent begins
// anew in its own process, and says what came of the upgrade.
func TestAnAgentThatNobodyFollowsBeginsAnew(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Agent: filepath.Join(s.dir, "skein"), Dir: s.dir}
	s.place(copyOf(*binary))
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	s.stageOn(webOf, echoOf)
	s.whole()
	holder := s.holding()
	s.must(os.Chmod(holder.LogPath(), 0o644)) // The script reads it as the agent's user.
	ready := fmt.Sprintf(`{"ready":{"version":"broken","name":%q,"data_dir":%q,"guard":%d,"level":%d,"directs":true}}`,
		holder.Name, holder.Data, skeinvip.Protocol, state.Level)
	s.place(func(path string) error {
		return os.WriteFile(path, fmt.Appendf(nil, `#!/bin/bash
[ "$1" = agent ] || exit 7
printf '%s' >&3
flock %s setsid -f sh -c 'for i in $(seq 200); do grep -q "no new agent has taken over" %s && break; sleep 0.05; done' 3>&-
exit 7
`, ready, filepath.Join(holder.Data, "cluster", "raft.db"), holder.LogPath()), 0o755)
	})
	pid := s.agentOf(holder.Name).PID
	if _, err := holder.Skein(s.ctx, "node", "upgrade", holder.Name); err == nil || !strings.Contains(err.Error(), "was restarted") {
		t.Errorf("upgrade: %v; want it to say that the agent was restarted", err)
	}
	s.whole()
	if r := s.agentOf(holder.Name); r.PID != pid || r.Program.Failed == nil || !r.Program.Failed.Restarted {
		t.Errorf("process %d runs, it was %d; failed: %+v", r.PID, pid, r.Program.Failed)
	}
}

// The guard dies while a new binary starts, and then the upgrade is refused. The agent had
// announced a successor, and must go back to its guard all the same.
func TestAGuardThatDiesDuringARefusedUpgradeIsReplaced(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Agent: filepath.Join(s.dir, "skein"), Dir: s.dir}
	s.place(copyOf(*binary))
	s.logsOnFailure()
	n, err := s.fleet.Add("lb1")
	s.must(err)
	s.must(s.fleet.Found(s.ctx, func(string, string) {}))
	guards := func() [][]string {
		return regexp.MustCompile(`"guard started" pid=(\d+)`).FindAllStringSubmatch(n.GuardLogTail(1000), -1)
	}
	s.until("the guard runs", func() bool { return s.agentOf(n.Name).Guard.Running })
	s.place(script(fmt.Sprintf(`[ "$1" != agent ] || { kill -9 %s; sleep 0.2; }; exit 7`, guards()[0][1])))
	if _, err := n.Skein(s.ctx, "node", "upgrade", n.Name); err == nil || !strings.Contains(err.Error(), "exit status 7") {
		t.Fatalf("got %v, want that the upgrade is refused", err)
	}
	s.until("another guard runs", func() bool { return len(guards()) > 1 && s.agentOf(n.Name).Guard.Running })
}
