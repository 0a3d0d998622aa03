//go:build e2e && long

package lab

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/internal/testkit/sickhosts"
)

var sickSeed = flag.Uint64("sick.seed", 1, "the seed of the generated faults of a pair")

// A real pair does what the ranking does in virtual time, and its clients get what the model says.
func TestGeneratedFaultsOfARealPair(t *testing.T) {
	need.Program(t, "nft")
	r := rand.New(rand.NewPCG(*sickSeed, 0))
	all := sickhosts.Single(2)
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	left := map[sickhosts.Target]int{sickhosts.Active: 14, sickhosts.Standby: 3, sickhosts.All: 3}
	for _, situation := range all {
		if left[situation.Target] > 0 {
			left[situation.Target]--
			t.Run(situation.String(), func(t *testing.T) {
				t.Parallel()
				playSituation(t, situation)
			})
		}
	}
}

// sickPair is a pair with the servers of a placement.
type sickPair struct {
	*stage
	web     *lab.Host
	servers []sickhosts.Server
	failing [2]atomic.Bool // The remote servers respond to this balancer with errors.
}

func playSituation(t *testing.T, situation sickhosts.Situation) {
	p := newSickPair(t, situation.Placement)
	nodes := p.fleet.Nodes()
	active, _ := p.roles()
	from := slices.Index(nodes, active)
	world := sickhosts.World{Servers: p.servers, Faults: make([][]sickhosts.Fault, 2)}
	p.until("all sites are served", func() bool { return slices.Equal(p.grades(), world.Grades(from)) })
	for host := range nodes {
		if situation.Target.Includes(host, from) {
			world.Faults[host] = []sickhosts.Fault{situation.Fault}
			p.inflict(situation.Fault, host)
		}
	}
	to := from
	if world.Judge(from, from) != situation.Expected() {
		to = 1 - from
	}
	began := time.Now()
	p.until(fmt.Sprint(nodes[to].Name, " serves ", world.Grades(to)), func() bool {
		return slices.Equal(p.grades(), world.Grades(to)) && p.holds(nodes[to])
	})
	t.Logf("moves: %v; settled after %v", to != from, time.Since(began).Round(100*time.Millisecond))
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		// The clients go on, and a VIP that has no use on either host may be anywhere.
		if p.grades(); !p.holds(nodes[to]) && slices.Max(slices.Concat(world.Grades(0), world.Grades(1))) > sickhosts.Unserved {
			t.Fatalf("the VIP has left %s after %v", nodes[to].Name, time.Since(began))
		}
	}
}

func newSickPair(t *testing.T, placement sickhosts.Placement) *sickPair {
	s := newWorld(t)
	s.harmsClients = true
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	s.client = s.host("client")
	p := &sickPair{stage: s, web: s.host("web"), servers: placement.Servers(2)}
	var balancers []netip.Addr
	for _, name := range []string{"lb1", "lb2"} {
		n, err := s.fleet.Add(name)
		s.must(err)
		balancers = append(balancers, n.Host.Addr)
	}
	for _, server := range p.servers {
		if server.Kind == 'R' {
			p.serve(p.web, server, balancers)
		}
		for host, n := range s.fleet.Nodes() {
			if server.Kind == 'L' || server.Kind == 'M' && server.Host == host {
				p.serve(n.Host, server, nil)
			}
		}
	}
	root := filepath.Join(s.dir, "static")
	s.must(os.Mkdir(root, 0o755))
	s.must(os.WriteFile(filepath.Join(root, "index.html"), []byte("primary"), 0o644))
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.BootFromFiles(ctx, sickhosts.Situation{Placement: placement}.Config(netip.PrefixFrom(vip, 24), balancers, p.web.Addr, root)))
	return p
}

