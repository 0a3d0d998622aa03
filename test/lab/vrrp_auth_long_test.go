//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// A node that checks its servers by a script enters the group of a keepalived with another password, and stays a backup. With the right secret it
// takes the address and adds its route, and keepalived accepts its advertisements.
func TestMigrationFromKeepalivedWithPasswordRouteAndScript(t *testing.T) {
	path := find(t, "keepalived")["keepalived"]
	s := newWorld(t)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	file := filepath.Join(s.dir, "keepalived.conf")
	s.must(os.WriteFile(file, fmt.Appendf(nil, `vrrp_instance shop {
  interface eth0
  virtual_router_id 51
  priority 200
  authentication {
    auth_type PASS
    auth_pass 12345678
  }
  virtual_ipaddress {
    %v/24
  }
}
`, vip), 0o644))
	_, err := s.host("old").Start(lab.Command(path, "-n", "-l", "-P", "-f", file, "-p", file+".pid", "-r", file+".vrrp"))
	s.must(err)
	lb1, err := s.fleet.Add("lb1", `script "db" { command = ["/bin/sh", "-c", "echo $SKEIN_SERVER $0 lags; exit 1", "$SKEIN_PORT"] }`+"\n")
	s.must(err)
	s.must(s.fleet.Found(ctx, func(string, string) {}))
	s.watch = &lab.ARPWatch{Addr: vip}
	watcher := s.host("watcher")
	s.background("the watcher", func(ctx context.Context) error { return s.watch.Run(ctx, watcher) })
	setPassword := func(password string) {
		_, err := lb1.Host.Output(ctx, "/bin/sh", "-c", `echo "$0" | "$1" secret set vrrp --socket "$2"`, password, *binary, lb1.Socket())
		s.must(err)
	}
	shows := func(want string) {
		t.Helper()
		s.until("the status has "+want, func() bool {
			out, _ := lb1.Skein(ctx, "status", "-o", "json") // alarms set the exit code
			return strings.Contains(out, want)
		})
	}
	hasRoute := func() (has bool) {
		s.must(s.named("lb1").Run(func() error {
			routes, err := netlink.RouteListFiltered(unix.AF_INET, &netlink.Route{Table: 7}, netlink.RT_FILTER_TABLE)
			has = len(routes) > 0
			return err
		}))
		return has
	}
	setPassword("wrong")
	s.must(lb1.Apply(ctx, fmt.Sprintf(`vip "public" {
  address = "%v/24"
  vrrp {
    router_id = 51
    version   = 2
    priority  = 250
    preempt   = true
    password  = secret("vrrp")
  }
  ip_route {
    to    = "198.19.0.0/24"
    table = 7
  }
}
frontend "db" {
  vip     = "public"
  tcp     = 5432
  backend = "db"
}
backend "db" {
  check "script" { name = "db" }
  server "s1" { address = "198.18.0.99:5432" }
}
`, vip), "join the group"))
	shows("exit status 1: s1 5432 lags")
	shows("sends another password")
	s.until("only keepalived has the address", func() bool { return s.holder() == "old" && !hasRoute() })
	setPassword("12345678 and more")
	s.until("only skein has the address, and the route", func() bool { return s.holder() == "lb1" && hasRoute() })
	s.must(lb1.Stop(ctx))
	if hasRoute() {
		t.Error("the route is still there after the agent has stopped")
	}
}
