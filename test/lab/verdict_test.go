//go:build e2e

package lab

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// judged is a cluster that carries every mode at once. Its clients are behind a router, know
// nothing of skein, and judge its status.
type judged struct {
	*forwarded
	router  *lab.Router
	bgp     lab.BGP
	source  *lab.Host
	modes   map[string]*modeClient
	failing atomic.Bool // The first server answers HTTP with 500, except to its check.
	hanging atomic.Bool // It responds only to its check.
	closing atomic.Bool // It closes the proxy's TCP sessions at once.
	absent  atomic.Bool // The clients send nothing.

	within time.Duration // that clients or status have after a fault
}

var (
	directVIP = vip.Next()
	spreadVIP = directVIP.Next()
)

const sourcePort = 8500

// modeClient makes a new connection every 50 ms, with a request that fills a packet.
type modeClient struct {
	network string // "http", "tcp" or "udp"
	to      netip.AddrPort
	streak  atomic.Int64 // The requests that have succeeded since the last failure.
}

// servedStreak is so long that a mode which loses a third of its requests does not reach it.
const servedStreak = 25

func (c *modeClient) run(ctx context.Context, h *lab.Host, absent *atomic.Bool) error {
	for tick := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
		if !absent.Load() && c.request(ctx, h) {
			c.streak.Add(1)
		} else {
			c.streak.Store(0)
		}
	}
}

func (c *modeClient) request(ctx context.Context, h *lab.Host) bool {
	ctx, cancel := context.WithTimeout(ctx, 700*time.Millisecond)
	defer cancel()
	conn, err := h.Dial(ctx, strings.Replace(c.network, "http", "tcp", 1), c.to.String())
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	payload := strings.Repeat("x", map[string]int{"http": 2000, "tcp": 2000, "udp": 1000}[c.network])
	if c.network == "http" {
		fmt.Fprintf(conn, "GET /%s HTTP/1.1\r\nHost: lab\r\nConnection: close\r\n\r\n", payload)
		answer, _ := io.ReadAll(conn)
		return strings.HasPrefix(string(answer), "HTTP/1.1 200") && strings.HasSuffix(string(answer), payload)
	}
	fmt.Fprintln(conn, payload)
	answer, _ := bufio.NewReader(conn).ReadString('\n')
	return strings.HasSuffix(answer, payload+"\n")
}

func newJudged(t *testing.T, within time.Duration) *judged {
	needEBPF(t)
	find(t, "bird", "nft")
	if !lab.HasStorage() {
		t.Skip("this machine lets no test hold up the syncs of a program")
	}
	j := &judged{forwarded: &forwarded{stage: newWorld(t)}, within: within}
	j.world.Storage = &lab.Storage{}
	var err error
	j.router, err = j.world.AddRouter("router", 1)
	j.must(err)
	j.fleet = &fleet.Fleet{World: j.world, Binary: *binary, Dir: j.dir}
	j.logsOnFailure()
	j.bgp = lab.BGP{Dir: filepath.Join(j.dir, "router"), ASN: 65000, NeighbourAS: 65001}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := j.fleet.Add(name)
		j.must(err)
		j.bgp.Neighbours = append(j.bgp.Neighbours, n.Host)
	}
	j.must(j.router.StartBIRD(j.bgp))
	j.router.Place("client", 1)
	j.client = j.host("client")
	j.startServers()
	ctx, cancel := context.WithTimeout(j.ctx, patience)
	defer cancel()
	j.must(j.fleet.Found(ctx, func(string, string) {}))
	j.must(j.running().Apply(ctx, j.allModes(), "all modes"))
	for _, h := range j.hosts {
		j.shell(h, j.skein(j.running(), "server", "prepare", "lines"))
		serveDatagrams(j.stage, h, directVIP)
	}
	at := netip.AddrPortFrom
	j.modes = map[string]*modeClient{
		"arp": {network: "http", to: at(vip, 80)}, "arp/udp": {network: "udp", to: at(vip, 53)},
		"arp/tcp": {network: "tcp", to: at(vip, tcpPort)},
		"nat":     {network: "tcp", to: at(vip, natPort)}, "nat/udp": {network: "udp", to: at(vip, natPort)},
		"direct": {network: "tcp", to: at(directVIP, returnPort)}, "direct/udp": {network: "udp", to: at(directVIP, returnPort)},
		"spread": {network: "http", to: at(spreadVIP, 80)}, "bgp": {network: "http", to: at(bgpVIP, 80)},
	}
	for name, c := range j.modes {
		j.background("the client of "+name, func(ctx context.Context) error { return c.run(ctx, j.client, &j.absent) })
	}
	j.well()
	return j
}

