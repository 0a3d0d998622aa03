//go:build e2e

package lab

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/lab/fleet"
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
	r.wait(from.Name+" to withdraw", func(s *api.Status) bool {
		return slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool {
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

// Nodes in three subnets upgrade, change their configuration and move the address twice. The router
// sees no session end and no gap, and no client loses anything.
func TestBGPKeepsConnectionsThroughUpgradesAndMoves(t *testing.T) {
	r := newRacks(t, "BIRD", func(b *lab.BGP) { b.BFD = true })
	const peer = "bfd = true\n bfd_interval = \"1s\"\n communities = [\"65000:100\", \"4200000001:1:2\"]"
	r.serve(r.config(peer, ""))
	first := r.routedTo(nil)
	r.contains("the router's route", r.bird("show route all"), "BGP.as_path: 4200000001", "(65000,100)", "(4200000001, 1, 2)", "BGP.med: 42949")
	r.contains("skein status", r.skein("status"), "OK:", "tor3-v6  lb3   established")
	r.contains("skein vip explain", r.skein("vip", "explain", "public"), "announced with MED 42949", "BGP with tor2-v4 (198.18.2.1): established, BFD up")
	for _, n := range r.fleet.Nodes() {
		sockets, err := n.Host.Output(r.ctx, "cat", "/proc/net/tcp", "/proc/net/tcp6")
		if r.must(err); strings.Contains(sockets, ":00B3 0000") {
			t.Errorf("%s listens on port 179:\n%s", n.Name, sockets)
		}
	}
	typo := filepath.Join(r.dir, "typo.hcl")
	r.must(os.WriteFile(typo, []byte(strings.ReplaceAll(r.config(peer, ""), `["lb3"]`, `["lb33"]`)), 0o600))
	plan, err := r.fleet.Nodes()[0].Skein(r.ctx, "plan", typo)
	r.contains("skein plan", fmt.Sprint(plan, err), "nodes lb3 -> lb33", "lb3 is in no BGP peer's nodes", `is for "lb33", which is not a node`)

	// The tunnel takes nothing from a host that is no node.
	stranger, err := r.client.Dial(r.ctx, "udp", first.Host.Addr.String()+":7943")
	r.must(err)
	defer stranger.Close()
	_, err = stranger.Write(append([]byte{0x08, 0, 0, 0, 0, 7943 >> 8, 7943 & 0xff, 0}, make([]byte, 60)...))
	r.must(err)
	intact, upload := r.streams(3), r.uploads(bgpVIP)
	upload()
	links, err := first.Host.Output(r.ctx, "cat", "/proc/net/dev")
	r.must(err)
	r.contains("the counters of the tunnel", strings.Join(strings.Fields(links), " "), "skein-move: 0 0 ")

	logged := 0
	log := func() string {
		b, err := os.ReadFile(filepath.Join(r.bgp.Dir, "bird.log"))
		r.must(err)
		return string(b[logged:])
	}
	logged = len(log())
	speaker := r.speaker(first)
	r.skein("node", "upgrade", first.Name)
	r.apply(strings.ReplaceAll(r.config(peer, ""), "tor1-", "top1-") + "list \"unrelated\" { cidrs = [\"198.18.9.0/24\"] }\n")
	intact("after an upgrade and a change")
	if now := r.speaker(first); now != speaker {
		t.Errorf("the speaker was process %d, and is %d after the upgrade", speaker, now)
	}
	if text := log(); strings.Contains(text, "> removed") || strings.Contains(text, "State changed") {
		t.Errorf("a route was withdrawn, or a session has ended:\n%s", text)
	}

	r.move()
	intact("after a move")
	second := r.routedTo(nil)
	upload()
	r.until("the router forgets the former holder", func() bool { return !r.announcedBy(first) })
	text := log()
	announced, marked, withdrawn := strings.Index(text, second.Name+"_4.ipv4 > added"), strings.LastIndex(text, first.Name+"_4.ipv4 > added"), strings.Index(text, first.Name+"_4.ipv4 > removed")
	if announced < 0 || announced > marked || marked > withdrawn {
		t.Errorf("want the new route, then the mark on the old one, then its withdrawal:\n%s", text)
	}
	later := r.streams(1)
	r.move()
	intact("after a second move")
	later("after a second move")
	upload()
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
