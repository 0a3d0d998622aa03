package host

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
)

// hookEnv makes the test binary an agent that runs this script as a hook, and exits.
const hookEnv = "SKEIN_TEST_HOOK"

// The task waits until its agent has exited, as after an upgrade. Then it writes more than a pipe
// holds.
func TestWhatAHookHasStartedOutlivesItsAgent(t *testing.T) {
	if path := os.Getenv(hookEnv); path != "" {
		if said, err := RunHook(t.Context(), config.Program{Command: []string{path}, Timeout: time.Minute}, nil); said != "started" || err != nil {
			t.Fatalf("said %q, %v; want started", said, err)
		}
		return
	}
	dir := t.TempDir()
	var pipes [2]*os.File
	for i := range pipes {
		name := filepath.Join(dir, strconv.Itoa(i))
		err := unix.Mkfifo(name, 0o600)
		if err == nil {
			pipes[i], err = os.OpenFile(name, os.O_RDWR, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = pipes[i].Close() })
	}
	begin, result := pipes[0], pipes[1]
	task := fmt.Sprintf("exec 3<%s; (read x <&3; head -c 1000000 /dev/zero; echo $? >%s) & echo started", begin.Name(), result.Name())
	agent := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	agent.Env = append(os.Environ(), hookEnv+"="+script(t, task))
	if out, err := agent.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	_, _ = begin.WriteString("go\n") // A failure shows below.
	_ = result.SetReadDeadline(time.Now().Add(30 * time.Second))
	code := make([]byte, len("0\n"))
	if _, err := io.ReadFull(result, code); err != nil || string(code) != "0\n" {
		t.Errorf("the task has ended with %q, %v; want that it could write", code, err)
	}
}

func TestNothingIsLeftOfAHookThatFails(t *testing.T) {
	for text, timeout := range map[string]time.Duration{
		"sleep 100 & echo $!; exit 1":                                 time.Minute,
		"trap '' TERM; sleep 100 & trap 'exit 0' TERM; echo $!; wait": time.Second,
	} {
		said, err := RunHook(t.Context(), config.Program{Command: []string{script(t, text)}, Timeout: timeout}, nil)
		if child, _ := strconv.Atoi(said); err == nil || child == 0 || !gone(child) {
			t.Errorf("%s: said %q, %v; want a failure that ends the child", text, said, err)
		}
	}
}
