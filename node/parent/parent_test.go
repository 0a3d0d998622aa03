package parent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/nodefile"
)

var agentUser = rights.Account{Name: "skein", UID: 64990, GID: 64990}

// DIR/open stands for a directory that the agent can write.
const nodeText = `
members       = ["192.0.2.1"]
data_dir      = "DIR/data"
secret_file   = "DIR/secret"
configuration = "DIR/sites"
certificate_directory = "DIR/certs"
read_paths    = ["DIR/tokens", "DIR/open"]
write_paths   = ["DIR/logs", "DIR/open"]
certificate "shop" {
  chain = "DIR/live/key"
  key   = "DIR/live/key"
}
script "echo" { command = ["/bin/echo", "$SKEIN_ADDRESS"] }
script "sleep" { command = ["/bin/sh", "-c", "touch DIR/started; exec sleep 600"] }
script "writable" { command = ["/bin/sh", "-e", "DIR/open/script"] }
`

type rig struct {
	*testing.T
	Options
	dir    string
	node   *config.Node
	client *privsep.Client
}

func (r *rig) at(name string) string { return r.dir + "/" + name }

func (r *rig) must(errs ...error) {
	r.Helper()
	if err := errors.Join(errs...); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) write(name, text string) {
	r.must(os.MkdirAll(filepath.Dir(r.at(name)), 0o700))
	r.must(os.WriteFile(r.at(name), []byte(strings.ReplaceAll(text, "DIR", r.dir)), 0o600))
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, dir: t.TempDir()}
	r.Options = Options{NodeFile: r.at("node.hcl"), Binary: r.at("open/skein"), User: agentUser}
	for _, name := range strings.Fields("secret other archive/key live/other sites/a.hcl sites/notes tokens/a tokens2/a certs/a.pem certs/old/b.pem logs/old open/script") {
		r.write(name, name)
	}
	r.write("node.hcl", nodeText)
	r.must(os.Chmod(filepath.Dir(r.dir), 0o755), os.Chmod(r.dir, 0o755), os.Chmod(r.at("open"), 0o777),
		os.Symlink("../archive/key", r.at("live/key")), os.Symlink("../other", r.at("open/link")),
		os.Symlink("../open/link", r.at("tokens/detour")), os.Symlink(os.DevNull, r.at("tokens/device")))
	ours, theirs, err := privsep.Pair()
	r.must(err)
	r.node, err = nodefile.Read(r.NodeFile)
	r.must(err)
	r.client, err = privsep.NewClient(ours)
	r.must(err)
	ended := make(chan error)
	go func(o Options) { ended <- Serve(theirs, o) }(r.Options)
	t.Cleanup(func() { r.must(r.client.Close(), <-ended, theirs.Close()) })
	return r
}

func (r *rig) script(i int, env ...string) privsep.Request {
	return privsep.Request{Op: privsep.OpRun, Name: host.Digest(r.node.Scripts[i].Program), Env: env}
}

func TestTheParentRejectsAllOutsideItsList(t *testing.T) {
	r := newRig(t)
	path := func(op privsep.Op, name string) privsep.Request { return privsep.Request{Op: op, Name: r.at(name)} }
	for what, q := range map[string]privsep.Request{
		"no request":                    {},
		"an unknown request":            path("remove", "secret"),
		"an unlisted file":              path(privsep.OpRead, "other"),
		"its metadata":                  path(privsep.OpStat, "other"),
		"a file beside a key":           path(privsep.OpRead, "live/other"),
		"a file beside the sites":       path(privsep.OpRead, "sites/notes"),
		"a file below the certificates": path(privsep.OpRead, "certs/old/b.pem"),
		"a longer name":                 path(privsep.OpRead, "tokens2/a"),
		"a way up":                      path(privsep.OpRead, "tokens/../other"),
		"a relative path":               {Op: privsep.OpRead, Name: "secret"},
		"no path":                       {Op: privsep.OpRead},
		"the agent's link":              path(privsep.OpRead, "open/link"),
		"root's link to the agent's":    path(privsep.OpRead, "tokens/detour"),
		"a device":                      path(privsep.OpRead, "tokens/device"),
		"reading a log":                 path(privsep.OpRead, "logs/old"),
		"writing node.hcl":              path(privsep.OpAppend, "node.hcl"),
		"writing a readable file":       path(privsep.OpAppend, "tokens/a"),
		"a log behind the agent's link": path(privsep.OpAppend, "open/link"),
		"an unlisted socket":            path(privsep.OpListen, "socket"),
		"a socket in the agent's place": path(privsep.OpListen, "open/socket"),
		"a program by its path":         {Op: privsep.OpRun, Name: "/bin/true"},
		"an unlisted program":           {Op: privsep.OpReady, Name: host.Digest(config.Program{Command: []string{"/bin/true"}})},
		"a foreign variable":            r.script(0, "LD_PRELOAD=x"),
		"a variable of the commands":    r.script(0, "SKEIN_SOCKET=x"),
		"an option as a value":          r.script(0, "SKEIN_ADDRESS=-n"),
		"the agent's script":            r.script(2),
		"an eBPF object by its path":    path(privsep.OpLoad, "other"),
		"the agent's binary":            {Op: privsep.OpRenew},
	} {
		if reply, err := r.client.Run(t.Context(), q); !errors.Is(err, fs.ErrPermission) || reply.Started {
			t.Errorf("%s: got %+v, %v; want a refusal", what, reply, err)
		}
	}
	if _, err := newPolicy(r.Options).checkPath(privsep.OpRead, backupPassphrase); err == nil {
		t.Error("the passphrase of the backups is permitted")
	}
}

