//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/lab"
)

// behindEachRouter runs a series behind BIRD and FRR, without BFD. Both mostly wait.
func behindEachRouter(t *testing.T, series func(*racks)) {
	parallel(t)
	for _, daemon := range []string{"BIRD", "FRR"} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			r := newRacks(t, daemon, nil)
			r.serve(r.config("", ""))
			series(r)
		})
	}
}

// The address is moved, and all nodes are upgraded, -lab.runs times each.
func TestBGPSeriesOfPlannedChanges(t *testing.T) {
	behindEachRouter(t, func(r *racks) {
		intact := r.streams(2)
		for range *runs {
			from, nodes := r.routedTo(nil), r.fleet.Nodes()
			r.skein("vip", "move", "--no-wait", "public", nodes[(slices.Index(nodes, from)+1)%3].Name)
			r.routedTo(from)
			intact("after a move")
		}
		r.endStreams() // An upgrade waits until moved connections have ended.
		r.wait("the drains to end", func(s *api.Status) bool { return len(s.VIPs[0].Draining) == 0 })
		intact = r.streams(2)
		for range *runs {
			for _, n := range r.fleet.Nodes() {
				r.skein("node", "upgrade", n.Name)
			}
			intact("after a rolling upgrade")
		}
		r.t.Logf("none of %d requests failed in %d moves and rolling upgrades", r.load.Record.Summary(r.start).Requests, *runs)
	})
}

// The holder loses power -lab.runs times. With -lab.timed the log has how long clients were not
// served.
func TestBGPSeriesOfPowerLosses(t *testing.T) {
	behindEachRouter(t, func(r *racks) {
		var outages []time.Duration
		for range *runs {
			r.ready()
			holder := r.routedTo(nil)
			begin := time.Now()
			r.must(holder.Host.PowerOff())
			r.routedTo(holder)
			ctx, cancel := context.WithTimeout(r.ctx, patience)
			o, err := r.load.Record.Settled(ctx, begin, served)
			cancel()
			r.must(err)
			outages = append(outages, o.Length().Round(time.Millisecond))
			r.must(holder.Host.PowerOn())
			r.restart(holder)
		}
		if slices.Sort(outages); *timed {
			r.t.Logf("%s: clients were served again after %v (median); all: %v", r.t.Name(), outages[len(outages)/2], outages)
		}
	})
}

// BFD comes up with FRR, and makes it drop a frozen speaker. A node that stops loses no request,
// although the service manager signals its speaker too. A wrong password is suggested.
func TestBGPWithFRR(t *testing.T) {
	r := newRacks(t, "FRR", func(b *lab.BGP) { b.BFD, b.NeighbourAS = true, b.ASN })
	r.serve(r.config("bfd = true\nhold_time = \"240s\"", ""))
	intact, holder := r.streams(0), r.routedTo(nil)
	r.must(unix.Kill(r.speaker(holder), unix.SIGTERM))
	r.must(holder.Stop(r.ctx))
	r.routedTo(holder)
	intact("after a stop")
	r.restart(holder)
	r.ready()

	holder = r.routedTo(nil)
	r.must(unix.Kill(r.speaker(holder), unix.SIGSTOP))
	r.until("the router drops the route", func() bool { return !slices.Contains(r.router.NextHops(bgpVIP), holder.Name) })
	r.ready()

	r.setSecret("tor", "wrong")
	r.wait("a hint at the password", func(s *api.Status) bool {
		return slices.ContainsFunc(s.Alarms, func(a api.Alarm) bool {
			return a.Code == "bgp_session_down" && strings.Contains(a.What, "the same password")
		})
	})
}

// Each node talks to the router's address in another rack, with BFD over several hops.
func TestBGPOverSeveralHops(t *testing.T) {
	r := newRacks(t, "BIRD", func(b *lab.BGP) {
		for _, h := range b.Neighbours {
			b.More += fmt.Sprintf("protocol bgp %s { local 198.18.0.1 port 1179 as 65000; neighbor %v as %d; multihop; passive; bfd on; ipv4 { import all; export none; igp table master4; }; }\n", h.Name, h.Addr, b.NeighbourAS)
		}
		b.More += "protocol direct { ipv4; }\n"
		b.Neighbours = nil
	})
	r.apply("bgp {\nasn = 4200000001\npeer \"far\" {\naddress = \"198.18.0.1\"\nport = 1179\nasn = 65000\nbfd = true\n}\n}\n" +
		strings.Replace(r.service(""), fmt.Sprintf(`, "%v/128"`, bgpVIP6), "", 1))
	r.until("the route arrives", func() bool { return len(r.router.NextHops(bgpVIP)) == 1 })
	r.until("BFD is up", func() bool { return strings.Count(r.skein("vip", "explain", "public"), "established, BFD up") == 3 })
}

// shown returns the block of a page of the manual that begins with the comment "# name".
func shown(t *testing.T, page, name string) string {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	block := regexp.MustCompile("(?s)```\\w*\n(# " + regexp.QuoteMeta(name) + "\n.*?)```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("%s does not show %s: %v", page, name, err)
	}
	return string(block[1])
}

