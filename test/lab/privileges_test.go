//go:build e2e

package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

func (s *stage) addToNodeFile(n *fleet.Node, line string) {
	path := filepath.Join(n.Dir, "node.hcl")
	text, err := os.ReadFile(path)
	s.must(err)
	s.must(os.WriteFile(path, fmt.Appendln(text, line), 0o600))
}

// parentOf returns the process ID of a node's parent.
func (s *stage) parentOf(n *fleet.Node) int {
	pids, err := n.Host.Processes()
	s.must(err)
	for _, pid := range pids {
		if strings.Contains(contentOf(fmt.Sprintf("/proc/%d/cmdline", pid)), "\x00parent\x00") {
			return pid
		}
	}
	s.t.Fatalf("%s has no parent", n.Name)
	return 0
}

// contentOf returns "" for a file that does not exist yet.
func contentOf(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

// isUnprivileged checks the user, the filter and the capabilities of a process.
func (s *stage) isUnprivileged(pid int, capabilities string) {
	s.t.Helper()
	status := contentOf(fmt.Sprintf("/proc/%d/status", pid))
	status = strings.Replace(status, "CapPrm:\t00000080", "CapPrm:\t00000000", 1) // Before Linux 5.19 it may have CAP_BPF.
	for _, want := range []string{"Uid:" + strings.Repeat("\t"+fleet.User, 4), "CapPrm:\t" + capabilities, "Seccomp:\t2", "NoNewPrivs:\t1"} {
		if !strings.Contains(status, want) {
			s.t.Errorf("process %d lacks %q:\n%s", pid, want, status)
		}
	}
}

const networkCapabilities = "0000000000003400"

func newUnprivileged(t *testing.T, size int) *listed {
	if !lab.HostRoot() {
		t.Skip("changing the user needs root")
	}
	return newListed(t, size, "")
}

const respondingSite = `
vip "public" { address = "198.51.100.10/24" }
site "http://198.51.100.10" {
  respond {
    status = 200
    body   = "hello"
  }
}
`

// A host runs as root, is switched, and is switched back. In between, its parent reads files with
// mode 600, runs a hook as root, and opens a rotated log.
func TestAHostGivesUpRootAndTakesItBack(t *testing.T) {
	s := newUnprivileged(t, 1)
	n := s.nodes[0]
	log, heard := filepath.Join(n.Dir, "access.log"), filepath.Join(n.Dir, "heard")
	s.addToNodeFile(n, fmt.Sprintf("write_paths = [%q]\nhook \"id\" {\non = \"held\"\ncommand = [\"/bin/sh\", \"-c\", \"id -u >>%s\"]\n}", log, heard))
	s.write("edge.hcl", respondingSite+fmt.Sprintf("log { to = %q }\n", log))
	for i, user := range []string{"root", fleet.User, "root"} {
		n.User = user
		s.must(n.Start())
		s.serves(vip, 80, "hello")
		s.until("the hook has run as root", func() bool { return strings.HasPrefix(contentOf(heard), strings.Repeat("0\n", i+1)) })
		if user == fleet.User {
			s.isUnprivileged(n.Agent().Pid, networkCapabilities)
			s.isUnprivileged(s.guardOf(n), "0000000000807400")
			s.must(os.Rename(log, log+".1"))
			s.must(n.Agent().Signal(syscall.SIGUSR1))
			s.until("the new log has a request", func() bool {
				s.serves(vip, 80, "hello")
				return contentOf(log) != ""
			})
		}
		s.must(n.Stop(s.ctx))
		s.until("guard and parent have ended", func() bool {
			pids, err := n.Host.Processes()
			return err == nil && len(pids) == 0
		})
	}
}

// A new installation gets older files, whose log only root may open.
func TestARebuiltHostStaysRootIfItsFilesNeedIt(t *testing.T) {
	s := newUnprivileged(t, 1)
	s.world.Env = append(s.world.Env, "SKEIN_USER_FALLBACK=root")
	n, log := s.nodes[0], filepath.Join(s.dir, "access.log")
	s.write("edge.hcl", respondingSite+fmt.Sprintf("log { to = %q }\n", log))
	s.must(n.Start())
	s.serves(vip, 80, "hello")
	s.until("the request is logged", func() bool { return contentOf(log) != "" })
	if got := contentOf(n.LogPath()); !strings.Contains(got, "the agent runs as root") || !strings.Contains(got, log) {
		t.Errorf("the log does not name the path that needs root:\n%s", got)
	}
	s.must(n.Stop(s.ctx))
	s.addToNodeFile(n, fmt.Sprintf("write_paths = [%q]", log))
	s.must(n.Start())
	s.prints(n, "serves as root", "status")

	// Only the operator switches it, as run-as does.
	s.must(n.Stop(s.ctx))
	s.world.Env = append(s.world.Env, "SKEIN_USER_FALLBACK=")
	s.must(n.Start())
	s.must(n.Ready(s.ctx))
	s.isUnprivileged(n.Agent().Pid, networkCapabilities)

	// A host that has given up root never falls back.
	s.world.Env = append(s.world.Env, "SKEIN_USER_FALLBACK=root")
	s.must(n.Stop(s.ctx))
	s.write("edge.hcl", respondingSite+fmt.Sprintf("log { to = %q }\n", log+".unlisted"))
	s.must(n.Start())
	s.prints(n, "add the path to write_paths", "status")
	s.isUnprivileged(n.Agent().Pid, networkCapabilities)
	if _, err := os.Stat(log + ".unlisted"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a log outside the list: got %v, want that it does not exist", err)
	}
}

// Both parents hang while the VIP moves. Then the parent of the active node dies.
func TestTrafficDoesNotNeedTheParent(t *testing.T) {
	s := newUnprivileged(t, 2)
	s.startAll(respondingSite)
	s.serves(vip, 80, "hello")
	holder := func() string { return s.whole().VIPs[0].Holder }
	s.until("an active node", func() bool { return holder() != "" })
	first, second := s.nodes[0], s.nodes[1]
	if holder() != first.Name {
		first, second = second, first
	}
	for _, n := range s.nodes {
		s.must(syscall.Kill(s.parentOf(n), syscall.SIGSTOP))
	}
	s.skein(first, "vip", "move", "--no-wait", "public", second.Name)
	s.until("the move", func() bool { return holder() == second.Name })
	s.serves(vip, 80, "hello")
	s.must(syscall.Kill(s.parentOf(second), syscall.SIGKILL))
	s.until("the agent without a parent has ended", func() bool { return !second.Runs() })
	if second.Agent().Err() == nil {
		t.Error("it has ended without an error, so a service manager might not start it again")
	}
	s.serves(vip, 80, "hello")
}
