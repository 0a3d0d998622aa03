//go:build e2e && long

package main

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/skeinlb/skein/demo/stage"
)

// An upgrade of skein loses no session, and after a power loss every listening client receives a
// reset. keepalived shows that the lab can tell the opposite.
func TestSessionsThroughAnUpgradeAndAPowerLoss(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	o := options{binary: build(t), next: filepath.Join(t.TempDir(), "next"), keep: *keep}
	link := exec.CommandContext(t.Context(), "go", "build", "-o", o.next, "-ldflags", "-X main.release=99.0.0", "../../../cmd/skein")
	if out, err := link.CombinedOutput(); err != nil {
		t.Fatalf("build the next version: %v\n%s", err, out)
	}
	for _, c := range []struct {
		contender, scenario string
		lost                int
		listenersHang       bool
	}{
		{"skein-two", "sessions-upgrade", 0, false},
		{"skein-two", "sessions-power-off", stage.Active + stage.Idle, false},
		{"keepalived", "sessions-power-off", stage.Active + stage.Idle, true},
	} {
		t.Run(c.contender+"/"+c.scenario, func(t *testing.T) {
			m, err := makerOf(c.contender)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := m.version(o); err != nil {
				t.Skip(err)
			}
			v, err := open(t.Context(), o, m)
			if err != nil {
				t.Fatal(err)
			}
			defer v.Close()
			r, _, err := v.play(t.Context(), scenarioOf(c.scenario))
			if err != nil {
				t.Fatalf("%v\n%s", err, v.logs())
			}
			if hang := r.OpenMs >= ms(stage.Patience); r.Active+r.Idle != c.lost || hang != c.listenersHang {
				t.Errorf("%v; the listeners waited for %v ms\n%s", r.run, r.OpenMs, v.logs())
			}
		})
	}
}
