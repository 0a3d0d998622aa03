package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/skeinlb/skein/cmd/skein/internal/members"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/node"
)

// What keeps a host out of a cluster, be it this host, the way there or the cluster, comes with what to do.
func TestWhatKeepsAHostOutHasAHint(t *testing.T) {
	dir := t.TempDir()
	hcl := filepath.Join(dir, "node.hcl")
	if err := os.WriteFile(hcl, fmt.Appendf(nil, "name = \"lb1\"\ndata_dir = %q\nadvertise = \"127.0.0.1\"\n", dir), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) string {
		t.Helper()
		var said bytes.Buffer
		c := &session.Session{Terminal: term.Terminal{In: strings.NewReader(""), Out: io.Discard, ErrOut: &said, Env: func(string) string { return "" }}}
		if code := run(context.Background(), c, append(args, "--config", hcl)); code != term.ExitFailed && code != term.ExitOK {
			t.Errorf("skein %v: exit code %d", args, code)
		}
		return said.String()
	}
	if said := run("cluster", "init"); said != "" {
		t.Fatalf("the first time: %s", said)
	}
	if said := run("cluster", "init"); said != "" {
		t.Errorf("the second time: %s", said)
	}
	// No member at that address confirms that this is the cluster which was meant.
	gone, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	if said := run("cluster", "join", gone.Addr().String(), "--token", "x"); !strings.Contains(said, "error: ") {
		t.Errorf("a join: %s", said)
	}
	for _, tc := range []struct {
		err  error
		hint string
	}{
		{node.ErrMember, "start its agent: "},
		{node.ErrPin, "give the address of a member of the token's cluster"},
		{&net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}, "check that the agent of a member runs there"},
		{&net.DNSError{Err: "no such host", Name: "lb9"}, "check that the agent of a member runs there"},
		{context.DeadlineExceeded, "check that the agent of a member runs there"},
		{fs.ErrPermission, "run it as root"},
	} {
		var said bytes.Buffer
		c := &session.Session{Terminal: term.Terminal{ErrOut: &said, Env: func(string) string { return "" }}}
		c.ExitCode(members.NotMember(fmt.Errorf("join at 198.51.100.1:7940: %w", tc.err)))
		if !strings.Contains(said.String(), "error: join at 198.51.100.1:7940: ") || !strings.Contains(said.String(), " hint: "+tc.hint) {
			t.Errorf("said %q, want the hint %q", &said, tc.hint)
		}
	}
}

// fullDisk takes nothing.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

// A backup by `skein show > edge.hcl` onto a full disk is no success, in whatever form the output is.
func TestOutputThatIsLostIsAFailure(t *testing.T) {
	for _, line := range []string{"version", "version -o json", "version -o yaml", "version -o name", "check --help", "fmt testdata/files/edge.hcl",
		"fmt --check testdata/files/ugly.hcl", "fmt --diff testdata/files/ugly.hcl", "completion bash"} {
		var said bytes.Buffer
		c := &session.Session{Terminal: term.Terminal{In: strings.NewReader(""), Out: fullDisk{}, ErrOut: &said, Env: func(string) string { return "" }, OutWidth: func() int { return 0 }}}
		if code := run(context.Background(), c, strings.Fields(line)); code != term.ExitFailed || !strings.Contains(said.String(), "no space left on device") {
			t.Errorf("skein %s: exit code %d, said %q", line, code, &said)
		}
	}
	var said bytes.Buffer
	c := &session.Session{Terminal: term.Terminal{In: strings.NewReader(""), Out: fullDisk{}, ErrOut: &said, Env: func(string) string { return "" }}}
	if code := run(context.Background(), c, []string{"check", "nowhere.hcl"}); code != term.ExitFailed || strings.Contains(said.String(), "space") {
		t.Errorf("a command without output: exit code %d, said %q", code, &said)
	}
}

// A file that cannot be written back is not said to be written. Here it has no name any more, so that nothing can take its place.
func TestFmtSaysThatItIsWrittenWhenItIs(t *testing.T) {
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("list  \"l\" {}\n"); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(f.Name()); err != nil {
		t.Fatal(err)
	}
	var out, said bytes.Buffer
	c := &session.Session{Terminal: term.Terminal{In: strings.NewReader(""), Out: &out, ErrOut: &said, Env: func(string) string { return "" }}}
	code := run(context.Background(), c, []string{"fmt", "-w", fmt.Sprintf("/proc/self/fd/%d", f.Fd())})
	if code != term.ExitFailed || out.Len() > 0 || !strings.HasPrefix(said.String(), "error: write /proc/self/fd/") {
		t.Errorf("exit code %d, output %q, said %q", code, &out, &said)
	}
}

// A process that is given standard output gets the file, not a pipe in front of it: a shell would have no terminal.
func TestStandardOutputIsHandedOnAsItIs(t *testing.T) {
	c := &session.Session{Terminal: term.Terminal{Out: os.Stdout, ErrOut: new(bytes.Buffer), Env: func(string) string { return "" }}}
	for range 2 { // before and after a command
		if c.Stdout() != os.Stdout {
			t.Fatalf("it is a %T", c.Stdout())
		}
		run(context.Background(), c, []string{"check"})
	}
}

// A listed host usually runs already, and the other listed hosts need no token.
func TestInitOnAListedHostAsksForNoToken(t *testing.T) {
	dir := t.TempDir()
	hcl, secret := filepath.Join(dir, "node.hcl"), filepath.Join(dir, "secret")
	text := fmt.Appendf(nil, "name = \"lb1\"\ndata_dir = %q\nadvertise = \"127.0.0.1\"\nmembers = [\"127.0.0.1\", \"127.0.0.2\"]\nsecret_file = %q\n", dir, secret)
	if err := errors.Join(os.WriteFile(hcl, text, 0o600), os.WriteFile(secret, bytes.Repeat([]byte("s"), 32), 0o600)); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	c := &session.Session{Terminal: term.Terminal{In: strings.NewReader(""), Out: &out, ErrOut: &out, Env: func(string) string { return "" }}}
	code := run(t.Context(), c, []string{"cluster", "init", "--config", hcl})
	if code != term.ExitOK || strings.Contains(out.String(), "cluster token") || !strings.Contains(out.String(), "join automatically") {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}
