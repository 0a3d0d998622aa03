package guard

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
)

// renew has the node's agent ask for a renewal, and returns the result.
func (l *lab) renew(n *labNode) string {
	l.t.Helper()
	path := n.dir + "/renewal"
	n.tell(order{Renew: path})
	var result []byte
	l.until("the renewal has a result", func() bool {
		result, _ = os.ReadFile(path)
		return len(result) > 0
	})
	if err := os.Remove(path); err != nil {
		l.t.Fatal(err)
	}
	return string(result)
}

// Each of three real guards replaces its program by the same one, twice. The holder keeps its
// address, and the guards then still carry out a move.
func TestRealGuardsResumeAfterExec(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 3)
	c := l.client()
	defer func() { close(c.stop); <-c.done }()
	holder := l.nodes[0]
	l.place(0)
	l.until("n0 holds the VIP, and all guards grant", func() bool {
		for _, n := range l.nodes {
			s, _ := n.get()
			if !s.Peers[labName((n.i+1)%3)].Fit || !s.Peers[labName((n.i+2)%3)].Fit || s.Gate != "nftables" {
				return false
			}
		}
		s, _ := holder.get()
		return len(s.Held) == 1
	})
	_, pid := holder.get()
	for _, n := range []*labNode{l.nodes[1], holder, holder} {
		if got := l.renew(n); got != "<nil>" {
			t.Fatalf("renewal of n%d: %s", n.i, got)
		}
	}
	renewed := time.Now().Add(4 * time.Second) // The inherited lease and address have expired by then.
	l.until("n0 still answers", func() bool { return c.last(holder.mac).at.After(renewed) })
	log := holder.guardLog()
	if _, now := holder.get(); now != pid || strings.Count(log, "guard resumed") != 2 || strings.Count(log, "vip acquired") != 1 {
		t.Errorf("got process %d, want %d with two renewals and one acquisition:\n%s", now, pid, log)
	}
	moved := time.Now()
	l.place(1)
	l.until("n1 answers", func() bool { _, ok := c.first(l.nodes[1].mac, moved); return ok })
}

// Peers keep long leases for half a minute, so a guard that refuses must not have asked for them.
func TestARefusedRenewalIsNotAnnounced(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	t.Setenv("SKEIN_VIP_PROGRAM", "/dev/null")
	l := newLab(t, 2)
	n := l.nodes[0]
	l.until("the guards hear each other", func() bool { s, _ := n.get(); return !s.Silent && s.Peers["n1"].Fit })
	if got, want := l.renew(n), "/dev/null is not the binary that the agent runs"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	l.until("the guard has logged its refusal", func() bool { return strings.Contains(n.guardLog(), "guard keeps its program") })
	if log := n.guardLog(); strings.Contains(log, "about to replace") {
		t.Errorf("the guard has announced a renewal:\n%s", log)
	}
}

// A renewed guard keeps the limits and the sandbox that systemd gave its predecessor.
func TestAChangeOfTheUnitRaisesTheRenewalRevision(t *testing.T) {
	units := map[int]string{1: "48ef507d6d91e9ed"}
	text, err := os.ReadFile("../../../packaging/systemd/skein-guard.service")
	if err != nil {
		t.Fatal(err)
	}
	_, service, _ := strings.Cut(string(text), "[Service]")
	sum := sha256.New()
	for line := range strings.Lines(service) {
		if !strings.HasPrefix(line, "#") {
			sum.Write([]byte(strings.TrimSpace(line)))
		}
	}
	if got, want := fmt.Sprintf("%.8x", sum.Sum(nil)), units[model.RenewalRevision]; got != want {
		t.Errorf("the settings of the unit have the sum %s, want %s; raise model.RenewalRevision, and add the sum here", got, want)
	}
}