// startServers starts two servers, and a source that lists them.
func (j *judged) startServers() {
	serve := func(h *lab.Host, port int, handler http.HandlerFunc) {
		l, err := h.Listen("tcp", fmt.Sprintf(":%d", port))
		j.must(err)
		go http.Serve(l, handler)
	}
	for i := range 2 {
		h := j.host(fmt.Sprintf("web%d", i+1))
		j.hosts = append(j.hosts, h)
		serveLines(j.stage, h, returnPort)
		serveDatagrams(j.stage, h, h.Addr)
		sessions, err := h.Listen("tcp", fmt.Sprintf(":%d", echoPort))
		j.must(err)
		go func() {
			for c, err := sessions.Accept(); err == nil; c, err = sessions.Accept() {
				go func() {
					defer c.Close()
					if i != 0 || !j.closing.Load() {
						io.Copy(c, c)
					}
				}()
			}
		}()
		serve(h, webPort, func(w http.ResponseWriter, r *http.Request) {
			if i == 0 && j.hanging.Load() && r.URL.Path != "/healthz" {
				<-r.Context().Done()
				panic(http.ErrAbortHandler)
			}
			if i == 0 && j.failing.Load() && r.URL.Path != "/healthz" {
				w.WriteHeader(http.StatusInternalServerError)
			}
			w.Header().Set("Content-Length", fmt.Sprint(len(r.URL.Path)))
			io.WriteString(w, r.URL.Path)
		})
	}
	j.source = j.host("source")
	serve(j.source, sourcePort, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `[{"targets": ["%v:%d", "%v:%[2]d"]}]`, j.hosts[0].Addr, webPort, j.hosts[1].Addr)
	})
}

// allModes returns the configuration. The VIPs are one group, so there is one holder.
func (j *judged) allModes() string {
	text := fmt.Sprintf("bgp {\nasn = %d\npeer \"router\" {\naddress = %q\nasn = %d\n}\n}\n", j.bgp.NeighbourAS, j.router.Addr, j.bgp.ASN)
	vipBlock := func(name, address, words string) {
		text += fmt.Sprintf("vip %q {\naddress = %q\ngroup = \"all\"\n%s\n}\n", name, address, words)
	}
	vipBlock("arp", vip.String()+"/24", "")
	vipBlock("direct", directVIP.String()+"/24", "")
	vipBlock("spread", spreadVIP.String()+"/24", "spread = true")
	vipBlock("bgp", bgpVIP.String()+"/32", `announce = "bgp"`)
	frontend := func(name, vip, protocol string, port int, forwarding, backend string) {
		if forwarding != "" {
			forwarding = fmt.Sprintf("forwarding = %q", forwarding)
		}
		text += fmt.Sprintf("frontend %q {\nvip = %q\n%s = %d\n%s\nbackend = %q\n}\n", name, vip, protocol, port, forwarding, backend)
	}
	for _, name := range []string{"arp", "spread", "bgp"} {
		frontend(name, name, "http", 80, "", "web")
	}
	frontend("arp-udp", "arp", "udp", 53, "", "datagrams")
	frontend("arp-tcp", "arp", "tcp", tcpPort, "", "sessions")
	backendBlock := func(name string, port int) {
		text += fmt.Sprintf("backend %q {\ncheck \"tcp\" {}\n", name)
		for _, h := range j.hosts {
			text += fmt.Sprintf("server %q { address = \"%v:%d\" }\n", h.Name, h.Addr, port)
		}
		text += "}\n"
	}
	backendBlock("sessions", echoPort)
	for protocol, backend := range map[string]string{"tcp": "lines", "udp": "datagrams"} {
		frontend("nat-"+protocol, "arp", protocol, natPort, "nat", backend)
		frontend("direct-"+protocol, "direct", protocol, returnPort, "direct", backend)
		backendBlock(backend, returnPort)
	}
	return text + fmt.Sprintf(`backend "web" {
  check "http" { path = "/healthz" }
  servers "listed" {
    url      = "http://%s/"
    interval = "1s"
  }
}
`, net.JoinHostPort(j.source.Addr.String(), fmt.Sprint(sourcePort)))
}

