package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// sessionNames are the cookies of the sticky clients.
var sessionNames = []string{"ann", "bob", "eve", "joe"}

// loopbackDemo is the demo for a machine without network namespaces. It has no VIP, so no client
// fails over: the load goes to a node that stays up.
type loopbackDemo struct {
	*demo
	port          uint16 // of the site and the web servers, each at its own address
	servers       []*lab.WebServer
	leader, entry *fleet.Node       // The leader is killed, and the entry gets the load.
	sessions      map[string]string // the server of each sticky client
}

func (d *loopbackDemo) perform(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := playScene(ctx, d.build); err != nil {
		return err
	}
	client, err := d.world.AddHost("client")
	if err != nil {
		return err
	}
	// No packet is lost on loopback, so a short deadline would only count stalls of the machine.
	d.load = &lab.Load{Target: d.site(d.entry), Every: connectEvery, Deadline: 5 * time.Second}
	fmt.Fprintf(d.say, "The client opens %d fresh connections a second to %s, each with one request.\n\n", time.Second/connectEvery, d.entry.Name)
	d.start = time.Now()
	loadEnded := make(chan error, 1)
	go func() { loadEnded <- d.load.Run(ctx, client) }()
	for _, scene := range []func(context.Context) error{d.balance, d.killServer, d.openSessions, d.killLeader, d.resumeSessions, d.reload} {
		err = playScene(ctx, scene)
		if err != nil {
			break
		}
	}
	cancel()
	if err := errors.Join(err, <-loadEnded); err != nil {
		return err
	}
	return d.summary()
}

func (d *loopbackDemo) build(ctx context.Context) error {
	port, err := lab.FreePort()
	clusterPort, clusterErr := lab.FreePort()
	if err := errors.Join(err, clusterErr); err != nil {
		return err
	}
	d.port = uint16(port)
	fmt.Fprint(d.say, "\nThree balancers, three web servers and a client, on loopback addresses of this machine:\n\n")
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := d.fleet.Add(name, fmt.Sprint("port = ", clusterPort))
		if err != nil {
			return err
		}
		fmt.Fprintf(d.say, "  %s  http://%v\n", name, d.site(n))
	}
	fmt.Fprintln(d.say)
	d.servers, err = d.startWebServers(d.port)
	if err != nil {
		return err
	}
	if err := d.bootFromFiles(ctx, d.configuration(1)); err != nil {
		return err
	}
	s, err := d.fleet.WaitStatus(ctx, "the status to be OK", func(s *document.Status) bool {
		return s.Verdict == document.OK && s.AsOf.Leader != ""
	})
	if err != nil {
		return err
	}
	d.leader = d.fleet.Node(s.AsOf.Leader)
	d.entry = d.followers()[0]
	d.line("The status is OK: all three vote, and " + d.leader.Name + " is the leader.")
	return nil
}

func (d *loopbackDemo) followers() []*fleet.Node {
	return slices.DeleteFunc(d.fleet.Nodes(), func(n *fleet.Node) bool { return n == d.leader })
}

func (d *loopbackDemo) site(n *fleet.Node) netip.AddrPort {
	return netip.AddrPortFrom(n.Host.Addr, d.port)
}

// configuration gives the first server that weight.
func (d *loopbackDemo) configuration(weight int) string {
	n := d.fleet.Nodes()
	return fmt.Sprintf(`frontend "shop" {
  http    = %d
  bind    = [%q, %q, %q]
  backend = "shop"
}

backend "shop" {
  balance = "round_robin"
  sticky "table" { key = cookie["session"] }
  check "http" { path = "/healthz" }
%s}
`, d.port, n[0].Host.Addr, n[1].Host.Addr, n[2].Host.Addr, serverBlocks(d.servers, weight))
}