func TestTheParentOpensListedPaths(t *testing.T) {
	r := newRig(t)
	_, err := r.client.Socket().WriteString("no message")
	r.must(err)
	open := func(op privsep.Op, name string) *os.File {
		reply, err := r.client.Run(t.Context(), privsep.Request{Op: op, Name: r.at(name), Mode: 0o600})
		r.must(err)
		t.Cleanup(func() { privsep.Close(reply.Files...) })
		return reply.Files[0]
	}
	for name, want := range map[string]string{"secret": "secret", "live/key": "archive/key", "sites/a.hcl": "sites/a.hcl", "tokens/a": "tokens/a", "certs/a.pem": "certs/a.pem"} {
		if got, err := io.ReadAll(open(privsep.OpRead, name)); string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
	if names, err := open(privsep.OpRead, "sites").Readdirnames(-1); len(names) != 2 {
		t.Errorf("the directory has %q, %v; want two files", names, err)
	}
	if got, err := io.ReadAll(open(privsep.OpStat, "sites/notes")); err == nil {
		t.Errorf("a descriptor for metadata has given %q", got)
	}
	_, err = open(privsep.OpAppend, "logs/old").WriteString(" more")
	if got, _ := os.ReadFile(r.at("logs/old")); string(got) != "logs/old more" {
		t.Errorf("the log has %q, %v", got, err)
	}
	open(privsep.OpListen, "logs/socket")
	if info, err := os.Stat(r.at("logs/socket")); err != nil || info.Mode() != fs.ModeSocket|0o600 {
		t.Errorf("the socket is %v, %v", info, err)
	}
}

func TestProgramsRunWhileTheNodeFileIsEdited(t *testing.T) {
	r := newRig(t)
	prints := func(want string) {
		t.Helper()
		if reply, err := r.client.Run(t.Context(), r.script(0, "SKEIN_ADDRESS=a")); reply.Output != want || err != nil {
			t.Errorf("got %q, %v; want %q", reply.Output, err, want)
		}
	}
	prints("a")
	r.write("node.hcl", "broken {")
	prints("a")
	r.write("node.hcl", strings.Replace(nodeText, `"/bin/echo"`, `"/bin/echo", "new"`, 1))
	prints("a")
	var err error
	r.node, err = nodefile.Read(r.NodeFile)
	r.must(err)
	prints("new a")
}

func TestACancelledProgramEnds(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for access(r.at("started"), 0) != nil && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
	}()
	if reply, err := r.client.Run(ctx, r.script(1)); !reply.Started || err == nil {
		t.Errorf("got %+v, %v; want a program that has started and failed", reply, err)
	}
}

func TestASwitchListsWhatWouldStopWorking(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	conf, found := config.Parse("edge.hcl", fmt.Appendf(nil, `
log { to = "%s/access.log" }
geoip { file = "%[1]s/tokens/a" }
site "http://a.test" { servers = "unix:%[1]s/other" }
site "http://b.test" { servers = "unix:%[1]s/missing" }
`, r.dir))
	if conf == nil {
		t.Fatal(found)
	}
	var got []string
	for _, o := range Obstacles(r.Options, r.node, conf) {
		got = append(got, fmt.Sprint(filepath.Base(o.Path), " ", o.AlsoForRoot))
	}
	if want := "[access.log false other false missing true sh false]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyADirectoryOfItsOwnIsGivenToTheAgent(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	r.Binary = "/bin/true"
	r.must(os.Chmod(r.at("sites"), 0o755))
	for dir, want := range map[string]string{
		".": "must stay root's", "sites": "open to all users", "live": "is a symbolic link",
		"logs/data": "cannot reach", "open/data": "can change",
	} {
		r.node.DataDir = filepath.Clean(r.at(dir))
		if err := CheckStart(r.Options, r.node); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", dir, err, want)
		}
	}
}

func TestGivingTheDataFollowsNoLink(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	r.must(GiveData(r.at("data"), agentUser))
	r.write("data/cluster/restored", "")
	r.must(os.Symlink("../tokens", r.at("data/soft")), os.Link(r.at("other"), r.at("data/hard")))
	r.must(GiveData(r.at("data"), agentUser))
	for name, want := range map[string]int{"data/cluster/restored": agentUser.UID, "tokens": 0, "tokens/a": 0, "other": 0} {
		if got := Owner(r.at(name)); got != want {
			t.Errorf("%s belongs to %d, want %d", name, got, want)
		}
	}
}
