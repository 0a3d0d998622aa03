//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

func (s *haproxyStage) output(h *lab.Host, script string) string {
	s.t.Helper()
	out, err := h.Output(s.ctx, "sh", "-c", script)
	if err != nil {
		s.t.Fatalf("%s on %s: %v\n%s", script, h.Name, err, out)
	}
	return string(out)
}

// restartable is a server that /stop and /start restart. That fails every request which it has then,
// or gets meanwhile. A request takes longer than Ansible needs from one task to the next.
func restartable(s *stage, h *lab.Host) netip.AddrPort {
	addr := netip.AddrPortFrom(h.Addr, webPort)
	l, err := h.Listen("tcp", addr.String())
	s.must(err)
	var steps atomic.Int64 // It is odd while the server is stopped.
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/" {
			steps.Add(1)
			return
		}
		before := steps.Load()
		time.Sleep(3 * time.Second)
		if before%2 == 1 || steps.Load() != before {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, h.Name, " release ", before/2)
	}))
	return addr
}

// All traffic is on one node. The playbook runs against each of the three.
func TestAnsibleDeploysWithoutAFailedRequest(t *testing.T) {
	s := newHAProxyStage(t, restartable)
	s.serve("global\nstats socket RUN/admin level admin\nlisten shop\nmode http\nbind :80\n" +
		"server web1 WEB1 check\nserver web2 WEB2 check\nserver web3 WEB3 check\n")
	play := "- hosts: localhost\n  gather_facts: false\n  tasks:\n"
	for _, server := range s.servers {
		module := fmt.Sprintf("  - community.general.haproxy: {socket: %s/admin, backend: shop, host: %s, "+
			"wait: true, wait_interval: 1, fail_on_not_found: true, ", s.run, server.name)
		play += fmt.Sprintf("%sstate: disabled, drain: true}\n  - raw: curl -sf --noproxy '*' %v/stop %[2]v/start\n%[1]sstate: enabled}\n", module, server.addr)
	}
	var seen sync.Map
	var served atomic.Int64
	s.background("the clients", func(ctx context.Context) error {
		var wg sync.WaitGroup
		defer wg.Wait()
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			wg.Go(func() {
				status, body, err := s.get(port80(s.fleet.Nodes()[0]), "/")
				if status != http.StatusOK && ctx.Err() == nil {
					t.Errorf("got %d %q, %v", status, body, err)
				}
				served.Add(1)
				seen.Store(body, true)
			})
		}
		return nil
	})
	for _, n := range s.fleet.Nodes() {
		s.output(n.Host, "LC_ALL=C.UTF-8 HOME="+s.dir+" ansible-playbook "+s.write("deploy.yml", play))
	}
	for _, server := range s.servers {
		s.until(server.name+" serves the last release", func() bool { _, ok := seen.Load(server.name + " release 3"); return ok })
	}
	t.Logf("%d requests during 9 restarts", served.Load())
}

// hatopReader prints what hatop's own classes read from a socket.
const hatopReader = `import runpy, sys
hatop = runpy.run_path("/usr/bin/hatop")
socket = hatop["Socket"](sys.argv[1])
socket.connect()
data = hatop["SocketData"](socket)
data.update_info()
data.register_proxy_filter(["shop"])
data.update_stat()
for proxy in data.stat.values():
    for row in proxy.values():
        print([row[k] for k in "pxname svname status weight act bck scur stot econ eresp hrsp_2xx hrsp_4xx".split()])
`

