package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// pairMetrics is where the agents of a pair serve their metrics.
const pairMetrics = "127.0.0.1:7942"

// hostPair is two hosts with a VIP, an HTTPS site and two checked servers, on a network of their
// own.
type hostPair struct {
	name string
	// One of these binaries is set. HAProxy and nginx run beside keepalived.
	skein, haproxy, nginx string
	head, site            string // more lines for skein's configuration, and for its site
	newVisitors           int    // a second, each with a new sticky key
	ownDisk               bool   // The holder's directory is on a device of its own.

	// boot sets the following.
	world          *lab.World
	dir            string
	server         netip.Addr
	holder, client *lab.Host
	nodes          []*fleet.Node
}

// bootPairs starts the pairs, and one more for -before. The caller must call stop in any case.
func bootPairs(o options, pairs []*hostPair) (all []*hostPair, stop func(), err error) {
	if o.before != "" {
		pairs = append(pairs, &hostPair{name: "the other build of skein", skein: o.before, ownDisk: pairs[0].ownDisk})
	}
	dir, err := os.MkdirTemp("/var/tmp", "skein-bench-") // Writes to /tmp may reach no disk.
	if err != nil {
		return nil, func() {}, err
	}
	stop = func() {
		for _, p := range pairs {
			for _, n := range p.nodes {
				if n.Runs() {
					_ = n.Agent().Stop(time.Minute) // The wrapper has removed its system then.
				}
			}
			if p.world != nil {
				_ = p.world.Close() // The lab's sweeper removes what is left.
			}
			_ = unix.Unmount(p.holderDir(), unix.MNT_DETACH) // Not every pair has a disk.
		}
		_ = os.RemoveAll(dir)
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return nil, stop, err
	}
	for i, p := range pairs {
		p.dir = filepath.Join(dir, strconv.Itoa(i))
		if err := p.boot(); err != nil {
			return nil, stop, fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return pairs, stop, nil
}

func (p *hostPair) certificate() string { return filepath.Join(p.dir, "ecdsa.pem") }

func (p *hostPair) holderDir() string { return filepath.Join(p.dir, "lb1") }

// root has the files that skein and nginx serve below staticPath. The hosts of skein get them
// as /var/www, where users have them; see scripts/under-unit.
func (p *hostPair) root() string { return filepath.Join(p.dir, "www") }

const staticPath = "/static"

// processes returns those of the active host that count: not the system around skein's units.
func (p *hostPair) processes() ([]int, error) {
	pids, err := p.holder.Processes()
	return slices.DeleteFunc(pids, func(pid int) bool {
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		return pid == os.Getpid() || p.skein != "" && filepath.Base(program) != "skein"
	}), err
}

func (p *hostPair) boot() error {
	files, err := certificates()
	err = cmp.Or(err, os.Mkdir(p.dir, 0o755), os.WriteFile(p.certificate(), []byte(files["ecdsa.pem"]), 0o600))
	if err != nil {
		return err
	}
	if err := cmp.Or(os.MkdirAll(p.root()+staticPath, 0o755), os.WriteFile(p.root()+pagePath(staticPath), make([]byte, visitBytes), 0o644)); err != nil {
		return err
	}
	if p.ownDisk {
		if err := mountDisk(p.holderDir()); err != nil {
			return err
		}
	}
	if p.world, err = lab.New(slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	if p.client, err = p.world.AddHost("client"); err != nil {
		return err
	}
	server, err := p.world.AddHost("server")
	if err != nil {
		return err
	}
	p.server = server.Addr
	for _, port := range []string{"8001", "8002"} {
		if _, err := server.Start(lab.Command("/proc/self/exe", "http-origin", port)); err != nil {
			return err
		}
	}
	if p.skein != "" {
		return p.bootSkein()
	}
	return cmp.Or(p.bootPeer("lb1", 200), p.bootPeer("lb2", 199))
}

func (p *hostPair) bootSkein() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	nodes := &fleet.Fleet{World: p.world, Dir: p.dir, Wrapper: []string{"scripts/under-unit", p.dir}}
	if nodes.Binary, err = filepath.Abs(p.skein); err != nil {
		return err
	}
	lines := fmt.Sprintf("metrics = %q\ncertificate \"shop\" {\n chain = %q\n key = %[2]q\n}", pairMetrics, p.certificate())
	for _, name := range []string{"lb1", "lb2"} {
		n, err := nodes.Add(name, lines)
		if err != nil {
			return err
		}
		if _, err := n.Host.Output(ctx, "ip", "route", "replace", "default", "via", p.server.String()); err != nil {
			return err
		}
	}
	p.holder, p.nodes = nodes.Node("lb1").Host, nodes.Nodes()
	err = nodes.BootFromFiles(ctx, fmt.Sprintf(`%[4]s
vip "public" {
  address = "%[1]v/24"
  prefer  = ["lb1"]
}
site "bench.example" {
  certificates = "shop"
  servers      = ["%[2]v:8001", "%[2]v:8002"]
  check "http" { path = "/health" }
  route "/static/*" {
    files { root = "/var/www" }
  }
  %[3]s
}
`, spreadVIP, p.server, p.site, p.head))
	if err != nil {
		return err
	}
	status, err := nodes.WaitWhole(ctx)
	if err == nil && !status.Nodes[0].Report.Guard.RealTime {
		return errors.New("the guard lacks real-time scheduling, so it would send fewer heartbeats than on a real host")
	}
	return err
}

const pairHAProxy = `global
  maxconn 4000
listen shop
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  option forwardfor
  http-reuse always
  bind :443 ssl crt %[1]s alpn h2,http/1.1
  option httpchk GET /health
  server s1 %[2]v:8001 check
  server s2 %[2]v:8002 check
`

// The free nginx has no active health checks.
const pairNginx = `daemon off;
user nobody nogroup;
worker_processes auto;
pid %[3]s-nginx.pid;
events { worker_connections 4000; }
http {
  access_log off;
  upstream shop { server %[2]v:8001; server %[2]v:8002; keepalive 64; keepalive_requests 1000000; }
  server {
    listen 443 ssl http2 reuseport;
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate %[1]s;
    ssl_certificate_key %[1]s;
    location /static/ { root %[4]s; }
    location / {
      proxy_pass http://shop;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_buffer_size 16k;
      proxy_buffers 8 16k;
    }
  }
}
`

// pairKeepalived advertises as often as the tuned keepalived whose failover test/lab/compare measures.
const pairKeepalived = `vrrp_instance v {
  version 3
  advert_int 0.03
  interface eth0
  virtual_router_id 9
  priority %d
  virtual_ipaddress {
    %v/24
  }
}
`

func (p *hostPair) bootPeer(name string, priority int) error {
	host, err := p.world.AddHost(name)
	if err != nil {
		return err
	}
	p.holder = cmp.Or(p.holder, host)
	at := filepath.Join(p.dir, name)
	var text string
	var proxy *exec.Cmd
	if p.nginx != "" {
		text = fmt.Sprintf(pairNginx, p.certificate(), p.server, at, p.root())
		proxy = lab.Command(p.nginx, "-e", "stderr", "-c", at+".cfg")
	} else {
		text = fmt.Sprintf(pairHAProxy, p.certificate(), p.server)
		proxy = lab.Command(p.haproxy, "-db", "-f", at+".cfg")
	}
	err = cmp.Or(os.WriteFile(at+".cfg", []byte(text), 0o644),
		os.WriteFile(at+".conf", fmt.Appendf(nil, pairKeepalived, priority, spreadVIP), 0o644))
	if err != nil {
		return err
	}
	if _, err := host.Start(proxy); err != nil {
		return err
	}
	_, err = host.Start(lab.Command("/usr/sbin/keepalived", "-nlP", "-f", at+".conf", "-p", at+".pid", "-r", at+"-vrrp.pid"))
	return err
}
