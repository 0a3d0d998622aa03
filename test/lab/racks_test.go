//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// The addresses of the VIP that racks announce.
var bgpVIP, bgpVIP6 = lab.Routed.Addr().Next(), lab.Routed6.Addr().Next()

// racks is a stage with three nodes in three subnets, and a router that speaks BGP with them. The
// client and the servers are in a fourth subnet.
type racks struct {
	*stage
	router *lab.Router
	bgp    lab.BGP

	endStreams context.CancelFunc // of the last call of streams
}

// newRacks boots the cluster, without a configuration, and the router's daemon: "BIRD" or "FRR".
// change may alter the router's settings.
func newRacks(t *testing.T, daemon string, change func(*lab.BGP)) *racks {
	t.Helper()
	return newRacksIn(t, daemon, []int{1, 2, 3}, change)
}

// newRacksIn is newRacks with a node in each of the given racks, 1 to 3.
func newRacksIn(t *testing.T, daemon string, placed []int, change func(*lab.BGP)) *racks {
	t.Helper()
	return bootRacks(t, daemon, false, placed, change)
}

// bootRacks is newRacksIn. With ipv6 the nodes advertise their IPv6 addresses.
func bootRacks(t *testing.T, daemon string, ipv6 bool, placed []int, change func(*lab.BGP)) *racks {
	t.Helper()
	find(t, map[string]string{"BIRD": "bird", "FRR": "/usr/lib/frr/bgpd"}[daemon])
	r := &racks{stage: newWorld(t)}
	var err error
	r.router, err = r.world.AddRouter("router", 3)
	r.must(err)
	r.must(os.Chmod(r.dir, 0o711)) // for FRR's user
	r.bgp = lab.BGP{Dir: filepath.Join(r.dir, "router"), ASN: 65000, NeighbourAS: 4200000001, Password: "open-sesame"}
	r.fleet = &fleet.Fleet{World: r.world, Binary: *binary, Dir: r.dir, IPv6: ipv6}
	r.logsOnFailure()
	for i, rack := range placed {
		name := fmt.Sprintf("lb%d", i+1)
		r.router.Place(name, rack)
		n, err := r.fleet.Add(name)
		r.must(err)
		r.must(n.Host.Sysctl("net.ipv4.conf.all.rp_filter", "1"))
		r.bgp.Neighbours = append(r.bgp.Neighbours, n.Host)
	}
	if change != nil {
		change(&r.bgp)
	}
	if daemon == "FRR" {
		r.must(r.router.StartFRR(r.bgp))
	} else {
		r.must(r.router.StartBIRD(r.bgp))
	}
	r.servers = []server{{"web1", webOf(r.stage, r.host("web1"))}}
	r.db, r.client = echoOf(r.stage, r.host("db1")), r.host("client")
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	r.must(r.fleet.Found(ctx, func(string, string) {}))
	return r
}