// unserved returns the modes whose clients are not served.
func (j *judged) unserved() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(j.modes)), func(name string) bool { return j.modes[name].streak.Load() >= servedStreak })
}

// judgeAnew makes the clients prove again that they are served.
func (j *judged) judgeAnew() {
	for _, c := range j.modes {
		c.streak.Store(0)
	}
}

// observe asks a node for its status until ok accepts it, and returns the last one. An error of the
// command counts as a status without a verdict.
func (j *judged) observe(asked *fleet.Node, within time.Duration, ok func(*document.Status) bool) (s *document.Status, accepted bool) {
	for end, tick := time.Now().Add(within), time.Tick(250*time.Millisecond); ; <-tick {
		s, err := asked.Status(j.ctx)
		if err != nil {
			s = &document.Status{Reasons: []string{err.Error()}}
		}
		if accepted := ok(s); accepted || time.Now().After(end) {
			return s, accepted
		}
	}
}

func (j *judged) describe(s *document.Status) string {
	return fmt.Sprintf("not served: %v; status is %s: %q", j.unserved(), s.Verdict, s.Reasons)
}

// well waits until all clients are served, all nodes take their share, and the status is OK.
func (j *judged) well() *document.Status {
	j.t.Helper()
	j.judgeAnew()
	s, ok := j.observe(j.running(), 2*patience, func(s *document.Status) bool {
		out := func(v document.VIPStatus) bool {
			return slices.ContainsFunc(v.Shares, func(sh document.Share) bool { return sh.State != document.ShareServing })
		}
		return s.Verdict == document.OK && fleet.Whole(s, 3) && len(j.unserved()) == 0 && !slices.ContainsFunc(s.VIPs, out)
	})
	if !ok {
		j.t.Fatalf("the cluster is not well: %s", j.describe(s))
	}
	return s
}

// where is the set of nodes that a fault hits.
type where int

const (
	onHolder where = 1 << iota
	onStandby
	onAll
)

func (w where) String() string {
	return map[where]string{onHolder: "holder", onStandby: "standby", onAll: "all"}[w]
}

// fault is a row of the table.
type fault struct {
	name  string
	on    where
	cause func(j *judged, h *lab.Host) (repair func()) // It is called for each node that it hits.

	codes  []string // The status has to name one of them, unless all clients are served. With none, it has to be OK.
	named  bool     // It has to name one even if they are served.
	served where    // There the clients have to be served again.
	server bool     // The fault is a server's, so cause is called once, and the status names no node.
}

// firewall returns a cause that adds rules to a hook of a host.
func firewall(hook, rules string) func(*judged, *lab.Host) func() {
	return func(j *judged, h *lab.Host) func() {
		j.shell(h, fmt.Sprintf("nft 'table inet fault { chain c { type filter hook %s priority 0; %s; }; }'", hook, rules))
		return func() { j.shell(h, "nft 'add table inet fault; delete table inet fault'") }
	}
}

// names reports whether s is not OK, for one of the codes on each of the nodes.
func names(s *document.Status, f fault, nodes []*fleet.Node) bool {
	found, shared := slices.Clone(s.Findings), len(nodes) > 1
	for _, a := range s.Alarms {
		found = append(found, document.Finding{Code: a.Code, Node: a.Node, Subject: a.Subject, What: a.What})
	}
	for _, n := range nodes {
		if !slices.ContainsFunc(found, func(each document.Finding) bool {
			ofCluster := each.Node == "" && (shared || strings.Contains(each.What, n.Name))
			return slices.Contains(f.codes, each.Code) && (f.server || each.Node == n.Name || each.Subject == n.Name || ofCluster)
		}) {
			return false
		}
	}
	return s.Verdict != document.OK
}

