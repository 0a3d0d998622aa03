package nodehcl_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/config"
)

func TestAHookWithProgramsForStates(t *testing.T) {
	n, diags := config.ParseNode("node.hcl", []byte(`hook "db" {
  active  = ["/bin/promote", "now"]
  standby = ["/bin/follow"]
  fault   = ["/bin/stop"]
  user    = "redis"
  retry   = false
}
name = "lb1"
data_dir = "/var/lib/skein"
advertise = "198.51.100.1"
`))
	if n == nil || len(diags) > 0 {
		t.Fatal(diags)
	}
	want := []*config.Hook{{
		Name: "db", Pos: config.Pos{File: "node.hcl", Line: 1, Column: 1}, NoRetry: true,
		Program: config.Program{User: "redis", Timeout: 30 * time.Second},
		Active:  []string{"/bin/promote", "now"}, Standby: []string{"/bin/follow"}, Fault: []string{"/bin/stop"},
	}}
	if d := cmp.Diff(want, n.Hooks); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestProgramsOfAHost(t *testing.T) {
	n, diags := config.ParseNode("node.hcl", []byte(`name = "lb1"
data_dir = "/var/lib/skein"
advertise = "198.51.100.1"
watch = "eth1"
hook "a" {
  on = ["held", "unfit"]
  vip = "public"
  command = ["/bin/a", "x", "x", 1]
  timeout = "1m"
  user = "nobody"
}
hook "b" {
  on = "released"
  command = ["/bin/b"]
}
check "a" { command = ["/bin/c"] }
`))
	if n == nil || len(diags) > 0 {
		t.Fatal(diags)
	}
	hooks := []*config.Hook{
		{Name: "a", Pos: config.Pos{File: "node.hcl", Line: 5, Column: 1}, On: []config.HookEvent{config.HookHeld, config.HookUnfit}, VIPs: []string{"public"}, Program: config.Program{Command: []string{"/bin/a", "x", "x", "1"}, User: "nobody", Timeout: time.Minute}},
		{Name: "b", Pos: config.Pos{File: "node.hcl", Line: 12, Column: 1}, On: []config.HookEvent{config.HookReleased}, Program: config.Program{Command: []string{"/bin/b"}, Timeout: 30 * time.Second}},
	}
	checks := []*config.HostCheck{{Name: "a", Pos: config.Pos{File: "node.hcl", Line: 16, Column: 1}, Program: config.Program{Command: []string{"/bin/c"}, Timeout: 2 * time.Second}, Interval: 2 * time.Second, Rise: 2, Fall: 3}}
	if d := cmp.Diff(hooks, n.Hooks) + cmp.Diff(checks, n.Checks) + cmp.Diff([]string{"eth1"}, n.Watch); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
