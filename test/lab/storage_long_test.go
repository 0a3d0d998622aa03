//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/state"
)

// notingHost has a check that fails while the node's directory has a file "ill". Its hook appends
// the node to a file that all nodes share.
const notingHost = `
hook "note" {
  on      = ["held"]
  command = ["/bin/sh", "-c", "echo $1 >>$0/held", %[1]q, %[2]q]
}

check "app" {
  command  = ["/bin/sh", "-c", "! cat $0/$1/ill 2>/dev/null", %[1]q, %[2]q]
  interval = "100ms"
  rise     = 1
  fall     = 1
}
`

// All disks hang. The holder fails a check of its host, and then the agent of its successor dies.
func TestSuccessorsTakeOverOnHangingStorageWithGrowingEpochs(t *testing.T) {
	if !lab.HasStorage() {
		t.Skip("this machine does not let syncs be intercepted")
	}
	s := newWorld(t)
	s.world.Storage = &lab.Storage{}
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name, fmt.Sprintf(notingHost, s.dir, name))
		s.must(err)
	}
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	s.must(s.fleet.Node("lb1").Apply(ctx, `vip "public" {
  address  = "198.18.0.100/24"
  prefer   = ["lb1", "lb3", "lb2"]
  failback = "1s"
}
`+"frontend \"f\" {\n  vip     = \"public\"\n  http    = 80\n  backend = \"b\"\n}\n"+
		"backend \"b\" {\n  server \"s\" { address = \"127.0.0.1:1\" }\n}\n", "first"))
	var epochs []state.Epoch
	heldBy := func(want string) {
		t.Helper()
		s.until("the hook of "+want+" runs", func() bool {
			b, _ := os.ReadFile(filepath.Join(s.dir, "held"))
			return strings.HasSuffix(string(b), want+"\n")
		})
		st, err := s.fleet.Node(want).Status(ctx)
		s.must(err)
		var e state.Epoch
		_, err = fmt.Sscanf(st.VIPs[0].Epoch, "%d.%d", &e.Generation, &e.Index)
		s.must(err)
		epochs = append(epochs, e)
	}
	heldBy("lb1")
	_, err := s.fleet.WaitWhole(ctx)
	s.must(err)

	s.world.Storage.Set(lab.Disk{Hangs: true}, s.world.Hosts()...)
	s.must(os.WriteFile(filepath.Join(s.dir, "lb1", "ill"), nil, 0o600))
	heldBy("lb3")
	s.must(s.fleet.Node("lb3").Kill())
	heldBy("lb2")
	if !slices.IsSortedFunc(epochs, state.Epoch.Compare) || len(slices.Compact(slices.Clone(epochs))) != 3 {
		t.Errorf("the epochs were %v", epochs)
	}

	s.world.Storage.Set(lab.Disk{}, s.world.Hosts()...)
	_, err = s.fleet.WaitStatus(ctx, "a leader, and the vip on lb2", func(st *document.Status) bool {
		return st.AsOf.Quorum && st.VIPs[0].Placed == "lb2" && st.VIPs[0].Holder == "lb2"
	})
	s.must(err)
}
