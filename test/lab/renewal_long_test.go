//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/testkit/hetznertest"
)

// The new guard of the standby dies or hangs right after it has resumed, as that of a faulty release
// would. The upgrade stops there, and the holder keeps its guard, its VIP and its connections.
func TestAFailingGuardStopsTheUpgradeAtTheStandby(t *testing.T) {
	for _, signal := range []unix.Signal{unix.SIGKILL, unix.SIGSTOP} {
		t.Run(unix.SignalName(signal), func(t *testing.T) {
			s := newUpgradablePair(t)
			c := s.cargo()
			holder, since := s.holding(), time.Now()
			nodes := s.fleet.Nodes()
			standby := nodes[1-slices.Index(nodes, holder)]
			before := s.agentOf(holder.Name)
			s.background("the fault", func(ctx context.Context) error { return signalResumedGuard(ctx, standby, signal) })

			want := "the guard of " + standby.Name + " has failed in its upgrade"
			if out, err := s.upgradeCluster(holder); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("got %v, want %q:\n%s", err, want, out)
			}
			if got := s.agentOf(holder.Name).Guard.Version; got != before.Guard.Version {
				t.Errorf("the holder's guard runs %s, want still %s", got, before.Guard.Version)
			}
			s.until("the standby's guard is restarted and grants again", func() bool {
				held := s.agentOf(holder.Name).VIPs
				return s.agentOf(standby.Name).Guard.Running && len(held) == 1 && !held[0].WithoutMajority
			})
			s.ready()
			s.nobodyNoticed("a failing guard on the standby", since)
			s.requireUntouched(holder, before.VIPs[0])
			c.arrived("after the failure")
		})
	}
}

// signalResumedGuard sends a signal to the guard of n as soon as that has resumed.
func signalResumedGuard(ctx context.Context, n *fleet.Node, signal unix.Signal) error {
	resumed := regexp.MustCompile(`"guard started" pid=(\d+).*\n.*"guard resumed"`)
	for ctx.Err() == nil {
		if found := resumed.FindStringSubmatch(n.GuardLogTail(10)); found != nil {
			pid, err := strconv.Atoi(found[1])
			if err != nil {
				return fmt.Errorf("read the guard's process ID: %w", err)
			}
			return unix.Kill(pid, signal)
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil
}

// upgradeGuards upgrades the cluster, and checks that all guards follow and that the VIP stays. It
// returns when the addresses that the previous guards had added would have expired.
func (s *stage) upgradeGuards() {
	s.t.Helper()
	var holder *fleet.Node
	s.wait("a holder", func(st *document.Status) bool {
		holder = s.fleet.Node(st.VIPs[0].Holder)
		return holder != nil
	})
	before := s.agentOf(holder.Name)
	_, err := s.upgradeCluster(holder)
	s.must(err)
	for _, n := range s.fleet.Nodes() {
		if got := s.agentOf(n.Name).Guard.Version; got != nextVersion {
			s.t.Errorf("the guard of %s runs %s, want %s", n.Name, got, nextVersion)
		}
	}
	s.requireUntouched(holder, before.VIPs[0])
}

// Two balancers and a witness have a VIP with both families and a virtual MAC. The new guard takes
// over its interface, which a guard that starts would remove.
func TestGuardsWithAVirtualMACFollowAnUpgrade(t *testing.T) {
	s, install := newUpgradable(t)
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	_, err := s.fleet.AddWitness("w")
	s.must(err)
	s.bootOn(webOf, echoOf)
	both := fmt.Sprintf("\naddress = [\"%v/24\", \"%v/64\"]\nvirtual_mac = 51\n", vip, vip6)
	s.trafficOn(strings.Replace(s.config(), fmt.Sprintf(`address = "%v/24"`, vip), both, 1))
	s.whole()
	install()
	c, since := s.cargo(), time.Now()
	s.upgradeGuards()
	s.nobodyNoticed("the upgrade of the guards", since)
	c.arrived("after the upgrade")

	// This host has not asked for the address before, so it needs the new guard's gate.
	conn, err := s.host("client6").Dial(s.ctx, "tcp", netip.AddrPortFrom(vip6, 80).String())
	s.must(err)
	s.must(conn.Close())
}

// A provider's addresses are on the loopback interface. It gets no call to move them.
func TestGuardsOfAProviderFollowAnUpgrade(t *testing.T) {
	s, install := newUpgradable(t)
	r := rent(s, 0)
	install()
	r.fault.Store(new(faultFunc(func(server int64, call string) hetznertest.Fault {
		if call == http.MethodPost {
			t.Errorf("server %d has asked the provider for the address", server)
		}
		return hetznertest.None
	})))
	defer r.fault.Store(nil)
	r.withoutFailure("the upgrade of the guards", s.upgradeGuards)
}
