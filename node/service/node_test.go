package service

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/nodefile"
)

// listen opens the socket of the host's agent.
func (h *fakeHost) listen() net.Listener {
	l, err := net.Listen("unix", Socket(h.node))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { l.Close() })
	return l
}

func TestAWrongNodeFileStillGivesItsDataDirectory(t *testing.T) {
	h := newFakeHost(t)
	h.write(h.File, "data_dir = \"/srv/skein/\"\nport = {\n")
	if n, problem := h.Read(); n.DataDir != "/srv/skein" || !strings.Contains(problem, "has an error in line") {
		t.Errorf("got %q, %q", n.DataDir, problem)
	}
	h.setUser("skein", "")
	wantError(t, Agent{Host: h.Host, File: h.File, Parse: nodefile.Read, Log: quiet}.Run(t.Context()), "has an error in line")
}

func TestARunningAgentIsFoundWithItsUser(t *testing.T) {
	h := newFakeHost(t)
	moved := &config.Node{DataDir: t.TempDir()}
	if _, err := agentUID(Socket(h.node)); err == nil || h.CheckNoOtherData(h.File, moved) != nil {
		t.Error("an agent was found before it listens")
	}
	h.listen()
	if uid, err := agentUID(Socket(h.node)); err != nil || uid != os.Geteuid() {
		t.Errorf("got user %d, %v", uid, err)
	}
	h.Sockets = h.node.DataDir + "/sockets"
	h.write(h.Sockets, "0: 2 0 00010000 0001 01 7 "+Socket(h.node)+"\n")
	wantError(t, h.CheckNoOtherData(h.File, moved), "this host is a node already")
	if err := h.CheckNoOtherData("second.hcl", moved); err != nil {
		t.Errorf("a second node with its own file: %v", err)
	}
}
