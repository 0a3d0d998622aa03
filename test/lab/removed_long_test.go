//go:build e2e && long

package lab

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/demo/fleet"
)

// A host that was down at its removal does not know of it, so `cluster init` has to ask the others.
func TestInitOnARemovedNodeIsAnError(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	s.stageOn(webOf, echoOf)
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	stays, goes := s.fleet.Nodes()[0], s.fleet.Nodes()[2]
	again := func() (string, error) {
		return goes.Skein(ctx, "cluster", "init", "--config", filepath.Join(goes.Dir, "node.hcl"))
	}
	s.must(goes.Stop(ctx))
	if out, err := again(); err != nil || !strings.Contains(out, "unchanged") {
		t.Errorf("on a member: %s, %v", out, err)
	}
	_, err := stays.Skein(ctx, "node", "remove", goes.Name, "--yes")
	s.must(err)
	if out, err := again(); err == nil || !strings.Contains(err.Error(), "does not accept as a node any more") {
		t.Errorf("on a removed host: %s, %v", out, err)
	}
}
