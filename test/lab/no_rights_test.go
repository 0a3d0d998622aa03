//go:build e2e

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/fact"
)

// All nodes, or only some, lack CAP_NET_ADMIN, as in a default container.
func TestOnlyAVIPNeedsNetworkRights(t *testing.T) {
	for _, confined := range [][]string{{"lb1", "lb2", "lb3"}, {"lb3"}} {
		t.Run(fmt.Sprint(confined), func(t *testing.T) {
			s := newWorld(t)
			ctx, cancel := context.WithTimeout(s.ctx, 2*patience)
			defer cancel()
			wrapper := filepath.Join(s.dir, "confined")
			script := fmt.Sprintf("#!/bin/sh\nexec %s --bounding-set -net_admin %s \"$@\"\n", find(t, "setpriv")["setpriv"], *binary)
			s.must(os.WriteFile(wrapper, []byte(script), 0o755))
			s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir, AsRoot: true}
			s.logsOnFailure()
			for _, name := range []string{"lb1", "lb2", "lb3"} {
				if slices.Contains(confined, name) {
					s.fleet.Agent = wrapper
				}
				_, err := s.fleet.Add(name)
				s.must(err)
			}
			await := func(what string, fits func(*document.Status) bool) {
				t.Helper()
				_, err := s.fleet.WaitStatus(ctx, what, fits)
				s.must(err)
			}
			isOK := func(st *document.Status) bool {
				return fleet.Whole(st, 3) && st.Verdict == document.OK && len(st.Alarms) == 0
			}
			const site = "site \":%d\" {\n  respond { status = 200 }\n}\n"
			s.must(s.fleet.BootFromFiles(ctx, fmt.Sprintf(site, 8080)))
			await("three voters without an alarm", isOK)

			last := s.fleet.Node("lb3")
			_, err := last.Skein(ctx, "node", "upgrade", last.Name)
			s.must(err)
			await("the same after an upgrade", isOK)

			err = last.Apply(ctx, fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)+fmt.Sprintf(site, 8081), "a VIP")
			if canBeHeld := len(confined) < 3; (err == nil) != canBeHeld {
				t.Errorf("applying a VIP: got %v, want success only if a node can hold it", err)
			}
			await("an alarm about the guard", func(st *document.Status) bool {
				return slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == fact.GuardDown.Code && a.Node == last.Name })
			})
		})
	}
}
