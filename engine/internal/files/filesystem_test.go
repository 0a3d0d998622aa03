package files

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// askLikeALoop leaves a request to a goroutine only if it has to.
func askLikeALoop(t *testing.T, dir, path string) string {
	var a Answer
	defer a.Close()
	got := ask(t, &a, &config.Files{Root: dir}, "GET "+path+" HTTP/1.1", true)
	if got == ErrNeedsDisk.Error() {
		return ask(t, &a, &config.Files{Root: dir}, "GET "+path+" HTTP/1.1", false)
	}
	return got
}

func TestALoopNeverTouchesAFileOfARemoteFileSystem(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	var s unix.Stat_t
	if err := errors.Join(os.WriteFile(dir+"/large", make([]byte, 4*sendLeast), 0o644), unix.Stat(dir+"/large", &s)); err != nil {
		t.Fatal(err)
	}
	ofFile := s.Dev // On overlayfs, directories have another device.
	if err := unix.Stat(dir, &s); err != nil {
		t.Fatal(err)
	}
	for _, device := range []uint64{ofFile, s.Dev} {
		remoteDevices.Store(device, make(chan struct{}, threadsPerPlace))
		defer remoteDevices.Delete(device)
	}
	var a Answer
	var q h1.Request
	q.Parse([]byte("GET /large HTTP/1.1\r\nHost: x\r\n\r\n"), h1.Limits{})
	if err := a.Find(&config.Files{Root: dir}, &q, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Read(make([]byte, 10), new(Memory), 0); err != ErrNeedsDisk || a.Sends() || !a.Remote() {
		t.Errorf("a loop may read, send or close the file: %v, %v, %v", err, a.Sends(), !a.Remote())
	}
	if err := a.Find(&config.Files{Root: dir}, &q, new(Near)); err != ErrNeedsDisk {
		t.Errorf("a loop has looked the file up: %v", err)
	}
	askLikeALoop(t, other, "/")
	if placeOf(dir).Load().threads != placeOf(other).Load().threads {
		t.Error("two directories of one file system do not share its threads")
	}
}

func TestEachChangeOfADirectoryCountsAtTheNextRequest(t *testing.T) {
	top := t.TempDir()
	current, page := top+"/current", top+"/current/a.txt"
	release := func(dir, text string) error {
		return errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(dir+"/a.txt", []byte(text), 0o644))
	}
	after := func(want string, changes ...error) {
		t.Helper()
		for range 3 {
			if got, err := askLikeALoop(t, current, "/a.txt"), errors.Join(changes...); err != nil || !strings.Contains(got, want) {
				t.Fatalf("got %q and %v, want %q", got, err, want)
			}
		}
	}
	after("first", release(current, "first"), release(top+"/2", "second"), release(top+"/3", "third"))
	after("other", os.WriteFile(page+"~", []byte("other"), 0o644), os.Rename(page+"~", page))
	after("403", os.Chmod(page, 0o600))
	after("404", os.Remove(page), os.Symlink("../2/a.txt", page))
	after(ErrNoRoot.Error(), os.RemoveAll(current))
	after("second", os.Symlink("2", current))
	after("third", os.Remove(current), os.Symlink("3", current))
}

func TestALocalDirectoryGetsItsThreadsAndIsOpenedDirectly(t *testing.T) {
	needCachedLookup(t)
	askLikeALoop(t, "/", "/missing") // Only this path is certain to have no link or mount point.
	p := placeOf("/").Load()
	if cap(p.threads) != threadsPerPlace || p.direct != (p.locality == localNames) {
		t.Errorf("got %+v with %d threads", p, cap(p.threads))
	}
}

func TestAFullBufferHidesNoGrowthOfAFile(t *testing.T) {
	d := &config.Files{Root: site(t)}
	var a Answer
	defer a.Close()
	var q h1.Request
	q.Parse([]byte("GET /about.html HTTP/1.1\r\nHost: x\r\n\r\n"), h1.Limits{})
	if err := errors.Join(a.Find(d, &q, nil), os.WriteFile(d.Root+"/about.html", []byte("a longer text"), 0o644)); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Read(make([]byte, a.Left()), nil, 0); err != ErrChanged {
		t.Errorf("got %v", err)
	}
}

func TestARootIsClosed(t *testing.T) {
	needCachedLookup(t)
	r, err := openRoot(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	r.close()
	if target, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", r.fd)); target == r.where {
		t.Error("its descriptor is still open")
	}
}

func TestAChangedFileIsNotSentOn(t *testing.T) {
	d := &config.Files{Root: t.TempDir()}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer closeFD(pair[0])
	defer closeFD(pair[1])
	var a Answer
	defer a.Close()
	var q h1.Request
	q.Parse([]byte("GET /large HTTP/1.1\r\nHost: x\r\n\r\n"), h1.Limits{})
	write := func(size int) error { return os.WriteFile(d.Root+"/large", make([]byte, size), 0o644) }
	if err := errors.Join(write(2*sendMost), a.Find(d, &q, nil), write(3*sendMost)); err != nil {
		t.Fatal(err)
	}
	m := new(Memory)
	m.note(&a.file, 0, 0)
	if _, err := a.Send(pair[0], m, 0); err != ErrChanged {
		t.Errorf("got %v", err)
	}
}
