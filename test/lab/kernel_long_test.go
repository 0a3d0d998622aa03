//go:build e2e && long

package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// scripts/kernel-test runs this under an old kernel, in a slow emulated machine.
func TestADefaultPairOnThisKernel(t *testing.T) {
	s := newWorld(t)
	s.world.Every = 200 * time.Millisecond
	s.addHosts(&fleet.Fleet{Binary: *binary}, 2)
	s.bootOn(webOf, echoOf)
	s.wait("both nodes", func(st *document.Status) bool {
		return len(st.Nodes) == 2 && st.Nodes[0].Alive && st.Nodes[1].Alive
	})
	s.traffic()
	s.powerOnAll()

	first, intact := s.holding(), s.connection(vip)
	if lab.HostRoot() {
		s.isUnprivileged(first.Agent().Pid, networkCapabilities)
	}
	status, _ := first.Skein(s.ctx, "status")
	if shown := strings.Contains(string(status), "before 5.16"); shown != kernelBefore(5, 16) {
		t.Errorf("the status is wrong about the gate:\n%s", status)
	}

	_, err := first.Skein(s.ctx, "vip", "move", "--no-wait", "public")
	s.must(err)
	s.until("the move", func() bool { return s.holder() != first.Name })
	intact()

	second, since := s.holding(), time.Now()
	s.must(second.Host.PowerOff())
	s.moves(second, since)
	s.connection(vip)()
}

// Kernels differ in what a process without CAP_BPF may do with the programs and maps that it is
// given.
func TestEBPFWithoutRootOnThisKernel(t *testing.T) {
	needEBPF(t)
	s := newUnprivileged(t, 1)
	n, server, hasTC := s.nodes[0], s.host("server"), !kernelBefore(6, 1)
	s.daemon(&fleet.Node{Name: "server", Host: server}, 9005, nil)
	text := fmt.Sprintf(`
vip "public" {
  address = "198.51.100.10/24"
  spread  = %t
}
frontend "range" {
  vip       = "public"
  tcp       = "9000-9500"
  keep_port = true
  backend   = "server"
}
backend "server" {
  server "one" { address = "%v:9005" }
}
`, hasTC, server.Addr)
	if hasTC {
		text += "frontend \"nat\" {\nvip = \"public\"\ntcp = 80\nforwarding = \"nat\"\nbackend = \"server\"\n}\n"
	}
	s.startAll(text)
	s.serves(vip, 9005, "server")
	s.isUnprivileged(n.Agent().Pid, networkCapabilities)
	if hasTC {
		s.prints(n, "forward", "cleanup", "--dry-run")
		s.prints(n, "director", "cleanup", "--dry-run")
		s.serves(vip, 80, "server")
	}
}

func kernelBefore(major, minor int) bool {
	var name unix.Utsname
	unix.Uname(&name)
	var has [2]int
	fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &has[0], &has[1])
	return has[0] < major || has[0] == major && has[1] < minor
}