// skein runs a command on the first node.
func (r *racks) skein(args ...string) string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	out, err := r.fleet.Nodes()[0].Skein(ctx, args...)
	if err != nil && args[0] != "status" {
		r.t.Fatalf("skein %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// config returns a configuration with both families. The lines go into each peer and into the vip.
func (r *racks) config(peerLines, vipLines string) string {
	text := fmt.Sprintf("bgp {\n  asn = %d\n", r.bgp.NeighbourAS)
	for n, h := range r.bgp.Neighbours {
		for i, a := range []netip.Addr{r.router.Gateway(h.Rack()), r.router.Gateway6(h.Rack())} {
			text += fmt.Sprintf("  peer \"tor%d-v%d\" {\n    address = %q\n    asn = %d\n    nodes = [%q]\n    password = secret(\"tor\")\n    %s\n  }\n",
				n+1, 4+2*i, a, r.bgp.ASN, h.Name, peerLines)
		}
	}
	return text + "}\n" + r.service(vipLines)
}

// service returns the vip with its frontends and backends.
func (r *racks) service(vipLines string) string {
	return fmt.Sprintf(`vip "public" {
  address  = ["%v/32", "%v/128"]
  announce = "bgp"
  %s
}
frontend "shop" {
  vip     = "public"
  http    = 80
  backend = "shop"
}
frontend "db" {
  vip     = "public"
  tcp     = %d
  backend = "db"
}
backend "shop" {
  server "web1" { address = %q }
}
backend "db" {
  server "db1" { address = %q }
}
`, bgpVIP, bgpVIP6, vipLines, tcpPort, r.servers[0].addr, r.db)
}

func (r *racks) setSecret(name, value string) {
	r.t.Helper()
	n := r.fleet.Nodes()[0]
	cmd := lab.Command(*binary, "secret", "set", name, "--socket", n.Socket())
	cmd.Stdin = strings.NewReader(value)
	p, err := n.Host.Start(cmd)
	r.must(err)
	r.must(p.Err())
}

func (r *racks) apply(text string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	r.must(r.fleet.Nodes()[0].Apply(ctx, text, "racks"))
}

// serve applies a configuration, and starts a client once all nodes are ready.
func (r *racks) serve(text string) {
	r.t.Helper()
	r.wait("a cluster that takes secrets", func(s *document.Status) bool { return s.AsOf.Quorum })
	r.setSecret("tor", r.bgp.Password)
	r.apply(text)
	r.ready()
	r.loadAt(bgpVIP)
}

// ready waits until all nodes could take the address, and the router has routes to it.
func (r *racks) ready() {
	r.t.Helper()
	r.whole()
	r.wait("all BGP sessions", func(s *document.Status) bool {
		return !slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool {
			return n.Report == nil || n.Report.BGP == nil || len(n.Report.Guard.Unable) > 0 ||
				slices.ContainsFunc(n.Report.BGP.Peers, func(p document.BGPPeerReport) bool { return !p.Established || p.BFD == "down" })
		})
	})
	r.until("the router has routes", func() bool { return len(r.router.NextHops(bgpVIP)) > 0 && len(r.router.NextHops(bgpVIP6)) > 0 })
}

// routedTo waits until the router sends both families to one node, which is not the node but.
func (r *racks) routedTo(but *fleet.Node) (n *fleet.Node) {
	r.t.Helper()
	r.until("the router sends to one node", func() bool {
		hops := r.router.NextHops(bgpVIP)
		if len(hops) != 1 || !slices.Equal(hops, r.router.NextHops(bgpVIP6)) {
			return false
		}
		n = r.fleet.Node(hops[0])
		return n != but
	})
	return n
}

// streams opens n long connections of each family. The function that it returns fails the test if
// one of them, or a request of the client, was lost since then.
func (r *racks) streams(n int) (intact func(when string)) {
	r.t.Helper()
	var all []*lab.Stream
	open, end := context.WithCancel(r.ctx)
	r.endStreams = end
	for i := range 2 * n {
		st := &lab.Stream{Target: netip.AddrPortFrom([]netip.Addr{bgpVIP, bgpVIP6}[i%2], tcpPort), Every: 20 * time.Millisecond}
		all = append(all, st)
		r.background("a stream", func(context.Context) error { return st.Run(open, r.client) })
	}
	since := time.Now()
	intact = func(when string) {
		r.t.Helper()
		for _, st := range all {
			before := st.Report().Echoed
			r.until(when+": a stream goes on", func() bool { return st.Report().Echoed > before+1 || !st.Report().Cut.IsZero() })
			if report := st.Report(); !report.Cut.IsZero() {
				r.t.Fatalf("%s: a stream to %v is lost: %s", when, st.Target, report.Why)
			}
		}
		if o := r.load.Record.Outage(since); o.Failed > 0 {
			r.t.Fatalf("%s: %d of %d requests failed: %v", when, o.Failed, o.Requests, o.Errors)
		}
	}
	intact("at the start")
	return intact
}
