package parent

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/testkit/need"
)

const otherUID = 64991

// asParent calls f on a thread that, like a real parent, cannot override the modes of files.
func (r *rig) asParent(f func()) {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread ends with this goroutine.
		const keep = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID
		data := [2]unix.CapUserData{{Effective: keep, Permitted: keep}}
		err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0])
		if err == nil {
			f()
		}
		done <- err
	}()
	r.must(<-done)
}

// use opens a file as an agent does. byParent is the file if the parent has opened it.
func (r *rig) use(n *config.Node, op privsep.Op, path string) (byParent fs.FileInfo, err error) {
	flags := os.O_RDONLY
	if op == privsep.OpAppend {
		flags = os.O_WRONLY | os.O_APPEND | os.O_CREATE
	}
	var f *os.File
	err = agentUser.Try(func() (err error) {
		f, err = os.OpenFile(path, flags, logMode)
		return err
	})
	if errors.Is(err, fs.ErrPermission) {
		s := &server{r.Options, newPolicy(r.Options)}
		s.policy.add(n)
		if r.asParent(func() { f, err = s.open(op, path) }); err == nil {
			byParent, err = f.Stat()
		}
	}
	if err == nil {
		err = f.Close()
	}
	return byParent, err
}

// settingsWithFiles has a function for each setting whose file the parent may have to open.
var settingsWithFiles = []func(n *config.Node, c *config.Config, path string){
	func(n *config.Node, _ *config.Config, p string) { n.SecretFile = p },
	func(n *config.Node, _ *config.Config, p string) { n.Configuration = p },
	func(n *config.Node, _ *config.Config, p string) { n.Secrets = []config.SecretSource{{File: p}} },
	func(n *config.Node, _ *config.Config, p string) {
		n.Certificates = []config.CertificateSource{{Key: p}}
	},
	func(_ *config.Node, c *config.Config, p string) { c.Log = &config.Log{To: p} },
	func(_ *config.Node, c *config.Config, p string) { c.GeoIP = &config.GeoIP{File: p} },
	func(_ *config.Node, c *config.Config, p string) {
		c.Lists = []*config.List{{Source: &config.Source{Address: p}}}
	},
	func(_ *config.Node, c *config.Config, p string) {
		c.Frontends = []*config.Frontend{{Routes: []*config.Route{{Site: &config.Site{Log: &config.Log{To: p}}}}}}
	},
}

// randomTree makes dir/file in one of many ways. The files "other" and "tokens2/a" are root's and in
// no list, and only other users lead there. A second name would hide what a symbolic link does.
func (r *rig) randomTree(random *rand.Rand, dir string) (story string) {
	owners := []int{0, agentUser.UID, otherUID, otherUID}
	set := func(path string, modes ...fs.FileMode) {
		uid, gid, mode := owners[random.IntN(4)], owners[random.IntN(4)], modes[random.IntN(len(modes))]
		r.must(os.Chown(path, uid, gid), os.Chmod(path, mode))
		story += fmt.Sprintf("%d:%d %v, ", uid, gid, mode)
	}
	r.must(os.Mkdir(dir, 0o700))
	set(dir, 0o700, 0o750, 0o755, 0o775)
	path, target, kind, owner := dir+"/file", dir+"/file", random.IntN(8), Owner(dir)
	switch {
	case kind == 0:
		return story + "missing"
	case kind == 1 && owner != 0:
		r.must(os.Symlink(r.at("other"), path), os.Lchown(path, owner, owner))
		return story + "a link to root's file"
	case kind == 2 && owner != 0:
		r.must(os.Link(r.at("tokens2/a"), path))
		return story + "a second name of root's file"
	case kind <= 4:
		target, story = dir+"/target", story+"a link to "
		r.must(os.Symlink("target", path), os.Lchown(path, owner, owner))
	}
	r.must(os.WriteFile(target, nil, 0o600))
	set(target, 0o400, 0o600, 0o640, 0o644, 0o660)
	return story
}