// serve starts a server that responds with its role, or with an error to one of the balancers.
func (p *sickPair) serve(h *lab.Host, server sickhosts.Server, balancers []netip.Addr) {
	l, err := h.Listen("tcp4", fmt.Sprint(":", server.Port()))
	p.must(err)
	site := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := slices.Index(balancers, netip.MustParseAddrPort(r.RemoteAddr).Addr())
		w.Header().Set("Connection", "close") // A firewall for new connections then hits all requests.
		switch {
		case host >= 0 && p.failing[host].Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case server.Backup:
			_, _ = io.WriteString(w, "backup")
		default:
			_, _ = io.WriteString(w, "primary")
		}
	})}
	go func() { _ = site.Serve(l) }() // It ends by Close.
	p.t.Cleanup(func() { _ = site.Close() })
}

func (p *sickPair) inflict(fault sickhosts.Fault, host int) {
	n := p.fleet.Nodes()[host]
	if i := slices.IndexFunc(lab.Sicknesses, func(s lab.Sickness) bool { return s.Key == string(fault) }); i >= 0 {
		_, err := lab.Sicknesses[i].Inflict(n.Host, n.Agent().Pid)
		p.must(err)
		return
	}
	filter := func(h *lab.Host, hook, rule string) {
		table := fmt.Sprintf("table inet fault%d { chain a { type filter hook %s priority 0; %s; }; }", host, hook, rule)
		if out, err := h.Output(p.ctx, "nft", table); err != nil {
			p.t.Fatalf("nft: %v: %s", err, out)
		}
	}
	ports := func(kinds string) (all []string) {
		for _, s := range p.servers {
			if strings.Contains(kinds, string(s.Kind)) && (s.Kind == 'R' || !s.Backup) {
				all = append(all, fmt.Sprint(s.Port()))
			}
		}
		return append(all, "1") // A set of nftables must not be empty.
	}
	const refuse = " reject with tcp reset"
	fromHost := fmt.Sprint("ip saddr ", n.Host.Addr, " meta l4proto tcp")
	switch fault {
	case sickhosts.OutputRejected:
		filter(n.Host, "output", "oif != lo meta l4proto tcp ct state new"+refuse)
	case sickhosts.PortClosed:
		filter(n.Host, "input", fmt.Sprintf("tcp dport %d-%d drop", sickhosts.SitePort(0), sickhosts.SitePort(1)))
	case sickhosts.ServersRefuse:
		filter(p.web, "input", fromHost+refuse)
	case sickhosts.ServersIgnore:
		filter(p.web, "input", fromHost+" drop")
	case sickhosts.ServersFail:
		p.failing[host].Store(true)
	case sickhosts.OneRefuses:
		filter(p.web, "input", fromHost+" tcp dport "+ports("R")[0]+refuse)
	case sickhosts.LocalDown:
		filter(n.Host, "input", "tcp dport { "+strings.Join(ports("LM"), ", ")+" }"+refuse)
	default:
		p.t.Fatalf("the lab has no fault %s", fault)
	}
}

// grades requests each site once.
func (p *sickPair) grades() (all []sickhosts.Grade) {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DialContext: p.client.Dial, DisableKeepAlives: true}}
	for site := range p.servers[len(p.servers)-1].Site + 1 {
		var body []byte
		if res, err := client.Get("http://" + netip.AddrPortFrom(vip, sickhosts.SitePort(site)).String()); err == nil {
			body, _ = io.ReadAll(res.Body) // A part of the body is no grade.
			_ = res.Body.Close()
		}
		all = append(all, map[string]sickhosts.Grade{"primary": sickhosts.ByPrimary, "backup": sickhosts.ByBackup}[string(body)])
	}
	return all
}

// holds asks the kernel, because a sick agent may not respond. A parked address is on loopback.
func (p *sickPair) holds(n *fleet.Node) bool {
	out, err := n.Host.Output(p.ctx, "ip", "-o", "-4", "address", "show", "dev", lab.Interface)
	return err == nil && strings.Contains(out, " "+vip.String()+"/")
}
