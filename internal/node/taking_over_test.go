package node

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/vip"
)

// heldUpGuard could serve a successor, and answers when the test says so.
type heldUpGuard struct{ lateGuard }

func (*heldUpGuard) Yield(time.Duration) {}

// A process answers requests before it has taken over. It told the operator that the former binary had continued after a failed upgrade while
// it could still fail itself, and it began another upgrade, which ended the one under way.
func TestAnUpgradeIsNotOverBeforeAProcessHasTakenOver(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first, _, stop := holding(t)
	stop()
	ours, theirs, err := pair()
	if err != nil {
		t.Fatal(err)
	}
	conn, err := connOf(theirs)
	if err != nil {
		t.Fatal(err)
	}
	g := &heldUpGuard{}
	given := take{Loops: 1, Applied: first.cluster.AppliedIndex(), Failed: &failedUpgrade{PID: 7}}
	n, stop := running(t, Options{Config: first.conf, Guard: g, Program: "/nowhere", Inherited: &Inheritance{conn: conn, take: given}})
	defer stop()
	defer ours.Close()
	select {
	case <-n.follow:
	case <-ctx.Done():
		t.Fatal("it never goes to the guard")
	}
	if f := n.report().Program.Failed; f != nil {
		t.Errorf("before it has taken over it reports %+v", f)
	}
	if _, err := n.Upgrade(ctx, time.Minute); err == nil || !strings.Contains(err.Error(), "another upgrade of this node is in progress") {
		t.Errorf("another upgrade: %v; want that it is refused for the one under way", err)
	}
	g.state.Set(vip.State{Connected: true})
	if _, err := n.onDisk.Wait(ctx, func(p api.Program) bool { return p.Failed != nil }); err != nil || n.report().PID != os.Getpid() {
		t.Errorf("after it has taken over: %v, process %d serves; want the failed attempt, and %d", err, n.report().PID, os.Getpid())
	}
}
