//go:build e2e

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// hookedNode runs a single node that holds a VIP. Its hook runs the shell command script after it
// has noted the event. heard waits until the hook has had these events in a row.
func hookedNode(t *testing.T, script string) (s *stage, n *fleet.Node, heard func(events string)) {
	s = newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	notes := filepath.Join(s.dir, "heard")
	n, err := s.fleet.Add("lb1", fmt.Sprintf(`hook "note" {
  on      = ["held", "released"]
  command = ["/bin/sh", "-c", %q, %q]
}`, `[ $SKEIN_FIRST$SKEIN_EVENT = yesreleased ] || echo $SKEIN_EVENT >>"$0"; `+script, notes))
	s.must(err)
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	s.must(n.Apply(ctx, `vip "public" { address = "198.18.0.100/24" }`, "first"))
	heard = func(events string) {
		t.Helper()
		s.until("the hook has heard: "+events, func() bool {
			b, _ := os.ReadFile(notes)
			return strings.Contains(strings.Join(strings.Fields(string(b)), " "), events)
		})
	}
	heard("held")
	return s, n, heard
}

// A frozen guard loses its addresses without a word. The agent replaces it, and the hooks run. An
// agent that starts beside a frozen guard replaces it too.
func TestAFrozenGuardIsReplaced(t *testing.T) {
	s, n, heard := hookedNode(t, "true")
	freeze := func() int {
		guard := s.guardOf(n)
		if guard == 0 {
			t.Fatal("no guard runs")
		}
		s.must(unix.Kill(guard, unix.SIGSTOP))
		return guard
	}
	replaced := func(guard int) {
		s.until("another guard runs", func() bool { return !slices.Contains([]int{0, guard}, s.guardOf(n)) })
	}
	replaced(freeze())
	heard("held released held")

	guard := freeze()
	s.must(n.Kill())
	s.ended(n)
	s.restart(n)
	replaced(guard)
	heard("held released held held")
}

// The agent pauses, and then the whole host, each for longer than any lease. Hooks run only for the
// start and the stop.
func TestAPauseWithinFailoverAfterRunsNoHook(t *testing.T) {
	s, n, heard := hookedNode(t, "true")
	s.must(n.Apply(s.ctx, `cluster { failover_after = "30s" }
vip "public" { address = "198.18.0.100/24" }`, "wait longer"))
	toAgent := func(sig unix.Signal) error { return n.Agent().Signal(sig) }
	for _, signal := range []func(unix.Signal) error{toAgent, n.Host.Signal} {
		s.until("status shows the setting", func() bool {
			status, err := n.Skein(s.ctx, "status")
			return strings.Contains(fmt.Sprint(status, err), "(failover_after = 30s)")
		})
		s.must(signal(unix.SIGSTOP))
		time.Sleep(1200 * time.Millisecond)
		s.must(signal(unix.SIGCONT))
	}
	s.must(n.Stop(s.ctx))
	heard("held released")
	notes, err := os.ReadFile(filepath.Join(s.dir, "heard"))
	if err != nil || string(notes) != "held\nreleased\n" {
		t.Errorf("the hook has run for %q (%v)", notes, err)
	}
}

// The alarm about a failed hook outlasts an upgrade, and the new process repeats the hook.
func TestAFailedHookIsKnownAfterAnUpgrade(t *testing.T) {
	mended := filepath.Join(t.TempDir(), "mended")
	s, n, _ := hookedNode(t, "test -e "+mended)
	failed := func(st *document.Status) bool {
		return slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == "hook_failed" })
	}
	s.wait("the alarm about the hook", failed)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	_, err := n.Skein(ctx, "node", "upgrade", "lb1")
	s.must(err)
	s.wait("the alarm about the hook, from the new process", failed)
	s.must(os.WriteFile(mended, nil, 0o600))
	s.wait("the hook to have run again", func(st *document.Status) bool { return !failed(st) })
}

// The check of another VIP is no fault. That of the hook's own stops the daemon, and the holder
// starts it again afterwards. A start that keeps failing is reported.
func TestAHookFollowsTheStateOfItsVIP(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	file := func(name string) string { return filepath.Join(s.dir, name) }
	program := func(state string) string {
		return fmt.Sprintf(`["/bin/sh", "-c", %q]`, fmt.Sprintf("test ! -e %s && echo %s >>%s", file("broken"), state, file("ran")))
	}
	check := func(name string) string {
		return fmt.Sprintf("check %q {\nvip = %[1]q\ninterval = \"200ms\"\ncommand = [\"/bin/sh\", \"-c\", %q]\n}\n", name, "test ! -e "+file(name))
	}
	n, err := s.fleet.Add("lb1", check("db")+check("dns")+
		fmt.Sprintf("hook \"db\" {\nvip = \"db\"\nactive = %s\nfault = %s\n}\n", program("active"), program("fault")))
	s.must(err)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	s.must(n.Apply(ctx, "vip \"db\" { address = \"198.18.0.100/24\" }\nvip \"dns\" { address = \"198.18.0.101/24\" }", "first"))
	ranLast := func(state string) {
		t.Helper()
		s.until(state+" has run last", func() bool {
			ran, _ := os.ReadFile(file("ran"))
			return strings.HasSuffix(string(ran), state+"\n")
		})
	}
	alarm := func(code string) func(*document.Status) bool {
		return func(st *document.Status) bool {
			return slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == code })
		}
	}
	ranLast("active")
	s.must(os.WriteFile(file("dns"), nil, 0o600))
	s.wait("the check of the other VIP to fail", alarm("vip_check_fails"))
	s.must(os.WriteFile(file("db"), nil, 0o600))
	ranLast("fault")
	s.skein(n, "node", "upgrade", "lb1")

	s.must(os.WriteFile(file("broken"), nil, 0o600))
	s.must(os.Remove(file("db")))
	s.wait("the alarm about the start", alarm("held_hook_failing"))
	s.must(os.Remove(file("broken")))
	ranLast("active")
	s.wait("its end", func(st *document.Status) bool { return !alarm("held_hook_failing")(st) })
}
