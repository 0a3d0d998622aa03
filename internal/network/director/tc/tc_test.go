package tc

import (
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/testkit/need"
)

const loopback = 1

// isolate moves the test into a network namespace of its own, which ends with the test's thread.
func isolate(t *testing.T) {
	need.EBPF(t)
	need.NetworkNamespace(t)
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
}

func load(t *testing.T, o Options) *Object {
	t.Helper()
	elf, err := os.ReadFile("../bpf/director.o")
	if err != nil {
		t.Fatal(err)
	}
	object, err := Load(o, elf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(object.Close)
	if err := object.Attach(map[int]string{loopback: "direct"}); err != nil {
		t.Fatal(err)
	}
	return object
}

func wantAttached(t *testing.T, want ...ebpf.ProgramID) {
	t.Helper()
	var got []ebpf.ProgramID
	if list, err := queryTCX(loopback); err == nil {
		for _, p := range list.Programs {
			got = append(got, p.ID)
		}
	}
	for _, o := range []Options{{Name: "first", First: true}, {Name: "second"}} {
		if id := findFilter(filterOf(loopback, o)); id != 0 {
			got = append(got, id)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("attached programs: got %v, want %v", got, want)
	}
}

func TestProgramsOutliveTheirProcessAndAreReplacedByTheNext(t *testing.T) {
	for name, clsact := range map[string]bool{"tcx": false, "clsact": true} {
		t.Run(name, func(t *testing.T) {
			isolate(t)
			dir := t.TempDir()
			first, second := Options{Dir: dir, Name: "first", First: true, Clsact: clsact}, Options{Dir: dir, Name: "second", Clsact: clsact}
			old := load(t, second)
			other := load(t, first).ids["direct"]
			wantAttached(t, other, old.ids["direct"])
			var count uint64
			if err := old.Maps["probes"].Put(uint64(1), uint64(7)); err != nil {
				t.Fatal(err)
			}

			upgraded := load(t, second)
			old.Close()
			wantAttached(t, other, upgraded.ids["direct"])
			if err := upgraded.Maps["probes"].Lookup(uint64(1), &count); err != nil || count != 7 || !upgraded.Inherited {
				t.Errorf("after an upgrade: value %d, inherited %v, error %v", count, upgraded.Inherited, err)
			}

			upgraded.Close()
			wantAttached(t, other, upgraded.ids["direct"])
			restarted := load(t, second)
			wantAttached(t, other, restarted.ids["direct"])
			if restarted.Inherited {
				t.Error("maps were inherited from a process that has ended")
			}

			if err := Remove(first); err != nil {
				t.Fatal(err)
			}
			wantAttached(t, restarted.ids["direct"])
			if err := restarted.Attach(nil); err != nil {
				t.Fatal(err)
			}
			wantAttached(t)
		})
	}
}

// A new container on the host's network has none of its predecessor's files.
func TestTheProgramOfAnEndedProcessIsFoundWithoutItsRecord(t *testing.T) {
	for name, clsact := range map[string]bool{"tcx": false, "clsact": true} {
		t.Run(name, func(t *testing.T) {
			isolate(t)
			elsewhere := func() Options { return Options{Dir: t.TempDir(), Name: "second", Clsact: clsact} }
			old := load(t, elsewhere())
			if Attached(elsewhere()) || Remove(elsewhere()) != nil {
				t.Error("the program of a running process counts as left over")
			}
			wantAttached(t, old.ids["direct"])
			old.Close()
			next := load(t, elsewhere())
			wantAttached(t, next.ids["direct"])
			next.Close()
			if !Attached(elsewhere()) || Remove(elsewhere()) != nil {
				t.Error("the program of an ended process is not removed")
			}
			wantAttached(t)
			if found, err := Find(); len(found) > 0 || err != nil {
				t.Errorf("still found: %+v, %v", found, err)
			}
		})
	}
}

func TestRootWithoutTheCapabilitiesGetsNoMaps(t *testing.T) {
	need.EBPF(t)
	need.NetworkNamespace(t)
	pid := int32(os.Getpid())
	if !mayShare(&unix.Ucred{Pid: pid}) || mayShare(&unix.Ucred{Pid: pid, Uid: 1}) || mayShare(&unix.Ucred{}) {
		t.Error("the maps do not go to this process alone")
	}
	inUserNamespace := exec.Command("sleep", "60")
	inUserNamespace.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER, UidMappings: []syscall.SysProcIDMap{{Size: 1}}}
	if err := inUserNamespace.Start(); err != nil {
		t.Fatal(err)
	}
	defer inUserNamespace.Wait()
	defer inUserNamespace.Process.Kill()
	if mayShare(&unix.Ucred{Pid: int32(inUserNamespace.Process.Pid)}) {
		t.Error("root of a user namespace gets the maps")
	}
	runtime.LockOSThread() // The thread ends with the test.
	var none [2]unix.CapUserData
	if unix.Gettid() == os.Getpid() {
		return // The main thread would stay without its capabilities.
	}
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		t.Fatal(err)
	}
	if mayShare(&unix.Ucred{Pid: int32(unix.Gettid())}) {
		t.Error("root without capabilities gets the maps")
	}
}
