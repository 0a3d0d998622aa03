// Package peertest runs the real programs that skein talks to, such as databases, for one test.
// They listen on loopback, and run as the user nobody if the test runs as root.
package peertest

import (
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const nobody = 65534

// Dir returns a directory in which the programs may write.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "skein-peer-") // The programs could not enter the parent of t.TempDir.
	if err == nil && os.Getuid() == 0 {
		err = os.Chown(dir, nobody, nobody)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// Port returns a TCP port of 127.0.0.1 that is free now.
func Port(t testing.TB) uint16 {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return uint16(l.Addr().(*net.TCPAddr).Port)
}

func command(t testing.TB, dir, name string, args []string) *exec.Cmd {
	t.Helper()
	path, _ := exec.LookPath(name)
	for _, where := range []string{"/usr/sbin/", "/usr/lib/postgresql/*/bin/", "/opt/skein-peers/bin/", "/opt/skein-peers/usr/bin/"} {
		if found, _ := filepath.Glob(where + name); len(found) > 0 {
			path = cmp.Or(path, found[0])
		}
	}
	if path == "" {
		t.Skipf("%s is not installed: make test-long installs it", name)
	}
	cmd := exec.Command(path, args...)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	if os.Getuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

// Install copies a file into dir, where the programs can read and run it, and returns its path.
func Install(t testing.TB, dir, file string) string {
	t.Helper()
	// Another process writes it, because a parallel fork would keep our descriptor open (ETXTBSY).
	if out, err := exec.CommandContext(t.Context(), "install", file, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, filepath.Base(file))
}

// Run runs a program in dir to its end, and returns its output.
func Run(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	out, err := command(t, dir, name, args).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Server is a program that runs until its test ends.
type Server struct {
	log   string
	ended chan struct{}
}

// Start starts a server in dir.
func Start(t testing.TB, dir, name string, args ...string) *Server {
	t.Helper()
	cmd := command(t, dir, name, args)
	log, err := os.CreateTemp(dir, "log-")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := &Server{log.Name(), make(chan struct{})}
	go func() { defer close(s.ended); _ = cmd.Wait() }()
	t.Cleanup(func() {
		signal := syscall.SIGKILL
		if name == "postgres" { // It has to end its children and remove its shared memory.
			signal = syscall.SIGQUIT
		}
		_ = cmd.Process.Signal(signal)
		<-s.ended
	})
	return s
}

// Log returns what the server has printed.
func (s *Server) Log() string {
	text, _ := os.ReadFile(s.log)
	return string(text)
}

// Await waits until the server has printed a text.
func (s *Server) Await(t testing.TB, text string) {
	t.Helper()
	for limit := time.After(2 * time.Minute); !strings.Contains(s.Log(), text); {
		select {
		case <-time.After(20 * time.Millisecond):
			continue
		case <-s.ended:
		case <-limit:
		}
		t.Fatalf("the server has not printed %q:\n%s", text, s.Log())
	}
}
