package guard

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/skeinlb/skein/vip/internal/space"
)

// startGuard starts a guard with more in its environment. says reads its log up to a line with these words.
func startGuard(t *testing.T, env ...string) (cmd *exec.Cmd, says func(words string)) {
	t.Helper()
	cmd = exec.Command("/proc/self/exe", "-test.run=^$")
	cmd.Env = append(append(os.Environ(), space.Part+"=guard"), env...)
	log, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	lines := bufio.NewScanner(log)
	return cmd, func(words string) {
		t.Helper()
		for lines.Scan() {
			if t.Log(lines.Text()); strings.Contains(lines.Text(), words) {
				return
			}
		}
		t.Fatalf("the guard has ended without saying %q", words)
	}
}

// On a slow host the agent has started a guard before the service manager did. The service's guard ended with an error and was started again, ten
// times a second. It waits, can be stopped meanwhile, and takes the other's place. One that is typed by hand does not wait.
func TestTheGuardOfTheServiceWaitsForAnotherOneToEnd(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	unit, err := os.ReadFile("../../../packaging/systemd/skein-guard.service")
	if err != nil {
		t.Fatal(err)
	}
	var service []string
	for line := range strings.Lines(string(unit)) {
		if setting, is := strings.CutPrefix(line, "Environment="); is {
			service = append(service, strings.TrimSpace(setting))
		}
	}
	other, err := listenControl()
	if err != nil {
		t.Fatal(err)
	}

	byHand, says := startGuard(t)
	says(errAnotherGuard.Error())
	if byHand.Wait() == nil {
		t.Error("a second guard that was typed by hand ends without an error")
	}

	stopped, says := startGuard(t, service...)
	says("waiting for it to exit")
	stopped.Process.Signal(syscall.SIGTERM)
	if err := stopped.Wait(); err != nil {
		t.Errorf("stopped while it waits: %v", err)
	}

	_, says = startGuard(t, service...)
	says("waiting for it to exit")
	other.close()
	says(`msg="guard started"`)
}