// HAProxy and skein get the same file, commands and requests. Then each tool reads both.
func TestMonitoringReadsTheSameAsFromHAProxy(t *testing.T) {
	s := newHAProxyStage(t, slowWebOf)
	file := s.serve(`global
	stats socket RUN/admin level admin
defaults
	mode http
	maxconn 100
listen shop
	bind :80
	server up WEB1 check weight 3
	server dead 127.0.0.1:1 check
	server resting WEB2 check
	server leaving WEB3 check
	server spare WEB3 backup check
frontend stats
	bind :8404
	http-request use-service prometheus-exporter if { path /metrics }
	stats uri /stats
	stats auth ann:sesame
`)
	original := s.host("haproxy")
	s.must(original.MountMemory(s.run, 1<<20))
	_, err := original.Start(lab.Command("/usr/sbin/haproxy", "-db", "-f", file))
	s.must(err)
	hosts := []*lab.Host{original, s.fleet.Nodes()[0].Host}
	for _, h := range hosts {
		s.until("the checks have results", func() bool {
			return s.figures(h, "shop", "status") == "OPEN UP DOWN UP UP UP UP"
		})
		s.ask(h, "admin", "disable server shop/resting; set server shop/leaving state drain")
		for i := range 30 {
			_, _, err := s.get(netip.AddrPortFrom(h.Addr, 80), []string{"/", "/", "/missing"}[i%3])
			s.must(err)
		}
		s.until("the clients have left", func() bool { return s.figures(h, "shop,FRONTEND", "scur") == "0" })
		_, err := h.Start(lab.Command("prometheus-haproxy-exporter", "--haproxy.scrape-uri=http://ann:sesame@127.0.0.1:8404/stats;csv"))
		s.must(err)
		s.until("the exporter runs", func() bool { _, _, err := s.get(netip.AddrPortFrom(h.Addr, 9101), "/"); return err == nil })
	}
	const curl = "curl -s --noproxy '*' "
	const counts = ` | grep '"shop"' | grep -E '^haproxy_(frontend|backend|server)_(up|status|agg_server_status|weight|current_server|(active|backup)_servers|` +
		`current_sessions|(sessions|connections|http_requests|http_responses|(connection|response|request)_errors)_total)\{' | sort`
	for _, tool := range []struct{ script, has string }{
		{curl + "127.0.0.1:9101/metrics" + counts, `haproxy_server_http_responses_total{backend="shop",code="4xx",server="up"} 10`},
		{curl + "127.0.0.1:8404/metrics" + counts, `haproxy_server_status{proxy="shop",server="leaving",state="DRAIN"} 1`},
		{curl + "-o /dev/null -w '%{http_code}\\n' '127.0.0.1:8404/stats;csv'", "401"},
		{"env -i /usr/lib/nagios/plugins/check_haproxy -u 'http://127.0.0.1:8404/stats;csv' -U ann -P sesame | sed 's/ t=[^ ]*//'", "'dead' is DOWN"},
		{"/usr/bin/python3 " + s.write("read.py", hatopReader) + " " + s.run + "/admin", "'resting', 'MAINT'"},
		{"(sleep 3; echo q) | TERM=xterm script -qec 'stty cols 120 rows 40; hatop -s " + s.run + "/admin' /dev/null | grep -aoE 'DOWN|MAINT|DRAIN' | sort -u", "DRAIN"},
	} {
		theirs, ours := s.output(hosts[0], tool.script), s.output(hosts[1], tool.script)
		if !strings.Contains(ours, tool.has) {
			t.Errorf("%s:\n%s\nwant %s", tool.script, ours, tool.has)
		}
		for line := range strings.Lines(theirs + ours) {
			if !strings.Contains(ours, line) {
				t.Errorf("only HAProxy: %s", line)
			} else if !strings.Contains(theirs, line) {
				t.Errorf("only skein: %s", line)
			}
		}
		t.Logf("%d lines of %.50s", strings.Count(ours, "\n"), tool.script)
	}
}

// The filter finds failed logins, and not requests that only look like one in the log.
func TestTheFilterForFail2banFindsFailedLogins(t *testing.T) {
	s := newHAProxyStage(t, slowWebOf)
	n := s.fleet.Nodes()[0]
	filter, err := filepath.Abs("../../packaging/fail2ban-skein-auth.conf")
	s.must(err)
	for _, format := range []string{"json", "haproxy", "combined"} {
		log := filepath.Join(s.run, format+".log")
		s.must(n.Apply(s.ctx, fmt.Sprintf(`log {
  to      = %q
  format  = %q
  fields  = { agent = "${header["User-Agent"]}" }
}
userlist "staff" {
  users = { ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" }
}
frontend "web" {
  bind = ["127.0.0.1", "::1"]
  http = 80
  auth = "staff"
  route "all" {
    respond { status = 200 }
  }
}
`, log, format), format))
		s.output(n.Host, `curl -s --noproxy '*' -u ben:wrong 127.0.0.1 '[::1]'
			curl -s --noproxy '*' -u ben:password -A '192.0.2.1:1 [a] b c d 401 ' '127.0.0.1/","status":401,'`)
		s.until("the log has three lines", func() bool { return strings.TrimSpace(s.output(n.Host, "wc -l <"+log)) == "3" })
		got := strings.Fields(s.output(n.Host, "fail2ban-regex -o ip "+log+" "+filter+" | LC_ALL=C sort"))
		if want := []string{"127.0.0.1", "::1"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q, in\n%s", got, want, s.output(n.Host, "cat "+log))
		}
		if report := s.output(n.Host, "fail2ban-regex "+log+" "+filter); !strings.Contains(report, "[3] ") {
			t.Errorf("not every line has a date:\n%s", report)
		}
	}
}
