package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/node"
	"github.com/skeinlb/skein/internal/node/nodefile"
)

// thisHost finds the node of this host, also when its node.hcl is wrong.
type thisHost struct {
	file     string // node.hcl
	usualDir string // It is the data directory unless the file names one.
	sockets  string // It is the kernel's list of the Unix sockets of this network namespace.
}

var dataDirLine = regexp.MustCompile(`(?m)^\s*data_dir\s*=\s*"(/[^"\n]*)"`)

// read returns what node.hcl says. Of a file with errors it returns only the data directory, and
// the first error.
func (h thisHost) read() (conf *config.Node, problem string) {
	usual := &config.Node{DataDir: cmp.Or(h.usualDir, client.DefaultDir)}
	text, err := inputfile.Reread(h.file)
	if err != nil {
		return usual, ""
	}
	conf, found := config.ParseNode(h.file, text)
	if conf != nil {
		_ = nodefile.Complete(conf) // Callers need no address.
		return conf, ""
	}
	if m := dataDirLine.FindSubmatch(text); m != nil {
		usual.DataDir = filepath.Clean(string(m[1]))
	}
	return usual, firstError(found)
}

// firstError is the first error of a file that has one, with its place.
func firstError(found config.Diagnostics) string {
	d := found[slices.IndexFunc(found, func(d config.Diagnostic) bool { return d.Severity == config.Error })]
	return fmt.Sprintf("%s has an error in line %d: %s", d.Pos.File, d.Pos.Line, d.Summary)
}

// listeningAgent matches a listening socket of an agent in the kernel's list.
var listeningAgent = regexp.MustCompile(`(?m)^\S+ \S+ \S+ 00010000 \S+ \S+ +\d+ (/.*)/` + regexp.QuoteMeta(node.SocketName) + `$`)

// otherData returns a directory other than that of conf in which this host's node has its data:
// that of a running agent, or the usual one. It returns "" if there is none. Any user can make a
// socket, so only those of root, of this user and of the user skein count.
func (h thisHost) otherData(conf *config.Node) string {
	table, _ := os.ReadFile(h.sockets)   // Without it, no agent is found.
	service, _ := rights.Lookup("skein") // Without it, the ID is root's.
	for _, m := range listeningAgent.FindAllSubmatch(table, -1) {
		var socket syscall.Stat_t
		dir := string(m[1])
		if syscall.Lstat(filepath.Join(dir, node.SocketName), &socket) == nil && slices.Contains([]int{0, os.Geteuid(), service.UID}, int(socket.Uid)) {
			return dir
		}
	}
	if _, member := membershipOf(&config.Node{Name: conf.Name, DataDir: h.usualDir}); member {
		return h.usualDir
	}
	return ""
}

// hasNoIdentity reports whether the data directory is known not to be that of a member.
func hasNoIdentity(conf *config.Node) bool {
	_, err := os.Stat(filepath.Join(node.ClusterDir(conf), "node.crt"))
	return errors.Is(err, fs.ErrNotExist)
}

// checkNoOtherData keeps a host that is a node from becoming a second one with an empty directory.
// Who names another file than the host's means another node.
func (h thisHost) checkNoOtherData(file string, conf *config.Node) error {
	if file != h.file || !hasNoIdentity(conf) {
		return nil
	}
	dir := h.otherData(conf)
	if dir == "" || dir == conf.DataDir {
		return nil
	}
	return advice.Errorf(fmt.Sprintf("write data_dir = %q in %s. To move the data, or to give it up, stop the agent and move that directory", dir, file),
		"this host is a node already, with its data in %s and not in %s; nothing was changed", dir, conf.DataDir)
}

// namedSocket is the socket that a flag or the environment names, or "".
func (c *cli) namedSocket() string { return cmp.Or(c.socket, c.Env("SKEIN_SOCKET")) }

// socketPath is the socket of this host's agent.
func (c *cli) socketPath() string {
	if named := c.namedSocket(); named != "" {
		return named
	}
	conf, _ := c.host.read()
	return socketOf(conf)
}

// dataDirectory is that of --data-dir, or else of node.hcl.
func (c *cli) dataDirectory() string {
	if c.dataDir != "" {
		return c.dataDir
	}
	conf, _ := c.host.read()
	return conf.DataDir
}

// warnOfNodeFile names an error in node.hcl, which a running agent does not know of.
func (c *cli) warnOfNodeFile() {
	if c.address != "" || c.namedSocket() != "" || c.Output == "json" {
		return
	}
	if _, problem := c.host.read(); problem != "" {
		fmt.Fprintf(c.ErrOut, "%s the agent cannot start or reload: %s\n", term.Painter(c.Color(c.ErrTTY)).Paint(term.Warn, "warning:"), problem)
	}
}

// unreachableHint is the next step when no agent responds. If node.hcl has led to the socket, that
// file may be the cause.
func (c *cli) unreachableHint(gone *client.Unreachable) string {
	absent := errors.Is(gone, fs.ErrNotExist) || errors.Is(gone, syscall.ECONNREFUSED)
	if !absent || c.address != "" || c.namedSocket() != "" {
		return gone.Hint()
	}
	conf, problem := c.host.read()
	switch dir := c.host.otherData(conf); {
	case problem != "" && dir != "" && dir != conf.DataDir:
		return fmt.Sprintf("%s. Correct it; until then, --socket %s reaches the agent", problem, filepath.Join(dir, node.SocketName))
	case problem != "":
		return problem + ". Correct it, and start the agent if it does not run"
	case !hasNoIdentity(conf):
	case dir != "" && dir != conf.DataDir:
		return fmt.Sprintf("this host's node has its data in %s: write data_dir = %[1]q in %s, or name its socket with --socket", dir, c.host.file)
	case len(conf.Members) > 0:
		return "start the agent, which joins or creates the cluster: systemctl enable --now skein"
	case conf.Name != "":
		return fmt.Sprintf("%s names the node %s, but %s has no data of it. If it was a member, correct data_dir or mount that directory. "+
			"Only a new host needs `skein cluster init --start` or `skein cluster join`", c.host.file, conf.Name, conf.DataDir)
	}
	return gone.Hint()
}