// Each node has a BIRD of its own, which reads skein's table as the manual shows.
func TestBGPByWayOfAKernelTable(t *testing.T) {
	r := newRacks(t, "BIRD", func(b *lab.BGP) { b.Password = "" })
	for _, n := range r.fleet.Nodes() {
		path := filepath.Join(n.Dir, "bird.conf")
		r.must(os.WriteFile(path, fmt.Appendf(nil, "router id %v;\nprotocol device {}\n%s\n"+
			"protocol bgp { local as %d; neighbor %v as %d; connect delay time 1; ipv4 { import none; export filter { bgp_med = krt_metric; accept; }; }; }\n",
			n.Host.Addr, shown(t, "bgp.md", "bird.conf of a node"), r.bgp.NeighbourAS, r.router.Gateway(n.Host.Rack()), r.bgp.ASN), 0o644))
		_, err := n.Host.Start(lab.Command("/usr/sbin/bird", "-f", "-c", path, "-s", path+".ctl"))
		r.must(err)
	}
	r.apply("bgp { table = 100 }\n" + r.service(""))
	r.whole()
	r.until("the route arrives", func() bool { return len(r.router.NextHops(bgpVIP)) == 1 })
	holder := r.fleet.Node(r.router.NextHops(bgpVIP)[0])
	r.contains("the router's route", r.bird("show route all"), "BGP.med: 42949")
	table := func() string {
		out, err := holder.Host.Output(r.ctx, "sh", "-c", "ip -4 route show table 100; ip -6 route show table 100")
		r.must(err)
		return out
	}
	r.contains("the table", table(), bgpVIP.String()+" dev lo proto 211", bgpVIP6.String()+" dev lo proto 211")
	r.must(holder.Kill())
	r.until("a dead agent's routes are gone", func() bool { return table() == "" && !r.announcedBy(holder) })
	r.until("another node's route arrives", func() bool { return len(r.router.NextHops(bgpVIP)) == 1 })
}

func TestCookbookTwoRacks(t *testing.T) {
	inLab := strings.NewReplacer(`"192.0.2.1"`, `"198.18.1.1"`, `"198.51.100.1"`, `"198.18.3.1"`, "192.0.2.11", "198.18.1.2", "192.0.2.12", "198.18.1.3",
		"198.51.100.13", "198.18.3.4", "203.0.113.10", bgpVIP.String(), "10.0.0.21", "198.18.0.5")
	r := newRacksIn(t, "BIRD", []int{1, 1, 3}, func(b *lab.BGP) { b.Neighbours, b.More = nil, inLab.Replace(shown(t, "cookbook.md", "bird.conf")) })
	r.setSecret("tor", "open-sesame")
	r.apply(inLab.Replace(shown(t, "cookbook.md", "racks.hcl")))
	r.whole()
	r.wait("all to be well", func(s *api.Status) bool { return s.Verdict == api.OK && len(r.router.NextHops(bgpVIP)) == 1 })
	r.loadAt(bgpVIP)
	r.skein("vip", "move", "--no-wait", "public", "lb3")
	r.until("the route moves", func() bool { return slices.Equal(r.router.NextHops(bgpVIP), []string{"lb3"}) })
	if o := r.settled(r.start); o.Failed > 0 {
		t.Errorf("%d requests failed: %v", o.Failed, o.Errors)
	}
}

// With the default intervals, BFD stays up while every processor has four busy threads. Then the
// vip changes to ARP: speaker, tunnel and routes go.
func TestBFDUnderLoadAndTheEndOfBGP(t *testing.T) {
	serial(t)
	r := newRacksIn(t, "BIRD", []int{1, 1, 1}, func(b *lab.BGP) { b.BFD = true })
	r.serve(r.config("bfd = true", ""))
	var busy []*lab.Process
	for range 4 * runtime.NumCPU() {
		p, err := r.client.Start(lab.Command("timeout", "4", "sh", "-c", "while :; do :; done"))
		r.must(err)
		busy = append(busy, p)
	}
	for _, p := range busy {
		<-p.Done()
	}
	for _, n := range r.whole().Nodes {
		for _, p := range n.Report.BGP.Peers {
			if p.Drops > 0 || p.BFD != "up" {
				t.Errorf("%s: %+v", n.Name, p)
			}
		}
	}

	r.apply(regexp.MustCompile(`address  = .*\n.*announce = "bgp"`).ReplaceAllString(r.service(""), `address = "198.18.1.100/24"`))
	r.loadAt(netip.MustParseAddr("198.18.1.100"))
	for _, n := range r.fleet.Nodes() {
		r.until("nothing of BGP is left on "+n.Name, func() bool {
			addrs, err := n.Host.Output(r.ctx, "ip", "address")
			return err == nil && !strings.Contains(addrs, "skein-move") && !strings.Contains(addrs, bgpVIP.String()) && r.speaker(n) == 0 && !r.announcedBy(n)
		})
	}
	r.wait("all to be well", func(s *api.Status) bool { return s.Verdict == api.OK && len(s.Alarms) == 0 })
}

// The kernel does not fragment in a tunnel between IPv6 nodes, so clients must send smaller
// segments.
func TestBGPMoveBetweenIPv6Nodes(t *testing.T) {
	r := bootRacks(t, "BIRD", true, []int{1, 2, 3}, nil)
	r.serve(r.config("", ""))
	intact, upload, upload6 := r.streams(1), r.uploads(bgpVIP), r.uploads(bgpVIP6)
	r.move()
	upload()
	upload6()
	intact("after a move")
}