// cell plays one fault at one place.
func (j *judged) cell(f fault, w where) {
	j.t.Helper()
	s := j.well()
	holder, successor := j.fleet.Node(s.VIPs[0].Holder), j.fleet.Node(s.VIPs[0].Failover.Next)
	nodes := j.fleet.Nodes()
	third := nodes[slices.IndexFunc(nodes, func(n *fleet.Node) bool { return n != holder && n != successor })]
	hit := map[where][]*fleet.Node{onHolder: {holder}, onStandby: {successor}, onAll: nodes}[w]
	if f.server {
		hit = hit[:1]
	}
	for _, n := range hit {
		defer f.cause(j, n.Host)()
	}
	began := time.Now()
	j.judgeAnew()

	s, named := j.observe(third, j.within, func(s *document.Status) bool { return names(s, f, hit) })
	j.t.Logf("after %v: %s", time.Since(began).Round(100*time.Millisecond), j.describe(s))
	if !named && (f.named || len(j.unserved()) > 0) {
		j.t.Errorf("the status does not name %v within %v", f.codes, j.within)
	}
	if len(f.codes) == 0 && s.Verdict != document.OK {
		j.t.Error("a false alarm")
	}
	if w == onAll {
		moved := func(s *document.Status) bool { return len(s.VIPs) > 0 && s.VIPs[0].Placed != holder.Name }
		if after, did := j.observe(third, j.within-time.Since(began), moved); did {
			j.t.Errorf("a fault of all nodes has moved the addresses from %s to %s", holder.Name, after.VIPs[0].Placed)
		}
	}
	if f.served&w != 0 {
		j.judgeAnew()
		j.awaitServed(third, "with the fault")
	}
	if s.Verdict == document.OK {
		j.loseHolder(j.fleet.Node(s.VIPs[0].Holder))
	}
}

func (j *judged) awaitServed(asked *fleet.Node, when string) {
	j.t.Helper()
	if s, ok := j.observe(asked, patience, func(*document.Status) bool { return len(j.unserved()) == 0 }); !ok {
		j.t.Errorf("%s: %s", when, j.describe(s))
	}
}

// loseHolder tests the promise of an OK.
func (j *judged) loseHolder(holder *fleet.Node) {
	j.t.Helper()
	j.must(holder.Host.PowerOff())
	j.judgeAnew()
	j.awaitServed(j.fleet.Node(j.others(holder)[0].Name), "the status was OK, and the holder has died")
	j.must(holder.Host.PowerOn())
	j.restart(holder)
}

// play runs the cells of the faults one after the other.
func (j *judged) play(faults ...fault) {
	top := j.t
	for _, f := range faults {
		for _, w := range []where{onHolder, onStandby, onAll} {
			if f.on&w == 0 {
				continue
			}
			top.Run(f.name+"/"+w.String(), func(t *testing.T) {
				j.t = t
				defer func() { j.t = top }()
				j.cell(f, w)
				j.well() // The repair needs no command.
			})
		}
	}
}

var (
	closedPort = fault{
		name: "firewall drops a port", on: onHolder | onStandby | onAll, cause: firewall("input", "tcp dport 80 drop"),
		codes: []string{"port_closed"}, named: true, served: onHolder | onStandby,
	}
	readOnlyDisk = fault{
		name: "disk is read-only", on: onHolder | onStandby | onAll, cause: disk(lab.Disk{ReadOnly: true}),
		codes: []string{"disk_unwritable", "disk_failed"}, named: true, served: onHolder | onStandby | onAll,
	}
)

// disk returns a cause that replaces the disk of a host. A log that has failed a write is not
// trusted again until its agent restarts, so the repair includes that.
func disk(d lab.Disk) func(*judged, *lab.Host) func() {
	return func(j *judged, h *lab.Host) func() {
		j.world.Storage.Set(d, h)
		return func() {
			j.world.Storage.Set(lab.Disk{}, h)
			n := j.fleet.Node(h.Name)
			if s, err := n.Status(j.ctx); err == nil && slices.ContainsFunc(s.Alarms, func(a document.Alarm) bool { return a.Code == "disk_failed" && a.Node == n.Name }) {
				j.must(n.Kill())
				j.ended(n)
				j.restart(n)
			}
		}
	}
}

// The holder's firewall closes a port. Its addresses and its share move, and the status names it.
func TestAClosedPortIsNamedAndAvoided(t *testing.T) {
	f := closedPort
	f.on = onHolder
	newJudged(t, patience).play(f)
}
