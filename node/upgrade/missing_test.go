package upgrade

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// A mistyped name in node.hcl would cost the node its addresses, so the running process stays.
func TestANodeFileThatNeedsWhatTheHostLacksIsRefused(t *testing.T) {
	const (
		cloud = `script "cloud" { command = ["/bin/sh"] }` + "\n"
		ready = `script "ready" { command = ["/bin/sh"] }` + "\n"
		usual = cloud + ready
		edge  = `vip "public" {
  address  = "203.0.113.10"
  announce = "provider"
  provider "script" { script = "cloud" }
}
backend "db" {
  check "script" { name = "ready" }
  server "s1" { address = "198.18.0.21:5432" }
}
`
	)
	for _, c := range []struct{ running, next, want string }{
		{usual, usual + "interface = \"lo\"\nwatch = [\"lo\"]\nheartbeat = [\"198.18.1.1\"]", ""},
		{usual, usual + `interface = "absent9"`, `interface: there is no interface "absent9"`},
		{usual, usual + `watch = ["lo", "absent9"]`, `watch: there is no interface "absent9"`},
		{usual, usual + `heartbeat = ["198.18.9.9"]`, "198.18.9.9 is not an address of this host"},
		{usual, usual + `check "app" { command = ["/nowhere"] }`, `check "app": there is no /nowhere`},
		{usual, ready + `script "cloud" { command = ["/nowhere"] }`, `script "cloud": there is no /nowhere`},
		{usual, ready, `uses script "cloud"`},
		{usual, cloud, `uses script "ready"`},
		{`watch = ["absent9"]`, cloud + `watch = ["absent9"]`, ""}, // It was missing before.
	} {
		dir := t.TempDir()
		head := "name = \"lb1\"\ndata_dir = \"" + dir + "\"\nadvertise = \"127.0.0.1\"\n"
		conf, problems := config.ParseNode("node.hcl", []byte(head+c.running))
		if conf == nil {
			t.Fatal(problems)
		}
		u := testUpgrader(Options{Node: conf, File: filepath.Join(dir, "node.hcl")})
		u.Addresses = func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("198.18.1.1")} }
		cluster, problems := config.Parse("edge.hcl", []byte(edge))
		if cluster == nil {
			t.Fatal(problems)
		}
		u.Machine.Views().Set(&state.View{Config: cluster})
		_, err := found(conf)
		if err := errors.Join(err,
			os.WriteFile(filepath.Join(clusterDir(conf), "raft.db"), nil, 0o600),
			os.WriteFile(u.File, []byte(head+c.next), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		err = u.checkHost()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s\ngot %v, want %q", c.next, err, c.want)
		}
	}
}
