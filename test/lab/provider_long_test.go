//go:build e2e && long

package lab

import (
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/testkit/hetznertest"
)

var providerRuns = flag.Int("lab.provider", 2, "how often each fault of a provider's address is played")

const providerDelay = time.Second

// eachRun plays a fault, which returns how long provider and holder have disagreed.
func eachRun(t *testing.T, fault func(r *rented) time.Duration) {
	r := newRented(t, providerDelay)
	var took []time.Duration
	for range *providerRuns {
		took = append(took, fault(r).Round(time.Millisecond))
	}
	r.agreed()
	slices.Sort(took)
	t.Logf("%d runs with a delay of %v: median %v, longest %v", len(took), providerDelay, took[len(took)/2], took[len(took)-1])
	if longest := took[len(took)-1]; *timed && longest > providerDelay+5*time.Second {
		t.Errorf("provider and holder have disagreed for %v", longest)
	}
}

func TestAProvidersAddressAfterAPowerLoss(t *testing.T) {
	eachRun(t, func(r *rented) time.Duration {
		holder, _ := r.agreed()
		begin := time.Now()
		r.must(holder.Host.PowerOff())
		r.takenFrom(holder)
		took := time.Since(begin)
		r.settled(begin)
		r.powerOn(holder)
		return took
	})
}

func TestAProvidersAddressInPlannedMoves(t *testing.T) { eachRun(t, (*rented).move) }

func TestAProvidersAddressAfterALateCall(t *testing.T) { eachRun(t, (*rented).lateCall) }

// One node may only read. Its start shows that, and a move to it loses no request.
func TestAProvidersAddressWithARefusedToken(t *testing.T) {
	eachRun(t, func(r *rented) time.Duration {
		_, refused := r.agreed()
		r.fault.Store(new(faultFunc(func(server int64, _ string) hetznertest.Fault {
			if server == r.idOf(refused.Name) {
				return hetznertest.ReadOnly
			}
			return hetznertest.None
		})))
		begin := time.Now()
		r.stage.skein(refused, "node", "upgrade", refused.Name)
		r.wait("the alarm of the standby", func(st *document.Status) bool {
			return st.Verdict != document.OK && slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool {
				return a.Code == "provider_unusable" && a.Node == refused.Name && strings.Contains(a.What, "token_readonly")
			})
		})
		took := time.Since(begin)
		r.withoutFailure("a move to a refused node", func() {
			if out, err := refused.Skein(r.ctx, "vip", "move", "public", refused.Name); err == nil {
				t.Errorf("the move has succeeded:\n%s", out)
			}
		})
		r.fault.Store(nil)
		return took
	})
}

// The provider is slower than the least time for which a node serves an address after a move.
func TestAProvidersAddressWaitsForAPauseAndIsWaitedFor(t *testing.T) {
	alone(t) // The usual leases end within the pause.
	r := newRented(t, 7*time.Second)
	r.pause()
	holder, _ := r.agreed()
	r.withoutFailure("a stop of the holder", func() {
		r.must(holder.Stop(r.ctx))
		if r.owns(holder.Name) {
			t.Error("the holder has ended before the provider has moved the addresses")
		}
	})
	r.restart(holder)
	r.agreed()
	r.fault.Store(new(faultFunc(func(_ int64, call string) hetznertest.Fault {
		if call == http.MethodPost {
			t.Error("a node has tried to move an address although the token is revoked")
		}
		return hetznertest.Revoked
	})))
	r.withoutFailure("a revoked token", func() {
		r.wait("an unknown owner not to be OK", func(st *document.Status) bool {
			return st.Verdict != document.OK && slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return strings.Contains(a.What, "unauthorized") })
		})
	})
}

// The provider takes longer than the drain. A connection lasts until the address has moved, and is
// reset when the drain has passed after that.
func TestAShortDrainWaitsForTheProvider(t *testing.T) {
	r := newRented(t, 5*time.Second)
	_, to := r.agreed()
	c, err := r.client.Dial(r.ctx, "tcp", netip.AddrPortFrom(bgpVIP, tcpPort).String())
	r.must(err)
	defer c.Close()
	r.must(c.SetDeadline(time.Now().Add(patience)))
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, c)
		if !r.owns(to.Name) {
			err = errors.New("the connection has ended before the provider has moved the address")
		}
		ended <- err
	}()
	r.withoutFailure("a move with a short drain", func() {
		r.stage.skein(to, "vip", "move", "public", to.Name, "--drain", "2s")
	})
	if err := <-ended; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset after the move", err)
	}
}

// The provider refuses the new holder, so the VIP moves on. The operator reloads that node at once.
func TestAFailedMoveAtAProviderHasAReasonAndAllowsAReload(t *testing.T) {
	r := newRented(t, providerDelay)
	holder, refused := r.agreed()
	unrecorded, recorded := context.WithCancel(r.ctx)
	defer recorded()
	r.fault.Store(new(faultFunc(func(server int64, _ string) hetznertest.Fault {
		if server == r.idOf(refused.Name) {
			<-unrecorded.Done() // Events miss a node that holds a VIP only for a moment.
			return hetznertest.ReadOnly
		}
		return hetznertest.None
	})))
	r.withoutFailure("a failed move and a reload", func() {
		moved := make(chan error, 1)
		go func() {
			_, err := refused.Skein(r.ctx, "vip", "move", "public", refused.Name)
			moved <- err
		}()
		r.awaitEvent(holder, "moved from "+holder.Name+" to "+refused.Name)
		recorded()
		if <-moved == nil {
			t.Fatal("the move has succeeded")
		}
		begin := time.Now()
		if out, err := refused.Skein(r.ctx, "node", "upgrade", refused.Name); err != nil {
			t.Errorf("upgrade: %v\n%s", err, out)
		}
		t.Logf("the upgrade took %v", time.Since(begin))
	})
	// The refusal itself is only in the report of the agent that the upgrade has replaced.
	cause := regexp.MustCompile(refused.Name + " (is refused by the provider|cannot open .*provider refuses)")
	r.until("an event that names the provider", func() bool {
		out, _ := holder.Skein(r.ctx, "events")
		return cause.MatchString(out)
	})
}

func TestApplyFailsWithoutTheScriptOfAProvider(t *testing.T) {
	r := newRented(t, providerDelay)
	holder, _ := r.agreed()
	text := strings.Replace(r.service(`provider "script" { script = "cloud" }`), `"bgp"`, `"provider"`, 1)
	for _, attempt := range []string{"first", "second"} {
		out, err := holder.Skein(r.ctx, "apply", r.write("script.hcl", text))
		if err == nil || !strings.Contains(out, `vip "public": node.hcl has no script "cloud"`) {
			t.Errorf("%s apply: got %v, want a failure that names the script:\n%s", attempt, err, out)
		}
		r.wait("the alarm", func(st *document.Status) bool {
			return slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == "provider_unusable" })
		})
	}
}