func TestAPathIsAnObstacleExactlyIfTheAgentCannotOpenIt(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	opened := 0
	for seed := range 1000 {
		random, dir := rand.New(rand.NewPCG(uint64(seed), 0)), r.at(fmt.Sprint(seed))
		story := r.randomTree(random, dir)
		n, c := &config.Node{DataDir: r.at("data")}, &config.Config{}
		if random.IntN(4) > 0 {
			n.ReadPaths, n.WritePaths = []string{dir}, []string{dir}
		}
		settingsWithFiles[seed%len(settingsWithFiles)](n, c, dir+"/file")
		found, op := Obstacles(r.Options, n, c), Paths(n, c)[0].op
		byParent, err := r.use(n, op, dir+"/file")
		if (err != nil) != (found != nil) {
			t.Errorf("seed %d (%s): %s gives %v, and the check %v", seed, story, op, err, found)
		}
		if byParent == nil {
			continue
		}
		opened++ // The listed files are empty.
		if listed := n.ReadPaths != nil || Paths(n, nil) != nil; !listed || byParent.Size() > 0 {
			t.Errorf("seed %d (%s): the agent has got a file outside the list", seed, story)
		}
	}
	if opened < 100 {
		t.Errorf("the parent has opened only %d files", opened)
	}
}

func TestThePrivateFilesOfAnotherUserAreOpened(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	for _, name := range []string{"live", "live/key", "archive", "archive/key", "logs", "logs/old", "node.hcl"} {
		r.must(os.Lchown(r.at(name), otherUID, otherUID))
	}
	for name, op := range map[string]privsep.Op{"live/key": privsep.OpRead, "logs/old": privsep.OpAppend, "logs/new": privsep.OpAppend} {
		if _, err := r.use(r.node, op, r.at(name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := r.use(r.node, privsep.OpRead, r.NodeFile); err == nil || CheckNodeFile(r.Options) == nil {
		t.Error("another user's node.hcl is accepted")
	}
}

// Landlock keeps the agent out of its own directory if a reload has added that to write_paths.
func TestTheParentOpensALogInTheAgentsDirectoryWithTheAgentsRights(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	for name, want := range map[string]error{"open/new": nil, "open/script": fs.ErrPermission} {
		reply, err := r.client.Run(t.Context(), privsep.Request{Op: privsep.OpAppend, Name: r.at(name)})
		privsep.Close(reply.Files...)
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

func TestOnlyAMissingPathThatIsNotNeededMayAppear(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	c := &config.Config{
		Log:       &config.Log{To: r.at("logs/missing/log")},
		Frontends: []*config.Frontend{{Pages: []*config.Page{{File: r.at("tokens/a")}}}},
		Backends:  []*config.Backend{{Servers: []*config.Server{{Socket: r.at("missing")}, {Socket: r.at("other")}}}},
	}
	r.node.Scripts = nil
	found := Obstacles(r.Options, r.node, c)
	if !slices.EqualFunc(found, []bool{false, false, true, false}, func(o Obstacle, want bool) bool { return o.MayAppear == want }) {
		t.Errorf("got %+v", found)
	}
}

func TestAnotherUsersLinkInAStickyDirectoryIsNotFollowed(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	link := r.at("tokens/link")
	r.must(os.Chmod(r.at("tokens"), 0o777|fs.ModeSticky), os.Symlink("../other", link))
	for owner, want := range map[int]error{0: nil, otherUID: fs.ErrPermission} {
		r.must(os.Lchown(link, owner, owner))
		if _, err := r.use(r.node, privsep.OpRead, link); !errors.Is(err, want) {
			t.Errorf("a link of user %d: got %v, want %v", owner, err, want)
		}
	}
}

func TestAnAgentOfRootMakesSocketsButReadsNoFilesOfOtherUsers(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	r.User.UID = 0
	r.must(os.Chown(r.at("secret"), otherUID, otherUID), os.Chown(r.at("logs"), otherUID, otherUID))
	c := &config.Config{HAProxy: &config.HAProxy{Sockets: []config.HAProxySocket{{Path: r.at("logs/socket")}}}}
	if found := Obstacles(r.Options, r.node, c); len(found) != 1 || !strings.Contains(found[0].Err.Error(), "run-as") {
		t.Errorf("got %+v, want only the secret", found)
	}
}

func TestARefusedFileInADirectoryOfConfigurationIsAnObstacle(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	dir := r.at("sites.d")
	link := dir + "/team/shop.hcl"
	r.must(os.MkdirAll(dir+"/team", 0o750), os.WriteFile(dir+"/main.hcl", nil, 0o600))
	r.must(os.Symlink(r.at("other"), link), os.Lchown(link, otherUID, otherUID), os.Chown(dir+"/team", otherUID, otherUID))
	n := &config.Node{DataDir: r.at("data"), Configuration: dir}
	_, err := r.use(n, privsep.OpRead, link)
	if found := Obstacles(r.Options, n, nil); err == nil || len(found) != 1 || found[0].Path != link {
		t.Errorf("the agent gets %v, and the check finds %+v", err, found)
	}
}
