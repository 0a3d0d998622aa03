package node

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A witness has no listeners, so it cannot take over those of a balancer. The other way round nothing is lost.
func TestAWitnessDoesNotFollowABalancer(t *testing.T) {
	for _, c := range []struct {
		is, next config.Role
		refused  bool
	}{{config.Balancer, config.Witness, true}, {config.Balancer, config.Balancer, false}, {config.Witness, config.Witness, false}, {config.Witness, config.Balancer, false}} {
		dir := t.TempDir()
		conf := &config.Node{Name: "lb1", DataDir: dir, Advertise: netip.MustParseAddr("127.0.0.1"), Port: config.DefaultPort, Role: c.is}
		if _, err := Found(conf); err != nil {
			t.Fatal(err)
		}
		n := &Node{plane: planeWith(lingering{}), conf: conf, machine: state.New(), drain: idleDrainer(), guard: &stillGuard{}, program: dir + "/next", file: dir + "/node.hcl"}
		if err := errors.Join(
			os.WriteFile(filepath.Join(clusterDir(conf), "raft.db"), nil, 0o600),
			os.WriteFile(n.program, fmt.Appendf(nil, "#!/bin/bash\nprintf '{\"ready\":{\"version\":\"v9\",\"guard\":%d,\"level\":%d}}' >&3\nexec sleep 60\n", vip.Protocol, state.Level), 0o700),
			os.WriteFile(n.file, fmt.Appendf(nil, "name = \"lb1\"\ndata_dir = %q\nadvertise = \"127.0.0.1\"\nrole = %q\n", dir, c.next), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		h, err := n.readyHeir(t.Context())
		if h != nil {
			h.kill()
		}
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), `role = "witness"`) {
			t.Errorf("a %v, and node.hcl says %v: %v; want refused: %v", c.is, c.next, err, c.refused)
		}
	}
}
