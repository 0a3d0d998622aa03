package session

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/service"
)

// NamedSocket is the socket that a flag or the environment names, or "".
func (c *Session) NamedSocket() string { return cmp.Or(c.socket, c.Env("SKEIN_SOCKET")) }

// socketPath is the socket of this host's agent.
func (c *Session) socketPath() string {
	if named := c.NamedSocket(); named != "" {
		return named
	}
	conf, _ := c.Host.Read()
	return service.Socket(conf)
}

// DataDirectory is that of --data-dir, or else of node.hcl.
func (c *Session) DataDirectory() string {
	if c.dataDir != "" {
		return c.dataDir
	}
	conf, _ := c.Host.Read()
	return conf.DataDir
}

// WarnOfNodeFile names an error in node.hcl, which a running agent does not know of.
func (c *Session) WarnOfNodeFile() {
	if c.Address != "" || c.NamedSocket() != "" || c.Output == "json" {
		return
	}
	if _, problem := c.Host.Read(); problem != "" {
		fmt.Fprintf(c.ErrOut, "%s the agent cannot start or reload: %s\n", term.Painter(c.Color(c.ErrTTY)).Paint(term.Warn, "warning:"), problem)
	}
}

// unreachableHint is the next step when no agent responds. If node.hcl has led to the socket, that
// file may be the cause.
func (c *Session) unreachableHint(gone *client.Unreachable) string {
	absent := errors.Is(gone, fs.ErrNotExist) || errors.Is(gone, syscall.ECONNREFUSED)
	if !absent || c.Address != "" || c.NamedSocket() != "" {
		return gone.Hint()
	}
	conf, problem := c.Host.Read()
	switch dir := c.Host.OtherData(conf); {
	case problem != "" && dir != "" && dir != conf.DataDir:
		return fmt.Sprintf("%s. Correct it; until then, --socket %s reaches the agent", problem, filepath.Join(dir, node.SocketName))
	case problem != "":
		return problem + ". Correct it, and start the agent if it does not run"
	case !service.HasNoIdentity(conf):
	case dir != "" && dir != conf.DataDir:
		return fmt.Sprintf("this host's node has its data in %s: write data_dir = %[1]q in %s, or name its socket with --socket", dir, c.Host.File)
	case len(conf.Members) > 0:
		return "start the agent, which joins or creates the cluster: systemctl enable --now skein"
	case conf.Name != "":
		return fmt.Sprintf("%s names the node %s, but %s has no data of it. If it was a member, correct data_dir or mount that directory. "+
			"Only a new host needs `skein cluster init --start` or `skein cluster join`", c.Host.File, conf.Name, conf.DataDir)
	}
	return gone.Hint()
}
