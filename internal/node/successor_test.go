package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// stillGuard is a guard of which nothing is new.
type stillGuard struct {
	Guard
	state watch.Value[vip.State]
}

func (g *stillGuard) State() *watch.Value[vip.State] { return &g.state }

// A node that could not put the newest configuration in force serves the one before. A successor has the newest alone, would fail as this
// one did, and so would this binary in another process: nobody would serve.
func TestANodeThatServesAnOlderConfigurationIsNotFollowed(t *testing.T) {
	n := &Node{plane: planeWith(lingering{}), machine: state.New(), drain: idleDrainer(), guard: &stillGuard{}, program: "/nowhere"}
	n.plane.Running().Set(api.Running{Revision: 4, Tried: 5, Error: "listen on 198.51.100.100:80: address already in use"})
	if h, err := n.readyHeir(t.Context()); !errors.Is(err, errBehind) || !strings.Contains(err.Error(), "revision 5: listen on") {
		t.Errorf("%+v, %v; want that it is refused, and why", h, err)
	}
	n.plane.Running().Set(api.Running{Revision: 5, Tried: 5})
	if _, err := n.readyHeir(t.Context()); !errors.Is(err, errSuccessor) {
		t.Errorf("%v; want an attempt to start %s", err, n.program)
	}
}

// With another name in node.hcl, a successor would be no member: it would give the addresses away, and nobody could upgrade it back.
func TestASuccessorIsTheSameNode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "next")
	n := &Node{plane: planeWith(lingering{}), conf: &config.Node{Name: "lb1", DataDir: t.TempDir()}, machine: state.New(), drain: idleDrainer(), guard: &stillGuard{}, program: path}
	for _, c := range []struct {
		says string
		want error
	}{{`"name":"lb2",`, errName}, {`"name":"lb1",`, nil}, {`"data_dir":"/nowhere",`, errDataDir}, {fmt.Sprintf(`"data_dir":"%s/.",`, n.conf.DataDir), nil}, {"", nil}} {
		text := fmt.Sprintf("#!/bin/bash\nprintf '{\"ready\":{\"version\":\"v9\",%s\"guard\":%d,\"level\":%d}}' >&3\nexec sleep 60\n", c.says, vip.Protocol, state.Level)
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		h, err := n.readyHeir(t.Context())
		if h != nil {
			h.kill()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%q: %v, want %v", c.says, err, c.want)
		}
	}
}

// What node.hcl has wrong is no fault of the binary.
func TestARefusedUpgradeSaysWhatToMend(t *testing.T) {
	for _, c := range []struct {
		err  error
		hint string
	}{
		{fmt.Errorf("%w: %w", errSuccessor, problem("node.hcl has mistakes")), "correct that"},
		{errName, `write name = "lb1"`},
		{errSuccessor, "install a working binary there"},
	} {
		var e *api.Error
		if err := upgradeError(c.err, "lb1"); !errors.As(err, &e) || !strings.Contains(e.Hint, c.hint) {
			t.Errorf("%v: %#v, want the hint %q", c.err, err, c.hint)
		}
	}
}

// A guard that runs, here or on another node, and is too old for the guard of the version to come.
func TestAnUpgradeTooFarFromAGuardIsRefused(t *testing.T) {
	says := func(oldest, newest byte) vip.Formats { return vip.Formats{Oldest: oldest, Newest: newest} }
	peers := func(alive bool, r vip.Formats) map[string]vip.PeerState {
		return map[string]vip.PeerState{"lb2": {Alive: true, Reads: says(3, 4)}, "lb3": {Alive: alive, Reads: r}}
	}
	for _, c := range []struct {
		name string
		next vip.Formats
		seen vip.State
		want string
	}{
		{"all neighbours", says(4, 5), vip.State{Reads: says(3, 4), Peers: peers(true, says(4, 5))}, ""},
		{"our own", says(4, 5), vip.State{Reads: says(2, 3), Peers: peers(true, says(3, 4))}, "the guard of lb1, which is older than its agent, reads formats 2 to 3"},
		{"another node's", says(4, 5), vip.State{Reads: says(3, 4), Peers: peers(true, says(2, 2))}, "the guard of lb3, which is older than its agent, reads format 2"},
		{"one that is away", says(4, 5), vip.State{Reads: says(3, 4), Peers: peers(false, says(2, 2))}, ""},
		{"those that do not say", says(4, 5), vip.State{Peers: peers(true, vip.Formats{})}, ""},
		{"a version that does not say", vip.Formats{}, vip.State{Reads: says(2, 2)}, ""},
	} {
		if got := tooFar(c.next, "lb1", c.seen); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	var e *api.Error
	if err := upgradeError(fmt.Errorf("%w: x", errFar), "lb1"); !errors.As(err, &e) || !strings.Contains(e.Hint, "restart that guard") {
		t.Errorf("%v says not what to do: %+v", err, e)
	}
}
