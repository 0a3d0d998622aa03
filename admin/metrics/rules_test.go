//go:build long

package metrics

import (
	"os/exec"
	"testing"
)

func TestTheAlertRulesFireWhenTheyShould(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed: make test-long installs it")
	}
	if out, err := exec.Command("promtool", "test", "rules", "../../packaging/prometheus-rules_test.yml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
