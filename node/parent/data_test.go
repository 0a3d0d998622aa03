package parent

import (
	"io/fs"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/testkit/need"
)

func TestTheDataGoesToTheUserAndBackExceptLostAndFound(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	r.write("data/cluster/log", "")
	r.write("data/lost+found/1", "")
	r.must(os.Link(r.at("data/cluster/log"), r.at("backup")), os.Chmod(r.at("data"), 0o755))
	r.must(checkNotShared(r.at("data"))) // A mount point is open, but has nothing foreign.
	for _, to := range []rights.Account{agentUser, {Name: "root"}} {
		r.must(GiveData(r.at("data"), to))
		for name, want := range map[string]int{"data": to.UID, "data/cluster": to.UID, "data/cluster/log": to.UID, "data/lost+found": 0, "data/lost+found/1": 0} {
			if got := Owner(r.at(name)); got != want {
				t.Errorf("%s belongs to %d, want %d", name, got, want)
			}
		}
	}
}

func TestANewDataDirectoryIsPrivateAndReachableWhateverTheUmask(t *testing.T) {
	r := newRig(t)
	before := unix.Umask(0o077)
	err := GiveData(r.at("new/data"), rights.Account{UID: os.Geteuid()})
	if got := unix.Umask(before); got != 0o077 || err != nil {
		t.Fatalf("got the umask %o and %v", got, err)
	}
	for name, want := range map[string]fs.FileMode{"new": 0o755, "new/data": 0o700} {
		info, err := os.Stat(r.at(name))
		r.must(err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %v, want %v", name, got, want)
		}
	}
}