// event records what the client sees of act, and shows which servers respond afterwards.
func (d *loopbackDemo) event(ctx context.Context, id, name string, act func() error) error {
	d.tell(name)
	since := time.Now()
	if err := act(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	done := time.Now()
	if err := d.calm(ctx); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	o, after := d.load.Record.Outage(since), d.load.Record.Summary(done)
	d.events = append(d.events, newEvent(id, name, o))
	for _, s := range d.servers {
		const width = 40
		d.line(fmt.Sprintf("        %s %4d %s", s.Name, after.From[s.Name], strings.Repeat("#", width*after.From[s.Name]/max(1, after.Requests))))
	}
	d.line(fmt.Sprintf("  -> %d of %d requests failed%s", o.Failed, o.Requests, kinds(o.Errors)))
	return nil
}

func (d *loopbackDemo) balance(ctx context.Context) error {
	return d.event(ctx, "balanced", "requests are balanced over three servers", func() error { return nil })
}

func (d *loopbackDemo) killServer(ctx context.Context) error {
	return d.event(ctx, "server_killed", d.servers[2].Name+" killed", d.servers[2].Close)
}

func (d *loopbackDemo) killLeader(ctx context.Context) error {
	return d.event(ctx, "leader_killed", "the leader "+d.leader.Name+" killed (kill -9)", func() error {
		d.leader.Agent().Kill()
		s, err := d.fleet.WaitStatus(ctx, "a new leader", func(s *document.Status) bool {
			return s.AsOf.Quorum && s.AsOf.Leader != d.leader.Name
		})
		if err == nil {
			d.tell(fmt.Sprintf("%s is the new leader. Without a VIP, no node takes over the address of %s", s.AsOf.Leader, d.leader.Name))
		}
		return err
	})
}

func (d *loopbackDemo) openSessions(ctx context.Context) (err error) {
	d.tell("sticky clients visit " + d.leader.Name)
	d.sessions, err = d.visit(ctx, d.leader, sessionNames)
	if err != nil {
		return err
	}
	_, err = d.fleet.WaitStatus(ctx, "every node to have the sticky entries", func(s *document.Status) bool {
		return !slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool {
			return n.Report == nil || len(n.Report.Tables) == 0 || int(n.Report.Tables[0].Entries) < len(sessionNames)
		})
	})
	return err
}

func (d *loopbackDemo) resumeSessions(ctx context.Context) error {
	n := d.followers()[1]
	d.tell("the sticky clients go to " + n.Name + ", which has never seen them")
	// In this order, round robin alone would give them other servers.
	byServer := slices.SortedStableFunc(slices.Values(sessionNames), func(a, b string) int {
		return strings.Compare(d.sessions[a], d.sessions[b])
	})
	now, err := d.visit(ctx, n, byServer)
	if err != nil {
		return err
	}
	if !maps.Equal(now, d.sessions) {
		return errors.New("a sticky client has lost its server")
	}
	d.line("  -> each has kept its server")
	return nil
}

// visit returns the servers that each sticky client gets from n. Each sends several requests,
// because a single one could reach its server by chance.
func (d *loopbackDemo) visit(ctx context.Context, n *fleet.Node, sessions []string) (map[string]string, error) {
	transport := &http.Transport{DisableKeepAlives: true}
	servers := map[string]string{}
	for _, session := range sessions {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+d.site(n).String(), nil)
		if err != nil {
			return nil, err
		}
		request.AddCookie(&http.Cookie{Name: "session", Value: session})
		for range 3 {
			response, err := transport.RoundTrip(request)
			if err != nil {
				return nil, err
			}
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return nil, fmt.Errorf("%s got %s from %s", session, response.Status, n.Name)
			}
			servers[session] += " " + response.Header.Get("Server-Name")
		}
		d.line("        " + session + ":" + servers[session])
	}
	return servers, nil
}

func (d *loopbackDemo) reload(ctx context.Context) error {
	return d.event(ctx, "reloaded", "reload under load: web1 gets weight 3", func() error {
		if err := os.WriteFile(d.entry.ConfigurationPath(), []byte(d.configuration(3)), 0o600); err != nil {
			return err
		}
		_, err := d.entry.Skein(ctx, "reload")
		return err
	})
}
