//go:build e2e

package lab

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

func (r *racks) bird(command string) string {
	r.t.Helper()
	out, err := r.router.AskBIRD(r.ctx, r.bgp.Dir, command)
	if err != nil && !strings.Contains(out, "Network not found") {
		r.t.Fatalf("birdcl %s: %v: %s", command, err, out)
	}
	return out
}

// announcedBy reports whether BIRD has a route of that node, in either family.
func (r *racks) announcedBy(n *fleet.Node) bool {
	return strings.Contains(r.bird("show route"), "["+n.Name+"_")
}

// speaker returns the process of a node's BGP speaker, or 0.
func (r *racks) speaker(n *fleet.Node) int {
	pids, err := n.Host.Processes()
	r.must(err)
	for _, pid := range pids {
		if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); strings.Contains(string(args), "bgp-speaker") {
			return pid
		}
	}
	return 0
}

func (r *racks) contains(what, text string, wants ...string) {
	r.t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			r.t.Errorf("%s lacks %q:\n%s", what, want, text)
		}
	}
}

// move moves the VIP to the next node, and waits until the former holder has withdrawn its routes.
func (r *racks) move() {
	r.t.Helper()
	from, nodes := r.routedTo(nil), r.fleet.Nodes()
	r.skein("vip", "move", "--no-wait", "public", nodes[(slices.Index(nodes, from)+1)%len(nodes)].Name)
	r.routedTo(from)
	r.wait(from.Name+" to withdraw", func(s *document.Status) bool {
		return slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool {
			return n.Name == from.Name && n.Report != nil && len(n.Report.BGP.Routes) == 0
		})
	})
}

// uploads opens a connection. check sends full-sized packets on it, and wants them back.
func (r *racks) uploads(to netip.Addr) (check func()) {
	c, err := r.client.Dial(r.ctx, "tcp", netip.AddrPortFrom(to, tcpPort).String())
	r.must(err)
	r.t.Cleanup(func() { c.Close() })
	return func() {
		r.t.Helper()
		ctx, cancel := context.WithTimeout(r.ctx, patience)
		defer cancel()
		defer context.AfterFunc(ctx, func() { c.Close() })()
		const size = 1 << 20
		go io.Copy(c, lab.Bytes(size))
		if _, err := io.CopyN(io.Discard, c, size); err != nil {
			r.t.Fatalf("an upload on an established connection: %v", err)
		}
	}
}

// The holder freezes, and nothing tells the router: the successor's better MED moves the route.
// Then a holder loses its speaker, its router, and its agent.
func TestBGPRouteFollowsTheHolderThroughFailures(t *testing.T) {
	r := newRacks(t, "BIRD", nil)
	r.serve(r.config(`hold_time = "240s"`, ""))

	frozen := r.routedTo(nil)
	r.must(frozen.Host.Signal(unix.SIGSTOP))
	r.routedTo(frozen)
	if !r.announcedBy(frozen) {
		t.Error("the router has lost the frozen node's route, so the MED has decided nothing")
	}
	r.must(frozen.Host.Signal(unix.SIGCONT))
	r.until("the former holder withdraws", func() bool { return !r.announcedBy(frozen) })
	r.ready()

	holder := r.routedTo(nil)
	r.bird(fmt.Sprintf(`disable "%s_*" "rack is rewired"`, holder.Name))
	next := r.routedTo(holder)
	r.contains("skein vip explain", r.skein("vip", "explain", "public"), "this node has no BGP session with a router", `(administrative shutdown): "rack is rewired"`)
	r.contains("skein status", r.skein("status"), "DEGRADED", "connecting", "rack is rewired")
	r.bird(fmt.Sprintf(`enable "%s_*"`, holder.Name))
	r.ready()

	agent, speaker := next.Agent(), r.speaker(next)
	r.must(unix.Kill(speaker, unix.SIGKILL))
	r.until("another speaker runs", func() bool { return r.speaker(next) != 0 && r.speaker(next) != speaker })
	r.ready()
	select {
	case <-agent.Done():
		t.Fatal("the agent has ended with its speaker")
	default:
	}

	holder = r.routedTo(nil)
	r.must(holder.Agent().Signal(unix.SIGSTOP))
	r.until("a stopped agent's route is withdrawn", func() bool { return !r.announcedBy(holder) })
	next = r.routedTo(holder)
	r.must(holder.Agent().Signal(unix.SIGCONT))
	r.must(next.Kill())
	r.until("a dead agent's speaker ends", func() bool { return r.speaker(next) == 0 && !r.announcedBy(next) })
}
