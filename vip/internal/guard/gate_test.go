package guard

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
)

// slowCalls has how long a kernel takes to find that it has no memory, by the word in the file "mute".
// A guard that waited for "answers" would lose its lease.
var slowCalls = map[string]time.Duration{"answers": 1500 * time.Millisecond, "commits": 500 * time.Millisecond}

// muteFor returns a guard's connection to nftables, whose calls fail slowly while the file "mute" in
// dir has a word. Each of those adds a byte to the file "waits".
func muteFor(dir string) *nftables.Conn {
	c, err := link.OpenRules(func(*netlink.Conn) error {
		what, err := os.ReadFile(filepath.Join(dir, "mute"))
		if err != nil || len(what) == 0 {
			return nil
		}
		f, err := os.OpenFile(filepath.Join(dir, "waits"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = f.Write([]byte("."))
		time.Sleep(slowCalls[string(what)])
		return errors.Join(err, unix.ENOBUFS)
	})
	if err != nil {
		panic(err)
	}
	return c
}

// mute has the node's guard do without some of nftables' answers, or with all of them.
func (n *labNode) mute(what string) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, "mute"), []byte(what), 0o644); err != nil {
		n.t.Fatal(err)
	}
}

// waits is how often the node's guard has made a call that lacks them.
func (n *labNode) waits() int {
	b, _ := os.ReadFile(filepath.Join(n.dir, "waits"))
	return len(b)
}

// ready waits until every guard may grant.
func (l *lab) ready() {
	l.t.Helper()
	l.until("all guards may grant", func() bool {
		for _, nd := range l.nodes {
			s, _ := nd.get()
			if s.Silent || len(s.Peers) != len(l.nodes)-1 {
				return false
			}
			for _, p := range s.Peers {
				if !p.Fit {
					return false
				}
			}
		}
		return true
	})
}

// Somebody flushes the rules of a holder whose kernel takes its time with nftables. The guard once waited for that in its loop: it said
// nothing meanwhile, did not see its lease end, and its kernel answered beside the next holder's, behind no gate.
func TestAHolderWaitsForNoRules(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 3)
	n := l.nodes
	l.ready()
	c := l.client()
	defer func() { close(c.stop); <-c.done }()
	l.place(0)
	l.until("n0 answers behind its gate", func() bool { return c.last("").mac == n[0].mac && n[0].gateWhole(t) })
	flush := func() {
		before := n[0].waits()
		n[0].mute("answers")
		n[0].nft(t, func(c *nftables.Conn) { c.FlushRuleset() })
		l.until("n0's guard waits for the kernel", func() bool { return n[0].waits() > before })
	}

	// Its heartbeats go on, and so does its lease.
	flush()
	first := n[0].waits()
	l.until("it has waited in vain, and waits again", func() bool { return n[0].waits() > first })
	n[0].mute("")
	l.until("the gate is put back", func() bool { return n[0].gateWhole(t) })
	start := time.Now()
	l.until("n0 answers behind its new gate", func() bool { return c.last("").at.After(start) })
	if log := n[0].guardLog(); strings.Contains(log, "vip released") {
		t.Errorf("the lease was lost while the guard waited:\n%s", log)
	}

	// It hears of its successor, and lets go first.
	flush()
	start = time.Now()
	l.place(1, 0)
	l.until("n1 answers", func() bool { _, ok := c.first(n[1].mac, start); return ok })
	a, _ := c.first(n[1].mac, start)
	l.until("n0 has let go", func() bool { return !n[0].has(t, labVIP) })
	if last := c.last(n[0].mac).at; last.After(a.at) {
		t.Errorf("n0 answered %v after n1 had begun to", last.Sub(a.at))
	}
	if c.last("").mac != n[1].mac {
		t.Error("n0 answered last")
	}
}

// What is new is put on the link when its gate was tried, and not before: nobody would shut it if the guard were stopped. But it does not wait
// for ever, and what is held already does not wait at all.
func TestNothingIsClaimedBeforeItsGateWasTried(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 1) // alone: nobody else has to be asked
	n := l.nodes[0]
	l.ready()
	l.place(0)
	held := func(name string) func() bool {
		return func() bool { s, _ := n.get(); _, ok := s.Held[name]; return ok }
	}
	l.until("the first VIP is held", held("public"))
	n.mute("commits")
	second := l.vips[0]
	second.Name, second.Addresses = "second", slices.Clone(second.Addresses)
	second.Addresses[0] = netip.MustParsePrefix("198.18.0.51/24")
	l.vips = append(l.vips, second)
	s := l.setup(0)
	s.Placements = append(s.Placements, model.Placement{VIP: "second", Node: labName(0), Epoch: model.Epoch{Generation: 1, Index: 2}})
	n.tell(order{Setup: s})
	l.until("the second VIP is held", held("second"))
	l.until("its log says so", func() bool { return strings.Contains(n.guardLog(), "vip=second") })
	b := n.guardLog()
	tried, claimed := strings.Index(b, "the ARP gate cannot be set up"), strings.Index(b, "vip=second")
	if tried < 0 || claimed < tried {
		t.Errorf("claimed at %d, the gate tried at %d of its log:\n%s", claimed, tried, b)
	}
	if strings.Count(b, "vip acquired") != 2 || strings.Contains(b, "vip released") {
		t.Errorf("want both held once, and none let go:\n%s", b)
	}
}
