package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/node/acme/acmetest"
)

// The preferred one of two hosts dies. The survivor, which leads, takes each address once.
func TestNoFailbackToADeadHost(t *testing.T) {
	inSite(t, 1, 2, func(w *World, c *Clients) {
		left, preferred := w.Nodes[0], w.Nodes[1]
		text := strings.NewReplacer(`{ address = "192.0.2.10/24" }`, "{\naddress = \"192.0.2.10/24\"\nprefer = [\"lb2\"]\nfailback = \"5s\"\n}")
		w.succeeds("apply", c.Apply(left, text.Replace(c.conf)))
		w.Until("the preferred host holds", 20*time.Second, func() bool { return w.Holder("public") == preferred })
		takes := w.Takes("public")
		preferred.powerOff()
		w.Run(30 * time.Second)
		if serves(w, left, 0); w.Takes("public") != takes+1 {
			w.Fatalf("the address was taken %d times", w.Takes("public")-takes)
		}
	})
}

// Two hosts without a setting are OK. The last of three says that it serves, and what it cannot do.
func TestStatusWithoutAMajority(t *testing.T) {
	status := func(n *Node) *document.Status {
		n.w.Run(10 * time.Second)
		return call(n, "status", func(ctx context.Context, c *client.Client) (*document.Status, error) { return c.Status(ctx) })
	}
	inSite(t, 2, 2, func(w *World, _ *Clients) {
		if s := status(w.Nodes[0]); s.Verdict != document.OK {
			w.Fatalf("%s: %v", s.Verdict, s.Reasons)
		}
		w.pair.mute(w.Nodes[1])
		if s := status(w.Nodes[0]); s.Verdict != document.OK { // Two hosts need no gateway.
			w.Fatalf("%s: %v", s.Verdict, s.Reasons)
		}
	})
	inSite(t, 3, 3, func(w *World, _ *Clients) {
		w.Nodes[0].powerOff()
		if s := status(w.Nodes[2]); !s.VIPs[0].Failover.Survives || s.StopObstacle("lb2") != "" {
			w.Fatalf("%s; %s", s.FailoverWords(), s.StopObstacle("lb2"))
		}
		w.Nodes[1].powerOff()
		if s := status(w.Nodes[2]); s.Verdict != document.Degraded || !strings.HasSuffix(s.MajorityWords(), "without quorum on lb3") {
			w.Fatalf("%s: %v; %s", s.Verdict, s.Reasons, s.MajorityWords())
		}
	})
	inBubble(t, 4, 3, func(w *World, _ *Clients) {
		holder := w.Holder("public")
		standby := w.other(holder)
		standby.powerOff()
		s := status(holder)
		for _, n := range w.running() {
			if n != holder && s.StopObstacle(n.Name) == "" {
				w.Fatalf("%s may stop, though a strict cluster needs its vote", n.Name)
			}
		}
	})
}

func TestStatusNamesTheTakeoverWhenTheVoterHasLostItsLog(t *testing.T) {
	inSite(t, 2, 2, func(w *World, _ *Clients) {
		voter, other := w.Nodes[0], w.Nodes[1]
		voter.powerOff()
		voter.wait()
		w.succeeds("remove", os.Remove(filepath.Join(voter.dir, "cluster", "raft.db")))
		voter.boot()
		w.Run(10 * time.Second)
		s := call(other, "status", func(ctx context.Context, c *client.Client) (*document.Status, error) { return c.Status(ctx) })
		if all := fmt.Sprint(s.Alarms); !strings.Contains(all, "`skein cluster takeover` on lb2") || strings.Contains(all, "not responding") {
			w.Fatalf("alarms: %s", all)
		}
		w.succeeds("takeover", other.takeOver())
		w.agreeOnPort("80")
	})
}

// An unconfirmed revision removes an address, and then the voter dies. The survivor brings the
// address back in time, and the log follows when the voter returns.
func TestUndoWithoutALeader(t *testing.T) {
	inSite(t, 5, 2, func(w *World, c *Clients) {
		voter, left := w.Nodes[0], w.Nodes[1]
		text := strings.NewReplacer(`vip "inside" { address = "192.0.2.11/24" }`, "", `, "inside"`, "").Replace(c.conf)
		w.succeeds("apply", voter.tryText([]byte(text), 20*time.Second))
		w.Run(time.Second)
		voter.powerOff()
		if w.Run(15 * time.Second); w.Holder("inside") != nil {
			w.Fatalf("it was undone too early")
		}
		serves(w, left, 7*time.Second)
		if left.engine.runs(left.view().Config) || left.alarmText("undone_without_leader") == "" {
			w.Fatalf("the engine runs the unconfirmed revision, or there is no alarm")
		}
		voter.boot()
		w.Run(5 * time.Second)
		w.Settled(10 * time.Second)
		if v := voter.view(); v.Config.VIP("inside") == nil || left.alarmText("undone_without_leader") != "" {
			w.Fatalf("the log has not followed: %s", v.Revision.Message)
		}
	})
}

// The voter dies before a certificate is issued. The survivor orders it, keeps it through a reboot,
// and gives it to the log when it can.
func TestCertificateWithoutALeader(t *testing.T) {
	authority := acmetest.New(t, acmetest.Options{})
	inSite(t, 6, 2, func(w *World, c *Clients) {
		const name = "acme:shop.example.com"
		voter, left := w.Nodes[0], w.Nodes[1]
		text := fmt.Sprintf("%sacme {\ndirectory = %q\n}\nfrontend \"secure\" {\nvip = \"public\"\nhttps = 443\ncertificates = [%q]\nbackend = \"shop\"\n}\n",
			c.conf, authority.Directory, name)
		w.succeeds("apply", c.Apply(voter, text)) // These agents reach no authority.
		w.Run(time.Second)
		voter.powerOff()
		w.authority = authority
		serial := func(n *Node) string { s, _ := n.loaded().tls(name); return s }
		for range 2 {
			left.powerOff()
			left.boot()
			w.Until("the survivor has the certificate", 3*time.Minute, func() bool { return serial(left) != "" })
		}
		w.succeeds("takeover", left.takeOver())
		voter.boot()
		w.Until("the voter has it too", 20*time.Second, func() bool { return serial(voter) == serial(left) })
		if n := authority.Count(acmetest.Finalize); n != 1 {
			w.Fatalf("%d certificates were issued", n)
		}
	})
}

// A survivor that stops waits once for a peer that may be restarting. No placement can end a hold
// without a majority, so it does not wait for one.
func TestAStoppingSurvivorWaitsForNoPlacement(t *testing.T) {
	inSite(t, 2, 2, func(w *World, _ *Clients) {
		voter, survivor := w.Nodes[0], w.Nodes[1]
		survivor.drain = 30 * time.Second
		survivor.stop() // All placements are on the voter from now on.
		survivor.powerOff()
		voter.powerOff()
		w.Run(5 * time.Second)
		survivor.boot()
		w.Until("the survivor serves", 10*time.Second, func() bool { return survivor.answersFor("public") })
		begin := time.Now()
		survivor.stop()
		if took := time.Since(begin); took < 8*time.Second || took > 11*time.Second {
			w.Fatalf("the stop has taken %v of virtual time, want 8 to 11 s", took)
		}
	})
}
