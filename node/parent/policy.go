package parent

import (
	"path/filepath"
	"strings"
	"sync"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/nodefile"
)

const (
	configDirectory = "/etc/skein"
	logDirectory    = "/var/log/skein"
	// The passphrase also opens backups with secrets that the cluster no longer has.
	backupPassphrase = configDirectory + "/backup.passphrase"
)

// socketPaths are the usual places of HAProxy's socket.
var socketPaths = []string{
	"/run/skein", "/var/lib/haproxy",
	"/run/haproxy", "/run/haproxy.sock", "/var/run/haproxy", "/var/run/haproxy.sock",
}

// trees is a set of paths, each with all that is below it.
type trees map[string]bool

func (t trees) add(paths ...string) trees {
	for _, path := range paths {
		t[path] = true
	}
	return t
}

// has takes a clean, absolute path.
func (t trees) has(path string) bool {
	for path != "/" && !t[path] {
		path = filepath.Dir(path)
	}
	return t[path]
}

// policy has what node.hcl permits. It only grows: the agent uses the file as it has last loaded
// it, and its hooks must work while an operator edits or breaks the file.
type policy struct {
	Options
	reader nodefile.Reader // Each look at a directory of the configuration rereads the file.

	// mu guards the following.
	mu                      sync.Mutex
	files                   map[string]bool
	certificates            map[string]bool // These directories are readable, but not those below them.
	configurations          trees
	readable, logs, sockets trees
	programs                map[string]program // by host.Digest
}

// program is an entry of node.hcl.
type program struct {
	config.Program
	isScript bool // Only the arguments of scripts may be variables.
	isHook   bool // Only a hook may leave processes behind.
}

func newPolicy(o Options) *policy {
	return &policy{
		Options:        o,
		files:          map[string]bool{o.NodeFile: true, o.Binary: true},
		certificates:   map[string]bool{},
		configurations: trees{},
		readable:       trees{}.add(configDirectory),
		logs:           trees{}.add(logDirectory),
		sockets:        trees{}.add(socketPaths...),
		programs:       map[string]program{},
	}
}

// reread adds what node.hcl has now. The agent reports the errors of that file.
func (p *policy) reread() {
	if checkUnchangeable(p.User, p.NodeFile) != nil {
		return
	}
	if n, err := p.reader.Read(p.NodeFile); err == nil {
		p.add(n)
	}
}

func (p *policy) add(n *config.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, path := range append(keysOf(n), n.SecretFile, n.Configuration) {
		p.files[path] = true
	}
	for _, dir := range n.CertificateDirectories {
		p.files[dir], p.certificates[dir] = true, true
	}
	p.configurations.add(n.Configuration)
	p.readable.add(n.ReadPaths...)
	p.logs.add(n.WritePaths...)
	p.sockets.add(n.WritePaths...)
	for _, entry := range programsOf(n) {
		p.programs[host.Digest(entry.Program)] = entry
	}
}

// keysOf returns the files of the certificates and secrets of n.
func keysOf(n *config.Node) (paths []string) {
	for _, c := range n.Certificates {
		paths = append(paths, c.Chain, c.Key)
	}
	for _, s := range n.Secrets {
		paths = append(paths, s.File)
	}
	return paths
}

func programsOf(n *config.Node) (all []program) {
	for _, h := range n.Hooks {
		for _, p := range h.Programs() {
			all = append(all, program{Program: p, isHook: true})
		}
	}
	for _, c := range n.Checks {
		if len(c.Command) > 0 {
			all = append(all, program{Program: c.Program})
		}
	}
	for _, s := range n.Scripts {
		all = append(all, program{Program: s.Program, isScript: true})
	}
	return all
}

// checkPath returns an error unless the agent may use path for op. With onlyDirectory, it may list
// a directory there, but not read a file.
func (p *policy) checkPath(op privsep.Op, path string) (onlyDirectory bool, err error) {
	if !filepath.IsAbs(path) || filepath.Clean(path) != path {
		return false, denied("the path is not absolute and clean")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case op == privsep.OpAppend && p.logs.has(path), op == privsep.OpListen && p.sockets.has(path):
		return false, nil
	case op == privsep.OpAppend, op == privsep.OpListen:
		return false, p.unlisted("write_paths")
	case p.files[path], (p.readable.has(path) || p.certificates[filepath.Dir(path)]) && path != backupPassphrase:
		return false, nil
	case op == privsep.OpStat && p.sockets.has(path):
		return false, nil
	case p.configurations.has(path):
		return op == privsep.OpRead && !strings.EqualFold(filepath.Ext(path), ".hcl"), nil
	}
	return false, p.unlisted("read_paths")
}

func (p *policy) unlisted(word string) error {
	return denied("for the user %s, add the path to %s in node.hcl", p.User.Name, word)
}

func (p *policy) program(digest string) (program, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	entry, ok := p.programs[digest]
	return entry, ok
}
